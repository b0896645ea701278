package node_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// seesaw buys up to three units of each instrument, one at a time, and sells them together.
type seesaw struct{ trading *atomic.Bool }

func (*seesaw) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("trade", 250*time.Millisecond)
	return nil
}

func (s *seesaw) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	for _, i := range c.Instruments() {
		switch held := c.Position(i).Qty; {
		case !s.trading.Load() || c.Gate(i).Mode != risk.Open || len(c.Working(i)) > 0:
		case held < 3*market.Unit:
			c.Buy(i, market.Unit)
		default:
			c.Sell(i, held)
		}
	}
	return nil
}

const shortDay = 5 * time.Second

// seesawFleet returns a fleet with fees, short days and a journal that keeps almost nothing.
// configure may be nil.
func seesawFleet(t *testing.T, configure func(*node.Env)) (*fleet, *atomic.Bool) {
	trading := new(atomic.Bool)
	trading.Store(true)
	w := newFleet(t, func(w *fleet) {
		w.defs = []strategy.Def{strategy.Define("seesaw", func() *seesaw { return &seesaw{trading} })}
		w.set = append(w.set, "strategies[0].use=seesaw", "journal.segment=64KiB", "journal.keep=1s",
			`venues[0].fees={per_unit: "0.01"}`, `venues[1].fees={per_unit: "0.01"}`,
			"supervision={stop_after_deaths: false}")
		w.Configure = func(_ *nodetest.Process, plan *nodeplan.Plan, env *node.Env) {
			plan.Risk.Controls.Day = func(wall int64) int64 { return wall - wall%int64(shortDay) }
			env.Restored = w.restored
			if configure != nil {
				configure(env)
			}
		}
	})
	w.untilTrading("n1")
	return w, trading
}

// passDays also fills the journals, as a busier strategy would, so that they are trimmed.
func (w *fleet) passDays(days int) {
	for range days {
		for _, p := range w.Running() {
			for range 2 * journal.SegmentMin / journal.MaxBody {
				_, err := p.OpenedJournal().Append(255, 1, make([]byte, journal.MaxBody))
				mustSucceed(w.t, err)
			}
		}
		w.Pass(shortDay)
	}
}

func (w *fleet) tradeHistory(id string, q tradelog.Query) *tradelog.History {
	w.t.Helper()
	h, err := w.node(id).TradeHistory(w.t.Context(), q)
	mustSucceed(w.t, err)
	return h
}

// wantWholeHistory compares the history that a member returns with the owner's books and the
// exchanges' ledgers.
func (w *fleet) wantWholeHistory(id string) *tradelog.History {
	w.t.Helper()
	h := w.tradeHistory(id, tradelog.Query{})
	if len(h.Gaps) > 0 || len(h.Closing) != 2 {
		w.t.Fatalf("gaps %+v and positions %+v, want only one position in each account", h.Gaps, h.Closing)
	}
	type trade struct {
		order market.ClOrdID
		qty   market.Qty
		price market.Price
	}
	for _, closing := range h.Closing {
		a := closing.Account
		books := w.ownerOf(a).AccountOf(a).Blotter().Positions[0]
		if closing.Inventory != books.Inventory || closing.Fees != books.Fees || books.Fees.IsZero() {
			w.t.Errorf("the history has %+v, and the books %+v", closing, books)
		}
		var got, want []trade
		for _, f := range h.Fills {
			if f.Account == a {
				got = append(got, trade{f.Order, f.Qty, f.Price})
			}
		}
		for _, line := range w.exchanges[a].Ledger() {
			switch l, _ := line.(*sim.TradeLine); {
			case l == nil:
			case l.Buy.Account == a:
				want = append(want, trade{l.Buy.Cl, l.Qty, l.Px})
			case l.Sell.Account == a:
				want = append(want, trade{l.Sell.Cl, -l.Qty, l.Px})
			}
		}
		if !slices.Equal(got, want) || len(want) == 0 {
			w.t.Errorf("the history of %s has %d fills, and the exchange %d:\n%v\n%v", a, len(got), len(want), got, want)
		}
		var realised, fees market.Notional
		for _, d := range h.Days {
			if d.Account == a {
				realised, _ = realised.Plus(d.Realised)
				fees, _ = fees.Plus(d.Fees)
			}
		}
		if want, _ := books.Inventory.Realised(market.One); realised != want || fees != books.Fees {
			w.t.Errorf("the days of %s have realised %s and fees %s, want %s and %s", a, realised, fees, want, books.Fees)
		}
	}
	return h
}

func TestTradeHistoryEqualsTheBooksAfterManyDaysOfFailovers(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w, trading := seesawFleet(t, nil)
		inSync := func() {
			w.until("two standbys", func() bool {
				p := w.ownerOf("A1")
				return len(p.AccountOf("A1").InSync()) == 2 && len(p.AccountOf("A2").InSync()) == 2
			})
		}
		for range 3 {
			inSync()
			w.passDays(3)
			w.Pass(251 * time.Millisecond)
			owner := w.ownerOf("A1").ID
			w.Kill(owner)
			w.passDays(2)
			w.Start(owner)
		}
		inSync()
		w.move(w.ownerOf("A1").ID, "A1", "n3")
		w.Pass(2 * shortDay)
		inSync()
		trading.Store(false)
		w.Pass(3 * time.Second)
		h := w.wantWholeHistory("n4")
		if trimmed := w.Log.Count("deleted expired journal segments"); trimmed < 3 || len(h.Days) < 30 {
			t.Errorf("the journals were trimmed %d times in %d rows of days, want more of both", trimmed, len(h.Days))
		}

		// Consecutive periods have each fill once.
		var fills []tradelog.Fill
		for from := h.From; from < h.To; from += market.Timestamp(7 * time.Second) {
			period := tradelog.Query{From: from, To: from + market.Timestamp(7*time.Second)}
			fills = append(fills, w.tradeHistory("n2", period).Fills...)
		}
		if !slices.Equal(fills, h.Fills) {
			t.Errorf("the periods have %d fills, want the same %d", len(fills), len(h.Fills))
		}

		// The owner is lost for good.
		w.Kill("n3")
		if gaps := w.tradeHistory("n4", tradelog.Query{Account: "A1"}).Gaps; len(gaps) != 1 {
			t.Errorf("gaps %+v without an owner, want one", gaps)
		}
		w.Pass(2 * shortDay)
		if h := w.wantWholeHistory("n4"); len(h.Unreachable) != 1 || !strings.Contains(h.Unreachable[0], "n3") {
			t.Errorf("unreachable %q, want n3", h.Unreachable)
		}
	})
}

// stuckHistory blocks each write of the trade history while hung is set.
type stuckHistory struct {
	journal.FS
	hung *atomic.Bool
}

func (d stuckHistory) Open(name string) (journal.File, error) {
	for strings.HasPrefix(name, "history/") && d.hung.Load() {
		<-time.After(time.Second)
	}
	return d.FS.Open(name)
}

func TestHungTradeHistoryStopsNeitherTradingNorAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := new(atomic.Bool)
		w, trading := seesawFleet(t, func(env *node.Env) { env.Disk = stuckHistory{env.Disk, hung} })
		w.Pass(2 * time.Second)
		hung.Store(true)
		w.Pass(15 * time.Second)
		wantContains(t, w.node("n1").warningText(), "the trade history is not being written: its disk does not respond")
		if fills := w.node("n1").AccountOf("A1").Blotter().Positions[0].Executions; fills < 50 {
			t.Errorf("%d fills, want trading to continue", fills)
		}
		if status := w.Stop("n3"); status != 0 {
			t.Errorf("exit status %d", status)
		}
		hung.Store(false)
		trading.Store(false)
		w.Pass(4 * time.Second)
		if got := w.node("n1").warningText(); strings.Contains(got, "trade history") {
			t.Errorf("the warning stays: %s", got)
		}
		w.wantWholeHistory("n2")
	})
}

func TestTradeHistoryOfARestoredNodeHasEachFillOnceAndAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, trading := seesawFleet(t, nil)
		w.Pass(3 * time.Second)
		trading.Store(false)
		w.Pass(2 * time.Second)
		before := w.wantWholeHistory("n1")
		w.stopAtOnce("n1")
		w.restored = map[market.Account]uint64{"A1": 1000, "A2": 1000}
		w.Start("n1")
		w.Pass(10 * time.Second)
		h := w.tradeHistory("n1", tradelog.Query{})
		if !slices.Equal(h.Fills, before.Fills) || len(h.Gaps) != 2 {
			t.Errorf("gaps %+v and the fills\n%+v\nwant a gap in each account and\n%+v", h.Gaps, h.Fills, before.Fills)
		}
		for _, o := range h.Outages {
			overlaps := func(g tradelog.Gap) bool { return g.Account == o.Account && g.From < o.To && o.From < g.To }
			if o.Reason == "NO_OWNER" && slices.ContainsFunc(h.Gaps, overlaps) {
				t.Errorf("the time since the backup counts as an outage: %+v", o)
			}
		}
	})
}
