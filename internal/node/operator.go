package node

import (
	"math"
	"strings"
	"unicode"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// StopPrefix starts the reason of a latch that stops a strategy.
const StopPrefix = hosting.StopPrefix

// Stops returns the latches that keep a strategy from running.
func (n *Node) Stops(strategy string) []risk.Latch { return hosting.StopLatches(n.Risk, strategy) }

// TripReason returns the reason to store for an ordinary trip. It marks text that would otherwise
// make the trip a stop.
func TripReason(text string) string {
	stored := strings.Map(func(r rune) rune { // as the risk engine does
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	if strings.HasPrefix(stored, StopPrefix) {
		return "trip: " + text
	}
	return text
}

// Changed returns a channel that is closed at the next order event, or within observeEvery.
func (n *Node) Changed() <-chan struct{} { return n.changes.next() }

// tripLogged remembers a kill switch of the Raft log.
func (n *Node) tripLogged(l risk.Latch) {
	n.Interventions.Logged(asIntervention(l))
	if strings.HasPrefix(l.ID, RepairLatch) {
		n.Interventions.Repaired(l)
	}
}

// saveRecords copies new interventions, and outages of past bars, to the cluster's records.
func (n *Node) saveRecords(now risk.Reading) {
	if n.env.Snapshots == "" && len(n.replicas) == 0 { // nothing outlives the process
		return
	}
	for _, r := range n.Interventions.Unsaved(n.Risk.Records(), now.Mono) {
		n.Risk.ProposeRecord(r, nil)
	}
	n.strategies.SaveWarmupNotes(now.Mono)
}

// interventionsOf returns strategy.Config.Intervention for a run that starts now. Only the targets of earlier
// runs depend on wall clocks.
func (n *Node) interventionsOf(p *nodeplan.StrategyPlan) func(market.Instrument, int64) (risk.Mode, string) {
	began := n.Now()
	return func(i market.Instrument, since int64) (risk.Mode, string) {
		from := risk.Reading{Wall: math.MaxInt64, Mono: since}
		if since < began.Mono {
			from = risk.Reading{Wall: began.Wall + since - began.Mono, Mono: began.Mono}
		}
		scope := risk.Scope{Account: string(n.plan.AccountFor(p, i)), Strategy: p.Name, Instrument: i.String()}
		active := n.Risk.Latches()
		for k := range active {
			active[k] = asIntervention(active[k])
		}
		return n.Interventions.Since(n.Risk.Records(), from, scope, active)
	}
}
