package daemon_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// attributionsOf describes the orders in a member's journal. It reads them by reflection, because only
// the attributions of fills leave package orders.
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
