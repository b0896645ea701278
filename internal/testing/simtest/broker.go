package simtest

import (
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// BrokerResult is the outcome of AtBroker. Findings is empty if the node agreed with the ledger.
type BrokerResult struct {
	Broker        sim.Broker
	Fills         int
	ReusedExecIDs int // fills that had the ExecID of a fill of another order
	Interventions int // orders resolved and positions adjusted by the operator
	Findings      []string
}

const (
	brokerDays    = 3
	operatorDelay = 8 * time.Second // how long an account is blocked before the operator acts
)

// AtBroker trades for several days, over broken links and crashes, at an exchange whose broker
// behaviours are drawn from the seed. Before each day change, the open node must agree with the ledger.
func AtBroker(seed uint64, d Defect) (BrokerResult, error) {
	reused, filled, ear := 0, map[string]market.ClOrdID{}, d.Inbound
	d.Inbound = func(in orders.Inbound) orders.Inbound {
		if r, ok := in.(orders.Report); ok && r.Type == orders.ExecTrade {
			if id, seen := filled[r.ExecID]; seen && id != r.ID {
				reused++
			}
			filled[r.ExecID] = r.ID
		}
		if ear != nil {
			return ear(in)
		}
		return in
	}
	w, err := newWorld(Config{Seed: seed, Defect: d, Horizon: horizonFor(seed), scenario: brokers})
	if err != nil {
		return BrokerResult{}, err
	}
	r := &run{world: w}
	err = r.tradeDays()
	if r.broken != nil {
		r.find("%v", r.broken)
	}
	return BrokerResult{
		Broker: r.broker, Fills: r.fills, ReusedExecIDs: reused, Interventions: r.interventions, Findings: r.Findings,
	}, err
}

func (w *world) drawBroker() sim.Broker {
	coin := func() bool { return w.rng.IntN(2) == 0 }
	b := sim.Broker{
		DailyExecIDs: coin(), DailyOrderIDs: coin(), DailySequenceReset: coin(), ResetRequired: coin(),
		ForgetFinished: coin(), NoPositionReports: coin(),
	}
	if coin() {
		b.PendingNew = time.Duration(1+w.rng.IntN(3000)) * time.Millisecond
	}
	if coin() {
		b.UnreadableEvery = 1 + w.rng.IntN(8)
	}
	return b
}

func (r *run) tradeDays() error {
	if err := r.start(); err != nil {
		return err
	}
	for range brokerDays {
		if !r.untilIdle() {
			return nil
		}
		r.resetDue = false
		r.tradeOverBreaks(300)
		if r.rng.IntN(2) == 0 && r.untilOpen() {
			if err := r.crashAndReopen(); err != nil {
				return err
			}
		}
		if !r.untilIdle() {
			return nil
		}
		r.verify(false)
		r.tradeOverBreaks(30)                                                 // so that messages are in flight at the day change
		for r.node.manager.Machine().Session() == "down" || r.node.wire.off { // but no logon
			r.action(false)
		}
		r.resetDue = r.broker.DailySequenceReset
		if err := r.venue.Handle(r.wall(), sim.NewDay{}); err != nil {
			return err
		}
		if r.rng.IntN(4) > 0 { // otherwise the node's calendar is not the broker's
			r.node.inbox = append(r.node.inbox, orders.Day{})
		}
	}
	if r.untilIdle() {
		r.finish()
	}
	return r.venue.Err()
}

func (r *run) tradeOverBreaks(actions int) {
	for range actions {
		if r.rng.IntN(300) == 0 && r.node.manager.Machine().Session() != "down" {
			r.node.wire.disconnect(r.rng.IntN(4), r.rng.IntN(4))
		}
		r.action(true)
	}
}

// untilIdle runs until the account is open and no message is in flight.
func (r *run) untilIdle() bool {
	for r.untilOpen() {
		if r.quiet(); r.node.isOpen() {
			return true
		}
	}
	return false
}

// connect logs on, with a sequence reset if the broker needs one.
func (l *incarnation) connect() error {
	if l.w.broker.ResetRequired || l.w.resetDue {
		l.entry.ResetAtLogon()
	}
	return l.entry.Connect()
}

// lacksEvidence reports whether the broker's answers may be unable to settle the account. After a
// reset, an order that never arrived looks like one that was filled and forgotten. A position
// report decides that, unless a buy and a sell could have cancelled out.
func (w *world) lacksEvidence() bool {
	b, m, sides := w.broker, w.node.manager.Machine(), map[market.Side]bool{}
	for _, of := range m.InDoubt() {
		o, _ := m.Order(of)
		sides[o.Side] = true
	}
	resets := b.ResetRequired || b.DailySequenceReset
	return b.ForgetFinished || resets && (b.NoPositionReports || sides[market.Buy] && sides[market.Sell])
}

// intervene plays an operator who asks the broker about what blocks the account. It acts only if
// the broker withholds evidence: otherwise the node must recover by itself.
func (w *world) intervene() {
	l := w.node
	if w.cfg.scenario != brokers {
		return
	}
	if w.blockedSince == 0 || l.isOpen() {
		w.blockedSince = w.now.Mono
	}
	if w.now.Mono-w.blockedSince < int64(operatorDelay) || !w.lacksEvidence() {
		return
	}
	if s := l.manager.Machine().Session(); s == "down" || s == "recovering" { // the resend may still report a lost order
		return
	}
	w.blockedSince = w.now.Mono
	unknown := l.manager.Machine().InDoubt()
	for _, of := range unknown {
		v := orders.Resolve{Of: of, As: orders.EndingCancelled, By: "operator", Why: "asked the broker"}
		ours, _ := l.manager.Machine().Order(of)
		switch o := w.finished[of.ID]; {
		case w.open[of.ID] != nil:
			continue
		case o == nil:
			v.As = orders.EndingRejected
		case isReservedID(ours): // the journal lost the order, so its fills can only be entered as an adjustment
			v.As = orders.EndingRejected
			if o.Cum > 0 {
				w.adjust(market.Qty(o.Side.Sign()) * o.Cum)
			}
		case o.Cum > 0:
			v.As, v.Qty = orders.EndingFilled, o.Cum
		}
		w.interventions++
		l.dispatch(orders.ResolveOrder{Resolve: v})
	}
	if len(unknown) > 0 {
		return
	}
	for _, m := range l.manager.Status().PositionCheck.Mismatches {
		w.adjust(m.Venue - m.Own)
	}
}

func (w *world) adjust(by market.Qty) {
	w.interventions++
	w.node.dispatch(orders.AdjustPosition{Adjustment: orders.Adjustment{
		Key: strconv.Itoa(w.interventions), Instrument: acme, Strategy: strategy,
		Qty: by, Price: 100 * 1_000_000_000, By: "operator", Why: "asked the broker",
	}})
}
