package strategy

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

const openingCent = market.Price(10_000_000)

// waitingBuy returns a market order for 10, of which closes reduce a short position, and a market at 100.
func waitingBuy(closes market.Qty) (*openingOrder, *openingView) {
	o := &openingOrder{closes: closes, since: 1}
	o.Intent = risk.Intent{Side: market.Buy, Type: market.Market, TIF: market.IOC, Qty: 10}
	return o, &openingView{
		wall: 1, contract: market.Contract{Tick: openingCent}, allowed: risk.Open,
		price: 10_000 * openingCent, position: closes, closable: closes,
	}
}

func TestWaitingEntryStaysWithinHalfAPercentOfTheFirstQuote(t *testing.T) {
	o, v := waitingBuy(0)
	v.obstacle = request.HeldGate
	o.next(v)
	v.obstacle = ""
	v.price = 10_051 * openingCent
	if step := o.next(v); step != (openingStep{openingHold, request.HeldPrice}) {
		t.Errorf("at 100.51 the step is %+v, want it to wait for the price", step)
	}
	v.price = 10_050 * openingCent
	step, e := o.next(v), o.request(v)
	o.bound(&e.Intent, v)
	if in := e.Intent; step.action != openingSend || in.Type != market.Limit || in.Price != 10_050*openingCent || in.TIF != market.IOC {
		t.Errorf("at 100.50 the step is %+v with %+v, want an immediate order with that limit", step, in)
	}
	o.postpone(string(risk.CodeCollar), 0)
	e = o.request(v)
	o.bound(&e.Intent, v)
	if e.Intent.Type != market.Market {
		t.Errorf("after a refusal by the collar the order is %+v, want the collar's price", e.Intent)
	}
}

func TestOnlyTheEntryOfAWaitingOrderEnds(t *testing.T) {
	for reason, change := range map[string]func(*openingView){
		request.HeldUnfilled: func(v *openingView) { v.wall += market.Timestamp(5 * time.Minute) },
		request.HeldHalted:   func(v *openingView) { v.market = request.HeldHalted },
		"TRIPPED":            func(v *openingView) { v.allowed, v.ban = risk.ReduceOnly, "TRIPPED" },
	} {
		for closes, want := range map[market.Qty]openingAction{0: openingEnd, 4: openingDropEntry} {
			o, v := waitingBuy(closes)
			change(v)
			if step := o.next(v); step != (openingStep{want, reason}) {
				t.Errorf("%s, with an exit of %d: the step is %+v, want action %d", reason, closes, step, want)
			}
		}
		o, v := waitingBuy(10)
		change(v)
		o.next(v)
		v.market = ""
		if step := o.next(v); step.action != openingSend || !o.request(v).Intent.ReduceOnly {
			t.Errorf("%s: the step of an exit is %+v, want a reduce-only order", reason, step)
		}
	}
}

func TestWaitingOrderIsRetriedOnlyIfItNeverLeft(t *testing.T) {
	o, _ := waitingBuy(0)
	for _, c := range []struct {
		kind          orders.EventKind
		reason        risk.Code
		selling, want bool
	}{
		{orders.EventUnsent, "unsent", false, true},
		{orders.EventRefused, risk.CodeRate, false, true},
		{orders.EventRefused, risk.CodeGrossLimit, true, true},
		{orders.EventRefused, risk.CodeGrossLimit, false, false},
		{orders.EventRefused, risk.CodeLot, true, false},
		{orders.EventRejected, risk.CodeRate, true, false},
	} {
		if got := o.mayRetry(c.kind, string(c.reason), request.IsTransient((&run.State{}), string(c.reason)), c.selling); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestHeldCancelIsSentBeforeTheOpen(t *testing.T) {
	open := time.Date(2026, 3, 2, 14, 30, 0, 0, time.UTC)
	for night, want := range map[time.Duration]time.Duration{
		65 * time.Hour: 10 * time.Minute, 8 * time.Minute: 2 * time.Minute, time.Second: 10 * time.Second,
	} {
		if got := open.Sub(cancelTime(open.Add(-night), open)); got != want {
			t.Errorf("a cancel from %v before the open is sent %v before it, want %v", night, got, want)
		}
	}
}

func sampleOpeningEntry() []byte {
	o := openingOrder{state: orderSent, closes: 1, since: 4, anchor: 5, final: "a", noEntry: "b"}
	o.Intent = risk.Intent{Instrument: market.MustListed("SIM", "A"), Side: market.Sell, Qty: 2, Price: 3}
	return coding.EncodeEntry("", &openingEntry{orders: []openingOrder{o}}, codeOpeningEntry).Value
}

func TestWaitingOrdersKeepTheirFormat(t *testing.T) {
	const want = "0100000105414053494d04000004060000000000000000000000000000000000000000000202080a0161016200"
	if got := hex.EncodeToString(sampleOpeningEntry()); got != want {
		t.Errorf("the entry is %s, want %s", got, want)
	}
}

// Earlier releases delete every entry under commit.Targets that they do not resume, and decode only those
// that are named for an instrument.
func TestEarlierReleasesDropWaitingOrders(t *testing.T) {
	name, isTarget := strings.CutPrefix(run.OpeningKeys+market.MustListed("SIM", "A").String(), commit.Targets)
	if i, err := market.ParseInstrument(name); !isTarget || err == nil {
		t.Errorf("the key %q is not deleted, or is read as a target in %s", name, i)
	}
}

func FuzzWaitingOrders(f *testing.F) {
	f.Add(sampleOpeningEntry())
	f.Fuzz(func(t *testing.T, b []byte) { checkEntry(t, b, codeOpeningEntry) })
}
