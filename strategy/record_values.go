package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// messageTags gives the stored number of each kind of message. Only append to it. Tag 0 stands for
// the other kinds, whose only effect on the strategy is the arrivals that they announce.
var messageTags = [...]messageKind{
	0, gotQuote, gotTrade, gotMid, gotBar, gotBook, gotState, gotStatus, gotGap, gotBarrier,
	gotOrder, gotAgain, gotMissed, gotRestored, gotGate, gotAction, gotActionDue,
	gotTimer, gotGoalTimer, gotRefusalsDue, gotBarTimer, gotBarClose, gotWarmup, gotWarmupOver,
	gotAttach, gotSnapshot, gotResend, gotSignals, gotNextSignal,
}

// tagOf is the inverse of messageTags.
var tagOf = func() (tags [256]uint8) {
	for tag, kind := range messageTags {
		tags[kind] = uint8(tag)
	}
	return tags
}()

// codeMessage codes m. The quote comes last, so that the recorder can find it. message returns its
// offset in the frame that is being written.
func codeMessage(c *coding.Coder, m *Message) (quoteAt int) {
	tag := tagOf[m.kind]
	switch coding.Number(c, &tag); {
	case tag == 0:
		return 0
	case int(tag) >= len(messageTags):
		c.Failf("unknown kind of message %d", tag)
		return 0
	case c.Reading:
		m.kind = messageTags[tag]
	}
	coding.Number(c, &m.feed)
	if coding.Number(c, &m.place); c.Reading && int(m.place) > len(c.Instruments) {
		c.Failf("instrument %d of %d", m.place, len(c.Instruments))
	}
	c.Bool(&m.live)
	c.Bool(&m.book)
	coding.Number(c, &m.seq)
	switch m.kind {
	case gotQuote, gotTrade, gotMid, gotBar:
		coding.Number(c, &m.outages)
		quoteAt = len(c.Buf)
		codeQuote(c, &m.quote)
	case gotOrder:
		if c.Reading {
			m.payload = new(orders.Event)
		}
		codeOrderEvent(c, m.payload.(*orders.Event))
	default:
		codePayload(c, m)
	}
	return quoteAt
}

func codePayload(c *coding.Coder, m *Message) {
	switch m.kind {
	case gotState:
		boxed(c, &m.payload, codeStateChange)
	case gotStatus:
		boxed(c, &m.payload, codeStatusChange)
	case gotAgain:
		boxed(c, &m.payload, codeUntold)
	case gotRestored:
		boxed(c, &m.payload, codeState)
	case gotGate:
		boxed(c, &m.payload, codeGate)
	case gotAction:
		boxed(c, &m.payload, codeRestatement)
	case gotActionDue:
		boxed(c, &m.payload, (*coding.Coder).Action)
	case gotTimer:
		boxed(c, &m.payload, timers.CodeTick)
	case gotGoalTimer:
		boxed(c, &m.payload, codeGoalKey)
	case gotRefusalsDue:
		boxed(c, &m.payload, codeRefusalKey)
	default:
	}
}

// boxed codes the T in an interface.
func boxed[T any](c *coding.Coder, box *any, code func(*coding.Coder, *T)) {
	v, _ := (*box).(T)
	if code(c, &v); c.Reading {
		*box = v
	}
}

func codePos(c *coding.Coder, p *feeds.Pos) {
	coding.Number(c, &p.Epoch)
	coding.Number(c, &p.Seq)
}

func codeStamps(c *coding.Coder, event, recv *market.Timestamp, mono *int64) {
	coding.Number(c, recv)
	coding.Relative(c, event, *recv)
	coding.Number(c, mono)
}

func codeQuote(c *coding.Coder, q *feeds.Quote) {
	codePos(c, &q.Pos)
	c.Instrument(&q.Instrument)
	coding.Number(c, &q.State)
	coding.Number(c, &q.Status)
	coding.Number(c, &q.Bid.Price)
	coding.Number(c, &q.Bid.Qty)
	coding.Relative(c, &q.Ask.Price, q.Bid.Price)
	coding.Number(c, &q.Ask.Qty)
	coding.Number(c, &q.Last)
	coding.Number(c, &q.Range.Low)
	coding.Number(c, &q.Range.High)
	codeStamps(c, &q.Event, &q.Recv, &q.Mono)
	if c.Version.AtLeast(4) {
		coding.Number(c, &q.LaterTrade)
	}
}

func codeStateChange(c *coding.Coder, e *feeds.StateChange) {
	codePos(c, &e.Pos)
	c.Instrument(&e.Instrument)
	coding.Number(c, &e.State)
	c.Bool(&e.Reset)
	coding.Text(c, &e.Why)
	coding.Number(c, &e.Recv)
	coding.Number(c, &e.Mono)
}

func codeStatusChange(c *coding.Coder, e *feeds.StatusChange) {
	codePos(c, &e.Pos)
	c.Instrument(&e.Instrument)
	coding.Number(c, &e.Status)
	codeStamps(c, &e.Event, &e.Recv, &e.Mono)
}

func codeBookView(c *coding.Coder, v *feeds.BookView) {
	codePos(c, &v.Pos)
	c.Instrument(&v.Instrument)
	coding.Number(c, &v.Known.Low)
	coding.Number(c, &v.Known.High)
	codeStamps(c, &v.Event, &v.Recv, &v.Mono)
}

func codeOrderEvent(c *coding.Coder, e *orders.Event) {
	coding.Number(c, &e.Kind)
	coding.Number(c, &e.Status)
	coding.Text(c, &e.Order)
	coding.Text(c, &e.Request)
	coding.Text(c, &e.OrderID)
	c.Cause(&e.Cause)
	coding.Text(c, &e.Strategy)
	c.Instrument(&e.Instrument)
	coding.Number(c, &e.Side)
	coding.Number(c, &e.Qty)
	coding.Number(c, &e.Cum)
	coding.Number(c, &e.Leaves)
	coding.Number(c, &e.Price)
	coding.Number(c, &e.StopPrice)
	c.Cause(&e.Of)
	coding.Text(c, &e.Reason)
	coding.Text(c, &e.Exec)
	coding.Text(c, &e.Ref)
	coding.Number(c, &e.LastQty)
	coding.Number(c, &e.LastPx)
	coding.Number(c, &e.Was)
	coding.Number(c, &e.WasPx)
	coding.Number(c, &e.Evidence)
	c.Bool(&e.Replay)
	c.Bool(&e.Paper)
	c.Bool(&e.Retained)
	c.Bool(&e.Takeover)
	c.Notional(&e.Fee)
	if c.Version.AtLeast(3) {
		coding.Text(c, &e.Text)
		coding.Number(c, &e.FeeQty)
		coding.Number(c, &e.Time)
	}
	if c.Version.AtLeast(2) && c.Present(e.Inventory != nil) {
		if c.Reading {
			e.Inventory = new(market.Inventory)
		}
		codeInventory(c, e.Inventory)
	}
}

func codeUntold(c *coding.Coder, u *Untold) {
	coding.Number(c, &u.N)
	codeOrderEvent(c, &u.Event)
}

func codeGate(c *coding.Coder, g *Gate) {
	coding.Text(c, &g.Scope.Account)
	coding.Text(c, &g.Scope.Strategy)
	coding.Text(c, &g.Scope.Instrument)
	c.Instrument(&g.Instrument)
	coding.Number(c, &g.Mode)
	coding.Text(c, &g.Why)
	c.Time(&g.Since)
}

func codeRestatement(c *coding.Coder, r *restatement) {
	c.Action(&r.CorporateAction)
	coding.Text(c, &r.held.Strategy)
	coding.Number(c, &r.held.Before)
	coding.Number(c, &r.held.After)
	coding.Number(c, &r.held.Fraction)
}

func codeGoalKey(c *coding.Coder, k *request.GoalKey) {
	c.Instrument(&k.Instrument)
	coding.Number(c, &k.Side)
	c.Bool(&k.Brackets)
}

func codeRefusalKey(c *coding.Coder, k *request.RefusalKey) {
	c.Instrument(&k.Instrument)
	coding.Text(c, &k.Reason)
}

func codeSignal(c *coding.Coder, x *Signal) {
	coding.Text(c, &x.Topic)
	coding.Text(c, &x.Data)
	coding.Text(c, &x.Strategy)
	coding.Text(c, &x.Node)
	c.Time(&x.Time)
	coding.Number(c, &x.Seq)
	coding.Number(c, &x.Missed)
	c.Bool(&x.First)
	c.Bool(&x.Retained)
	c.Bool(&x.Warmup)
	coding.Text(c, &x.TraceID)
}

func codeThrottles(c *coding.Coder, t *risk.Throttles) {
	for _, x := range [...]*risk.Throttle{&t.Rates[0], &t.Rates[1], &t.Rates[2], &t.OpenOrders, &t.Executions, &t.Rejects} {
		coding.Number(c, &x.Limit)
		coding.Number(c, &x.Used)
	}
}

func codeCapital(c *coding.Coder, x *Capital) {
	c.Notional(&x.Cash)
	c.Notional(&x.Holdings)
	c.Error(&x.Unpriced)
}

func codeState(c *coding.Coder, s *State) {
	coding.Sequence(c, &s.Positions, codePosition)
	coding.Sequence(c, &s.Stocks, codeStock)
	coding.Sequence(c, &s.Executions, codeExecution)
	coding.Sequence(c, &s.Working, codePublicWorking)
	coding.Sequence(c, &s.Brackets, codeBracket)
	coding.Sequence(c, &s.Untold, codeUntold)
	coding.Number(c, &s.Seq)
	coding.Table(c, &s.Placed, compareDecisions, codeDecision, coding.Text[market.Account])
	if c.Version.AtLeast(2) {
		coding.Sequence(c, (*[]commit.Entry)(&s.Stored), func(c *coding.Coder, e *commit.Entry) {
			coding.Text(c, &e.Key)
			c.Bytes(&e.Value)
		})
	}
}

func codePosition(c *coding.Coder, p *Position) {
	c.Instrument(&p.Instrument)
	coding.Number(c, &p.Qty)
	coding.Number(c, &p.Avg)
	c.Notional(&p.Realised)
	c.Notional(&p.Fees)
	c.Bool(&p.Unknown)
	if c.Version.AtLeast(3) {
		coding.Number(c, &p.Opened)
	}
}

func codeStock(c *coding.Coder, s *orders.Stock) {
	c.Instrument(&s.Instrument)
	codeInventory(c, &s.Inventory)
	c.Notional(&s.Fees)
	if c.Version.AtLeast(3) {
		coding.Number(c, &s.Opened)
	}
}

func codeInventory(c *coding.Coder, v *market.Inventory) {
	b, _ := v.AppendBinary(nil) // it cannot fail
	if c.Fixed(b); c.Reading {
		_ = v.UnmarshalBinary(b) // it checks only the length
	}
}

func codeExecution(c *coding.Coder, e *Execution) {
	coding.Text(c, &e.Order)
	coding.Text(c, &e.Exec)
	c.Instrument(&e.Instrument)
	coding.Number(c, &e.Qty)
	coding.Number(c, &e.Price)
	c.Notional(&e.Fee)
	if c.Version.AtLeast(3) {
		coding.Number(c, &e.Time)
	}
}

func codePublicWorking(c *coding.Coder, w *Working) {
	v := w.internal()
	if blotter.CodeWorking(c, &v); c.Reading {
		*w = workingOf(v)
	}
}

func codeBracket(c *coding.Coder, b *orders.Bracket) {
	c.Cause(&b.Entry)
	c.Exits(&b.Exits)
	c.Instrument(&b.Instrument)
	coding.Number(c, &b.Side)
	coding.Number(c, &b.Filled)
	coding.Sequence(c, &b.Children, func(c *coding.Coder, child *orders.Child) {
		c.Cause(&child.Cause)
		coding.Number(c, &child.Cum)
	})
}

func codeExitTerms(c *coding.Coder, t *ExitTerms) {
	coding.Number(c, &t.Tick)
	coding.Number(c, &t.Lot)
	coding.Number(c, &t.MinQty)
	coding.Number(c, &t.Closable)
	c.Bool(&t.Limited)
	c.Bool(&t.Blocked)
	c.Bool(&t.SlowFills)
	if !c.Version.AtLeast(4) {
		return
	}
	coding.Number(c, &t.LongLot)
	coding.Number(c, &t.ShortLot)
	c.Bool(&t.NoShort)
	c.Bool(&t.Lacks.Market)
	c.Bool(&t.Lacks.StopMarket)
	c.Bool(&t.Lacks.StopLimit)
	c.Bool(&t.Lacks.PostOnly)
	c.Notional(&t.MaxValue)
	codeTicks(c, &t.Ticks)
	coding.Number(c, &t.Band.BuyLow)
	coding.Number(c, &t.Band.BuyHigh)
	coding.Number(c, &t.Band.SellLow)
	coding.Number(c, &t.Band.SellHigh)
	c.Bool(&t.BandBindsStops)
	coding.Number(c, &t.MaxStopQty)
}

func codeTicks(c *coding.Coder, table **ordersize.Ticks) {
	var steps []ordersize.Step
	if *table != nil {
		steps = (*table).Steps
	}
	coding.Sequence(c, &steps, func(c *coding.Coder, s *ordersize.Step) {
		coding.Number(c, &s.Price)
		coding.Number(c, &s.Tick)
	})
	if *table == nil && len(steps) > 0 {
		*table = &ordersize.Ticks{Steps: steps}
	}
}

func codeSeries(c *coding.Coder, s *backfill.Series) {
	coding.Sequence(c, &s.Bars, codeBar)
	codeBar(c, &s.Open)
	coding.Number(c, &s.At)
	coding.Text(c, &s.Failure)
}

func codeBar(c *coding.Coder, b *feeds.Bar) {
	codePos(c, &b.Pos)
	c.Instrument(&b.Instrument)
	codeStamps(c, &b.Start, &b.End, &b.Mono)
	coding.Number(c, &b.Open)
	for _, p := range [...]*market.Price{&b.High, &b.Low, &b.Close} {
		coding.Relative(c, p, b.Open)
	}
	coding.Number(c, &b.Volume)
	c.Bool(&b.Partial)
}

func codeDecision(c *coding.Coder, d *Decision) { c.Cause(&d.cause) }

func compareDecisions(a, b Decision) int { return orderkey.Compare(a.cause, b.cause) }
