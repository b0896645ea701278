package daemon_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// attributionsOf describes the orders in a member's journal. It reads them by reflection, because
// only the attributions of fills leave package orders.
func attributionsOf(t *testing.T, c *nodetest.Cluster, id string) (all []string) {
	t.Helper()
	accounts := reflect.ValueOf(foldJournal(t, c, id)).Elem().FieldByName("accounts")
	list := accounts.MapIndex(reflect.ValueOf(market.Account("A1"))).Elem().FieldByName("m").Elem().FieldByName("orders")
	for n := range list.Len() {
		a := list.Index(n).Elem().FieldByName("attribution")
		cause := attribution.Cause(a.FieldByName("Cause").Uint())
		bid, ask := market.Price(a.FieldByName("Bid").Int()), market.Price(a.FieldByName("Ask").Int())
		all = append(all, fmt.Sprint(cause, " ", bid, "/", ask))
	}
	return all
}

func TestEveryMembersJournalHasTheCauseAndQuoteOfEachOrder(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.move(r.b, 101*dollar)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share) })
		r.expect(r.b, "holds 5")
		r.Pass(time.Second)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Sell(r.b, 5*share, strategy.StopAt(95*dollar)) })
		r.expect(r.b, "holds 5, gtc sell 5 stop 95")
		r.failOver()
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.move(r.b, 102*dollar)
		r.flatten("*/*/*")
		r.expect(r.b, "holds 0")
		r.Pass(5 * time.Second)
		want := []string{
			"signal 99.9/100.1", "stop 99.9/100.1", "signal 101/101.01", "stop 101/101.01",
			"take_profit 104/104.01", "operator 102/102.01",
		}
		for _, id := range threeMembers {
			if got := attributionsOf(t, r.Cluster, id); !slices.Equal(got, want) {
				t.Errorf("%s has %q, want %q", id, got, want)
			}
		}
	})
}

func TestRetriesOfATargetKeepTheQuoteThatItsHandlerSaw(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.do(func(c *strategy.Context) { c.Target(stock(0), 10*share) })
		r.expect(stock(0), 10*time.Second, "holds 10")
		r.Pass(2 * time.Second)
		r.do(func(c *strategy.Context) {
			c.Target(stock(0), 0)
			r.must(r.Move("SAA", 99*dollar))
			<-time.After(200 * time.Millisecond)
		})
		r.expect(stock(0), time.Minute, "holds 0")
		r.Kill(n1)
		r.start()
		got := attributionsOf(t, r.Cluster, n1)
		if len(got) < 3 || len(slices.Compact(slices.Clone(got))) != 1 || got[0] != "signal 99.9/100.1" {
			t.Errorf("got %q, want the entry, the missed exit and its retry, all at the first quote", got)
		}
	})
}

func TestStopThatIsPlacedAgainStaysAStop(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy(nil, n1) // the shutdown cancels the stop
		r.expect(r.a, withBracket)
		got := attributionsOf(t, r.Cluster, n1)
		if len(got) != 3 || !strings.HasPrefix(got[2], "stop ") {
			t.Errorf("got %q, want an entry and two stops", got)
		}
	})
}

// expectHistory compares the fills and then the lapses that a member reports.
func (r *overnight) expectHistory(member string, want ...string) {
	r.t.Helper()
	r.Pass(5 * time.Second)
	h, err := r.Process(member).Admin.TradeHistory(r.t.Context(), tradelog.Query{})
	r.must(err)
	var got []string
	for _, f := range h.Fills {
		basis := fmt.Sprint("quote ", f.Bid, "/", f.Ask)
		if f.Level != 0 {
			basis = fmt.Sprint("level ", f.Level)
		}
		got = append(got, fmt.Sprint(f.Cause, " ", f.Qty, " at ", f.Price, ", ", basis))
	}
	for _, l := range h.Lapses {
		got = append(got, fmt.Sprint(l.Count, " lapsed ", l.Side, " ", l.Qty, " ", l.Reason))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("%s has %q, want %q", member, got, want)
	}
}

func TestHistoryExplainsEachFill(t *testing.T) {
	tier.Long(t)
	const entry = "signal 10 at 101.01, quote 101/101.01" // the night's gap is no slippage
	afterReading := func(enter func(*strategy.Context)) func(*strategy.Context) {
		return func(c *strategy.Context) {
			_, _ = c.Quote(stock(0))
			enter(c)
		}
	}
	for name, test := range map[string]func(*overnight){
		"order that waited overnight": func(r *overnight) {
			r.dusk(afterReading(buyTen()))
			r.dawn(101*dollar, "holds 10")
			r.expectHistory(n1, entry)
		},
		"target that waited overnight": func(r *overnight) {
			r.dusk(afterReading(holdTen()))
			r.dawn(101*dollar, "holds 10")
			r.expectHistory(n1, entry)
		},
		"order from OnQuote": func(r *overnight) {
			r.firstQuote = func(c *strategy.Context) {
				r.must(r.Move("SAA", 10_120*cent))
				<-time.After(200 * time.Millisecond)
				buyTen()(c)
			}
			r.dusk(func(*strategy.Context) {})
			r.dawn(101*dollar, "holds 10")
			r.expectHistory(n1, "signal 10 at 101.21, quote 101/101.01")
		},
		"limit order that rests": func(r *overnight) {
			r.do(buyTen(strategy.Limit(98 * dollar)))
			r.expect(stock(0), soon, "holds 0, gtc buy 10 limit 98")
			r.must(r.Move("SAA", 9799*cent))
			r.expect(stock(0), soon, "holds 10")
			r.expectHistory(n1, "signal 10 at 98, level 98")
		},
		"trailing stop": func(r *overnight) {
			r.dusk(buyTen(strategy.Trail(301 * cent)))
			r.dawn(101*dollar, protected(10*share))
			r.must(r.Move("SAA", 10_501*cent))
			r.settles(stock(0), "holds 10, gtc sell 10 stop 102")
			r.must(r.Move("SAA", 10_150*cent))
			r.expect(stock(0), soon, "holds 0")
			r.expectHistory(n1, entry, "stop -10 at 101.5, level 102")
		},
		"watched stop": func(r *overnight) {
			r.dusk(buyTen(strategy.Trail(301 * cent)))
			r.dawn(101*dollar, protected(10*share))
			r.must(r.Move("SAA", 10_501*cent))
			r.Pass(200 * time.Millisecond)
			r.must(r.Move("SAA", 10_601*cent))
			r.Pass(200 * time.Millisecond)
			r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 102") // the level is 103 by now
			r.must(r.Move("SAA", 10_250*cent))
			r.expect(stock(0), time.Minute, "holds 0")
			r.expectHistory(n1, entry, "stop -10 at 102.5, quote 102.5/102.51")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.Alpaca.SetQuoteInterval(100 * time.Millisecond) // so that the node sees each move
				r.begin()
				test(r)
			})
		})
	}
}

func TestHistoryHasEachLapseOnceThroughAFailover(t *testing.T) {
	tier.Long(t)
	withNight(t, threeMembers, func(r *overnight) {
		r.begin()
		r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
		r.dawn(97*dollar, "holds 0")
		r.nextSession()
		r.dusk(func(c *strategy.Context) { c.Buy(stock(0), 5*share, strategy.StopLoss(98*dollar)) })
		r.Kill(n1)
		r.Pass(time.Minute)
		r.must(r.Fence("A1", n1))
		r.dawn(97*dollar, "holds 0")
		want := []string{"1 lapsed buy 10 gap", "1 lapsed buy 5 gap"}
		r.expectHistory("n2", want...)
		r.Start(n1)
		r.Pass(15 * time.Second)
		r.expectHistory(n1, want...)
	})
}
