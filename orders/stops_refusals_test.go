package orders_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// bareBench is stopBench after the strategy has cancelled its stop.
func bareBench(t *testing.T, edits ...func(*orders.Deps)) *bench {
	b, stop := stopBench(t, edits...)
	b.handle(orders.CancelOrder{Strategy: strategy, Cause: risk.Cause{2}})
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.events, b.wire.placed = nil, nil
	return b
}

// stopIntent returns a stop for 10 as the strategy runtime sends it.
func stopIntent(cause byte, level market.Price) risk.Intent {
	return risk.Intent{
		Cause: risk.Cause{cause}, Strategy: strategy, Instrument: acme, Side: market.Sell, Type: market.Stop, TIF: market.GTC,
		Qty: 10 * market.Unit, StopPrice: level, Paced: true,
	}
}

// delivered counts the events of a kind that reach the strategy.
func (b *bench) delivered(k orders.EventKind) (n int) {
	for _, e := range b.events {
		if e.Kind == k && !e.Retained {
			n++
		}
	}
	return n
}

func refusingStops(why *orders.Reason) func(*orders.Deps) {
	return func(p *orders.Deps) {
		p.Admit = func(in *risk.Intent, _ bool) orders.Reason {
			if in.Type != market.Stop {
				return ""
			}
			return *why
		}
	}
}

func TestEachRefusalOfAProtectiveStopHasTheOutcomeOfItsCode(t *testing.T) {
	for _, row := range reasons.All(reasons.Order) {
		t.Run(row.Code, func(t *testing.T) {
			var why orders.Reason
			b := bareBench(t, refusingStops(&why))
			why = orders.Reason(row.Code)
			b.handle(orders.Place{Intent: stopIntent(3, 46*dollar)})
			b.tickFor(time.Second)
			if why == orders.Reason(risk.CodeStopReached) {
				if got := b.wire.placed; len(got) != 1 || got[0].TIF != market.IOC || got[0].Qty != 10*market.Unit {
					t.Errorf("sent %+v, want one order that closes the position", got)
				}
				return
			}
			kept := row.Exit != reasons.Ends && why != orders.ReasonFenced // an ended run decides nothing
			reports := 1
			if kept && row.Exit == reasons.Waits {
				reports = 0
			}
			if got := b.delivered(orders.EventRefused); got != reports {
				t.Errorf("the strategy got %d refusals, want %d", got, reports)
			}
			if lost := b.manager.Status().Unprotected; (len(lost) == 1) != kept {
				t.Errorf("unprotected: %+v, want the position listed: %t", lost, kept)
			}
			why = ""
			b.tickFor(2 * time.Second)
			if got := b.wire.placed; kept != (len(got) == 1 && got[0].StopPrice == 46*dollar) || !kept && len(got) > 0 {
				t.Fatalf("sent %+v after the cause had ended, want the stop: %t", got, kept)
			}
			if kept {
				b.hear(stopReport(b.wire.placed[0], orders.ExecNew, orders.StatusNew))
				if got := b.delivered(orders.EventReopened); got != reports {
					t.Errorf("the strategy got %d reopened events, want %d", got, reports)
				}
			}
		})
	}
}

func TestStopThatItsCancelOvertookIsNotKept(t *testing.T) {
	var why orders.Reason
	b := bareBench(t, refusingStops(&why))
	why = orders.ReasonSession
	b.handle(orders.CancelOrder{Strategy: strategy, Cause: risk.Cause{3}})
	b.handle(orders.Place{Intent: stopIntent(3, 46*dollar)})
	why = ""
	b.tickFor(time.Second)
	if lost := b.manager.Status().Unprotected; len(b.wire.placed)+len(lost) > 0 || b.delivered(orders.EventRefused) != 1 {
		t.Errorf("sent %+v with the events %+v and the unprotected %+v, want only a refusal", b.wire.placed, b.events, lost)
	}
}

func TestNextStopTakesThePlaceOfARefusedOne(t *testing.T) {
	var why orders.Reason
	b := bareBench(t, refusingStops(&why))
	why = orders.Reason(risk.CodeRestricted)
	b.handle(orders.Place{Intent: stopIntent(3, 46*dollar)})
	b.handle(orders.Place{Intent: stopIntent(4, 47*dollar)})
	why = ""
	b.tickFor(time.Second)
	if got := b.wire.placed; len(got) != 1 || got[0].StopPrice != 47*dollar {
		t.Errorf("sent %+v, want only the stop at 47", got)
	}
}

func moveTo(cause byte, level market.Price) orders.Place {
	return orders.Place{Intent: risk.Intent{
		Cause: risk.Cause{cause}, Strategy: strategy, StopPrice: level, Paced: true, Amends: risk.Amends{Of: risk.Cause{2}},
	}}
}

func withoutReplace(p *orders.Deps) { p.Options.NoReplace = true }

func TestMoveOfAStopOutlastsARestart(t *testing.T) {
	b, stop := stopBench(t, withoutReplace)
	b.handle(moveTo(3, 47*dollar))
	b.commit()
	b.restart()
	b.logOn(stopReport(stop, orders.ExecStatus, orders.StatusCanceled))
	b.tickFor(time.Second)
	if got := b.wire.placed[2:]; len(got) != 1 || got[0].StopPrice != 47*dollar || got[0].PostOnly {
		t.Errorf("sent %+v, want one stop at 47", got)
	}
}

func TestMovedStopStaysUntilItsSuccessorCanBeSent(t *testing.T) {
	tradable := false
	b, stop := stopBench(t, withoutReplace, func(p *orders.Deps) {
		p.Tradable = func(string, market.Instrument, risk.Reading) bool { return tradable }
	})
	b.handle(moveTo(3, 47*dollar))
	b.handle(moveTo(4, 48*dollar))
	b.tickFor(time.Second)
	if len(b.wire.cancelled) > 0 || b.delivered(orders.EventReplaced) != 2 {
		t.Fatalf("cancelled %+v with the events %+v, want two moves and no cancel", b.wire.cancelled, b.events)
	}
	tradable = true
	b.tickFor(time.Second)
	if len(b.wire.cancelled) != 1 || len(b.wire.placed) != 2 {
		t.Fatalf("cancelled %+v and sent %+v, want only the cancel", b.wire.cancelled, b.wire.placed[2:])
	}
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	if got := b.wire.placed[2:]; len(got) != 1 || got[0].StopPrice != 48*dollar {
		t.Errorf("sent %+v, want one stop at 48", got)
	}
}

func TestMoveOfAStopWaitsForAnOutageButNotForAKillSwitch(t *testing.T) {
	for name, c := range map[string]struct{ noReplace, disconnected, tripped, older bool }{
		"closed gate":              {noReplace: true},
		"closed gate, and replace": {},
		"lost session":             {noReplace: true, disconnected: true},
		"kill switch":              {noReplace: true, tripped: true},
		"beside a release":         {noReplace: true, older: true},
	} {
		t.Run(name, func(t *testing.T) {
			mode := risk.Open
			b, stop := stopBench(t, func(p *orders.Deps) {
				p.Options.NoReplace = c.noReplace
				p.ModeOf = func(string, market.Instrument, risk.Reading) risk.Mode { return mode }
				p.Tripped = func(string, market.Instrument) bool { return c.tripped }
				p.OlderOwners = func() bool { return c.older }
			})
			mode = risk.CancelOnly
			if c.disconnected {
				b.hear(orders.Link{Event: orders.LinkLogout})
			}
			b.handle(moveTo(3, 47*dollar))
			b.tickFor(time.Second)
			if len(b.wire.cancelled)+len(b.wire.replaced) > 0 {
				t.Fatalf("cancelled %+v and replaced %+v during the outage", b.wire.cancelled, b.wire.replaced)
			}
			mode = risk.Open
			if c.disconnected {
				b.logOn(stopReport(stop, orders.ExecStatus, orders.StatusNew))
			}
			b.tickFor(time.Second)
			if c.tripped || c.older {
				if len(b.wire.cancelled) > 0 || b.delivered(orders.EventRefused) != 1 {
					t.Errorf("cancelled %+v with the events %+v, want only a refusal", b.wire.cancelled, b.events)
				}
				return
			}
			if len(b.wire.cancelled) != 1 {
				t.Fatalf("cancelled %+v with the events %+v, want one cancel", b.wire.cancelled, b.events)
			}
			b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
			b.commit()
			if got := b.wire.placed[2:]; len(got) != 1 || got[0].StopPrice != 47*dollar {
				t.Errorf("sent %+v, want one stop at 47", got)
			}
		})
	}
}

// busyGate refuses each replace while code is set.
type busyGate struct {
	orders.Gate
	code *risk.Code
}

func (g busyGate) Check(in risk.Intent, now risk.Reading) (risk.Permit, error) {
	if in.Amends.Order != "" && *g.code != "" {
		return risk.Permit{}, risk.Refusal{Code: *g.code}
	}
	return g.Gate.Check(in, now)
}

func TestMoveOfAStopOutlastsARateLimit(t *testing.T) {
	code := risk.CodeRate
	b, stop := stopBench(t, withoutReplace, func(p *orders.Deps) { p.Gate = busyGate{p.Gate, &code} })
	b.handle(moveTo(3, 47*dollar))
	b.tickFor(5 * time.Second)
	if len(b.wire.cancelled) > 0 {
		t.Fatalf("cancelled %+v, although its successor would be refused", b.wire.cancelled)
	}
	code = ""
	b.tickFor(1500 * time.Millisecond)
	if len(b.wire.cancelled) == 0 {
		t.Fatalf("no cancel with the events %+v", b.events)
	}
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	if got := b.wire.placed[2:]; len(got) != 1 || got[0].StopPrice != 47*dollar {
		t.Errorf("sent %+v, want one stop at 47", got)
	}
}

func TestStopStaysIfTheGateRefusesItsMoveAfterAnOutage(t *testing.T) {
	mode, code := risk.Open, risk.CodeCollar
	b, _ := stopBench(t, withoutReplace, func(p *orders.Deps) {
		p.Gate = busyGate{p.Gate, &code}
		p.ModeOf = func(string, market.Instrument, risk.Reading) risk.Mode { return mode }
		p.Tripped = func(string, market.Instrument) bool { return false }
	})
	mode = risk.CancelOnly
	b.handle(moveTo(3, 47*dollar))
	b.tickFor(time.Second)
	mode = risk.Open
	b.tickFor(5 * time.Second)
	if len(b.wire.cancelled) > 0 || b.delivered(orders.EventRefused) != 1 {
		t.Errorf("cancelled %+v with the events %+v, want the old stop and one refusal", b.wire.cancelled, b.events)
	}
}

// Another ten shares have no stop, so the position alone would not limit the successor.
func TestFillsOfAMovedStopReduceItsSuccessor(t *testing.T) {
	for filled, want := range map[market.Qty][]market.Qty{4 * market.Unit: {6 * market.Unit}, 10 * market.Unit: nil} {
		b, stop := stopBench(t, withoutReplace)
		b.place(5)
		b.commit()
		b.hear(fill(b.wire.placed[2], "E2", 10*market.Unit, 10*market.Unit))
		b.handle(moveTo(3, 47*dollar))
		report := fill(stop, "E3", filled, filled)
		report.LastPx = 45 * dollar
		b.hear(report)
		if filled < stop.Qty {
			report = stopReport(stop, orders.ExecCanceled, orders.StatusCanceled)
			report.Cum = filled
			b.hear(report)
		}
		b.tickFor(time.Second)
		var got []market.Qty
		for _, n := range b.wire.placed[3:] {
			got = append(got, n.Qty)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after a fill of %s, the further orders are for %v, want %v", filled, got, want)
		}
	}
}

func TestReplaceToAPassedPriceClosesThePositionAtAVenueWithReplace(t *testing.T) {
	b, stop := stopBench(t)
	b.handle(moveTo(3, 51*dollar))
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	if got := b.wire.placed[2:]; len(got) != 1 || got[0].TIF != market.IOC || got[0].Qty != stop.Qty || len(b.wire.replaced) > 0 {
		t.Errorf("sent %+v and the replaces %+v, want one order that closes the position", got, b.wire.replaced)
	}
}

// smallOrderGate reports an order size limit of four shares.
type smallOrderGate struct{ orders.Gate }

func (smallOrderGate) OrderSizeLimit(string, market.Instrument) (market.Qty, bool) {
	return 4 * market.Unit, true
}

func TestStopAboveTheSizeLimitShrinksWithItsPosition(t *testing.T) {
	b, stop := stopBench(t, func(p *orders.Deps) { p.Gate = smallOrderGate{p.Gate} })
	b.tickFor(time.Second)
	if len(b.wire.cancelled) > 0 {
		t.Fatalf("cancelled %+v, want the stop to stay while it fits", b.wire.cancelled)
	}
	sale := intent(3)
	sale.Side = market.Sell
	sale.Qty = 3 * market.Unit
	b.handle(orders.Place{Intent: sale})
	b.commit()
	b.hear(fill(b.wire.placed[2], "E2", sale.Qty, sale.Qty))
	b.tickFor(time.Second)
	if len(b.wire.cancelled) == 0 {
		t.Fatal("the stop for 10 has stayed beside a position of 7")
	}
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.tickFor(time.Second)
	if got := b.wire.placed[3:]; len(got) != 1 || got[0].Type != market.Stop || got[0].Qty != 7*market.Unit {
		t.Errorf("sent %+v, want a stop for 7", got)
	}
}
