package venuetest

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// judge ends a case. It lets late retries and repeated events arrive, and then compares the node
// with the exchange.
func (r *rig) judge() {
	r.t.Helper()
	r.pass(12 * time.Second)
	r.checkAtMostOnce()
	if r.diverged {
		return
	}
	truth, err := r.x.Ledger()
	r.check(err)
	limits := map[market.Symbol]ledger.Limits{}
	for _, p := range r.products {
		limits[p.symbol] = ledger.Limits{Long: p.limit, Short: p.limit}
	}
	for _, f := range ledger.CheckLimits(truth, Account, limits) {
		r.t.Error(f)
	}
	if !r.runUntil(patience, func() bool { return len(r.differences()) == 0 }) {
		r.t.Errorf("the node and the exchange differ: %q\n%s", r.differences(), r.describe())
	}
}

// checkAtMostOnce fails the test if the exchange accepted an order twice, or received one under an ID that
// the node did not issue. Without Traits.UniqueIDs it also fails it if an order was sent again, even if the
// exchange rejected the copy.
func (r *rig) checkAtMostOnce() {
	r.t.Helper()
	sent := map[string]OrderRequest{}
	for _, o := range r.x.Received() {
		first, again := sent[o.ClientID]
		switch _, _, _, ours := orders.ParseID(market.ClOrdID(o.ClientID)); {
		case !ours, again && !r.traits.UniqueIDs:
			r.t.Errorf("order %q was resent, or sent under an ID that the node did not issue", o.ClientID)
		case !again:
			sent[o.ClientID] = o
		case !isResendOf(o, first):
			r.t.Errorf("order %q was resent with other terms: %+v, then %+v", o.ClientID, first, o)
		}
	}
	if r.idsReused {
		return
	}
	truth, err := r.x.Ledger()
	r.check(err)
	for _, f := range ledger.CheckDuplicates(truth) {
		r.t.Error(f)
	}
}

// isResendOf reports whether o has the terms of first, or is the market order for a stop that the
// market has passed.
func isResendOf(o, first OrderRequest) bool {
	if first.Type == market.Stop && o.Type == market.Market {
		return o.Symbol == first.Symbol && o.Side == first.Side && o.Qty == first.Qty
	}
	o.Deadline, o.Queued = first.Deadline, first.Queued // these depend on the time of the request
	return o == first
}

// differences lists where the node's orders, fills and positions differ from the exchange's.
func (r *rig) differences() (list []string) {
	state := r.x.State()
	for _, o := range state.Orders {
		list = append(list, r.orderDifferences(o, state.Fills)...)
	}
	return append(list, r.positionDifferences()...)
}

func (r *rig) positionDifferences() (list []string) {
	truth, err := r.x.Ledger()
	r.check(err)
	gross := map[market.Symbol]market.Qty{} // the ledger has no fees
	for _, p := range r.node.manager.Status().Positions {
		gross[p.Instrument.Symbol()] += p.Qty
	}
	for _, f := range r.x.State().Fills {
		if l, _ := r.x.Listing(f.Order.Symbol); f.FeeAsset == l.Base {
			fee, err := market.ParseQty(f.Fee.String())
			r.check(err)
			gross[f.Order.Symbol] += fee
		}
	}
	for _, f := range ledger.CheckPositions(truth, Account, gross) {
		list = append(list, f.What)
	}
	return list
}

func (r *rig) orderDifferences(o Order, fills []Fill) []string {
	own, ok := r.node.manager.Blotter().Order(o.OrigClientID)
	switch {
	case !ok:
		return []string{fmt.Sprintf("order %s is missing from the node", o.OrigClientID)}
	case own.Closed == o.Status.Open() || own.Cum != o.Cum:
		return []string{fmt.Sprintf("order %s is %v with %v filled, but %v with %v at the node", own.ID, o.Status, o.Cum, own.Status, own.Cum)}
	case r.line.NoFillList && r.x.hasUnreportedFill(o):
		return nil
	}
	var want, got []string
	for _, f := range fills {
		if f.Order.Serial == o.Serial {
			want = append(want, f.Qty.String()+" at "+f.Price.String())
		}
	}
	for _, e := range own.Executed {
		if !e.Synthetic { // inferred from a total, so its price and fee are guesses
			got = append(got, e.Qty.String()+" at "+e.Price.String())
		}
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		return []string{fmt.Sprintf("order %s has the fills %q, but the node received %q", own.ID, want[:min(8, len(want))], got[:min(8, len(got))])}
	}
	return nil
}
