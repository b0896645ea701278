package orders_test

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

func standbyAfter(t *testing.T, records []journal.Record) *orders.Replayed {
	t.Helper()
	r, err := orders.Replay(orders.Options{Account: account}, replayOf(records), journal.LSN(len(records)))
	if err != nil {
		t.Fatal(err)
	}
	applyRecords(t, r)
	return r
}

func applyRecords(t *testing.T, r *orders.Replayed, records ...journal.Record) {
	t.Helper()
	if _, err := r.Apply(records, func() {}); err != nil {
		t.Fatal(err)
	}
}

// The standby starts from a part of its journal, and receives a whole copy and weeks of later records, with
// busts, retirements and a split. A second one packs every order as soon as it closes.
func TestHotStateEqualsReplayedState(t *testing.T) {
	seed := drawSeed(t)
	for run := range 30 {
		r := rand.New(rand.NewPCG(seed, uint64(run)))
		w := newTwins(r)
		for range 200 {
			w.one()
		}
		at, parts := copyOf(t, replayOf(w.recs), journal.LSN(1+r.IntN(len(w.recs)/2)))
		stale := randomRecords(t, seed, run).recs
		all := numberedAfter(0, stale, parts, w.recs[at:], []journal.Record{recordOf(t, 0, orders.SplitRecord(acme))})
		from := r.IntN(len(stale) + 1)
		hot, packing := standbyAfter(t, all[:from]), standbyAfter(t, all[:from])
		for batch := range slices.Chunk(all[from:], 1+run%7) {
			applyRecords(t, hot, batch...)
			applyRecords(t, packing, batch...)
			packing.Machine().Pack()
			if why := packing.DifferFromScan(); why != "" {
				t.Fatalf("-seed %d, run %d, record %d: %s", seed, run, batch[0].LSN, why)
			}
		}
		if !bytes.Equal(hot.Machine().Encoded(), standbyAfter(t, all).Machine().Encoded()) || packing.Machine().Digest() != digestAfter(t, all) {
			t.Fatalf("-seed %d, run %d: the state differs from a replay", seed, run)
		}
		if splits := hot.Machine().ExecutionsOf("s"); slices.ContainsFunc(splits, func(e orders.Execution) bool { return e.Instrument == acme }) {
			t.Fatal("the split was not applied")
		}
	}
}

// busyDay returns the records of filled orders. The first is the entry of a bracket, and a later one its exit.
func busyDay(t *testing.T, count int) []journal.Record {
	all := []journal.Record{recordOf(t, 0, orders.BracketRecord(strategy, risk.Cause{1}))}
	for i := range count {
		records := filledOrder(t, i)
		if i == 501 {
			_, now, in, _ := orders.Decode(records[0])
			exit := in.(orders.Create)
			exit.Parent = risk.Cause{1}
			records[0] = recordOf(t, now, exit)
		}
		all = append(all, records...)
	}
	return numberedAfter(0, all)
}

func TestTakeoverWorkDoesNotGrowWithTheJournal(t *testing.T) {
	for _, count := range []int{2_001, 13_001} {
		all := busyDay(t, count)
		hot := standbyAfter(t, nil)
		applyRecords(t, hot, all...)
		if why := hot.DifferFromScan(); why != "" {
			t.Fatal(why)
		}
		open := func(state *orders.Replayed) (r orders.Recalled, positions []orders.PositionRow, pages int) {
			b := newBench(t)
			p := b.parts()
			p.Options, p.Replayed, p.Records, p.Settled = orders.CountPages(p.Options, &pages), state, nil, journal.LSN(len(all))
			if state == nil {
				p.Records = replayOf(all)
			}
			m, err := orders.Open(p, b.risk.Now)
			if err != nil {
				t.Fatal(err)
			}
			for _, in := range []orders.Inbound{orders.Link{Event: orders.LinkLogon}, orders.Link{Event: orders.LinkReplayed}, orders.MassEnd{}} {
				m.Handle(b.risk.Now, orders.Received{In: in})
			}
			m.Handle(b.risk.Now, orders.Recall{Strategy: strategy, Committed: true, Reply: func(got orders.Recalled) { r = got }})
			m.Handle(b.risk.Now, orders.Recall{Strategy: strategy, Answered: func() bool { return true }, Reply: func(orders.Recalled) {
				t.Error("a repeated request was answered")
			}})
			m.Handle(b.risk.Now, orders.Tick{})
			positions = m.Blotter().Positions
			return r, positions, pages
		}
		got, positions, pages := open(hot)
		if pages > 4 || len(got.Executions) > 8192 || len(got.Executions) < min(count, 4096) {
			t.Errorf("%d orders: read %d pages and listed %d fills, want the bracket's two pages twice, and the latest fills", count, pages, len(got.Executions))
		}
		if len(got.Positions) != 1 || got.Positions[0].Qty != market.Unit || len(got.Brackets) != 1 || len(got.Brackets[0].Children) != 1 {
			t.Errorf("%d orders: positions %v and brackets %v, want one share, and a bracket with one exit", count, got.Positions, got.Brackets)
		}
		if want, wantPositions, _ := open(nil); !reflect.DeepEqual(got, want) || !reflect.DeepEqual(positions, wantPositions) {
			t.Errorf("%d orders: the state differs from a replay", count)
		}
	}
}

// The orders alternate between buying and selling one share, and the first two are at 100 and 100.01.
func TestBustOfAFillThatRecallOmitsCarriesThePosition(t *testing.T) {
	const count = 9_002
	all, b := busyDay(t, count), newBench(t)
	p := b.parts()
	p.Records, p.Settled = replayOf(all), journal.LSN(len(all))
	m, err := orders.Open(p, b.risk.Now)
	if err != nil {
		t.Fatal(err)
	}
	var want market.Inventory
	for i := 1; i < count-1; i++ {
		_ = want.Take(market.Price(100e9+i%7*1e7), market.Qty(1-i%2*2)*market.Unit)
	}
	for _, n := range []int{count - 1, 0} {
		_, _, in, _ := orders.Decode(filledOrder(t, n)[2])
		bust := in.(orders.Report)
		bust.Type, bust.Status, bust.ExecID, bust.ExecRef, bust.Cum = orders.ExecBust, orders.StatusCanceled, "bust"+bust.ExecID, bust.ExecID, 0
		b.events = nil
		m.Handle(b.risk.Now, orders.Received{In: bust})
		at := slices.IndexFunc(b.events, func(e orders.Event) bool { return e.Kind == orders.EventBusted })
		if got := b.events[at].Inventory; (got != nil) != (n == 0) || got != nil && *got != want {
			t.Errorf("the bust of fill %d has the position %+v, want %+v for the oldest and none for the newest", n, got, want)
		}
	}
}
