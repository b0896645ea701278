package sim_test

import (
	"cmp"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// fillCase is a script of steps separated by semicolons, and the outcome of each order:
//
//	bar OPEN HIGH LOW CLOSE [LENGTH] | quote BID QTY ASK QTY | trade PRICE QTY | level bid|ask PRICE QTY
//	wait DURATION | buy|sell ID QTY [at PRICE] [stop PRICE] [profit PRICE] [bracket N] [post] [TIF]
//
// An order step whose ID was used before replaces that order. Orders are GTC unless stated.
type fillCase struct{ script, want string }

// Expected prices are worked out by hand from docs/reference/fill-model.md.
func runFillCases(t *testing.T, history bool, change func(*sim.Config), cases map[string]fillCase) {
	for name, tt := range cases {
		t.Run(name, func(t *testing.T) {
			w := &scripted{paperWorld: openPaper(t, change), placed: map[string]bool{}}
			if history {
				w.feed = w.paper.HistoryFeed()
			}
			w.pass(time.Duration(day - w.now%day)) // to midnight UTC
			for step := range strings.SplitSeq(tt.script, ";") {
				w.step(strings.Fields(step))
			}
			w.pass(sim.PaperLatency)
			if got := w.outcomes(); got != tt.want {
				t.Errorf("%s\n got %s\nwant %s", tt.script, got, tt.want)
			}
		})
	}
}

const day = market.Timestamp(24 * time.Hour)

type scripted struct {
	*paperWorld
	placed map[string]bool
	steps  int
}

func (w *scripted) px(s string) market.Price { return price(w.t, s) }

func (w *scripted) qty(s string) market.Qty {
	if s == "?" {
		return feeds.SaturatedQty
	}
	return market.Qty(w.px(s))
}

func (w *scripted) wait(s string) {
	d, err := time.ParseDuration(s)
	w.must(err)
	w.pass(d)
}

func (w *scripted) step(f []string) {
	w.steps++
	switch f[0] {
	case "wait":
		w.wait(f[1])
	case "bar":
		b := feeds.Bar{Instrument: w.acme, Start: w.now, Open: w.px(f[1]), High: w.px(f[2]), Low: w.px(f[3]), Close: w.px(f[4])}
		w.wait(append(f, "1m")[5])
		b.End = w.now
		w.feed.Bar(b)
	case "quote":
		w.wait("1s")
		w.feed.Quote(feeds.Quote{
			Instrument: w.acme, State: feeds.Live, Recv: w.now,
			Bid: feeds.Level{Price: w.px(f[1]), Qty: w.qty(f[2])}, Ask: feeds.Level{Price: w.px(f[3]), Qty: w.qty(f[4])},
		})
	case "trade":
		w.wait("1s")
		w.print(f[1], int64(w.qty(f[2])/market.Unit))
	case "level":
		w.wait("1s")
		w.depth(map[string]market.Side{"bid": market.Buy, "ask": market.Sell}[f[1]], f[2], int64(w.qty(f[3])/market.Unit), true)
	default:
		w.send("A1", w.request(f))
	}
}

func (w *scripted) request(f []string) sim.Request {
	r := sim.Request{Kind: sim.NewOrder, ClOrdID: market.ClOrdID(f[1]), Symbol: "ACME", Type: market.Market, TIF: market.GTC, Qty: w.qty(f[2])}
	w.must(r.Side.UnmarshalText([]byte(f[0])))
	if w.placed[f[1]] {
		r.Kind, r.Orig, r.ClOrdID = sim.ReplaceOrder, r.ClOrdID, r.ClOrdID+market.ClOrdID(strconv.Itoa(w.steps))
	}
	w.placed[f[1]] = true
	for i := 3; i < len(f); i += 2 {
		switch f[i] {
		case "at":
			r.Type, r.Price = market.Limit, w.px(f[i+1])
		case "stop":
			r.Type, r.StopPx = market.Stop, w.px(f[i+1])
		case "profit":
			r.TakeProfit = w.px(f[i+1])
		case "bracket":
			r.Bracket = risk.Cause{f[i+1][0]}
		case "post":
			r.PostOnly = true
			i--
		default:
			w.must(r.TIF.UnmarshalText([]byte(f[i])))
		}
	}
	return r
}

// outcomes lists the fills and ends of orders, each under the first letter of its ID.
func (w *scripted) outcomes() string {
	var out []string
	for _, r := range w.reports("A1") {
		switch {
		case r.Type == sim.ExecTrade:
			text := fmt.Sprintf("%.1s %s@%s", r.ClOrdID, r.LastQty, r.LastPx)
			if r.Maker {
				text += " maker"
			}
			if !r.Fee.IsZero() {
				text += " fee " + r.Fee.String()
			}
			out = append(out, text)
		case !r.Status.Open():
			out = append(out, fmt.Sprintf("%.1s %s", r.ClOrdID, r.Status))
		}
	}
	return strings.Join(out, ", ")
}

func noCosts(*sim.Config) {}

func TestPaperFillsOnBars(t *testing.T) {
	const flat = "bar 100 100 100 100; "
	runFillCases(t, true, noCosts, map[string]fillCase{
		"nothing fills in the bar just seen": {"bar 100 110 90 100; buy a 1; buy b 1 at 95", ""},
		"market at the next open":            {flat + "buy a 500 ioc; bar 130 140 120 125", "a 500@130"},
		"market after a weekend":             {flat + "sell a 1 day; wait 60h; bar 80 90 70 85", "a 1@80"},
		"limit at a better open":             {flat + "buy a 1 at 99; bar 97 100 96 98", "a 1@97"},
		"resting limit at a better open":     {flat + "buy a 1 at 99; " + flat + "bar 97 100 96 98", "a 1@97 maker"},
		"limit traded through":               {flat + "buy a 1 at 99; sell b 1 at 101; bar 100 102 98 100", "a 1@99 maker, b 1@101 maker"},
		"limit only touched":                 {flat + "buy a 1 at 99; bar 100 101 99 100; bar 99 100 99 100", ""},
		"IOC sees only the open":             {flat + "buy a 1 at 99 ioc; buy b 1 at 101 fok; bar 100 101 90 95", "a CXL, b 1@100"},
		"stop in the range":                  {flat + "sell a 1 stop 95; buy b 1 stop 105; bar 100 105 95 100", "a 1@95, b 1@105"},
		"gapped stop":                        {flat + "sell a 1 stop 95; bar 90 99 89 98", "a 1@90"},
		"stop-limit within its limit":        {flat + "sell a 1 at 94 stop 95; bar 100 100 90 91", "a 1@95"},
		"gapped stop-limit waits":            {flat + "sell a 1 at 94 stop 95; bar 90 93 89 92; bar 93 96 92 95", "a 1@94 maker"},
		"stop-limit ignores an earlier high": {flat + "sell a 1 at 97 stop 95; bar 100 101 94 96", ""},
		"stop beats a separate target":       {flat + "sell t 1 at 105; sell s 1 stop 95; bar 100 110 90 100", "s 1@95"},
		"stop beats its take-profit":         {flat + "sell s 1 stop 95 profit 105; bar 100 110 90 100; bar 110 110 110 110", "s 1@95"},
		"take-profit":                        {flat + "buy s 1 stop 105 profit 95; bar 100 104 94 100", "s 1@95 maker"},
		"open beyond the take-profit":        {flat + "sell s 1 stop 95 profit 105; bar 107 110 90 100", "s 1@107 maker"},
		"stop in the entry bar":              {flat + "buy e 1 bracket 1; bar 100 110 90 108; sell s 1 stop 95 profit 105 bracket 1", "e 1@100, s 1@95"},
		"entry beyond its stop":              {flat + "buy e 1 bracket 1; bar 92 99 90 98; sell s 1 stop 95 bracket 1", "e 1@92, s 1@92"},
		"other stops skip the entry bar":     {flat + "buy e 1 bracket 1; bar 100 110 90 108; sell s 1 stop 95 bracket 2", "e 1@100"},
		"replaced limit":                     {flat + "buy a 1 at 90; " + flat + "buy a 2 at 99; bar 100 100 98 100", "a 2@99 maker"},
		"replaced stop":                      {flat + "sell a 1 stop 90; " + flat + "sell a 1 stop 99; bar 100 100 98 100", "a 1@99"},
		"post-only":                          {flat + "buy a 1 at 101 post; buy b 1 at 100 post; bar 100 100 99 100", "a REJ, b 1@100 maker"},
		"day order lasts one daily bar":      {"bar 100 100 100 100 24h; buy a 1 at 95 day; wait 48h; bar 100 100 96 100 24h; bar 90 90 90 90 24h", "a EXP"},
		"day order gets the next session":    {flat + "buy a 1 at 95 day; wait 30h; " + flat + "bar 100 100 90 100", "a 1@95 maker"},
		"day order misses the session after": {flat + "buy a 1 at 95 day; " + flat + "wait 30h; bar 90 90 90 90", "a EXP"},
	})
}

func TestPaperOrderSentInsideABarWaitsForTheNext(t *testing.T) {
	w := &scripted{paperWorld: openPaper(t), placed: map[string]bool{}}
	w.feed = w.paper.HistoryFeed()
	bar := func(start market.Timestamp, length time.Duration, open string) {
		end, px := start+market.Timestamp(length), w.px(open)
		w.pass(time.Duration(end - w.now))
		w.feed.Bar(feeds.Bar{Instrument: w.acme, Start: start, End: end, Open: px, High: px, Low: px, Close: px})
	}
	bar(w.now, time.Hour, "100")
	start := w.now
	w.wait("2ms") // as after waiting for a cancel
	w.step(strings.Fields("buy a 1"))
	w.wait("2s")
	w.step(strings.Fields("buy b 1"))
	bar(start, time.Hour, "101")
	w.step(strings.Fields("buy c 1"))
	bar(w.now-market.Timestamp(time.Hour), 24*time.Hour, "102") // overlaps, as when the clocks go forward
	if got, want := w.outcomes(), "a 1@101, b 1@102, c 1@102"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPaperIgnoresABarThatCoversTrades(t *testing.T) {
	w := &scripted{paperWorld: openPaper(t), placed: map[string]bool{}}
	w.feed = w.paper.HistoryFeed()
	w.step(strings.Fields("buy a 1 at 95"))
	b := feeds.Bar{Instrument: w.acme, Start: w.now, Open: w.px("90"), High: w.px("100"), Low: w.px("90"), Close: w.px("100")}
	w.step(strings.Fields("trade 100 1"))
	b.End = w.now
	w.feed.Bar(b)
	w.step(strings.Fields("bar 100 100 94 100")) // the trades have ended
	if got, want := w.outcomes(), "a 1@95 maker"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPaperFillsOnTrades(t *testing.T) {
	runFillCases(t, true, noCosts, map[string]fillCase{
		"market at the next trade":   {"trade 100 1; buy a 50 ioc; trade 101 1", "a 50@101"},
		"limit by trades through it": {"trade 100 1; buy a 5 at 99; trade 100 9; trade 99 9; trade 98 2; trade 97 0", "a 2@99 maker, a 3@99 maker"},
		"IOC misses":                 {"trade 100 1; buy a 5 at 100 ioc; trade 101 9", "a CXL"},
		"stop at its trigger":        {"trade 100 1; sell a 5 stop 95; trade 96 1; trade 92 1", "a 5@92"},
		"stop-limit":                 {"trade 100 1; sell a 5 at 94 stop 95; trade 92 9; trade 95 9", "a 5@94 maker"},
		"post-only":                  {"trade 100 1; buy a 1 at 101 post; buy b 1 at 100 post; trade 99 1", "a REJ, b 1@100 maker"},
		"replace":                    {"trade 100 1; buy a 1 at 90; trade 100 1; buy a 1 at 102; trade 101 1", "a 1@101"},
		"day order expires":          {"trade 100 1; buy a 1 at 99 day; wait 24h; trade 90 1", "a EXP"},
	})
}

func TestPaperFillsOnQuotes(t *testing.T) {
	runFillCases(t, true, noCosts, map[string]fillCase{
		"no sizes":               {"quote 99 ? 101 ?; buy a 900; buy b 900", "a 900@101, b 900@101"},
		"size is used once":      {"quote 99 9 101 9; buy a 6; quote 99 9 101 9; buy b 6", "a 6@101, b 3@101, b CXL"},
		"covered level returns":  {"quote 99 9 101 9; buy a 9; quote 99 9 100 1; quote 99 9 101 9; buy b 1", "a 9@101, b CXL"},
		"emptied level returns":  {"quote 99 9 101 9; buy a 9; quote 99 9 102 1; quote 99 9 101 9; buy b 1", "a 9@101, b 1@101"},
		"offer reaches our bid":  {"quote 99 ? 101 ?; buy a 5 at 99; quote 99 ? 100 ?; quote 98 ? 99 ?", "a 5@99 maker"},
		"stop on the bid":        {"quote 99 ? 101 ?; sell a 5 stop 95; quote 96 ? 97 ?; quote 94 ? 97 ?", "a 5@94"},
		"unknown queue at first": {"quote 99 9 101 9; buy a 5 at 98; trade 98 50; quote 98 4 99 9; trade 98 6", "a 2@98 maker"},
	})
}

func TestPaperFillsOnBooks(t *testing.T) {
	const book = "level bid 99 10; level ask 101 10; "
	runFillCases(t, false, noCosts, map[string]fillCase{
		"shrinking size is not new": {book + "buy a 10; level ask 101 9; buy b 9; level ask 101 12; buy c 9", "a 10@101, b CXL, c 3@101, c CXL"},
		"crossed order fills once":  {book + "buy a 15 at 100; level ask 99.5 4; level ask 99.5 4; level ask 99.5 5", "a 4@100 maker, a 1@100 maker"},
		"day order expires":         {book + "buy a 1 at 98 day; buy b 1 at 98; wait 24h; trade 90 5", "a EXP, b 1@98 maker"},
		"stop waits":                {book + "trade 100 1; sell a 1 stop 99; level bid 99 9", ""},
		"stop not above its trade":  {book + "sell a 1 stop 98; trade 97 1", "a 1@97"},
		"stop takes later size":     {book + "sell a 12 stop 99.5; level bid 95 5", "a 10@99, a 2@95"},
		"spread passes a stop":      {book + "trade 100 1; buy a 1 stop 102; level ask 101 0; level ask 104 5; level bid 103 1", "a 1@104"},
		"stop-limit rests":          {book + "sell a 1 at 98 stop 98; trade 97 1; level bid 99 0; level bid 98.5 1", "a 1@98 maker"},
		"post-only":                 {book + "buy a 1 at 101 post; buy b 1 at 100 post; trade 100 1", "a REJ, b 1@100 maker"},
		"replace loses its queue":   {book + "buy a 1 at 99; trade 99 10; buy a 2 at 99; trade 99 11", "a 1@99 maker"},
	})
}

func TestPaperDayEndsByItsCalendar(t *testing.T) {
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	runFillCases(t, true, func(c *sim.Config) { c.Calendar = orders.Calendar{Zone: newYork, Hour: 17} }, map[string]fillCase{
		"over midnight UTC": {"wait 23h; trade 100 1; buy a 1 at 99 day; wait 2h; trade 98 1", "a 1@99 maker"},
		"over 17:00":        {"wait 20h; trade 100 1; buy a 1 at 99 day; wait 3h; trade 98 1", "a EXP"},
	})
}

func TestPaperFeesAndSlippage(t *testing.T) {
	costs := func(c *sim.Config) {
		c.Fees, c.Slippage = market.Fees{Maker: -market.BasisPoint, Taker: 10 * market.BasisPoint}, market.Percent
	}
	const flat = "bar 100 100 100 100; "
	runFillCases(t, true, costs, map[string]fillCase{
		"market": {flat + "buy a 10; sell b 10; " + flat + "wait 1s", "a 10@101 fee 1.01, b 10@99 fee 0.99"},
		"limit":  {flat + "buy a 10 at 100.5; " + flat + "wait 1s", "a 10@100.5 fee 1.005"},
		"maker":  {flat + "buy a 10 at 99; bar 100 100 98 100", "a 10@99 maker fee -0.099"},
		"stop":   {flat + "sell a 10 stop 90; bar 100 100 80 100", "a 10@89.1 fee 0.891"},
		"quote":  {"quote 99 ? 100 ?; buy a 10", "a 10@101 fee 1.01"},
	})
}

func TestPaperCallsAdmitHook(t *testing.T) {
	admit := func(c *sim.Config) {
		c.Admit = func(_ market.Account, _ market.Instrument, _ market.Side, qty market.Qty, _ market.Price) string {
			return map[bool]string{true: "too much"}[qty > market.Unit]
		}
	}
	runFillCases(t, true, admit, map[string]fillCase{"reject": {"quote 99 ? 100 ?; buy a 2; buy b 1", "a REJ, b 1@100"}})
}

func TestExchangeReportsFees(t *testing.T) {
	cfg := config(t)
	cfg.Fees = market.Fees{Maker: -market.BasisPoint, Taker: 10 * market.BasisPoint}
	w := open(t, cfg)
	w.logon("A1")
	w.logon("A2")
	fill := w.buy("a", 10)
	w.operate(sim.Correct{Exec: fill.ExecID, Qty: 4 * market.Unit})
	var got []string
	for _, r := range append([]sim.Report{fill}, append(w.reports("A1"), w.reports("A2")...)...) {
		if r.HasFee && (r.ExecID != fill.ExecID || got == nil) {
			got = append(got, r.Fee.String())
		}
	}
	if got, want := strings.Join(got, " "), "-0.1 -0.04 1 0.4"; got != want {
		t.Errorf("fees of the maker and the taker, each before and after a correction: %s, want %s", got, want)
	}
}

// barRun is a paper venue without a ledger, as a backtest has.
type barRun struct {
	paper       *sim.Paper
	feed        *sim.PaperFeed
	instruments []market.Instrument
	now         market.Timestamp
	seq         uint64
	fills       int
}

func newBarRun(t testing.TB, symbols, store int, now market.Timestamp) *barRun {
	r, cfg := &barRun{now: now, seq: 1}, sim.DefaultPaperConfig()
	cfg.Sessions, cfg.Fees, cfg.Store = []sim.SessionConfig{sim.DefaultSession("A1")}, market.Fees{Taker: market.BasisPoint}, cmp.Or(store, cfg.Store)
	for i := range symbols {
		c := contract(t, market.Symbol("S"+strconv.Itoa(i)))
		cfg.Listings, r.instruments = append(cfg.Listings, sim.Listing{Contract: c}), append(r.instruments, c.Instrument)
	}
	var err error
	if r.paper, err = sim.NewPaper(cfg, 0, sim.Outlets{Clock: func() market.Timestamp { return r.now }}); err != nil {
		t.Fatal(err)
	}
	r.feed = r.paper.HistoryFeed()
	count := func(reply sim.Reply) {
		if b, ok := reply.Body.(sim.Report); ok && b.Type == sim.ExecTrade {
			r.fills++
		}
	}
	if err := cmp.Or(r.paper.Open(r.now), r.paper.Logon(sim.Session{ID: "A1", Seq: 1, Send: count})); err != nil {
		t.Fatal(err)
	}
	return r
}

// round sends one bar of each instrument, after an order for each if trade is set.
func (r *barRun) round(trade bool) {
	for i := 0; trade && i < len(r.instruments); i++ {
		r.seq++
		_ = r.paper.Receive("A1", sim.Request{ // the callers check the fills
			Kind: sim.NewOrder, Seq: r.seq, ClOrdID: market.ClOrdID(strconv.FormatUint(r.seq, 10)), Symbol: r.instruments[i].Symbol(),
			Side: market.Buy, Type: market.Market, TIF: market.IOC, Qty: market.Unit,
		})
	}
	b := feeds.Bar{Start: r.now, End: r.now + market.Timestamp(time.Minute), Open: 100e9, High: 101e9, Low: 99e9, Close: 100e9}
	r.now = b.End
	for _, b.Instrument = range r.instruments {
		r.feed.Bar(b)
	}
}

func TestPaperTradesBefore1970(t *testing.T) {
	r := newBarRun(t, 1, 0, -market.Timestamp(150*time.Second))
	for range 5 {
		r.round(true)
	}
	if r.fills != 5 {
		t.Errorf("%d fills, want 5", r.fills)
	}
}

func TestInjectedFillOfAStopIsAtItsStopPrice(t *testing.T) {
	w := &scripted{placed: map[string]bool{}, paperWorld: openPaper(t, func(c *sim.Config) {
		c.Faults = []sim.Fault{sim.Fault{ID: "f", Kind: sim.FillWhilePendingCancel, When: sim.FaultWhen{Nth: 1}}.WithDefaults()}
	})}
	w.step(strings.Fields("sell a 1 stop 95"))
	w.cancel("A1", "c", "a")
	w.pass(sim.PaperLatency)
	if got := w.fills(); len(got) != 1 || got[0] != (fill{1, w.px("95")}) {
		t.Errorf("fills = %v, want 1 at 95", got)
	}
}

func TestPaperOnHistoryForgetsFinishedOrdersAfterAnHour(t *testing.T) {
	for wait, known := range map[string]bool{"58m": true, "61m": false} {
		w := &scripted{paperWorld: openPaper(t), placed: map[string]bool{}}
		w.feed = w.paper.HistoryFeed()
		for step := range strings.SplitSeq("bar 9 9 9 9; buy a 1; bar 9 9 9 9; wait "+wait+"; buy b 1; bar 9 9 9 9", ";") {
			w.step(strings.Fields(step))
		}
		w.send("A1", sim.Request{Kind: sim.StatusRequest, ClOrdID: "a", Symbol: "ACME", Side: market.Buy})
		w.pass(sim.PaperLatency)
		reports := w.reports("A1")
		if last := reports[len(reports)-1]; last.Type != sim.ExecStatus || (last.Status == sim.StatusFilled) != known {
			t.Errorf("status after %s = %+v, want the order to be known: %t", wait, last, known)
		}
	}
}

func TestPaperMemoryDoesNotGrowWithFinishedOrders(t *testing.T) {
	r := newBarRun(t, 1, 64, start)
	heapAfter := func(orders int) int64 {
		for range orders {
			r.round(true)
		}
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heapAfter(1000)
	if grown := heapAfter(20_000) - before; grown > 1<<20 || r.fills != 21_000 {
		t.Errorf("%d fills, and the heap grew by %d bytes; want 21000 fills and less than 1 MiB", r.fills, grown)
	}
}

func BenchmarkPaperBar(b *testing.B) {
	for _, symbols := range []int{1, 8000} {
		for _, trade := range []bool{false, true} {
			b.Run(fmt.Sprintf("symbols=%d/order=%t", symbols, trade), func(b *testing.B) {
				r := newBarRun(b, symbols, 0, start)
				b.ReportAllocs()
				b.ResetTimer()
				for i := 0; i < b.N; i += symbols {
					r.round(trade)
				}
				if trade && r.fills < b.N {
					b.Fatalf("%d fills of %d orders", r.fills, b.N)
				}
			})
		}
	}
}
