package orders

import (
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// reconcile compares the account with the venue's position reports and drop copy, and restricts
// trading while they differ. Only position mismatches are journalled.
type reconcile struct {
	*managerState
	host reconcileHost

	result   PositionCheck
	request  *positionRequest                  // nil if no reply is expected
	asked    int64                             // monotonic time of the last request
	atLogon  bool                              // the account waits for the first comparison of this logon
	soon     bool                              // the next request does not wait for Deps.PositionsEvery
	failures int                               // successive requests without a usable reply
	repeats  int                               // successive comparisons that left the same doubts
	suspects map[market.Instrument]market.Qty  // venue minus own, at the last comparison
	vanished []*order                          // orders unknown to the venue at the last comparison
	dust     map[market.Instrument]market.Qty  // like suspects, for the differences that are tolerated
	gaps     map[market.Instrument]positionGap // of the mismatches

	manualDue     bool // a position without a strategy may have changed
	unclearID     bool // see onReport
	foreignOrders bool // see onForeignOrders

	probes map[market.ClOrdID]probe // of this logon; see probeIDs

	disputes    disputes  // disagreements with the drop copy
	lastDispute uint64    // last dispute.number assigned
	copyMode    risk.Mode // trading mode that the disputes allow
}

// reconcileHost is what reconcile needs of the Manager.
type reconcileHost interface {
	append(in Input) (journal.LSN, error)
	step(in Input)
	record(in Input) bool
	requestPositions() (tried bool, err error)
	requestStatus(n New) (tried bool)
	hasQueuedQuestions() bool
	applyBreak(mode risk.Mode)
	takeBalance(b *Balance, doubt map[market.Instrument]market.Qty)
	adjustItself(k positionKey, by market.Qty, price market.Price, why string) bool
}

func newReconcile(state *managerState, host reconcileHost) *reconcile {
	return &reconcile{
		managerState: state, host: host, result: unchecked(&state.deps), disputes: disputes{}, copyMode: risk.Open,
		probes: map[market.ClOrdID]probe{},
	}
}

// start restores the mismatches that were found before a restart.
func (rc *reconcile) start() {
	if len(rc.machine.mismatches) > 0 {
		rc.publishPositions(PositionCheck{State: PositionsMismatch, Mismatches: slices.Clone(rc.machine.mismatches)})
	}
}

// onRestore takes positions that were loaded from the machine.
func (rc *reconcile) onRestore() { rc.manualDue = true }

// onInbound takes a venue message that is about to be journalled.
func (rc *reconcile) onInbound(in Inbound) {
	switch v := in.(type) {
	case Link:
		if v.Event != LinkReplayed { // the request of an earlier logon gets no reply
			rc.request, rc.atLogon, rc.failures = nil, rc.deps.PositionsEvery > 0, 0
			rc.unverified(unchecked(&rc.deps).Why)
			clear(rc.probes)
		}
	case Missed:
		rc.soon = true
	case Answer:
		rc.soon = rc.soon || v.kind == garbled || v.kind == absent
		if v.kind == noAnswer {
			rc.onNoAnswer(v.id)
		}
	}
}

// onUnavailable takes the failure of a position request.
func (rc *reconcile) onUnavailable(v PositionsUnavailable) {
	rc.request = nil
	rc.positionsFailed(join("the venue does not report positions:", cutText(v.Why)), !v.Garbled)
}

// onExecution takes an execution that has changed a position by the signed quantity by.
func (rc *reconcile) onExecution(e *Event, by market.Qty) {
	rc.manualDue = rc.manualDue || e.Strategy == ""
	rc.confirm(e)
	if q := rc.request; q != nil { // the change races with the venue's reply
		now := rc.machine.pos[e.Instrument]
		r, ok := q.moved[e.Instrument]
		if !ok {
			r = qtyRange{now - by, now - by}
		}
		q.moved[e.Instrument] = qtyRange{min(r.low, now), max(r.high, now)}
	}
}

// onAnomaly brings the next comparison forward.
func (rc *reconcile) onAnomaly() { rc.soon = true }

// onAskPositions brings the next comparison forward, unless a takeover makes its own request.
func (rc *reconcile) onAskPositions() { rc.soon = rc.soon || !rc.machine.takingOver }

// onAdjustment replaces the outstanding request, whose reply may predate the adjustment.
func (rc *reconcile) onAdjustment() { rc.request, rc.soon = nil, true }

// onTakeover compares the positions with the reply that has ended a takeover.
func (rc *reconcile) onTakeover(venue venuePositions) {
	rc.request, rc.asked = nil, rc.now.Mono
	rc.comparePositions(&positionRequest{rows: venue})
}

// blocksOpening reports whether the account waits for the first comparison of this logon.
func (rc *reconcile) blocksOpening() bool { return rc.atLogon }

// describe adds the results of the comparisons to s.
func (rc *reconcile) describe(s *AccountStatus) {
	s.Differing = append(s.Differing, rc.disputes.differences()...)
	s.PositionCheck, s.closable = rc.result, rc.closable()
}

// onForeignOrders takes whether the venue has open orders that the journal lacks and no operator
// has accepted.
func (rc *reconcile) onForeignOrders(exist bool) {
	if exist != rc.foreignOrders {
		rc.foreignOrders = exist
		rc.host.applyBreak(rc.breakMode())
	}
}

// breakMode is the strictest mode of the drop copy, the position check and the foreign orders.
func (rc *reconcile) breakMode() risk.Mode {
	if rc.copyMode == risk.Open && (rc.result.State == PositionsMismatch || rc.foreignOrders) {
		return risk.ReduceOnly
	}
	return rc.copyMode
}
