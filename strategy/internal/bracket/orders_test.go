package bracket

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// The expected values follow the tables of brackets and trailing stops in docs/reference/orders.md.
// Each case is written for a long position, and also runs for a short one with the prices mirrored
// at 100.00. Prices are in cents.

const (
	share = market.Unit
	cent  = market.Price(market.Unit / 100)
)

// setup describes a bracket whose entry has filled 10 shares at 100.00.
type setup struct {
	stop, profit, trail market.Price
	position            market.Qty // in shares
	resting             market.Qty // shares of the open stop order, or 0
	noReplace           bool
	gateClosed          bool
	target              *market.Qty // in shares
}

// review is one review of the bracket.
type review struct {
	after     time.Duration
	cancelled bool         // the cancel of the open order is confirmed first
	bid       market.Price // the spread is two cents; a bid of 0 means that there is no quote
	want      string       // the requests
}

// fake is the Router and the quote source of a Set.
type fake struct {
	t        *testing.T
	exit     market.Side
	state    run.State
	quote    feeds.Quote
	target   TargetView
	open     risk.Cause
	requests []string
}

var entryKey = orderkey.Once("entry")

// mirror converts between the prices of a long position and those of the position under test.
func (f *fake) mirror(p market.Price) market.Price {
	if f.exit == market.Buy && p != 0 {
		return 20_000*cent - p
	}
	return p
}

func (f *fake) RequestExit(in risk.Intent, _ risk.Cause) {
	if in.Side != f.exit || !in.ReduceOnly || in.Parent != entryKey {
		f.t.Errorf("the request %+v is not a reduce-only child of the entry", in)
	}
	kind, price := "limit", in.Price
	switch {
	case in.Amends.Of == f.open:
		kind, price = "replace", in.StopPrice
	case in.Type == market.Stop:
		kind, price = "stop", in.StopPrice
	case in.TIF == market.IOC:
		kind = "ioc"
	}
	f.requests = append(f.requests, fmt.Sprintf("%s %d at %d", kind, in.Qty/share, f.mirror(price)/cent))
	if kind == "replace" {
		f.state.Blotter.Order(f.open).StopPrice = in.StopPrice
	}
}

func (f *fake) Cancel(d risk.Cause) {
	f.requests = append(f.requests, "cancel")
	f.state.Blotter.Order(d).Closing = true
}

func (f *fake) CancelOrDefer(d risk.Cause)                  { f.Cancel(d) }
func (f *fake) TargetIn(market.Instrument) TargetView       { return f.target }
func (f *fake) Quote(market.Instrument) (feeds.Quote, bool) { return f.quote, f.quote.Bid.Qty > 0 }

type noTimers struct{}

func (noTimers) Wake(any, time.Duration, run.Wakeup, any) {}
func (noTimers) Cancel(any)                               {}

// start returns a Set that has restored the bracket of c.
func (f *fake) start(i market.Instrument, c setup) *Set {
	contract := market.Contract{Instrument: i, Tick: cent, Lot: share, MinQty: share, Multiplier: market.One}
	var gate run.Gate
	if !c.gateClosed {
		gate.Mode = risk.Open
	}
	f.state = run.New([]market.Contract{contract}, false, noTimers{})
	f.state.Config = run.Config{
		Contracts: []market.Contract{contract}, Quotes: f, Route: run.Route{Replace: !c.noReplace},
		Gate: func(market.Instrument) run.Gate { return gate },
	}
	f.state.Instant = int64(time.Hour)

	long := share * market.Qty(-f.exit.Sign())
	held := blotter.Recovered{Positions: []blotter.Position{{Instrument: i, Qty: c.position * long, Avg: 10_000 * cent}}}
	b := orders.Bracket{
		Entry: entryKey, Instrument: i, Side: f.exit.Opposite(), Filled: 10 * share,
		Exits: orders.Exits{StopLoss: f.mirror(c.stop * cent), TakeProfit: f.mirror(c.profit * cent), Trail: c.trail * cent},
	}
	if c.resting != 0 {
		held.Working = []blotter.Working{{
			Order: "1", Key: f.open, Instrument: i, Side: f.exit, Qty: c.resting * share, Leaves: c.resting * share,
			StopPrice: f.mirror(c.stop * cent),
		}}
		b.Children = []orders.Child{{Cause: f.open}}
	}
	if c.target != nil {
		f.target = TargetView{Exists: true, Trades: true, To: *c.target * long}
	}
	f.state.Blotter = blotter.New(held, f.state.Contract)
	bs := New(&f.state, func(market.Instrument) (bool, bool) { return true, true }, f, nil,
		&request.Reporter{Run: &f.state}, new(request.Setbacks))
	bs.Restore([]orders.Bracket{b})
	return &bs
}

// review applies r, and returns the requests that follow.
func (f *fake) review(bs *Set, i market.Instrument, r review) string {
	f.requests = nil
	f.state.Instant += int64(r.after)
	f.quote = feeds.Quote{}
	if r.bid != 0 {
		near, far := f.mirror(r.bid*cent), f.mirror((r.bid+2)*cent)
		f.quote = feeds.Quote{State: feeds.Live}
		f.quote.Bid.Price, f.quote.Bid.Qty = min(near, far), share
		f.quote.Ask.Price, f.quote.Ask.Qty = max(near, far), share
	}
	if r.cancelled {
		f.state.Blotter.Remove(f.open)
		bs.Track(&orders.Event{Kind: orders.EventClosed, Status: orders.StatusCanceled, Instrument: i, Cause: f.open}, true)
	}
	bs.Review(i)
	for bs.HasDue() {
		bs.AdvanceDue()
	}
	return strings.Join(f.requests, ", ")
}

func TestRequestsOfABracket(t *testing.T) {
	shares := func(n market.Qty) *market.Qty { return &n }
	for _, c := range []struct {
		name    string
		setup   setup
		reviews []review
	}{
		{"places the stop", setup{stop: 9800, profit: 10_400, position: 10}, []review{
			{bid: 10_000, want: "stop 10 at 9800"},
		}},
		{"places the stop without a quote", setup{stop: 9800, position: 10}, []review{
			{want: "stop 10 at 9800"},
		}},
		{"rests at the take-profit without a stop-loss", setup{profit: 10_400, position: 10}, []review{
			{bid: 10_000, want: "limit 10 at 10400"},
		}},
		{"covers no more than the position", setup{stop: 9800, position: 7}, []review{
			{bid: 10_000, want: "stop 7 at 9800"},
		}},
		{"covers no more than the entry", setup{stop: 9800, position: 25}, []review{
			{bid: 10_000, want: "stop 10 at 9800"},
		}},
		{"enlarges the stop", setup{stop: 9800, position: 10, resting: 6}, []review{
			{bid: 10_000, want: "replace 10 at 9800"},
		}},
		{"enlarges the stop without replace", setup{stop: 9800, position: 10, resting: 6, noReplace: true}, []review{
			{bid: 10_000, want: "cancel"},
			{bid: 10_000},
			{bid: 10_000, cancelled: true, want: "stop 10 at 9800"},
		}},
		{"shrinks a stop that exceeds the position", setup{stop: 9800, position: 7, resting: 10}, []review{
			{bid: 10_000, want: "cancel"},
			{bid: 10_000, cancelled: true, want: "stop 7 at 9800"},
		}},
		{"takes the profit once the stop has ended", setup{stop: 9800, profit: 10_400, position: 10, resting: 10}, []review{
			{bid: 10_399},
			{bid: 10_400, want: "cancel"},
			{bid: 10_400},
			{bid: 10_400, cancelled: true, want: "ioc 10 at 10400"},
		}},
		{"restores the stop if the profit has gone", setup{stop: 9800, profit: 10_400, position: 10, resting: 10}, []review{
			{bid: 10_400, want: "cancel"},
			{bid: 10_390, cancelled: true, want: "stop 10 at 9800"},
		}},
		{
			"keeps the stop while no order can follow",
			setup{stop: 9800, profit: 10_400, position: 10, resting: 10, gateClosed: true, target: shares(0)},
			[]review{{bid: 10_400}, {bid: 9700}, {after: time.Minute, bid: 9700}},
		},
		// The limit is 0.05% past the quote, which is five cents on either side of 100.00.
		{"closes at once without a stop order", setup{stop: 10_100, position: 10}, []review{
			{bid: 10_000, want: "ioc 10 at 9995"},
		}},
		{"closes two seconds after a passed stop", setup{stop: 10_100, position: 10, resting: 10}, []review{
			{bid: 10_000},
			{after: 2*time.Second - 1, bid: 10_000},
			{after: 1, bid: 10_000, want: "cancel"},
			{bid: 10_000, cancelled: true, want: "ioc 10 at 9995"},
		}},
		{"keeps a passed stop if the market returns", setup{stop: 9800, position: 10, resting: 10}, []review{
			{bid: 9790},
			{after: time.Second, bid: 9810},
			{after: time.Minute, bid: 9810},
		}},
		{"replaces a lost stop at once", setup{stop: 9800, position: 10, resting: 10}, []review{
			{bid: 10_000},
			{bid: 10_000, cancelled: true, want: "stop 10 at 9800"},
		}},
		{"trails by a tenth, once a second", setup{stop: 9800, trail: 200, position: 10, resting: 10}, []review{
			{bid: 9950},
			{bid: 10_050, want: "replace 10 at 9850"},
			{after: time.Second - 1, bid: 10_070},
			{after: 1, bid: 10_060, want: "replace 10 at 9870"},
			{after: 29 * time.Second, bid: 10_089},
			{after: time.Second, bid: 10_000, want: "replace 10 at 9889"},
		}},
		{"trails without replace", setup{stop: 9800, trail: 200, position: 10, resting: 10, noReplace: true}, []review{
			{bid: 10_050, want: "cancel"},
			{bid: 10_050, cancelled: true, want: "stop 10 at 9850"},
		}},
		{"makes way for a target", setup{stop: 9800, position: 10, resting: 10, target: shares(4)}, []review{
			{bid: 10_000, want: "cancel"},
			{bid: 10_000, cancelled: true, want: "stop 4 at 9800"},
		}},
		{"makes way for a target of 0", setup{stop: 9800, position: 10, resting: 10, target: shares(0)}, []review{
			{}, // the target has no price yet
			{bid: 10_000, want: "cancel"},
			{bid: 10_000, cancelled: true},
		}},
		{"stays beside a target that adds", setup{stop: 9800, position: 10, resting: 10, target: shares(15)}, []review{
			{bid: 10_000},
		}},
	} {
		for direction, exit := range map[string]market.Side{"long": market.Sell, "short": market.Buy} {
			t.Run(c.name+"/"+direction, func(t *testing.T) {
				var i market.Instrument
				f := &fake{t: t, exit: exit, open: orderkey.Once("stop")}
				bs := f.start(i, c.setup)
				for n, r := range c.reviews {
					if got := f.review(bs, i, r); got != r.want {
						t.Fatalf("review %d requests %q, want %q", n+1, got, r.want)
					}
				}
			})
		}
	}
}

// A stop that has triggered and can fill at the market gets five more minutes. A buy stop without a
// reported limit does not, because the venue may have added one.
func TestStepAfterAStopHasTriggered(t *testing.T) {
	for _, c := range []struct {
		name              string
		side              market.Side
		stop, limit, last market.Price // the market is at last
		timeout           time.Duration
	}{
		{"sale at the market", market.Sell, 9800, 0, 9790, 5*time.Minute + 2*time.Second},
		{"sale within its limit", market.Sell, 9800, 9700, 9790, 5*time.Minute + 2*time.Second},
		{"sale beyond its limit", market.Sell, 9800, 9700, 9690, 2 * time.Second},
		{"purchase without a known limit", market.Buy, 10_200, 0, 10_210, 2 * time.Second},
		{"purchase within its limit", market.Buy, 10_200, 10_300, 10_210, 5*time.Minute + 2*time.Second},
		{"purchase beyond its limit", market.Buy, 10_200, 10_300, 10_310, 2 * time.Second},
	} {
		g := exitGoal{Side: c.side, Levels: orders.Exits{StopLoss: c.stop * cent}}
		v := exitView{
			want: share, most: share, price: c.last * cent, mark: c.last * cent, last: c.last * cent, tolerant: true,
			order: &blotter.Working{Order: "1", Qty: share, Leaves: share, StopPrice: c.stop * cent, Price: c.limit * cent},
		}
		for _, at := range []time.Duration{0, c.timeout - 1, c.timeout} {
			v.now = int64(time.Hour + at)
			want := exitWait
			if at == c.timeout {
				want = exitCancel
			}
			if got := g.next(&v); got != want {
				t.Errorf("%s: after %v the step is %d, want %d", c.name, at, got, want)
			}
		}
	}
}
