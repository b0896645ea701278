package admin

import (
	"crypto/rand"
	"slices"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/audit"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/risk"
)

// Tightens reports whether r lowers an existing limit of the local replica, or an amount of the preset.
func (svc *Service) Tightens(r control.LimitRequest) bool {
	c, err := config.ParseLimitChange(r.Scope, r.Measure, r.Value, svc.n.AccountCount())
	if err != nil {
		return false
	}
	table := svc.n.Risk.Limits()
	if c.Preset { // keepLowerLimits drops the limits that it would raise
		return table.Direction(c.Main) < 0
	}
	old, had, loosens := table.Loosens(c.Main)
	return had && !loosens && c.Main.Value.Cmp(old) < 0
}

// activeTrips returns the IDs of the node's active trips, except those in without.
func (svc *Service) activeTrips(without ...string) []string {
	ids := []string{}
	for _, l := range svc.n.Risk.Latches() {
		if !slices.Contains(without, l.ID) {
			ids = append(ids, l.ID)
		}
	}
	return ids
}

// tripsChanged describes the active trips before and after some were removed or added.
func (svc *Service) tripsChanged(removed, added []string) api.Audit {
	others := svc.activeTrips(slices.Concat(removed, added)...)
	with := func(ids []string) api.Values {
		return api.Values{"trips": slices.Insert(slices.Clone(others), 0, ids...)}
	}
	return api.Changed(with(removed), with(added))
}

// TripBySignal trips the firm-wide kill switch and then records that, without waiting for log. The
// sender of a signal is unknown.
func (svc *Service) TripBySignal(log *audit.Log) {
	const signal = "signal"
	r := audit.Record{
		ID: rand.Text(), At: svc.n.System().Now(), Action: audit.Trip, Outcome: audit.Applied, Who: signal,
		Reason: "SIGUSR1", Request: audit.Value(api.Values{"scope": risk.Firm, "mode": risk.Closed}),
		Before: audit.Value(api.Values{"trips": svc.activeTrips()}),
	}
	svc.n.TripFirm(signal, signal)
	r.After = audit.Value(api.Values{"trips": svc.activeTrips()})
	log.Append(r)
	r.Print(svc.n.Log())
}

// noRole is the role of a node that is not a cluster member.
const noRole = "none"

func memberRole(member *cluster.Node, id string) string {
	for _, m := range member.Members().List {
		if m.ID == id {
			return roleWord(m.Role)
		}
	}
	return noRole
}
