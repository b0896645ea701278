package target

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// The expected values follow docs/reference/targets.md. Each case is written for a long position,
// and also runs mirrored for a short one.

const (
	share = market.Unit
	cent  = market.Price(market.Unit / 100)
)

// scene is a standing target in an open market. The price that its entries trade against is 100.00.
type scene struct {
	Situation
	t           *testing.T
	target      Target
	entry, exit market.Side
}

func longAndShort(t *testing.T, name string, test func(s *scene)) {
	for direction, side := range map[string]market.Side{"long": market.Buy, "short": market.Sell} {
		t.Run(name+"/"+direction, func(t *testing.T) {
			s := &scene{t: t, entry: side, exit: side.Opposite()}
			s.target.Stands = true
			s.Allowed = risk.Open
			s.RetriesRejections = true
			s.CanExit = true
			s.Size = run.Sizing{Lot: share, MinQty: share, Multiplier: market.One}
			s.wait(time.Hour)
			s.quote(0)
			test(s)
		})
	}
}

// qty returns a position of n shares on the side of the entries.
func (s *scene) qty(n float64) market.Qty {
	return market.Qty(n*float64(share)) * market.Qty(s.entry.Sign())
}

// worse returns the price that is worse than 100.00 by cents for an entry.
func (s *scene) worse(cents market.Price) market.Price {
	return (10_000 + cents*market.Price(s.entry.Sign())) * cent
}

// quote moves the market, which is two cents wide, so that an entry trades at worse(cents).
func (s *scene) quote(cents market.Price) {
	far, near := s.worse(cents), s.worse(cents-2)
	s.Touch = Touch{Bid: min(far, near), Ask: max(far, near)}
}

func (s *scene) wait(d time.Duration) {
	s.Now += int64(d)
	s.Wall += market.Timestamp(d)
}

func (s *scene) set(n float64) Move { return s.target.Set(s.qty(n), 0, s.Situation) }

func (s *scene) next() Move { return s.target.Next(s.Situation) }

// fill fills the order m completely.
func (s *scene) fill(m Move) {
	s.Position += m.Qty * market.Qty(m.Side.Sign())
	s.target.Conclude(OrderEnd{Kind: orders.EventClosed, Qty: m.Qty, Cum: m.Qty, Entry: !m.Reduce}, &s.Situation)
}

func (s *scene) expect(got, want Move) {
	s.t.Helper()
	if got != want {
		s.t.Fatalf("the move is %+v, want %+v", got, want)
	}
}

// enters returns an entry for n shares with the default bound, 0.5% worse than 100.00.
func (s *scene) enters(n market.Qty) Move {
	return Move{Kind: Send, Side: s.entry, Qty: n * share, Worst: s.worse(50)}
}

func (s *scene) exits(n market.Qty) Move {
	return Move{Kind: Send, Side: s.exit, Qty: n * share, Reduce: true}
}

// limitSize sets the order size limit to n shares.
func (s *scene) limitSize(n market.Qty) {
	c := market.Contract{Lot: share, MinQty: share, MaxQty: n * share, Multiplier: market.One}
	state := run.New([]market.Contract{c}, false, nil)
	state.Config.Contracts = []market.Contract{c}
	s.Size = state.SizingOf(c.Instrument, s.Position)
}

func held(reason string) Move { return Move{Kind: Hold, Reason: reason} }

func lapsed(reason string) Move { return Move{Kind: Lapse, Reason: reason} }

func TestOrdersThatReachATarget(t *testing.T) {
	for _, c := range []struct {
		name      string
		from, to  float64
		sizeLimit market.Qty
		orders    []market.Qty // positive for an entry, negative for an exit
	}{
		{"already reached", 10, 10, 0, nil},
		{"open", 0, 10, 0, []market.Qty{10}},
		{"add", 10, 25, 0, []market.Qty{15}},
		{"reduce", 10, 4, 0, []market.Qty{-6}},
		{"close", 10, 0, 0, []market.Qty{-10}},
		{"exit above the size limit is split", 250, 0, 100, []market.Qty{-100, -100, -50}},
		{"entry above the size limit is not split", 10, 260, 100, []market.Qty{250}},
	} {
		longAndShort(t, c.name, func(s *scene) {
			s.Position = s.qty(c.from)
			s.limitSize(c.sizeLimit)
			m := s.set(c.to)
			for _, n := range c.orders {
				if n > 0 {
					s.expect(m, s.enters(n))
				} else {
					s.expect(m, s.exits(-n))
				}
				s.fill(m)
				m = s.next()
			}
			s.expect(m, Move{})
			if s.target.Active || s.target.Failed() || s.Position != s.qty(c.to) {
				s.t.Errorf("at the position %s the target is %+v, want it reached", s.Position, s.target)
			}
		})
	}
}

func TestReversalClosesThePositionBeforeItEnters(t *testing.T) {
	longAndShort(t, "from -10 to 4", func(s *scene) {
		s.Position = s.qty(-10)
		m := s.set(4)
		s.expect(m, Move{Kind: Send, Side: s.entry, Qty: 10 * share, Reduce: true})
		s.fill(m)
		s.expect(s.next(), s.enters(4))
	})
}

func TestRemainderBelowTheLotIsReportedOnce(t *testing.T) {
	longAndShort(t, "10.5 in lots of 1", func(s *scene) {
		m := s.set(10.5)
		s.expect(m, s.enters(10))
		s.fill(m)
		s.expect(s.next(), Move{Kind: Remainder, Side: s.entry, Qty: share / 2})
		s.wait(time.Minute)
		s.expect(s.set(10.5), Move{Kind: Absorb})
	})
}

func TestObstacles(t *testing.T) {
	goesAhead := Move{Kind: Send}
	inMarket := func(state string) func(*scene) { return func(s *scene) { s.Market = state } }
	heldAs := func(reason string) func(*scene) { return func(s *scene) { s.HoldReason = reason } }
	for _, c := range []struct {
		name        string
		arrange     func(*scene)
		exit, entry Move
	}{
		{"closed market", inMarket(request.HeldClosed), held("closed"), held("closed")},
		{"auction", inMarket(request.HeldAuction), held("auction"), held("auction")},
		{"old quote", inMarket(request.HeldQuiet), held("quiet"), held("quiet")},
		{"halt", inMarket(request.HeldHalted), held("halted"), lapsed("halted")},
		{"closed gate", heldAs(request.HeldGate), held("gate"), held("gate")},
		{"UNKNOWN order", heldAs(request.HeldUnknown), held("unknown"), held("unknown")},
		{"pending cancel", heldAs(request.HeldClosing), held("closing"), held("closing")},
		{"book that prices only an exit", heldAs(request.HeldBook), goesAhead, held("book")},
		{"empty book", func(s *scene) { s.HoldReason, s.CanExit = request.HeldBook, false }, held("book"), held("book")},
		{"resting orders", func(s *scene) { s.Bought, s.Sold = true, true }, held("mixed"), held("mixed")},
		{"queue", func(s *scene) { s.Queued = true }, held("queued"), held("queued")},
		{"missing bars", func(s *scene) { s.ExitsOnly = true }, goesAhead, held("WARMING_UP")},
		{"waiting pair", func(s *scene) { s.Pair = pair.Waits }, goesAhead, held("pair")},
		{"late event", func(s *scene) { s.target.Late = true }, goesAhead, lapsed("late")},
		{"bracket's stop that can make way", func(s *scene) {
			s.ExitSide, s.Exits, s.MayLift = s.exit, 10*share, true
		}, held("closing"), goesAhead},
		{"bracket's stop that must stay", func(s *scene) {
			s.ExitSide, s.Exits = s.exit, 10*share
		}, held("book"), goesAhead},
		{"stop that would be too small for the rest", func(s *scene) {
			s.Stops = &LiftedStops{
				Terms:      ordersize.Terms{Sizes: ordersize.Sizes{Lot: share, MinQty: 5 * share, Multiplier: market.One}},
				Successors: []ordersize.Order{{Side: s.exit, Qty: 10 * share, StopPrice: s.worse(-200), Quote: s.worse(0)}},
				Qty:        10 * share,
			}
		}, held("STOP_TOO_SMALL"), goesAhead},
	} {
		check := func(s *scene, to float64, want, order Move) {
			s.Position = s.qty(10)
			c.arrange(s)
			if want == goesAhead {
				want = order
			}
			s.expect(s.set(to), want)
			if want.Kind == Hold {
				s.expect(s.next(), Move{}) // each reason is reported once
			}
		}
		longAndShort(t, c.name+"/exit", func(s *scene) { check(s, 4, c.exit, s.exits(6)) })
		longAndShort(t, c.name+"/entry", func(s *scene) { check(s, 15, c.entry, s.enters(5)) })
	}
}

func TestTargetWaitsForAnOpenEntry(t *testing.T) {
	longAndShort(t, "Target(0) after an order for 10", func(s *scene) {
		s.Entering = true
		s.expect(s.set(0), held("working"))
		s.Entering = false
		s.Position = s.qty(10)
		s.expect(s.next(), s.exits(10))
	})
}

func TestTargetDoesNotUndoAStop(t *testing.T) {
	longAndShort(t, "the stop fills while an addition waits", func(s *scene) {
		s.Position = s.qty(10)
		s.HoldReason = request.HeldGate
		s.set(15)
		s.target.NoteExit(s.exit, s.Position)
		s.Position = 0
		s.HoldReason = ""
		s.expect(s.next(), lapsed("exited"))
	})
}

func TestBoundsOfAnEntry(t *testing.T) {
	within := Bounds{Bps: 300, Time: time.Hour}
	for _, c := range []struct {
		name   string
		within Bounds
		waited time.Duration // for the gate
		moved  market.Price  // cents against the entry
		worst  market.Price  // cents from 100.00, if an order is sent
		other  Move          // otherwise
	}{
		{name: "better price", moved: -200, worst: 50},
		{name: "at 0.5%", moved: 50, worst: 50},
		{name: "beyond 0.5%", moved: 51, other: held("price")},
		{name: "before five minutes", waited: 5*time.Minute - 1, worst: 50},
		{name: "at five minutes", waited: 5 * time.Minute, other: lapsed("gate")},
		{name: "Within, at 3%", within: within, waited: 59 * time.Minute, moved: 300, worst: 300},
		{name: "Within, beyond 3%", within: within, moved: 301, other: held("price")},
		{name: "Within, at an hour", within: within, waited: time.Hour, other: lapsed("gate")},
	} {
		longAndShort(t, c.name, func(s *scene) {
			s.target.Within = c.within
			s.HoldReason = request.HeldGate
			s.set(10)
			s.wait(c.waited)
			s.quote(c.moved)
			s.HoldReason = ""
			want := c.other
			if c.worst != 0 {
				want = Move{Kind: Send, Side: s.entry, Qty: 10 * share, Worst: s.worse(c.worst)}
			}
			s.expect(s.next(), want)
		})
	}
	longAndShort(t, "after a close, the bound counts from the first quote", func(s *scene) {
		s.quote(-700)
		s.Market = request.HeldClosed
		s.set(10)
		s.quote(0)
		s.Market = ""
		s.expect(s.next(), s.enters(10))
	})
	longAndShort(t, "after a partial fill, the bound is that order's limit", func(s *scene) {
		s.set(100)
		s.target.First = s.worse(5)
		s.Position = s.qty(60)
		s.target.Conclude(OrderEnd{Kind: orders.EventClosed, Qty: 100 * share, Cum: 60 * share, Entry: true}, &s.Situation)
		s.quote(6)
		s.expect(s.next(), held("price"))
		s.quote(5)
		s.expect(s.next(), Move{Kind: Send, Side: s.entry, Qty: 40 * share, Worst: s.worse(5)})
	})
	longAndShort(t, "an exit has no bounds", func(s *scene) {
		s.Position = s.qty(10)
		s.HoldReason = request.HeldGate
		s.set(0)
		s.wait(24 * time.Hour)
		s.quote(-1000)
		s.HoldReason = ""
		s.expect(s.next(), s.exits(10))
	})
}

func TestRetryDelays(t *testing.T) {
	doubling := []time.Duration{250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000}
	for _, c := range []struct {
		name    string
		end     OrderEnd
		setback bool
		millis  []time.Duration
	}{
		{"rejected", OrderEnd{Kind: orders.EventClosed, Status: orders.StatusRejected}, true, doubling},
		{"unfilled", OrderEnd{Kind: orders.EventClosed, Status: orders.StatusCanceled}, false, doubling},
		{
			"rate limit",
			OrderEnd{Kind: orders.EventRefused, Reason: string(risk.CodeRate), Transient: true},
			false,
			[]time.Duration{250, 500, 1000, 2000, 2000},
		},
	} {
		longAndShort(t, c.name, func(s *scene) {
			var setbacks request.Setbacks
			key := request.SetbackKey{Side: s.exit}
			s.Position = s.qty(10)
			s.expect(s.set(0), s.exits(10))
			for _, delay := range c.millis {
				if got := s.target.Conclude(c.end, &s.Situation); got != c.setback {
					s.t.Fatalf("Conclude returned %t, want %t", got, c.setback)
				}
				if c.setback {
					setbacks.Failed(key, s.target.Failure, 0, s.Now)
					s.Setbacks[s.exit] = setbacks.Current(key, s.Now)
				}
				s.wait(delay*time.Millisecond - 1)
				s.expect(s.next(), Move{Kind: BackOff})
				s.expect(s.set(0), Move{Kind: BackOff}) // another call does not shorten the delay
				s.wait(1)
				s.expect(s.next(), s.exits(10))
			}
		})
	}
}

func TestNewQuoteEndsTheFirstThreeDelays(t *testing.T) {
	longAndShort(t, "unfilled exit", func(s *scene) {
		s.Position = s.qty(10)
		s.set(0)
		for n, want := range []Move{s.exits(10), s.exits(10), s.exits(10), {Kind: BackOff}} {
			s.target.Conclude(OrderEnd{Kind: orders.EventClosed, Status: orders.StatusCanceled}, &s.Situation)
			s.quote(market.Price(n + 1))
			s.expect(s.next(), want)
		}
	})
}

func TestFailuresThatEndATarget(t *testing.T) {
	limit := string(risk.CodeGrossLimit)
	for _, c := range []struct {
		name    string
		end     OrderEnd
		history bool
		want    string
	}{
		{"exposure limit", OrderEnd{Kind: orders.EventRefused, Reason: limit}, false, limit},
		{"order from before a crash", OrderEnd{Kind: orders.EventRepeated}, false, "repeated"},
		{"rejection on history files", OrderEnd{Kind: orders.EventClosed, Status: orders.StatusRejected}, true, "rejected"},
	} {
		longAndShort(t, c.name, func(s *scene) {
			s.History = c.history
			s.RetriesRejections = !c.history
			s.set(10)
			s.target.Conclude(c.end, &s.Situation)
			s.expect(s.next(), lapsed(c.want))
		})
	}
}
