package strategy

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// farTouchBps is how far past the best opposite price Target sets its limit, in basis points.
const farTouchBps = 5

// pastOrders is how many ended orders a goal remembers, in case the venue reopens one.
const pastOrders = 64

// goal is a desired state that the runtime sends orders to reach: a position (targetGoal) or a
// resting order (restGoal).
type goal interface {
	next(now situation) move
	end(filled bool, now situation) move // the order ended; if the goal cancelled it, next is called instead
	pending() (since int64, active bool)
}

// goalState links a goal to its working order.
type aim struct {
	of    aimKey
	goal  goal
	order Decision
	past  []Decision // earlier orders, oldest first
	has   bool       // order is open or about to be sent
	own   bool       // the goal itself requested the cancel
	kept  bool       // order was placed before the last restart
	seen  *Working   // cached blotter entry for order
}

// goalKey identifies a goal and the timer that expires it if no market data arrives. The side is
// zero for Target.
type aimKey struct {
	instrument market.Instrument
	side       market.Side
}

// goalSides lists the possible goals of an instrument in evaluation order.
var aimSides = [...]market.Side{0, market.Buy, market.Sell}

// target sets a target position and takes the first step toward it.
func (s *shell) target(c *Context, i market.Instrument, qty market.Qty, price market.Price) {
	a := s.aimOf(aimKey{i, 0}, func() goal { return &want{} })
	w := a.goal.(*want)
	switch {
	case !a.has && w.stands(qty, price, s.book.position(i)):
	case a.has && w.works(qty, price):
		s.carry(c, a, w.again(s.instant, s.book.position(i), s.workingOf(a)))
	default:
		s.carry(c, a, w.say(qty, price, s.situation(a)))
	}
}

// rest sets the desired resting order for a side and takes the first step toward it.
func (s *shell) rest(c *Context, i market.Instrument, side market.Side, price market.Price, qty market.Qty) {
	a := s.aimOf(aimKey{i, side}, func() goal { return &rest{side: side} })
	r := a.goal.(*rest)
	if a.has && r.works(price, qty) {
		s.carry(c, a, r.again(s.instant, s.workingOf(a)))
		return
	}
	s.carry(c, a, r.say(price, qty, s.situation(a)))
}

func (s *shell) aimOf(key aimKey, first func() goal) *aim {
	if a := s.recent; a != nil && a.of == key {
		return a
	}
	a := s.aims[key]
	if a == nil {
		a = &aim{of: key, goal: first()}
		s.aims[key] = a
		s.adopt(a)
	}
	s.recent = a
	return a
}

// adopt assigns an order left working by an earlier incarnation to a new goal, so that the goal
// does not place a second one. Any further matching orders are cancelled.
func (s *shell) adopt(a *aim) {
	for _, d := range slices.Clone(s.book.restored) {
		w := s.book.live[d]
		if w == nil || w.Closing || w.Instrument != a.of.instrument || (a.of.side != 0 && w.Side != a.of.side) {
			continue // the goal waits for a closing order to end
		}
		s.book.restored = slices.DeleteFunc(s.book.restored, func(x Decision) bool { return x == d })
		if a.has {
			s.cancel(d)
			continue
		}
		a.follow(d)
		a.kept = true
	}
}

// advanceGoals re-evaluates the goals of i, which new data or an ended order may have unblocked.
func (s *shell) press(i market.Instrument) error {
	if len(s.aims) == 0 {
		return nil
	}
	for _, side := range aimSides {
		if err := s.pressOne(s.aims[aimKey{i, side}]); err != nil {
			return err
		}
	}
	return nil
}

// advanceGoal re-evaluates one goal. It does so even if an order is in flight, because the handler
// may have changed the goal after requesting that order.
func (s *shell) pressOne(a *aim) error {
	if a == nil {
		return nil
	}
	if _, active := a.goal.pending(); !active {
		return nil
	}
	return s.step(a, a.goal.next)
}

// onGoalTimer re-evaluates a blocked goal, and rearms the timer if the strategy has renewed the
// goal in the meantime.
func (s *shell) onWant(key aimKey) error {
	name := key.instrument.String()
	if key.side.Valid() {
		name += " " + key.side.String()
	}
	s.root, s.ordinal = s.moment(ofWant, name, s.instant), 0
	a := s.aims[key]
	if err := s.pressOne(a); err != nil || a == nil {
		return err
	}
	if since, active := a.goal.pending(); active && !a.has {
		s.self.After(key, time.Duration(since-s.instant)+s.cfg.TTL+1, Message{kind: gotWant, rest: key})
	}
	return nil
}

// step advances a goal outside a user handler. Its orders take their Decision from the current
// event.
func (s *shell) step(a *aim, next func(situation) move) error {
	if err := s.call(func(c *Context) error {
		s.carry(c, a, next(s.situation(a)))
		return nil
	}, false); err != nil {
		return err
	}
	return s.settle()
}

// goalOrderEnded handles the end of a goal's working order.
func (s *shell) aimEnded(d Decision, e orders.Event) error {
	for _, side := range aimSides {
		a := s.aims[aimKey{e.Instrument, side}]
		if a == nil || !a.has || a.order != d {
			continue
		}
		a.has = false
		if a.own {
			a.own = false
			return s.step(a, a.goal.next)
		}
		if w, ok := a.goal.(*want); ok && isThrottle(e.Reason) && w.throttled(s.instant) {
			s.self.After(a.of, time.Duration(retryAfter), Message{kind: gotWant, rest: a.of})
			return nil
		}
		filled := e.Kind == orders.EventClosed && e.Leaves == 0 && e.Cum >= e.Qty && e.Qty > 0
		return s.step(a, func(now situation) move { return a.goal.end(filled, now) })
	}
	return nil
}

// isThrottle reports whether a refusal is one that waiting resolves.
func isThrottle(reason orders.Reason) bool {
	return risk.Code(reason) == risk.CodeDuplicateOrder || risk.Code(reason) == risk.CodeRate
}

// goalOrderReopened handles an order that was considered ended but is still open at the venue. If
// the goal has since placed another order, the old one is cancelled.
func (s *shell) aimReopened(d Decision, i market.Instrument) {
	if d.Zero() {
		return
	}
	for _, side := range aimSides {
		a := s.aims[aimKey{i, side}]
		switch {
		case a == nil:
		case a.order == d:
			a.has, a.own = true, false
		case slices.Contains(a.past, d):
			s.cancel(d)
		}
	}
}

// orderOf returns the goal's order. The cached pointer must be checked because the blotter reuses
// the entries of ended orders.
func (s *shell) orderOf(a *aim) *Working {
	if a.seen == nil || a.seen.Decision != a.order {
		a.seen = s.book.live[a.order]
	}
	return a.seen
}

// workingOf describes the goal's order. An order that is not in the blotter yet is reported as
// closing, which makes the goal wait.
func (s *shell) workingOf(a *aim) working {
	w := s.orderOf(a)
	if w == nil {
		return working{closing: true, present: true}
	}
	return working{side: w.Side, qty: w.Qty, leaves: w.Leaves, price: w.Price, kept: a.kept, closing: w.Closing, present: true}
}

// situation collects the inputs for the goal's next step.
func (s *shell) situation(a *aim) situation {
	now := situation{now: s.instant, ttl: int64(s.cfg.TTL), position: s.book.position(a.of.instrument)}
	if a.has {
		now.order = s.workingOf(a)
	}
	q, known := s.cfg.World.Quote(a.of.instrument)
	now.touch = touch{q.Bid.Price, q.Ask.Price, q.Status}
	now.bought, now.sold = s.aimedBeside(a, market.Buy), s.aimedBeside(a, market.Sell)
	now.doubt = s.doubt(a, q, known)
	if a.of.side == 0 && !a.has {
		now.size = s.sizingOf(a.of.instrument, now.position)
		now.canExit = known && !s.blind(a.of.instrument) && pricesExit(q, now.position)
	}
	return now
}

// pricesExit reports whether q is live, not crossed, and has a price at which position can close.
func pricesExit(q feeds.Quote, position market.Qty) bool {
	against := q.Bid
	if position < 0 {
		against = q.Ask
	}
	crossed := q.Bid.Qty > 0 && q.Ask.Qty > 0 && q.Bid.Price > q.Ask.Price
	return q.State == feeds.Live && !crossed && against.Qty > 0 && q.Range.Holds(against.Price)
}

// holdReason returns the first reason why the goal cannot send an order, or "" if it can.
func (s *shell) doubt(a *aim, q feeds.Quote, known bool) string {
	i := a.of.instrument
	mode := s.cfg.World.Gate(i).Mode
	switch {
	case s.book.doubtful(i):
		return "unknown"
	case mode != risk.Open && mode != risk.ReduceOnly:
		return "gate"
	case s.closing(a):
		return "closing"
	case !known || s.blind(i) || q.Tradable() != nil:
		return heldBook
	}
	return ""
}

// closing reports whether the goal must wait for another order that is being cancelled. Target
// waits for either side, because a late fill changes the position. Rest waits only for its own
// side.
func (s *shell) closing(a *aim) bool {
	for _, d := range s.book.inLine {
		w := s.book.live[d]
		own := a.has && a.order == d
		if w.Instrument == a.of.instrument && w.Closing && !own && (a.of.side == 0 || a.of.side == w.Side) {
			return true
		}
	}
	return false
}

// otherGoalHasOrder reports whether another goal of the instrument has a working or pending order
// on side.
func (s *shell) aimedBeside(a *aim, side market.Side) bool {
	for _, of := range aimSides {
		if b := s.aims[aimKey{a.of.instrument, of}]; b != nil && b != a && s.has(b, side) {
			return true
		}
	}
	return false
}

// has reports whether the goal has a working or pending order on side.
func (s *shell) has(a *aim, side market.Side) bool {
	if !a.has {
		return false
	}
	if w := s.book.live[a.order]; w != nil {
		return w.Side == side
	}
	return slices.ContainsFunc(s.effects, func(e effect) bool { return e.aim == a && e.intent.Side == side })
}

// execute performs the action that a goal has chosen.
func (s *shell) carry(c *Context, a *aim, m move) {
	i := a.of.instrument
	switch m.kind {
	case send:
		s.sendLeg(c, a, m)
	case cancelIt:
		a.own = true
		s.cancel(a.order)
	case hold:
		s.self.After(a.of, s.cfg.TTL+1, Message{kind: gotWant, rest: a.of})
		s.tell(KindHeld, i, m.reason)
		if f := s.cfg.Events.Held; f != nil {
			f(s.cfg.Name, m.reason)
		}
	case lapse:
		s.tell(KindLapsed, i, m.reason)
		if f := s.cfg.Events.Lapsed; f != nil {
			f(s.cfg.Name)
		}
	case remainder:
		s.answers = append(s.answers, OrderEvent{
			Kind: KindRemainder, Instrument: i, Side: m.side, Qty: m.qty, Reason: string(risk.CodeLot), Count: 1,
		})
		if f := s.cfg.Events.Remainder; f != nil {
			f(s.cfg.Name)
		}
	case absorb:
		if f := s.cfg.Events.Absorbed; f != nil {
			f(s.cfg.Name)
		}
	case nothing:
	}
}

func (s *shell) tell(kind string, i market.Instrument, reason string) {
	s.answers = append(s.answers, OrderEvent{Kind: kind, Instrument: i, Reason: reason, Count: 1})
}

// sendLeg requests a goal's order: a day limit order at the goal's price, or a marketable IOC limit
// order for a Target without a price.
func (s *shell) sendLeg(c *Context, a *aim, m move) {
	d := s.root.nth(s.ordinal)
	s.ordinal++
	a.follow(d)
	i := a.of.instrument
	in := risk.Intent{Instrument: i, Side: m.side, Type: market.Limit, TIF: market.Day, Qty: m.qty, Price: m.price, ReduceOnly: m.reduce}
	if m.price == 0 && a.of.side == 0 {
		q, _ := s.cfg.World.Quote(i)
		price, err := farTouch(s.contracts[i], q, m.side)
		if err != nil {
			s.refuse(effect{intent: in, decision: d, aim: a}, ReasonBadIntent)
			return
		}
		in.TIF, in.Price = market.IOC, price
	}
	s.wish(c, effect{intent: in, decision: d, aim: a})
}

// follow makes d the goal's working order.
func (a *aim) follow(d Decision) {
	if !a.order.Zero() {
		a.past = append(a.past, a.order)
		a.past = a.past[max(0, len(a.past)-pastOrders):]
	}
	a.order, a.has, a.own, a.kept = d, true, false, false
}

// farTouch returns a marketable limit price: farTouchBps past the best opposite price, rounded back
// to the tick.
func farTouch(c market.Contract, q feeds.Quote, side market.Side) (market.Price, error) {
	touch, sign := q.Ask.Price, market.Price(1)
	if side == market.Sell {
		touch, sign = q.Bid.Price, -1
	}
	beyond, err := touch.Bps(farTouchBps, false)
	if err != nil {
		return 0, err
	}
	p, err := touch.Add(sign * beyond)
	if err != nil {
		return 0, err
	}
	return c.ToTick(p, side == market.Sell)
}
