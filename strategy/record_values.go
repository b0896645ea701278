package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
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

// message codes m. The quote comes last, so that the recorder can find it. message returns its
// offset in the frame that is being written.
func (c *coder) message(m *Message) (quoteAt int) {
	tag := tagOf[m.kind]
	switch number(c, &tag); {
	case tag == 0:
		return 0
	case int(tag) >= len(messageTags):
		c.Failf("unknown kind of message %d", tag)
		return 0
	case c.Reading:
		m.kind = messageTags[tag]
	}
	number(c, &m.feed)
	if number(c, &m.place); c.Reading && int(m.place) > len(c.instruments) {
		c.Failf("instrument %d of %d", m.place, len(c.instruments))
	}
	c.Bool(&m.live)
	c.Bool(&m.book)
	number(c, &m.seq)
	switch m.kind {
	case gotQuote, gotTrade, gotMid, gotBar:
		number(c, &m.outages)
		quoteAt = len(c.Buf)
		c.quote(&m.quote)
	case gotOrder:
		if c.Reading {
			m.payload = new(orders.Event)
		}
		c.orderEvent(m.payload.(*orders.Event))
	default:
		c.payload(m)
	}
	return quoteAt
}

func (c *coder) payload(m *Message) {
	switch m.kind {
	case gotState:
		boxed(c, &m.payload, (*coder).stateChange)
	case gotStatus:
		boxed(c, &m.payload, (*coder).statusChange)
	case gotAgain:
		boxed(c, &m.payload, (*coder).untold)
	case gotRestored:
		boxed(c, &m.payload, (*coder).state)
	case gotGate:
		boxed(c, &m.payload, (*coder).gate)
	case gotAction:
		boxed(c, &m.payload, (*coder).restatement)
	case gotActionDue:
		boxed(c, &m.payload, (*coder).action)
	case gotTimer:
		boxed(c, &m.payload, (*coder).tick)
	case gotGoalTimer:
		boxed(c, &m.payload, (*coder).goalKey)
	case gotRefusalsDue:
		boxed(c, &m.payload, (*coder).refusalKey)
	default:
	}
}

// boxed codes the T in an interface.
func boxed[T any](c *coder, box *any, code func(*coder, *T)) {
	v, _ := (*box).(T)
	if code(c, &v); c.Reading {
		*box = v
	}
}

func (c *coder) pos(p *feeds.Pos) {
	number(c, &p.Epoch)
	number(c, &p.Seq)
}

func (c *coder) stamps(event, recv *market.Timestamp, mono *int64) {
	number(c, recv)
	relative(c, event, *recv)
	number(c, mono)
}

func (c *coder) quote(q *feeds.Quote) {
	c.pos(&q.Pos)
	c.instrument(&q.Instrument)
	number(c, &q.State)
	number(c, &q.Status)
	number(c, &q.Bid.Price)
	number(c, &q.Bid.Qty)
	relative(c, &q.Ask.Price, q.Bid.Price)
	number(c, &q.Ask.Qty)
	number(c, &q.Last)
	number(c, &q.Range.Low)
	number(c, &q.Range.High)
	c.stamps(&q.Event, &q.Recv, &q.Mono)
}

func (c *coder) stateChange(e *feeds.StateChange) {
	c.pos(&e.Pos)
	c.instrument(&e.Instrument)
	number(c, &e.State)
	c.Bool(&e.Reset)
	text(c, &e.Why)
	number(c, &e.Recv)
	number(c, &e.Mono)
}

func (c *coder) statusChange(e *feeds.StatusChange) {
	c.pos(&e.Pos)
	c.instrument(&e.Instrument)
	number(c, &e.Status)
	c.stamps(&e.Event, &e.Recv, &e.Mono)
}

func (c *coder) bookView(v *feeds.BookView) {
	c.pos(&v.Pos)
	c.instrument(&v.Instrument)
	number(c, &v.Known.Low)
	number(c, &v.Known.High)
	c.stamps(&v.Event, &v.Recv, &v.Mono)
}

// cause takes one byte for the zero Cause.
func (c *coder) cause(v *risk.Cause) {
	if c.present(*v != risk.Cause{}) {
		c.Fixed(v[:])
	}
}

func (c *coder) decision(d *Decision) { c.cause(&d.cause) }

func (c *coder) orderEvent(e *orders.Event) {
	number(c, &e.Kind)
	number(c, &e.Status)
	text(c, &e.Order)
	text(c, &e.Request)
	text(c, &e.OrderID)
	c.cause(&e.Cause)
	text(c, &e.Strategy)
	c.instrument(&e.Instrument)
	number(c, &e.Side)
	number(c, &e.Qty)
	number(c, &e.Cum)
	number(c, &e.Leaves)
	number(c, &e.Price)
	number(c, &e.StopPrice)
	c.cause(&e.Of)
	text(c, &e.Reason)
	text(c, &e.Exec)
	text(c, &e.Ref)
	number(c, &e.LastQty)
	number(c, &e.LastPx)
	number(c, &e.Was)
	number(c, &e.WasPx)
	number(c, &e.Evidence)
	c.Bool(&e.Replay)
	c.Bool(&e.Paper)
	c.Bool(&e.Retained)
	c.Bool(&e.Takeover)
	c.notional(&e.Fee)
	if c.version.atLeast(3) {
		text(c, &e.Text)
		number(c, &e.FeeQty)
		number(c, &e.Time)
	}
	if c.version.atLeast(2) && c.present(e.Inventory != nil) {
		if c.Reading {
			e.Inventory = new(market.Inventory)
		}
		c.inventory(e.Inventory)
	}
}

func (c *coder) untold(u *Untold) {
	number(c, &u.N)
	c.orderEvent(&u.Event)
}

// intent omits the timestamps, Paced and Bounds, which are not part of the decision, and the fields that a
// strategy's requests never have.
func (c *coder) intent(in *risk.Intent) {
	c.cause(&in.Cause)
	text(c, &in.Account)
	c.instrument(&in.Instrument)
	number(c, &in.Side)
	number(c, &in.Type)
	number(c, &in.TIF)
	number(c, &in.Qty)
	number(c, &in.Price)
	number(c, &in.StopPrice)
	number(c, &in.TakeProfit)
	for _, flag := range [...]*bool{&in.PostOnly, &in.ReduceOnly, &in.Short, &in.Confirm, &in.Marketable, &in.LiftStops, &in.Trim} {
		c.Bool(flag)
	}
	if c.version.atLeast(2) {
		c.Bool(&in.Repeat)
	}
	if c.version.atLeast(4) {
		number(c, &in.Protect)
	}
	number(c, &in.TTL)
	c.cause(&in.Parent)
	number(c, &in.Whole)
	if a := &in.Amends; c.present(*a != risk.Amends{}) {
		text(c, &a.Order)
		number(c, &a.Done)
		number(c, &a.Least)
		number(c, &a.Price)
		c.cause(&a.Of)
	}
}

func (c *coder) exits(x *orders.Exits) {
	number(c, &x.StopLoss)
	number(c, &x.TakeProfit)
	number(c, &x.Trail)
	if c.version.atLeast(2) {
		c.Bool(&x.FromFill)
	}
}

func (c *coder) gate(g *Gate) {
	text(c, &g.Scope.Account)
	text(c, &g.Scope.Strategy)
	text(c, &g.Scope.Instrument)
	c.instrument(&g.Instrument)
	number(c, &g.Mode)
	text(c, &g.Why)
	c.time(&g.Since)
}

func (c *coder) action(a *market.CorporateAction) {
	c.instrument(&a.Instrument)
	number(c, &a.NewShares)
	number(c, &a.OldShares)
	number(c, &a.Dividend)
	number(c, &a.Close)
}

func (c *coder) restatement(r *restatement) {
	c.action(&r.CorporateAction)
	text(c, &r.held.Strategy)
	number(c, &r.held.Before)
	number(c, &r.held.After)
	number(c, &r.held.Fraction)
}

func (c *coder) tick(t *tick) {
	text(c, &t.key)
	number(c, &t.due)
	number(c, &t.period)
}

func (c *coder) goalKey(k *goalKey) {
	c.instrument(&k.instrument)
	number(c, &k.side)
	c.Bool(&k.brackets)
}

func (c *coder) refusalKey(k *refusalKey) {
	c.instrument(&k.instrument)
	text(c, &k.reason)
}

func (c *coder) signal(x *Signal) {
	text(c, &x.Topic)
	text(c, &x.Data)
	text(c, &x.Strategy)
	text(c, &x.Node)
	c.time(&x.Time)
	number(c, &x.Seq)
	number(c, &x.Missed)
	c.Bool(&x.First)
	c.Bool(&x.Retained)
	c.Bool(&x.Warmup)
	text(c, &x.TraceID)
}

func (c *coder) throttles(t *risk.Throttles) {
	for _, x := range [...]*risk.Throttle{&t.Rates[0], &t.Rates[1], &t.Rates[2], &t.OpenOrders, &t.Executions, &t.Rejects} {
		number(c, &x.Limit)
		number(c, &x.Used)
	}
}

func (c *coder) capital(x *Capital) {
	c.notional(&x.Cash)
	c.notional(&x.Holdings)
	c.error(&x.Unpriced)
}

func (c *coder) state(s *State) {
	sequence(c, &s.Positions, (*coder).position)
	sequence(c, &s.Stocks, (*coder).stock)
	sequence(c, &s.Executions, (*coder).execution)
	sequence(c, &s.Working, (*coder).working)
	sequence(c, &s.Brackets, (*coder).bracket)
	sequence(c, &s.Untold, (*coder).untold)
	number(c, &s.Seq)
	table(c, &s.Placed, compareDecisions, (*coder).decision, text[market.Account])
	if c.version.atLeast(2) {
		sequence(c, (*[]commit.Entry)(&s.Stored), func(c *coder, e *commit.Entry) {
			text(c, &e.Key)
			c.bytes(&e.Value)
		})
	}
}

func (c *coder) position(p *Position) {
	c.instrument(&p.Instrument)
	number(c, &p.Qty)
	number(c, &p.Avg)
	c.notional(&p.Realised)
	c.notional(&p.Fees)
	c.Bool(&p.Unknown)
	if c.version.atLeast(3) {
		number(c, &p.Opened)
	}
}

func (c *coder) stock(s *orders.Stock) {
	c.instrument(&s.Instrument)
	c.inventory(&s.Inventory)
	c.notional(&s.Fees)
	if c.version.atLeast(3) {
		number(c, &s.Opened)
	}
}

func (c *coder) inventory(v *market.Inventory) {
	b, _ := v.AppendBinary(nil) // it cannot fail
	if c.Fixed(b); c.Reading {
		_ = v.UnmarshalBinary(b) // it checks only the length
	}
}

func (c *coder) execution(e *Execution) {
	text(c, &e.Order)
	text(c, &e.Exec)
	c.instrument(&e.Instrument)
	number(c, &e.Qty)
	number(c, &e.Price)
	c.notional(&e.Fee)
	if c.version.atLeast(3) {
		number(c, &e.Time)
	}
}

func (c *coder) working(w *Working) {
	text(c, &w.Order)
	c.decision(&w.Decision)
	c.instrument(&w.Instrument)
	number(c, &w.Side)
	number(c, &w.Qty)
	number(c, &w.Leaves)
	number(c, &w.Price)
	number(c, &w.StopPrice)
	c.Bool(&w.Unknown)
	c.Bool(&w.Closing)
	number(c, &w.Replacing)
}

func (c *coder) bracket(b *orders.Bracket) {
	c.cause(&b.Entry)
	c.exits(&b.Exits)
	c.instrument(&b.Instrument)
	number(c, &b.Side)
	number(c, &b.Filled)
	sequence(c, &b.Children, func(c *coder, child *orders.Child) {
		c.cause(&child.Cause)
		number(c, &child.Cum)
	})
}

func (c *coder) exitTerms(t *ExitTerms) {
	number(c, &t.Tick)
	number(c, &t.Lot)
	number(c, &t.MinQty)
	number(c, &t.Closable)
	c.Bool(&t.Limited)
	c.Bool(&t.Blocked)
	c.Bool(&t.SlowFills)
	if !c.version.atLeast(4) {
		return
	}
	number(c, &t.LongLot)
	number(c, &t.ShortLot)
	c.Bool(&t.NoShort)
	c.Bool(&t.Lacks.Market)
	c.Bool(&t.Lacks.StopMarket)
	c.Bool(&t.Lacks.StopLimit)
	c.Bool(&t.Lacks.PostOnly)
	c.notional(&t.MaxValue)
	c.ticks(&t.Ticks)
	number(c, &t.Band.BuyLow)
	number(c, &t.Band.BuyHigh)
	number(c, &t.Band.SellLow)
	number(c, &t.Band.SellHigh)
	c.Bool(&t.BandBindsStops)
	number(c, &t.MaxStopQty)
}

func (c *coder) ticks(table **ordersize.Ticks) {
	var steps []ordersize.Step
	if *table != nil {
		steps = (*table).Steps
	}
	sequence(c, &steps, func(c *coder, s *ordersize.Step) {
		number(c, &s.Price)
		number(c, &s.Tick)
	})
	if *table == nil && len(steps) > 0 {
		*table = &ordersize.Ticks{Steps: steps}
	}
}

func (c *coder) series(s *backfill.Series) {
	sequence(c, &s.Bars, (*coder).bar)
	c.bar(&s.Open)
	number(c, &s.At)
	text(c, &s.Failure)
}

func (c *coder) bar(b *feeds.Bar) {
	c.pos(&b.Pos)
	c.instrument(&b.Instrument)
	c.stamps(&b.Start, &b.End, &b.Mono)
	number(c, &b.Open)
	for _, p := range [...]*market.Price{&b.High, &b.Low, &b.Close} {
		relative(c, p, b.Open)
	}
	number(c, &b.Volume)
	c.Bool(&b.Partial)
}
