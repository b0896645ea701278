package orders_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

const (
	day  = int64(24 * time.Hour)
	dawn = int64(1_767_600_000_000_000_000) // of the first day
)

// twins live the same story, told by a venue that keeps to the rules and repeats itself at any time: in one machine orders leave two days
// after they closed, in the other none ever does.
type twins struct {
	r       *rand.Rand
	short   *orders.Machine
	long    *orders.Machine
	now     int64
	made    uint64
	days    int64
	live    []*ours
	reports []orders.Report // all that were ever told
	recs    []journal.Record
	last    orders.Input
	final   bool // this venue never takes an execution back
	bust    bool // what was executed long ago has been taken back: it costs otherwise in each
	late    int  // reports that the first machine knew for old ones without their orders
}

// ours is an order as the venue has it.
type ours struct {
	orders.New
	cum market.Qty
	px  market.Price // of the last execution
	at  string       // its id
}

func newTwins(r *rand.Rand) *twins {
	open := orders.Options{Account: account, SessionOpen: true}
	return &twins{r: r, short: orders.NewMachine(open), long: orders.NewMachine(open)}
}

func (w *twins) name() market.ClOrdID {
	w.made++
	id, err := orders.MakeID("10", 1+uint32(w.made/40), w.made%40)
	if err != nil {
		panic(err)
	}
	return id
}

// both gives an input to both, a new day each its own.
func (w *twins) both(in orders.Input) {
	w.now += int64(time.Second)
	other := in
	if d, ok := in.(orders.NewDay); ok {
		d.Keep = math.MaxInt64
		other = d
	}
	k, body, err := orders.Encode(nil, account, w.now, in)
	if err != nil {
		panic(err)
	}
	w.last = in
	w.recs = append(w.recs, journal.Record{LSN: journal.LSN(len(w.recs) + 1), Epoch: 1, Kind: k, Version: 1, Body: body})
	for _, o := range w.short.Step(w.now, in) {
		if o.Kind == orders.OutFlag && o.Flag == orders.FlagLate && o.Event.Order == "" {
			w.late++
		}
	}
	w.long.Step(w.now, other)
}

func (w *twins) hear(r orders.Report) {
	w.reports = append(w.reports, r)
	w.both(r)
}

func (w *twins) place() {
	n := orders.New{
		ID: w.name(), Account: account, Strategy: []string{"s", "other"}[w.r.IntN(2)], Instrument: acme, Side: market.Side(1 + w.r.IntN(2)),
		Type: market.Limit, TIF: market.GTC, Qty: market.Qty(1+w.r.IntN(9)) * market.Unit, Price: market.Price(40+w.r.IntN(20)) * 1e9,
	}
	w.both(orders.Create{New: n, Cause: risk.Cause{byte(w.made), byte(w.made >> 8), 1}})
	w.both(orders.HandOver{ID: n.ID})
	o := &ours{New: n}
	w.hear(o.says(orders.ExecNew, orders.StatusNew, "N-"+string(n.ID)))
	w.live = append(w.live, o)
}

func (o *ours) says(t orders.ExecType, s orders.Status, exec string) orders.Report {
	r := orders.Report{
		ID: o.ID, OrderID: "V-" + string(o.ID), ExecID: exec, Type: t, Status: s, Instrument: o.Instrument, Side: o.Side, Qty: o.Qty,
		Cum: o.cum, Leaves: o.Qty - o.cum, Price: o.Price,
	}
	if s == orders.StatusCanceled {
		r.Leaves = 0
	}
	return r
}

// trade executes a part of an order, or what is left of it.
func (w *twins) trade(n int) {
	o := w.live[n]
	last := min(o.Qty-o.cum, market.Qty(1+w.r.IntN(9))*market.Unit)
	o.cum += last
	o.px, o.at = o.Price+market.Price(w.r.IntN(3)), fmt.Sprintf("T-%s-%d", o.ID, len(w.reports))
	status := orders.StatusPartFilled
	if o.cum == o.Qty {
		status = orders.StatusFilled
		w.live = slices.Delete(w.live, n, n+1)
	}
	r := o.says(orders.ExecTrade, status, o.at)
	r.LastQty, r.LastPx = last, o.px
	w.hear(r)
}

func (w *twins) end(n int) {
	o := w.live[n]
	w.live = slices.Delete(w.live, n, n+1)
	w.hear(o.says(orders.ExecCanceled, orders.StatusCanceled, "C-"+string(o.ID)))
}

// takeBack busts the last execution of an order that still works, however old that is.
func (w *twins) takeBack(n int) {
	o := w.live[n]
	if w.final || o.cum == 0 || o.at == "" {
		return
	}
	for _, v := range w.reports {
		if v.ExecID == o.at {
			o.cum -= v.LastQty
		}
	}
	status := orders.StatusPartFilled
	if o.cum == 0 {
		status = orders.StatusNew
	}
	r := o.says(orders.ExecBust, status, "B-"+o.at)
	r.ExecRef, o.at, w.bust = o.at, "", true
	w.hear(r)
}

// repeat says again what was said at any time, as a session or an application does.
func (w *twins) repeat() {
	r := w.reports[w.r.IntN(len(w.reports))]
	r.PossDup, r.PossResend = w.r.IntN(2) == 0, w.r.IntN(2) == 0
	if r.Type != orders.ExecBust {
		w.both(r)
	}
}

// ask has the venue say how an order stands that it told of at any time, by its last report.
func (w *twins) ask() {
	id := w.reports[w.r.IntN(len(w.reports))].ID
	var last orders.Report
	for _, r := range w.reports {
		if r.ID == id {
			last = r
		}
	}
	w.both(orders.Found(last).About(id, ""))
}

func (w *twins) one() {
	n := 0
	if len(w.live) > 0 {
		n = w.r.IntN(len(w.live))
	}
	switch k := w.r.IntN(40); {
	case len(w.live) == 0 || k < 8 && len(w.live) < 8:
		w.place()
	case k < 22:
		w.trade(n)
	case k < 25:
		w.end(n)
	case k < 26:
		w.takeBack(n)
	case k < 34:
		w.repeat()
	case k < 36:
		w.ask()
	default:
		w.days++
		w.both(orders.NewDay{At: dawn + w.days*day, Keep: time.Duration(2 * day)})
	}
}

// holds is what a strategy has by a machine.
func holds(t *testing.T, m *orders.Machine, strategy string) (sum market.Inventory) {
	t.Helper()
	for _, s := range m.StocksOf(strategy) {
		sum = s.Inventory
	}
	for _, e := range m.ExecutionsOf(strategy) {
		if err := sum.Take(e.Price, e.Qty); err != nil {
			t.Fatal(err)
		}
	}
	return sum
}

// TestRetiringOrdersChangesNoOutcome holds a machine whose orders leave against one whose orders
// stay, over weeks in which the venue repeats whatever it ever said: both have the same positions
// at the same cost, and the same orders work.
func TestRetiringOrdersChangesNoOutcome(t *testing.T) {
	s, n := drawSeed(t), soak.N(60, 300)
	late, busts, exact := 0, 0, 0
	for run := range n {
		w := newTwins(rand.New(rand.NewPCG(s, uint64(run))))
		w.final = run%2 == 0
		for i := range 400 {
			w.one()
			if a, b := w.short.Position(acme), w.long.Position(acme); a != b {
				t.Fatalf("-seed %d, run %d, step %d: position %v, want %v, after %T%+v", s, run, i, a, b, w.last, w.last)
			}
			if a, b := w.short.Live(orders.Scope{}), w.long.Live(orders.Scope{}); !slices.Equal(a, b) {
				t.Fatalf("-seed %d, run %d, step %d: %v work, want %v, after %T%+v", s, run, i, len(a), len(b), w.last, w.last)
			}
		}
		for _, who := range []string{"s", "other"} {
			a, b := holds(t, w.short, who), holds(t, w.long, who)
			if a.Qty() != b.Qty() || !w.bust && a != b {
				t.Fatalf("-seed %d, run %d: %s has %+v, want %+v", s, run, who, a, b)
			}
			if w.bust {
				busts++
			} else {
				exact++
			}
		}
		w.foldsAlike(t, fmt.Sprintf("-seed %d, run %d", s, run))
		late += w.late
	}
	if late < n || busts == 0 || exact == 0 {
		t.Fatalf("%d late reports of orders that had left, %d positions with busts and %d without: it proves little", late, busts, exact)
	}
}

// foldsAlike cuts the journal of the first machine by a checkpoint anywhere: what follows is in every field what a whole replay gives.
func (w *twins) foldsAlike(t *testing.T, what string) {
	t.Helper()
	all, first, got := orders.NewCheckpoint(nil), orders.NewCheckpoint(nil), orders.NewCheckpoint(nil)
	at := 1 + w.r.IntN(len(w.recs))
	foldAll(t, all, w.recs)
	foldAll(t, first, w.recs[:at])
	foldAll(t, got, asRecords(t, first, journal.MaxPart))
	foldAll(t, got, w.recs[at:])
	if why := orders.Differ(got, all); why != "" {
		t.Fatalf("%s, cut at %d of %d: %s", what, at, len(w.recs), why)
	}
}

// filled is a machine's way from an order to its one execution.
func (w *twins) filled(id market.ClOrdID) {
	n := orders.New{
		ID: id, Account: account, Strategy: "s", Instrument: acme, Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: market.Unit, Price: 50e9,
	}
	w.both(orders.Create{New: n, Cause: risk.Cause{1}})
	w.both(orders.HandOver{ID: id})
	o := &ours{New: n}
	w.hear(o.says(orders.ExecNew, orders.StatusNew, "N-"+string(id)))
	w.live = append(w.live, o)
	for len(w.live) > 0 {
		w.trade(0)
	}
}

// knows reports whether the first machine still has the order of its one execution.
func (w *twins) knows() bool { return len(w.short.ExecutionsOf("s")) > 0 }

func (w *twins) newDay(at int64) { w.both(orders.NewDay{At: at, Keep: time.Duration(7 * day)}) }

// TestClockCorrectionRetiresNoRecentOrder: it was a week behind when the last day began.
func TestClockCorrectionRetiresNoRecentOrder(t *testing.T) {
	w := newTwins(rand.New(rand.NewPCG(1, 1)))
	w.newDay(dawn)
	w.filled(w.name())
	w.newDay(dawn - 8*day)
	w.newDay(dawn + day)
	if !w.knows() {
		t.Fatal("an order of yesterday has left")
	}
	for n := range int64(8) {
		w.newDay(dawn + (2+n)*day)
	}
	if w.knows() {
		t.Error("an order of last week is still there")
	}
}

// TestOrdersOfOpenIDBlockAreNotRetired: after a crash each name of it of which nothing is known
// would be looked for, and its fills counted once more.
func TestOrdersOfOpenIDBlockAreNotRetired(t *testing.T) {
	w := newTwins(rand.New(rand.NewPCG(1, 1)))
	first, err := orders.MakeID("10", 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	last, err := orders.MakeID("10", 1, 100)
	if err != nil {
		t.Fatal(err)
	}
	w.both(orders.Reserve{From: first, To: last})
	w.filled(first)
	for n := range int64(10) {
		w.newDay(dawn + n*day)
	}
	if !w.knows() {
		t.Fatal("an order has left whose name is of an open block")
	}
	w.both(orders.Reserve{From: first, To: last, Done: true})
	for n := range int64(9) {
		w.newDay(dawn + (10+n)*day)
	}
	if w.knows() {
		t.Error("an order is still there whose block is used up")
	}
}

func TestOrdersStayIfTheirPositionWouldOverflow(t *testing.T) {
	const huge = market.Qty(6e18) // two overflow
	for _, tt := range []struct {
		name       string
		daysApart  int64
		carried    market.Qty
		executions int
	}{
		{"retired together", 0, 0, 2},
		{"retired in turn", 1, huge, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newTwins(rand.New(rand.NewPCG(1, 1)))
			buy := func(cause byte) {
				n := orders.New{
					ID: w.name(), Account: account, Strategy: "s", Instrument: acme, Side: market.Buy,
					Type: market.Limit, TIF: market.GTC, Qty: huge, Price: 1,
				}
				w.both(orders.Create{New: n, Cause: risk.Cause{cause}})
				w.both(orders.HandOver{ID: n.ID})
				r := (&ours{New: n, cum: huge}).says(orders.ExecTrade, orders.StatusFilled, "T-"+string(n.ID))
				r.LastQty, r.LastPx = huge, n.Price
				w.hear(r)
			}
			w.newDay(dawn)
			buy(1)
			for n := range int64(12) {
				if n == tt.daysApart {
					buy(2)
				}
				w.newDay(dawn + (1+n)*day)
			}
			stocks, executions := w.short.StocksOf("s"), w.short.ExecutionsOf("s")
			if len(stocks) != 1 || stocks[0].Inventory.Qty() != tt.carried || len(executions) != tt.executions {
				t.Errorf("carried %v and kept %d executions, want a quantity of %v and %d", stocks, len(executions), tt.carried, tt.executions)
			}
		})
	}
}
