package orders_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// standbys acknowledge the records of a bench.
type standbys struct{ have, awaited journal.LSN }

func (s *standbys) attach(p *orders.Deps) {
	s.have = math.MaxUint64
	p.Options.NoReplace = true
	p.Replicated = func() journal.LSN { return s.have }
	p.Awaits = func(lsn journal.LSN) { s.awaited = lsn }
}

// rationedGate reports the given room in its rate limits.
type rationedGate struct {
	orders.Gate
	room int64
}

func (g *rationedGate) RateRoom(string, market.Instrument, risk.Reading) (shared, own int64) {
	return g.room, g.room
}

func (g *rationedGate) attach(p *orders.Deps) {
	g.Gate = p.Gate
	p.Gate = g
	p.Options.NoReplace = true
}

func exitOfTen() orders.Place {
	in := intent(3)
	in.Side, in.TIF, in.LiftStops = market.Sell, market.IOC, true
	return orders.Place{Intent: in}
}

// swapRequests each need the cancel of the stop of a stopBench.
var swapRequests = map[string]func(stop orders.New) orders.Message{
	"move":    func(stop orders.New) orders.Message { return orders.ReplaceOrder{ID: stop.ID, StopPrice: 46 * dollar} },
	"exit":    func(orders.New) orders.Message { return exitOfTen() },
	"flatten": func(stop orders.New) orders.Message { return orders.CancelOrder{ID: stop.ID, Lift: true} },
}

func TestStopMakesWayOnlyOnceTheStandbysHaveAnswered(t *testing.T) {
	for name, request := range swapRequests {
		t.Run(name, func(t *testing.T) {
			var s standbys
			b, stop := stopBench(t, s.attach)
			s.have = b.log.Watermark()
			b.handle(request(stop))
			b.tickFor(2 * time.Second)
			if len(b.wire.cancelled) != 0 || s.awaited <= s.have {
				t.Fatalf("cancelled %v and awaits record %d, want no cancel and a record after %d", b.wire.cancelled, s.awaited, s.have)
			}
			s.have = b.log.Watermark()
			b.handle(orders.Durable{LSN: s.have})
			if len(b.wire.cancelled) != 1 {
				t.Fatalf("cancelled %v after the standbys answered, want the stop", b.wire.cancelled)
			}
		})
	}
}

func TestStopThatIsOnItsWayToTheVenueAlsoWaitsForTheStandbys(t *testing.T) {
	var s standbys
	b, stop := stopBench(t, s.attach)
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	s.have = b.log.Watermark()
	b.handle(orders.CancelOrder{ID: b.wire.placed[2].ID, Lift: true})
	b.tickFor(500 * time.Millisecond)
	if len(b.wire.cancelled) != 0 {
		t.Errorf("cancelled %v, want the stop to stay", b.wire.cancelled)
	}
}

func TestFlattenThatHasEndedCancelsNoStopLater(t *testing.T) {
	var s standbys
	b, stop := stopBench(t, s.attach)
	s.have = b.log.Watermark()
	b.handle(orders.CancelOrder{ID: stop.ID, Lift: true})
	b.handle(orders.RestoreStop{ID: stop.ID})
	s.have = math.MaxUint64
	b.tickFor(time.Second)
	if len(b.wire.cancelled) != 0 {
		t.Errorf("cancelled %v, want the stop to stay", b.wire.cancelled)
	}
}

func TestOperatorsCancelOfAStopDoesNotWaitForTheStandbys(t *testing.T) {
	var s standbys
	b, stop := stopBench(t, s.attach)
	s.have = b.log.Watermark()
	b.handle(orders.CancelOrder{ID: stop.ID})
	if len(b.wire.cancelled) != 1 {
		t.Errorf("cancelled %v, want the stop", b.wire.cancelled)
	}
}

func TestStopThatWaitsForTheStandbysNamesThem(t *testing.T) {
	var s standbys
	b, stop := stopBench(t, s.attach)
	s.have = b.log.Watermark()
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.tickFor(3 * time.Second)
	if lost := b.manager.Status().Unprotected; len(lost) != 1 || !strings.Contains(lost[0].Why, "standbys") {
		t.Errorf("unprotected positions are %+v, want one that names the standbys", lost)
	}
}

func TestStopMakesWayOnlyIfTheRateLimitHasRoom(t *testing.T) {
	for name, request := range swapRequests {
		t.Run(name, func(t *testing.T) {
			var g rationedGate
			b, stop := stopBench(t, g.attach)
			b.handle(request(stop))
			b.tickFor(time.Second)
			if len(b.wire.cancelled) != 0 {
				t.Fatalf("cancelled %v without room for another order", b.wire.cancelled)
			}
			g.room = 1
			b.handle(request(stop))
			b.tickFor(time.Second)
			if len(b.wire.cancelled) != 1 {
				t.Fatalf("cancelled %v, want the stop", b.wire.cancelled)
			}
		})
	}
}

func TestOtherOrdersLeaveTheRateLimitRoomForAnExit(t *testing.T) {
	g := rationedGate{room: 1}
	b, stop := stopBench(t, g.attach)
	b.handle(exitOfTen())
	other := intent(4)
	other.Strategy, other.Price = "other", 49*dollar
	b.handle(orders.Place{Intent: other})
	if e := b.last(); e.Kind != orders.EventRefused || e.Reason != orders.Reason(risk.CodeRate) {
		t.Fatalf("the last event is %+v, want a refusal with RATE", e)
	}
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	if last := b.wire.placed[len(b.wire.placed)-1]; last.TIF != market.IOC {
		t.Errorf("the last order is %+v, want the exit", last)
	}
}
