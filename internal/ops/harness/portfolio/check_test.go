package portfolio

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

const (
	dollar  = 1000 * tick
	holder  = Prefix + "stop-A1"
	scalper = Prefix + "scalp-A1"
)

func second(s float64) time.Time {
	return time.Unix(1000, 0).Add(time.Duration(s * float64(time.Second)))
}

// story writes a ledger, together with books that agree with it. The market starts at 100 to 101,
// and the run lasts ten seconds.
type story struct {
	Run
	t   *testing.T
	now float64
}

func newStory(t *testing.T) *story {
	s := &story{t: t, Run: Run{
		Ledger: &ledger.Ledger{}, Accounts: map[market.Account]Account{}, Start: second(0), End: second(10), Reopen: time.Minute, Grace: time.Second,
	}}
	for _, a := range []market.Account{"A1", "A2"} {
		s.Accounts[a] = Account{Book: &harness.Book{
			Holdings: map[harness.Holding]market.Qty{}, Origins: map[market.ClOrdID]harness.Origin{}, PnL: new(0.0),
		}}
	}
	s.mark(100, 101)
	return s
}

func (s *story) add(line sim.Line) {
	*line.At() = sim.Head{N: uint64(len(s.Ledger.Lines) + 1), T: second(s.now).UnixNano()}
	s.Ledger.Lines = append(s.Ledger.Lines, line)
}

func (s *story) at(now float64) *story { s.now = now; return s }

func (s *story) mark(bid, ask market.Price) {
	s.add(&sim.MarkLine{Sym: Symbol, Bid: bid * dollar, Ask: ask * dollar})
}

func (s *story) book() *harness.Book { return s.Accounts["A1"].Book }

// order adds an open order of "ACCOUNT/STRATEGY". It sells if shares is negative.
func (s *story) order(owner string, kind market.OrderType, shares market.Qty) sim.OrderLine {
	account, strategy, _ := strings.Cut(owner, "/")
	id := fmt.Sprint(len(s.Ledger.Lines))
	o := sim.OrderLine{OID: id, Cl0: market.ClOrdID(id), Account: market.Account(account), Sym: Symbol, Side: market.Buy, Type: kind}
	if o.Leaves = shares * market.Unit; shares < 0 {
		o.Side, o.Leaves = market.Sell, -o.Leaves
	}
	o.Qty = o.Leaves
	if a, ours := s.Accounts[o.Account]; ours {
		a.Book.Origins[o.Cl0] = harness.Origin{Strategy: strategy, Key: id}
	}
	s.add(new(o))
	return o
}

func (s *story) end(o sim.OrderLine, why string) {
	o.Leaves, o.Why = 0, why
	s.add(&o)
}

// fill fills an order at the price at which the position is valued, so that the PnL stays 0.
func (s *story) fill(o sim.OrderLine) {
	trade := &sim.TradeLine{Sym: Symbol, Qty: o.Leaves, Px: 100 * dollar, Buy: &sim.Party{OID: o.OID}}
	b := s.Accounts[o.Account].Book
	h := harness.Holding{Strategy: b.Origins[o.Cl0].Strategy, Symbol: Symbol}
	before := b.Holdings[h]
	if b.Holdings[h] += o.Leaves * market.Qty(o.Side.Sign()); min(before, b.Holdings[h]) < 0 {
		trade.Px = 101 * dollar
	}
	s.add(trade)
	o.Cum = o.Qty
	s.end(o, "trade")
}

func (s *story) trade(owner string, shares market.Qty) { s.fill(s.order(owner, market.Limit, shares)) }

// protect opens a position of 5 shares in A1, and returns its stop.
func (s *story) protect(strategy string) sim.OrderLine {
	s.trade("A1/"+strategy, 5)
	return s.order("A1/"+strategy, market.Stop, -5)
}

func (s *story) limit(scope string, m risk.Measure, value string) {
	l, err := risk.ParseLimit(scope, m.String(), value)
	if err != nil {
		s.t.Fatal(err)
	}
	s.Limits = append(s.Limits, l)
}

func (s *story) change(name market.Account, change func(*Account)) {
	a := s.Accounts[name]
	change(&a)
	s.Accounts[name] = a
}

func (s *story) fault(f Fault) { s.change("A1", func(a *Account) { a.Faults = append(a.Faults, f) }) }

func outage(from, to float64) Fault { return Fault{From: second(from), To: second(to)} }

// check runs the stories. Each must break the rule once and no other if its name starts with
// "broken", and else none.
func check(t *testing.T, rule Rule, stories map[string]func(*story)) {
	for name, tell := range stories {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			tell(s)
			var want int
			if strings.HasPrefix(name, "broken") {
				want = 1
			}
			if got := s.Check(); len(got.Findings) != want || len(got.Of(rule)) != want {
				t.Errorf("found %v, want %d of %q", got.Findings, want, rule)
			}
		})
	}
}

func TestLimitOfEveryScope(t *testing.T) {
	// The strategy's worst case is 5 shares, its account's 7 and the firm's 10.
	for scope, most := range map[string]int{"+/+/+": 5, "+/*/+": 7, "*/*/+": 10, "A1/a/SWING": 5, "+/+/*": 500, "A1/*/*": 700, "*/*/*": 1000} {
		measures := map[risk.Measure]market.Qty{risk.MaxLongQty: 1, risk.MaxShortQty: -1}
		if strings.HasSuffix(scope, "*") {
			measures = map[risk.Measure]market.Qty{risk.MaxLongNotional: 1, risk.MaxShortNotional: -1, risk.MaxGross: -1}
		}
		for m, sign := range measures {
			limited := func(limit int) func(*story) {
				return func(s *story) {
					s.limit(scope, m, fmt.Sprint(limit))
					s.order("flow1/a", market.Limit, 90*sign)
					s.end(s.order("A1/b", market.Limit, 4*sign), "cancel")
					s.trade("A2/a", 3*sign)
					s.trade("A1/b", 2*sign)
					s.trade("A1/a", 4*sign)
					s.order("A1/a", market.Limit, sign)
				}
			}
			check(t, RuleLimits, map[string]func(*story){
				fmt.Sprint("at ", scope, " ", m): limited(most), fmt.Sprint("broken ", scope, " ", m): limited(most - 1),
			})
		}
	}
	check(t, RuleLimits, map[string]func(*story){
		"a named scope overrides +": func(s *story) {
			s.limit("A1/a/+", risk.MaxLongQty, "5")
			s.limit("+/+/+", risk.MaxLongQty, "4")
			s.trade("A1/a", 5)
		},
		"broken by a replace": func(s *story) {
			s.limit("+/+/+", risk.MaxLongQty, "5")
			o := s.order("A1/a", market.Limit, 5)
			o.Leaves += market.Unit
			s.add(&o)
		},
		"broken after a takeover without a copy": func(s *story) {
			s.limit("+/*/+", risk.MaxLongQty, "4")
			s.trade("A1/a", 5)
			s.change("A1", func(a *Account) { a.Rebuilt = second(-1) })
		},
	})
}

func TestPositionOfEachStrategy(t *testing.T) {
	a, b := harness.Holding{Strategy: "a", Symbol: Symbol}, harness.Holding{Strategy: "b", Symbol: Symbol}
	check(t, RulePositions, map[string]func(*story){
		"opposite positions":        func(s *story) { s.trade("A1/a", 5); s.trade("A1/b", -5) },
		"broken by a lost position": func(s *story) { s.trade("A1/a", 5); delete(s.book().Holdings, a) },
		"broken by an invented one": func(s *story) { s.book().Holdings[b] = market.Unit },
		"broken by no strategy":     func(s *story) { s.trade("A1/", 5) },
		"a bust": func(s *story) {
			o := s.order("A1/a", market.Limit, 5)
			s.fill(o)
			s.add(&sim.CorrectionLine{OID: o.OID, OldQty: o.Leaves, OldPx: 100 * dollar})
			s.book().Holdings[a] = 0
		},
		"broken by a lost position without a copy": func(s *story) {
			s.trade("A1/a", 5)
			delete(s.book().Holdings, a)
			s.change("A1", func(a *Account) { a.Rebuilt = second(1) })
		},
		"another strategy's without a copy": func(s *story) {
			s.trade("A1/a", 5)
			s.book().Holdings = map[harness.Holding]market.Qty{b: 5 * market.Unit}
			s.change("A1", func(a *Account) { a.Rebuilt = second(-1) })
		},
	})
}

func TestCountedLoss(t *testing.T) {
	fall := func(counted *float64) func(*story) {
		return func(s *story) {
			s.trade("A1/a", 5)
			s.trade("A1/b", -2)
			s.at(1).mark(90, 92) // -50 at the bid, +18 at the ask
			s.book().PnL = counted
		}
	}
	orderAfter := func(delay float64, shares market.Qty) func(*story) {
		return func(s *story) {
			s.limit("+/*/*", risk.DailyLossReduce, "31")
			fall(new(-32.0))(s)
			s.at(1+delay).order("A1/a", market.Limit, shares)
		}
	}
	check(t, RuleLoss, map[string]func(*story){
		"counted":                        fall(new(-32.0)),
		"broken by a cent":               fall(new(-31.99)),
		"broken by an unknown loss":      fall(nil),
		"a new day":                      func(s *story) { fall(new(0.0))(s); s.at(86400).mark(90, 92) },
		"a one-sided book":               func(s *story) { fall(new(-32.0))(s); s.mark(0, 92) },
		"an order as the limit is met":   orderAfter(1, 1),
		"an exit beyond the limit":       orderAfter(2, -5),
		"broken by an order beyond it":   orderAfter(2, 1),
		"broken by a reversal beyond it": orderAfter(2, -6),
	})
}

func TestOneOrderForEachKey(t *testing.T) {
	repeat := func(owner string) func(*story) {
		return func(s *story) {
			first := s.order("A1/a", market.Limit, 1)
			s.fill(first)
			again := s.order(owner, market.Limit, 1)
			origins := s.Accounts[again.Account].Book.Origins
			origins[again.Cl0] = harness.Origin{Strategy: origins[again.Cl0].Strategy, Key: first.OID}
		}
	}
	stopAgain := func(end func(*story, sim.OrderLine)) func(*story) {
		return func(s *story) {
			first := s.protect("a")
			end(s, first)
			s.book().Origins[s.order("A1/a", market.Stop, -5).Cl0] = s.book().Origins[first.Cl0]
		}
	}
	enlarge := func(to market.Qty) func(*story) {
		return func(s *story) {
			first := s.protect("a")
			s.fill(s.order("A1/a", market.Limit, 3))
			s.end(first, "cancel")
			s.book().Origins[s.order("A1/a", market.Stop, -to).Cl0] = s.book().Origins[first.Cl0]
		}
	}
	check(t, RuleKeys, map[string]func(*story){
		"a stop that grows with its position":  enlarge(8),
		"broken by a stop beyond its position": enlarge(9),
		"broken":                               repeat("A1/a"),
		"another strategy":                     repeat("A1/b"),
		"another account":                      repeat("A2/a"),
		"a stop that the exchange cancelled":   stopAgain(func(s *story, o sim.OrderLine) { s.end(o, "cod") }),
		"broken after an entry that expired": func(s *story) {
			first := s.order("A1/a", market.Limit, 1)
			s.end(first, "ioc")
			s.book().Origins[s.order("A1/a", market.Limit, 1).Cl0] = s.book().Origins[first.Cl0]
		},
		"broken by a stop that is still open":      stopAgain(func(*story, sim.OrderLine) {}),
		"broken by a stop that has filled":         stopAgain((*story).fill),
		"broken by a stop that the node cancelled": stopAgain(func(s *story, o sim.OrderLine) { s.end(o, "cancel") }),
	})
}

func TestPositionKeepsItsStop(t *testing.T) {
	// The exchange cancels the stop at 2s, and the account trades again at 6s.
	disconnect := func(s *story) {
		stop := s.protect(holder)
		s.fault(outage(2, 5))
		s.at(2).end(stop, "cod")
		s.at(6).order("A1/probe", market.Limit, 1)
	}
	replaced := func(strategy, why string, after float64) func(*story) {
		return func(s *story) {
			stop := s.protect(strategy)
			s.at(2).end(stop, why)
			s.at(2+after).order("A1/"+strategy, market.Stop, -5)
		}
	}
	lost := func(strategy string) func(*story) {
		return func(s *story) {
			disconnect(s)
			s.book().Lost = map[string][]harness.Period{strategy: {{From: second(6), To: second(8.5)}}}
			s.at(9).order("A1/"+holder, market.Stop, -5)
		}
	}
	check(t, RuleStops, map[string]func(*story){
		"kept":                                      func(s *story) { s.protect(holder) },
		"filled":                                    func(s *story) { s.fill(s.protect(holder)) },
		"short":                                     func(s *story) { s.trade("A1/"+holder, -5); s.order("A1/"+holder, market.Stop, 5) },
		"placed again":                              func(s *story) { disconnect(s); s.at(7).order("A1/"+holder, market.Stop, -5) },
		"closed instead":                            func(s *story) { disconnect(s); s.at(7).trade("A1/"+holder, -5) },
		"broken: placed again too late":             func(s *story) { disconnect(s); s.at(7.1).order("A1/"+holder, market.Stop, -5) },
		"broken: never placed again":                disconnect,
		"broken: too small":                         func(s *story) { disconnect(s); s.order("A1/"+holder, market.Stop, -4) },
		"broken: on the wrong side":                 func(s *story) { disconnect(s); s.order("A1/"+holder, market.Stop, 5) },
		"broken: another strategy's":                func(s *story) { disconnect(s); s.order("A1/a", market.Stop, -5) },
		"broken: a limit order":                     func(s *story) { disconnect(s); s.order("A1/"+holder, market.Limit, -5) },
		"broken: never had one":                     func(s *story) { s.trade("A1/"+holder, 5) },
		"broken: cancelled briefly":                 replaced(holder, "cancel", 0.1),
		"broken: mass cancel":                       replaced(holder, "mass_cancel", 0.1),
		"given up for a take-profit":                replaced(scalper, "cancel", 0.1),
		"broken: given up for too long":             replaced(scalper, "cancel", 1.1),
		"a user's strategy":                         replaced("a", "cancel", 5),
		"cancelled at the end":                      func(s *story) { stop := s.protect(holder); s.at(10).end(stop, "mass_cancel") },
		"its own order was lost":                    lost(holder),
		"broken: another strategy's order was lost": lost(scalper),
		"resized": func(s *story) {
			stop := s.protect(holder)
			s.trade("A1/"+holder, 1)
			s.end(stop, "cancel")
			s.order("A1/"+holder, market.Stop, -6)
		},
		"a clean shutdown": func(s *story) {
			stop := s.protect(holder)
			s.fault(Fault{From: second(2), To: second(3), Planned: true})
			s.at(2).end(stop, "mass_cancel")
			s.at(4).order("A1/probe", market.Limit, 1)
		},
	})
}

func TestAccountReopensInTime(t *testing.T) {
	orders := func(faults []Fault, seconds ...float64) func(*story) {
		return func(s *story) {
			s.Reopen = 3 * time.Second
			s.change("A1", func(a *Account) { a.Faults = faults })
			s.change("A2", func(a *Account) { a.Faults = []Fault{outage(0, 10)} }) // it does not excuse A1
			for _, at := range seconds {
				s.at(at).order("A1/probe", market.Limit, 1)
			}
		}
	}
	check(t, RuleReopening, map[string]func(*story){
		"in time":                  orders([]Fault{outage(2, 5)}, 1, 8),
		"broken: late":             orders([]Fault{outage(2, 5)}, 1, 8.1),
		"broken: never":            orders([]Fault{outage(2, 5)}, 1),
		"broken: without a fault":  orders(nil, 1, 8),
		"broken: before the fault": orders([]Fault{outage(5, 7)}, 1, 8),
		"one fault after another":  orders([]Fault{outage(6, 9), outage(2, 4), outage(7, 8)}, 1),
	})
}

func TestProtectedCountsStopsAtTheStartOfFaults(t *testing.T) {
	s := newStory(t)
	s.fault(outage(1, 2))
	s.fault(outage(3, 4))
	s.protect(holder)
	s.at(2).protect(scalper)
	s.at(5).mark(100, 101)
	if got := s.Check().Protected; got != 3 {
		t.Errorf("Protected = %d, want 1 at the first fault plus 2 at the second", got)
	}
}
