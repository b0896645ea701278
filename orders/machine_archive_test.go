package orders_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// packingPair gives the same inputs to a machine that packs its closed orders at once and to one
// that never does.
type packingPair struct {
	t             *testing.T
	name          string
	r             *rand.Rand
	packed, plain *orders.Machine
	mostPacked    int
}

func newPackingPair(t *testing.T, seed uint64, run int) *packingPair {
	p := &packingPair{t: t, name: fmt.Sprintf("-seed %d, run %d", seed, run), r: rand.New(rand.NewPCG(seed, uint64(run)))}
	o := orders.Options{Account: account, SessionOpen: true, ExecKey: orders.ExecKey(run % 3)}
	p.packed, p.plain = orders.NewMachine(o), orders.NewMachine(o)
	return p
}

func (p *packingPair) step(now int64, in orders.Input) {
	p.t.Helper()
	if skip := []uint64{0, 0, 0, 0, 50, 128 << 16}[p.r.IntN(6)]; skip < 100 || p.r.IntN(20) == 0 {
		p.packed.SkipSerials(skip)
		p.plain.SkipSerials(skip)
	}
	got, want := p.packed.Step(now, in), p.plain.Step(now, in)
	if len(got) != len(want) || len(got) > 0 && !reflect.DeepEqual(got, want) {
		p.t.Fatalf("%s: %T%+v gives\n%+v, want\n%+v", p.name, in, in, got, want)
	}
	for _, o := range got {
		if !orders.ResetsWhole(o) {
			p.t.Fatalf("%s: a later output would inherit fields of %+v", p.name, o)
		}
	}
	p.plain.InDoubt() // like Pack, it drops closed orders from the list of live ones
	p.packed.Pack()
}

// compare checks every view of the state, before and after a checkpoint, and then every field.
func (p *packingPair) compare(strategies ...string) {
	p.t.Helper()
	p.mostPacked = p.packed.Packed()
	restored, err := p.packed.Checkpointed()
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
	views := func(m *orders.Machine) []any {
		positions, held := m.Restored()
		all := []any{m.Digest(), slices.Collect(m.Orders()), positions, held}
		for _, s := range strategies {
			all = append(all, m.ExecutionsOf(s), m.StocksOf(s), m.PositionsOf(s))
		}
		for o := range m.Orders() {
			byID, _ := m.Order(orders.Ref{ID: o.ID})
			byOrderID, _ := m.Order(orders.Ref{OrderID: o.OrderID})
			byCause, _ := m.ByCause(o.Strategy, o.Cause)
			all = append(all, byID, byOrderID, byCause)
		}
		return all
	}
	want := views(p.plain)
	for _, m := range []*orders.Machine{p.packed, restored} {
		if got := views(m); !reflect.DeepEqual(got, want) {
			p.t.Fatalf("%s: the state is\n%+v, want\n%+v", p.name, got, want)
		}
	}
	if field := orders.DifferUnpacked(p.packed, p.plain); field != "" {
		p.t.Fatalf("%s: %s", p.name, field)
	}
}

// The inputs are arbitrary, and the venue reuses order IDs and execution IDs.
func TestPackingChangesNoOutcomeOfArbitraryInputs(t *testing.T) {
	tier.Long(t)
	s, packed := drawSeed(t), 0
	for run := range soak.N(300, 30_000) {
		p := newPackingPair(t, s, run)
		w := newWorld(p.r)
		w.m = p.plain
		for step := range int64(80) {
			in := w.draw()
			switch v := in.(type) {
			case orders.Create:
				v.Cause = risk.Cause{byte(step + 1)}
				in = v
			case orders.Change:
				v.Cause = risk.Cause{1: byte(p.r.IntN(3))}
				in = v
			case orders.Report:
				v.OrderID = []string{"", "V1", "V2", "V3"}[p.r.IntN(4)]
				v.ID = []market.ClOrdID{v.ID, v.ID, "", market.ClOrdID("F" + strconv.Itoa(p.r.IntN(9)))}[p.r.IntN(4)]
				if p.r.IntN(3) == 0 {
					v.Type, v.Status, v.Cum, v.Leaves = orders.ExecCanceled, orders.StatusCanceled, 0, 0
				}
				in = v
			case orders.NewDay:
				in = orders.NewDay{At: dawn + step*day}
			}
			p.step(step*int64(time.Second), in)
		}
		p.compare("")
		packed += p.mostPacked
	}
	if packed < 100 {
		t.Errorf("-seed %d: %d orders were packed, want at least 100", s, packed)
	}
}

// The venue keeps to the rules, repeats old reports and busts old fills while orders are retired.
func TestPackingChangesNoOutcomeOverWeeks(t *testing.T) {
	s, packed := drawSeed(t), 0
	for run := range soak.N(12, 2_000) {
		p := newPackingPair(t, s, run)
		w := newTwins(p.r)
		for range 400 {
			w.one()
		}
		for _, r := range w.recs {
			_, now, in, err := orders.Decode(r)
			if err != nil {
				t.Fatal(err)
			}
			if v, ok := in.(orders.NewDay); ok {
				v.Keep = time.Duration(int64(run%12) * day)
				in = v
			}
			p.step(now, in)
		}
		p.compare("s", "other")
		packed += p.mostPacked
	}
	if packed < 30 {
		t.Errorf("-seed %d: %d orders were packed, want at least 30", s, packed)
	}
}

// filledOrders replays n filled orders with IDs, prices and times like those of a live account.
func filledOrders(n int) *orders.Machine {
	return filledOrdersOf(n, func(int) string { return strategy })
}

// filledOrdersOf is like filledOrders. strategyOf gives the strategy of each order.
func filledOrdersOf(n int, strategyOf func(i int) string) *orders.Machine {
	m, r := orders.NewMachine(orders.Options{Account: account, SessionOpen: true}), rand.New(rand.NewPCG(1, 2))
	now, px := int64(0), market.Price(100e9)
	for i := range n {
		now, px = now+r.Int64N(1e9), px+market.Price(r.IntN(7)-3)*1e7
		id, _ := orders.MakeID("10", 1, uint64(i+1))
		o := ours{New: orders.New{
			ID: id, Account: account, Strategy: strategyOf(i), Instrument: acme, Side: market.Side(1 + i%2), Type: market.Limit,
			TIF: market.IOC, Qty: market.Unit, Price: px, Decided: now,
		}}
		m.Fold(now, orders.Create{New: o.New, Cause: risk.Cause{1, 16: byte(i >> 16), byte(i >> 8), byte(i)}})
		m.Fold(now, orders.HandOver{ID: id})
		m.Fold(now, o.says(orders.ExecNew, orders.StatusNew, "E"+strconv.Itoa(2*i)))
		o.cum = o.Qty
		fill := o.says(orders.ExecTrade, orders.StatusFilled, "E"+strconv.Itoa(2*i+1))
		fill.LastQty, fill.LastPx = o.Qty, px
		m.Fold(now+r.Int64N(1e6), fill)
	}
	return m
}

func TestReplayPacksOlderOrders(t *testing.T) {
	if m := filledOrders(2_000); m.Packed() < 700 || m.Packed() > 2_000-1_024 {
		t.Errorf("%d of 2,000 closed orders are packed, want all but the newest 1,024 to 1,300", m.Packed())
	}
}

func TestKeysOfAStrategyAreReadOnlyFromItsPages(t *testing.T) {
	rare := "rare"
	for orders.ShareAStrategyBit(rare, strategy) {
		rare += "r"
	}
	m := filledOrdersOf(4_000, func(i int) string {
		if i%1_300 == 5 { // three are packed, and the fourth is not
			return rare
		}
		return strategy
	})
	loaded, err := m.Checkpointed()
	if err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*orders.Machine{"packed": m, "loaded": loaded} {
		if causes, pages := m.CausesOf(rare); len(causes) != 4 || pages != 3 {
			t.Errorf("%s: %d keys from %d pages, want 4 from 3", name, len(causes), pages)
		}
		if causes, _ := m.CausesOf(strategy); len(causes) != 3_996 {
			t.Errorf("%s: %d keys of the other strategy, want 3,996", name, len(causes))
		}
	}
}

// BenchmarkClosedOrders reports the time to read all filled orders, as a strategy's restart does.
func BenchmarkClosedOrders(b *testing.B) {
	const n = 200_000
	m := filledOrders(n)
	for b.Loop() {
		m.ExecutionsOf(strategy)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "read-ns/order")
}

// BenchmarkLoadCheckpoint reports the time to load filled orders, which must not grow with their number.
func BenchmarkLoadCheckpoint(b *testing.B) {
	for _, n := range []int{100_000, 1_000_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			m := filledOrders(n)
			state := m.Encoded()
			for b.Loop() {
				if _, err := m.Loaded(state); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(n), "load-ns/order")
		})
	}
}

// A restored machine must not depend on the checkpoint's buffer, which its owner reuses.
func TestRestoredPagesOutliveTheirCheckpoint(t *testing.T) {
	m := filledOrders(6_000)
	state := m.Encoded()
	restored, err := m.Loaded(state)
	if err != nil {
		t.Fatal(err)
	}
	clear(state)
	if restored.Digest() != m.Digest() || m.PackedOffHeap() != 4_096 || restored.PackedOffHeap() != m.Packed() {
		t.Errorf("%d orders are outside the heap, and %d after a restore; want one group, then all %d, with the same digest",
			m.PackedOffHeap(), restored.PackedOffHeap(), m.Packed())
	}
}

// replacedOrders replays n orders, each of which is replaced several times and then cancelled by the venue.
func replacedOrders(n, replaces int) *orders.Machine {
	m, seq := orders.NewMachine(orders.Options{Account: account, SessionOpen: true}), uint64(0)
	next := func() (market.ClOrdID, risk.Cause) {
		seq++
		id, _ := orders.MakeID("10", 1, seq)
		return id, risk.Cause{1, 16: byte(seq >> 16), byte(seq >> 8), byte(seq)}
	}
	for range n {
		id, cause := next()
		o := ours{New: orders.New{
			ID: id, Account: account, Strategy: strategy, Instrument: acme, Side: market.Buy, Type: market.Limit,
			TIF: market.GTC, Qty: market.Unit, Price: 100e9,
		}}
		m.Fold(0, orders.Create{New: o.New, Cause: cause})
		m.Fold(0, orders.HandOver{ID: id})
		m.Fold(0, o.says(orders.ExecNew, orders.StatusNew, "N"+string(id)))
		for range replaces {
			id, cause = next()
			o.Price += 1e7
			m.Fold(0, orders.Change{Of: orders.Ref{ID: o.ID}, ID: id, Price: o.Price, Cause: cause})
			m.Fold(0, orders.HandOver{ID: id})
			replaced := o.says(orders.ExecReplaced, orders.StatusNew, "R"+string(id))
			replaced.ID = id
			m.Fold(0, replaced)
		}
		m.Fold(0, o.says(orders.ExecCanceled, orders.StatusCanceled, "C"+string(id)))
	}
	return m
}

// A quoting strategy sends few orders and many replaces, and each replace takes memory.
func TestReplacesCountTowardsPacking(t *testing.T) {
	m := replacedOrders(100, 99)
	if left := 100 - m.Packed(); left < 10 || left > 13 {
		t.Errorf("%d orders of 100 requests each are not packed, want 10 to 13", left)
	}
	first, _ := orders.MakeID("10", 1, 1)
	replace, _ := orders.MakeID("10", 1, 50)
	if o, ok := m.Order(orders.Ref{ID: replace}); !ok || o.ID != first {
		t.Errorf("the ID of an early replace finds %+v, want the first order", o)
	}
}

func TestBlotterListsTenThousandReplacedOrders(t *testing.T) {
	if n := len(slices.Collect(replacedOrders(12_000, 1).Blotter().Orders())); n < 10_000 || n > 11_000 {
		t.Errorf("%d of 12,000 orders are listed, want 10,000 to 11,000", n)
	}
}

func TestSyncPacksOrdersWithoutTick(t *testing.T) {
	b := newBench(t)
	b.place(1)
	b.commit()
	n := b.wire.placed[0]
	b.hear(fill(n, "E1", n.Qty, n.Qty))
	b.manager.Machine().SkipSerials(2_000)
	b.place(2)
	b.commit()
	if packed := b.manager.Machine().Packed(); packed != 1 || len(b.wire.placed) != 2 {
		t.Errorf("%d orders are packed and %d were sent, want 1 and 2", packed, len(b.wire.placed))
	}
}
