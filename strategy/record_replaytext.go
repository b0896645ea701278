package strategy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"unicode/utf8"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/async"
	"github.com/failshut/failshut/strategy/internal/timers"
)

const (
	maxShownData = 120     // bytes of a signal or message
	maxShownBars = 4       // of one event
	maxOrders    = 1 << 16 // remembered for the text of a cancel
)

func (p *replayer) describe(e *recordedEvent) replay.Event {
	out := replay.Event{Number: e.number, Time: e.now, Text: p.eventText(e)}
	for n := range e.bars {
		if bar := barText(&e.bars[n]); bar != out.Text {
			out.Text += "; " + bar
		}
	}
	if e.own {
		out.Text += " (only in the replay)"
	}
	for _, d := range e.decisions {
		line := p.decisionText(d.body, false)
		if d.err != nil {
			line += " (not submitted: " + d.err.Error() + ")"
		}
		out.Decisions = append(out.Decisions, line)
	}
	return out
}

// showBars adds the bars that a handler receives to the description of the current event.
func (s *shell) showBars(group ...feeds.Bar) {
	e := s.tape.(*replayer).event
	e.bars = append(e.bars, group...)
	e.bars = e.bars[max(0, len(e.bars)-maxShownBars):]
}

func barText(b *feeds.Bar) string {
	return fmt.Sprintf("bar %s open %s high %s low %s close %s volume %s", b.Instrument, b.Open, b.High, b.Low, b.Close, b.Volume)
}

// replayLog gives each entry of the strategy's log the time and the number of the recorded event.
type replayLog struct {
	slog.Handler
	p *replayer
}

// Handle implements slog.Handler.
func (l replayLog) Handle(ctx context.Context, r slog.Record) error {
	if e := l.p.event; e != nil {
		r = r.Clone()
		r.Time = e.now
		r.AddAttrs(slog.Int("event_number", e.number))
	}
	return l.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (l replayLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return replayLog{l.Handler.WithAttrs(attrs), l.p}
}

// WithGroup implements slog.Handler.
func (l replayLog) WithGroup(name string) slog.Handler {
	return replayLog{l.Handler.WithGroup(name), l.p}
}

func (p *replayer) eventText(e *recordedEvent) string {
	m := &e.message
	switch {
	case e.stop:
		return "stop: " + string(e.reason)
	case len(e.arrivals) > 0:
		return arrivalText(e.arrivals[0].Arrival)
	case e.signal != nil && (m.kind == gotSignals || m.kind == gotNextSignal):
		var x Signal
		codeSignal(p.in.BeginReading(e.signal), &x)
		return fmt.Sprintf("signal %s from %s: %s", x.Topic, x.Strategy, dataText(x.Data, false))
	}
	return cmp.Or(marketText(m, p.s.run.InstrumentOf(m.place)), payloadText(m), runtimeTexts[m.kind], "runtime message")
}

var runtimeTexts = map[messageKind]string{
	gotAttach: "request for positions and orders", gotRefusalsDue: "refusals are due", gotMissed: "order events were missed",
	gotSnapshot: "snapshot", gotResend: "request for the market state", gotBarTimer: "bar or session timer",
	gotBarClose: "end of a bar or session timer", gotWarmup: "warm-up data", gotWarmupOver: "end of warm-up",
	gotArrivals: "results or messages are queued", gotSignals: "signals are queued", gotNextSignal: "signals are queued", gotGoalTimer: "timer of a target or bracket",
}

func arrivalText(a *async.Arrival) string {
	switch a.Kind {
	case async.OfCall:
		return fmt.Sprintf("result of %s number %d", a.Name, a.ID)
	case async.OfOutside:
		return fmt.Sprintf("message on %s: %s", a.Name, dataText(string(a.Data), false))
	default:
		return "message to inbox " + a.Name
	}
}

// marketText describes a message from a feed, and returns "" for any other.
func marketText(m *Message, i market.Instrument) string {
	q, of := &m.quote, cmp.Or(i.String(), "all instruments")
	switch m.kind {
	case gotQuote:
		if q.State != feeds.Live {
			return fmt.Sprint("quote ", q.Instrument, " ", q.State)
		}
		return fmt.Sprintf("quote %s bid %s x %s ask %s x %s", q.Instrument, q.Bid.Price, q.Bid.Qty, q.Ask.Price, q.Ask.Qty)
	case gotTrade:
		return fmt.Sprintf("trade %s %s at %s", q.Instrument, q.Bid.Qty, q.Bid.Price)
	case gotMid:
		return fmt.Sprintf("mid price %s %s", q.Instrument, q.Bid.Price)
	case gotBar:
		var b feeds.Bar
		m.unpackBar(&b)
		return barText(&b)
	case gotBook:
		return "book " + of
	case gotGap:
		return "mailbox overflow: data of " + of + " was dropped"
	case gotBarrier:
		return "feed state boundary of " + of
	default:
		return ""
	}
}

// payloadText returns "" if m has no payload worth showing.
func payloadText(m *Message) string {
	switch x := m.payload.(type) {
	case feeds.StateChange:
		return strings.TrimSpace(fmt.Sprint("feed state of ", cmp.Or(x.Instrument.String(), "all instruments"), " ", x.State, " ", x.Why))
	case feeds.StatusChange:
		return fmt.Sprint("trading status ", x.Instrument, " ", x.Status)
	case *orders.Event:
		return orderEventText(x)
	case Untold:
		return "redelivered " + orderEventText(&x.Event)
	case State:
		return fmt.Sprintf("start with %d open orders", len(x.Working))
	case Gate:
		return strings.TrimSpace(fmt.Sprint("trading mode of ", cmp.Or(x.Instrument.String(), "all instruments"), " ", x.Mode, " ", x.Why))
	case timers.Tick:
		return fmt.Sprintf("timer %q", x.Key)
	case restatement:
		return fmt.Sprint("corporate action ", x.Instrument)
	case market.CorporateAction:
		return fmt.Sprint("corporate action ", x.Instrument)
	default:
		return ""
	}
}

func orderEventText(e *orders.Event) string {
	qty, price := e.Qty, e.Price
	if e.LastQty != 0 {
		qty, price = e.LastQty, e.LastPx
	}
	line := fmt.Sprintf("order %s %s: %s %s %s at %s %s", cmp.Or(e.Order, e.Request), e.Kind, e.Side, qty, e.Instrument, price, e.Reason)
	return strings.TrimSpace(line)
}

// dataText quotes data if it is text. It shortens it unless whole is set.
func dataText(data string, whole bool) string {
	more := ""
	if len(data) > maxShownData && !whole {
		data, more = data[:maxShownData], "..."
	}
	if !utf8.ValidString(data) && more == "" || strings.ContainsFunc(data, func(r rune) bool { return r < ' ' && r != '\n' }) {
		return fmt.Sprintf("0x%x%s", data, more)
	}
	return fmt.Sprintf("%q%s", data, more)
}

// rememberOrders keeps the recent orders, so that a cancel can say what it is for.
func (p *replayer) rememberOrders(decisions []string) {
	for _, body := range decisions {
		if body[0] != decidePlace {
			continue
		}
		if len(p.orders) == maxOrders {
			clear(p.orders)
		}
		var d Decision
		p.in.BeginReading([]byte(body[1:])).Cause(&d.cause)
		p.orders[d] = body
	}
}

// decisionText describes a decision in one line. If exact is set, it omits nothing, such as keys.
func (p *replayer) decisionText(body string, exact bool) (line string) {
	c := p.in.BeginReading([]byte(body[1:]))
	var key risk.Cause
	switch body[0] {
	case decidePlace:
		var in risk.Intent
		c.Intent(&in)
		if key, line = in.Cause, intentText(&in); exact {
			line += fmt.Sprintf(", account %s, TTL %v, parent %x, whole %s, amends %v", in.Account, in.TTL, in.Parent, in.Whole, in.Amends)
		}
	case decideCancel:
		c.Cause(&key)
		if line = "cancel an order"; p.orders[Decision{key}] != "" {
			line = "cancel " + p.decisionText(p.orders[Decision{key}], false)
		}
	case decideCancelAll:
		return "cancel all orders"
	case decideExits:
		var x orders.Exits
		c.Cause(&key)
		if c.Exits(&x); x == (orders.Exits{}) {
			line = "end a bracket"
		} else {
			line = fmt.Sprintf("set a bracket's stop-loss to %s, take-profit to %s and trail to %s", x.StopLoss, x.TakeProfit, x.Trail)
		}
	case decideOther:
		var kind, name, data string
		if codeOther(c, &kind, &name, &data); data == "" {
			return kind + " " + name
		}
		return kind + " " + name + ": " + dataText(data, exact)
	default:
		return body[len(failureMark):]
	}
	if exact {
		line += fmt.Sprintf(", idempotency key %x", key)
	}
	return line
}

func intentText(in *risk.Intent) string {
	if in.Protect != 0 && in.Qty == 0 {
		return fmt.Sprint("protect ", in.Instrument, " with a ", in.Side, " stop at ", in.Protect)
	}
	line := fmt.Sprint(in.Side, " ", in.Qty, " ", in.Instrument, " ", in.Type)
	if in.Amends != (risk.Amends{}) {
		line = strings.TrimSpace("replace "+string(in.Amends.Order)) + " with " + line
	}
	for _, x := range []struct {
		is   bool
		text string
	}{
		{in.Price != 0, in.Price.String()},
		{in.StopPrice != 0, "stop " + in.StopPrice.String()},
		{true, in.TIF.String()},
		{in.TakeProfit != 0, "take-profit " + in.TakeProfit.String()},
		{in.Protect != 0, "protected at " + in.Protect.String()},
		{in.PostOnly, "post-only"},
		{in.ReduceOnly, "reduce-only"},
		{in.Short, "short"},
		{in.Confirm, "confirmed"},
		{in.Marketable, "marketable"},
		{in.LiftStops, "lifting stops"},
		{in.Trim, "trimmed to limits"},
		{in.Repeat, "repeated"},
	} {
		if x.is {
			line += " " + x.text
		}
	}
	return line
}
