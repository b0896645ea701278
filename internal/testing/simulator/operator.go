package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// The alerts that the oracles know by name.
const (
	alertUnknown       = "FailshutUnknownOrder"
	alertStopPassed    = "FailshutStopPassed"
	alertUnprotected   = "FailshutUnprotectedPosition"
	alertOutOfSync     = "FailshutStandbyOutOfSync"
	alertRemoved       = "FailshutRemovedPosition"
	alertTripped       = "FailshutTripped"
	alertOrdersPaused  = "FailshutOrdersPaused"
	alertEntriesPaused = "FailshutEntriesPaused"
	alertRefused       = "FailshutOrdersRefused"
	alertSessionDown   = "FailshutSessionDown"
	alertBudget        = "FailshutBudgetBurn" // a prefix
)

// view is what an operator sees from one moment until the next view.
type view struct {
	At       time.Duration
	Wall     time.Time // the nodes' time at At
	Owned    bool      // a running node has the account
	Deployed bool      // and has restarted in the redeploy
	Owner    string    // the ID of that node
	Paused   string    // why its gate is not open, or ""
	AllUp    bool
	Valued   bool // the owner knows the PnL of the day
	DailyPnL float64
	Alerts   []slo.Alert
	Unknown  []unknownOrder

	KillSwitches   []risk.Latch // of the owner
	CancelsEntries bool         // the loss has exceeded the upper level of its limit
}

type unknownOrder struct {
	ID     string
	Symbol market.Symbol
	Side   market.Side
	Stop   bool
	Qty    market.Qty
}

func look(c *nodetest.Cluster, stages map[string]stage, now time.Duration) view {
	running := c.Running()
	v := view{At: now, Wall: time.Now(), AllUp: len(running) == len(c.Members)}
	for _, p := range running {
		firing, _, _ := p.Alerts.Alerts()
		v.Alerts = append(v.Alerts, firing...)
	}
	owner := c.Owner(account)
	if owner == nil {
		return v
	}
	v.Owned = true
	v.Owner = owner.ID
	v.KillSwitches = owner.Risk.Latches()
	v.CancelsEntries = owner.Risk.CancelsEntries(account)
	v.Deployed = stages[owner.ID] != original
	if mode, why := owner.Risk.Mode(account, owner.Now()); mode != risk.Open {
		v.Paused = fmt.Sprint(mode, " ", why)
	}
	if pnl, known := owner.Risk.DailyPnL(account); known {
		v.Valued = true
		v.DailyPnL = pnl.Float()
	}
	if a := owner.AccountOf(account); a.Status().Unknown > 0 {
		for o := range a.Blotter().Orders() {
			if o.Status == orders.StatusUnknown {
				v.Unknown = append(v.Unknown, unknownOrder{string(o.ID), o.Instrument.Symbol(), o.Side, o.StopPrice != 0, o.Qty})
			}
		}
	}
	return v
}

func (v view) fires(name string) bool {
	return slices.ContainsFunc(v.Alerts, func(a slo.Alert) bool { return a.Name == name })
}

// pages reports whether a page has one of the words in its summary. That of an error budget names
// no cause, and does not count.
func (v view) pages(words ...string) bool {
	return slices.ContainsFunc(v.Alerts, func(a slo.Alert) bool {
		named := slices.ContainsFunc(words, func(w string) bool { return strings.Contains(strings.ToLower(a.Summary), w) })
		return a.Pages() && named && a.Name != alertRemoved && !strings.HasPrefix(a.Name, alertBudget)
	})
}

// pagesDenial reports whether a page says that the venue refuses all requests, or cannot be reached.
func (v view) pagesDenial() bool {
	return v.fires(alertSessionDown) || v.pages(slices.Concat(causeWords[RefusedKey], causeWords[Ban])...)
}

// stale returns the alerts that have no cause once all trouble has stopped. An error budget describes past
// hours, a member that is down is out of sync, and the page of a removed position has its own oracle.
func (v view) stale() (names []string) {
	for _, a := range v.Alerts {
		caused := a.Name == alertOutOfSync && !v.AllUp || a.Name == alertRemoved && v.Deployed
		if !strings.HasPrefix(a.Name, alertBudget) && !caused {
			names = append(names, a.Name)
		}
	}
	return names
}
