package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// historyLag is how long a fill may take from the venue to the trade history.
const historyLag = 3 * time.Second

// tradeHistory is the trade history at the end of a run, and the owner's books at the same time.
type tradeHistory struct {
	*tradelog.History // nil in a Record that a test has made up
	Positions         []orders.PositionRow
}

// awaitHistory waits until the venue's last fill must be in the history.
func (r *run) awaitHistory() {
	for range time.Minute / time.Second {
		fills := r.broker.Exchange.State().Fills
		if len(fills) == 0 || time.Since(fills[len(fills)-1].Time) > historyLag {
			return
		}
		r.step()
	}
}

// history asks the last running member, which in a cluster is rarely the owner.
func (r *run) history() (h tradeHistory) {
	running := r.cluster.Running()
	for _, p := range running {
		for _, a := range p.OwnedAccounts() {
			h.Positions = append(h.Positions, a.Blotter().Positions...)
		}
	}
	if len(running) > 0 {
		var err error
		h.History, err = running[len(running)-1].Admin.TradeHistory(r.t.Context(), tradelog.Query{})
		r.must(err)
	}
	return h
}

// checkHistory allows no gap but that of a takeover without a copy, after which the books are estimates.
func (j *judge) checkHistory() {
	h := j.History
	if h.History == nil {
		return
	}
	_, estimated := j.takeover()
	for _, g := range h.Gaps {
		if !estimated || !isTakeoverGap(g) {
			j.fail("gap in the history", j.End, noSymbol, "from %s to %s: %s", g.From, g.To, g.Reason)
		}
	}
	for _, p := range h.Positions {
		var got tradelog.Position
		for _, c := range h.Closing {
			if c.Strategy == p.Strategy && c.Instrument == p.Instrument {
				got = c
			}
		}
		fills := 0
		for _, f := range h.Fills {
			if f.Key == got.Key {
				fills++
			}
		}
		if !estimated && (got.Inventory != p.Inventory || got.Fees != p.Fees || fills != p.Executions) {
			j.fail("history differs from the books", j.End, noSymbol,
				"%d fills give %+v, but the node has %+v", fills, got, p)
		}
	}
	for _, symbol := range j.symbols() {
		j.checkHistoryOf(symbol)
	}
}

// checkHistoryOf matches each fill of the history with one of the venue's ledger.
func (j *judge) checkHistoryOf(symbol int) {
	b := &j.Books[symbol]
	left, estimated := b.reportedFills(), map[string]bool{}
	for _, f := range j.History.Fills {
		if f.Instrument.Symbol() != b.Symbol || b.Neighbours != nil && !j.programOf(symbol).isNamed(f.Strategy) {
			continue
		}
		estimated[string(f.Order)] = estimated[string(f.Order)] || f.Estimated()
		if f.Origin != tradelog.Reported {
			continue
		}
		i := slices.IndexFunc(left, func(v fill) bool {
			return v.Order == string(f.Order) && v.Qty*market.Qty(v.Side.Sign()) == f.Qty && v.Price == f.Price
		})
		if i < 0 {
			j.fail("history has an extra fill", j.End, symbol, "%+v is not in the venue's ledger", f)
			continue
		}
		left = slices.Delete(left, i, i+1)
	}
	for _, v := range left {
		if !estimated[v.Order] && !j.takenOver(v.At, j.End) && !j.awaitsOperator(symbol, j.End, v.Side) {
			j.fail("history lacks a fill", v.At, symbol, "%s of %s at %s", v.Qty, v.Order, v.Price)
		}
	}
}
