package daemon_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

const (
	removedAlert = "FailshutRemovedPosition"
	withBracket  = "holds 10, gtc sell 10 stop 98"
)

// onceBuyer buys one bracket in its first instrument, and remembers that in its saved state.
type onceBuyer struct {
	strategy.Saved[struct{ Bought bool }]
	Size    int       // a parameter without effect
	seen    *sync.Map // the instruments of its market data
	pending bool
}

func (s *onceBuyer) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("buy", 2*time.Second)
	return nil
}

func (s *onceBuyer) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if !s.State.Bought && !s.pending {
		s.pending = true
		c.Buy(c.Instruments()[0], 10*share, strategy.StopLoss(98*dollar), strategy.TakeProfit(103*dollar))
	}
	return nil
}

func (s *onceBuyer) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	s.State.Bought = s.State.Bought || e.Cum > 0
	s.pending = s.pending && e.Kind != "refused" && e.Kind != "closed"
	return nil
}

func (s *onceBuyer) OnQuote(_ *strategy.Context, q feeds.Quote) error {
	s.seen.Store(q.Instrument, true)
	return nil
}

func (s *onceBuyer) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	for _, i := range c.Instruments() {
		s.seen.Store(i, true)
	}
	for _, b := range bars {
		s.seen.Store(b.Instrument, true)
	}
	return nil
}

// rollout is a cluster whose members can have different files. Its strategy s holds a bracket in a,
// and the strategy manual has not traded.
type rollout struct {
	*nodetest.Cluster
	*nodetest.Broker
	t      *testing.T
	a, b   market.Instrument
	manual nodetest.Manual
	seen   sync.Map
	edits  map[string][]string // by member: pairs of old and new text
}

// The edits of a rollout's file.
var (
	withoutS    = []string{"{name: s, use: once}, ", ""}
	unannounced = []string{"name: s,", "name: s-v2,"}
	announced   = []string{"name: s,", "name: s-v2, renamed_from: s,"}
)

var threeMembers = []string{"n1", "n2", "n3"}

// withRollout runs test at Binance with orders.keep_stops, or at Alpaca, where each stop of a node
// cancels the stop orders and the next start must place them again.
func withRollout(t *testing.T, alpaca bool, members []string, test func(*rollout)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &rollout{t: t, manual: nodetest.NewManual(), edits: map[string][]string{}}
		if alpaca {
			r.Broker = nodetest.NewAlpaca(t, 2, len(members))
		} else {
			r.Broker = nodetest.NewBinance(t, 2)
		}
		r.a = r.Exchange.Listings()[0].Contract.Instrument
		r.b = r.Exchange.Listings()[1].Contract.Instrument
		once := strategy.Define("once", func() *onceBuyer { return &onceBuyer{seen: &r.seen} })
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members, Venues: []nodetest.Venue{r.Broker}, Alerts: true, File: r.file,
			Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{once, r.manual.Def()} },
		})
		for _, id := range members {
			r.Start(id)
		}
		r.awaitOpen()
		r.expect(r.a, withBracket)
		r.Pass(5 * time.Second)
		test(r)
	})
}

func (r *rollout) file(id string) string {
	return strings.NewReplacer(r.edits[id]...).Replace(r.Keys(id, r.Members...) +
		"instruments: [" + r.Instruments("") + "]\n" +
		"strategies: [{name: s, use: once}, {use: manual}]\n" +
		fmt.Sprintf("orders: {keep_stops: %t}\n", r.Alpaca == nil) +
		"supervision: {stop_after_deaths: false}\n" + // the tests kill owners on purpose
		"risk: {first_open: auto,\n" +
		"  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}\n")
}

// withoutA returns the edit that removes instrument a.
func (r *rollout) withoutA() []string {
	first, _, _ := strings.Cut(r.Instruments(""), "\n")
	return []string{first, ""}
}

func (r *rollout) owner() *nodetest.Process { return r.Owner("A1") }

func (r *rollout) awaitOpen() {
	r.t.Helper()
	r.Until("an open account", 3*time.Minute, func() bool {
		p := r.owner()
		if p == nil {
			return false
		}
		mode, _ := p.Risk.Mode("A1", p.Now())
		return mode == risk.Open
	})
}

// deploy restarts the members in turn with the edited file, and leaves time for a wrong trade.
func (r *rollout) deploy(edits []string, members ...string) {
	r.t.Helper()
	for _, id := range members {
		r.Stop(id)
		r.edits[id] = edits
		r.Start(id)
		r.awaitOpen()
		r.Pass(15 * time.Second)
	}
}

// failOver kills the owner, and starts it again once another member trades.
func (r *rollout) failOver() {
	r.t.Helper()
	id := r.owner().ID
	r.Kill(id)
	r.awaitOpen()
	r.Start(id)
	r.Pass(15 * time.Second)
}

func (r *rollout) expect(i market.Instrument, want string) {
	r.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for r.Holding(i) != want {
		if time.Now().After(deadline) {
			r.t.Fatalf("%s: the venue %s, want: %s", i.Symbol(), r.Holding(i), want)
		}
		r.Pass(100 * time.Millisecond)
	}
}

// expectOrders checks how many orders the venue has ever had.
func (r *rollout) expectOrders(want int) {
	r.t.Helper()
	if got := r.Exchange.State().Orders; len(got) != want {
		r.t.Fatalf("the venue has had %d orders, want %d: %+v", len(got), want, got)
	}
}

func (r *rollout) move(i market.Instrument, to market.Price) {
	r.t.Helper()
	if err := r.Move(i.Symbol(), to); err != nil {
		r.t.Fatal(err)
	}
}

// expectPage waits until the owner pages with all the texts, or without any has stopped paging.
func (r *rollout) expectPage(texts ...string) {
	r.t.Helper()
	r.Until("the page for "+strings.Join(texts, ", "), time.Minute, func() bool {
		firing, _, _ := r.owner().Alerts.Alerts()
		return slices.ContainsFunc(firing, func(a slo.Alert) bool { return a.Name == removedAlert }) == (len(texts) > 0)
	})
	firing, _, _ := r.owner().Alerts.Alerts()
	_, status := r.request(r.owner(), "GET", "status", "")
	for _, text := range texts {
		names := func(a slo.Alert) bool { return strings.Contains(a.Summary, text) }
		if !slices.ContainsFunc(firing, names) || !strings.Contains(status, text) {
			r.t.Fatalf("alerts %+v, status %s; want %q in both", firing, status, text)
		}
	}
}

// request calls a member's admin API.
func (r *rollout) request(p *nodetest.Process, method, path, body string) (int, string) {
	roles := []control.Role{control.Risk, control.Viewer}
	tokens := []control.Token{{Name: "ann", SHA256: sha256.Sum256([]byte("secret")), Roles: roles}}
	q, w := httptest.NewRequest(method, "/api/v1/"+path, strings.NewReader(body)), httptest.NewRecorder()
	q.Header.Set("Authorization", "Bearer secret")
	q.Header.Set("Idempotency-Key", time.Now().String())
	control.New(control.Config{Tokens: tokens, Now: time.Now}, p.Admin).Handler().ServeHTTP(w, q)
	return w.Code, w.Body.String()
}

func (r *rollout) flatten(scope string) {
	r.t.Helper()
	body := `{"scope": "` + scope + `", "reason": "test", "wait_ms": 30000}`
	status, answer := r.request(r.owner(), "POST", "flatten", body)
	if status != http.StatusOK || !strings.Contains(answer, `"flat":true`) {
		r.t.Fatalf("flatten answered %d %s", status, answer)
	}
}

func TestUnannouncedRenameKeepsOnePositionAndTakesItsProfit(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy(unannounced, "n3", "n2", "n1")
		r.expectPage("no longer has strategy s", "failshut flatten --scope A1/s/", "renamed_from: s")
		r.failOver()
		r.deploy(unannounced, "n1", "n2", "n3") // the new name is in the manifest by now
		r.expectPage("its stops and exits keep working")
		r.expect(r.a, withBracket)
		r.expectOrders(2)

		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.a, share) }) // it is not a new name
		r.expect(r.a, "holds 11, gtc sell 10 stop 98")
		r.move(r.a, 104*dollar)
		r.Until("the take-profit", 5*time.Second, func() bool { return r.Holding(r.a) == "holds 1" })
		r.move(r.a, 100*dollar)
		r.expectPage()
		r.expect(r.a, "holds 11, gtc sell 10 stop 98") // now s-v2 may enter
	})
}

func TestRemovedStrategyCanBeFlattened(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy(withoutS, n1)
		r.expectPage("which holds 10 SAA")
		r.expect(r.a, withBracket)
		r.flatten("A1/s/*")
		r.expect(r.a, "holds 0")
		r.expectPage()
		r.deploy(withoutS, n1)
		if retained := r.owner().Plan().Retained; len(retained.Strategies) > 0 {
			r.t.Fatalf("the next start retains %+v, want nothing", retained)
		}
	})
}

// A running bracket would place its stop again between the cancel and the sale.
func TestFlattenStopsTheExitsOfWhatWasRemoved(t *testing.T) {
	for name, edits := range map[string]func(*rollout) []string{
		"strategy":   func(*rollout) []string { return withoutS },
		"instrument": (*rollout).withoutA,
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, []string{n1}, func(r *rollout) {
				r.deploy(edits(r), n1)
				r.expectPage("--reason TEXT")
				scope := "A1/s/" + string(r.a.Symbol())
				p := r.owner()
				if g := p.Risk.Gatez(p.Now(), scope); g.Open || len(g.Why) != 1 || g.Why[0].Code != risk.CodeRemoved {
					t.Errorf("the gate of %s is %s because of %v, want the reason REMOVED", scope, g.Mode, g.Why)
				}
				if g := p.Risk.Gatez(p.Now(), "A1/manual/"+string(r.b.Symbol())); !g.Open {
					t.Errorf("the gate of another scope is %s because of %v", g.Mode, g.Why)
				}
				r.flatten(scope)
				r.expect(r.a, "holds 0")
				r.expectOrders(3)
				r.expectPage()
				if len(p.Stops("s")) != 1 || len(p.Stops("manual")) != 0 {
					t.Errorf("the kill switches are %v, want one for s", p.Risk.Latches())
				}
			})
		})
	}
}

func TestRemovedStrategyCanBePutBackWithItsState(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy(unannounced, n1)
		r.expectPage("renamed_from: s")
		r.deploy(announced, n1)
		r.expectPage()
		r.expect(r.a, withBracket)
		if latches := r.owner().Risk.Latches(); len(latches) > 0 {
			r.t.Fatalf("kill switches %+v, want none", latches)
		}
	})
}

func TestReturningStrategyDoesNotTrustStateThatLacksAnExit(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy(withoutS, n1)
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.move(r.a, 100*dollar)
		r.Pass(5 * time.Second)
		r.deploy(nil, n1)
		r.expect(r.a, withBracket) // it has started afresh
	})
}

func TestRemovedStrategyTrailsItsStopAndEntersNothing(t *testing.T) {
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.manual.Do(r.Cluster, func(c *strategy.Context) {
			c.Buy(r.b, 5*share, strategy.StopLoss(97*dollar), strategy.Trail(3*dollar))
		})
		r.Pass(5 * time.Second)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, share, strategy.Limit(95*dollar)) })
		r.Until("a resting entry", 5*time.Second, func() bool { return strings.Contains(r.Holding(r.b), "buy 1") })
		r.Kill(n1)
		r.edits[n1] = []string{", {use: manual}", ""}
		r.Start(n1)
		r.awaitOpen()
		r.Pass(15 * time.Second)
		r.move(r.b, 105*dollar)
		r.Pass(time.Minute)
		r.expect(r.b, "holds 5, gtc sell 5 stop 102")
		r.expect(r.a, withBracket)
	})
}

func TestRemovedStrategyCompletesItsWaitingExitOnly(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share) })
		r.expect(r.b, "holds 5")
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.NewOrder {
				t.Failure = nodetest.Reject
			}
			return t
		})
		r.manual.Do(r.Cluster, func(c *strategy.Context) {
			c.Target(r.b, 0)
			c.Target(r.a, 3*share)
		})
		r.Pass(2 * time.Second)
		r.Stop(n1)
		r.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{} })
		r.edits[n1] = []string{", {use: manual}", ""}
		r.Start(n1)
		r.awaitOpen()
		r.expect(r.b, "holds 0")
		r.Pass(time.Minute)
		r.expect(r.a, withBracket)
		r.expectPage()
	})
}

func TestRenameContinuesThroughRollingChangeAndFailovers(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		steady := func() {
			t.Helper()
			r.expect(r.a, withBracket)
			r.expectOrders(2)
			_, status := r.request(r.owner(), "GET", "status", "")
			if len(r.owner().Risk.Latches()) > 0 || strings.Contains(status, "config file") {
				t.Fatalf("status %s, want no kill switch and no difference", status)
			}
		}
		r.deploy(announced, "n2")
		for _, want := range []string{"n2", "n1"} { // to the new file, and back to the old one
			if r.failOver(); r.owner().ID != want {
				t.Fatalf("%s has taken over, want %s", r.owner().ID, want)
			}
			steady()
		}
		r.deploy(announced, "n3", "n1")
		steady()
		r.deploy(unannounced, "n1", "n2", "n3") // the key is removed again
		steady()
		r.failOver()
		steady()
		r.expectPage()
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.move(r.a, 100*dollar)
		r.Pass(10 * time.Second)
		r.expect(r.a, "holds 0") // its state says that it has bought
	})
}

func TestCommandsUseTheNewNameOfAStrategy(t *testing.T) {
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy(announced, n1)
		r.deploy([]string{"name: s,", "name: s-v3, renamed_from: s-v2,"}, n1, n1)
		for path, want := range map[string]string{
			"status": `"name":"s-v3"`, "strategies": `"name":"s-v3"`, "positions?strategy=s-v3": `"strategy":"s-v3"`,
			"orders?strategy=s": `"strategy":"s-v3"`, "limits?scope=A1/s-v3/*": `"scope":"A1/s-v3/*"`,
		} {
			_, got := r.request(r.owner(), "GET", path, "")
			if !strings.Contains(got, want) || strings.Contains(got, `:"s"`) {
				t.Errorf("%s: %s, want only %s", path, got, want)
			}
		}
		_, got := r.request(r.owner(), "POST", "strategies/s-v3/stop", `{"reason": "test", "wait_ms": 10000}`)
		if !strings.Contains(got, `"name":"s-v3","stopped":true`) {
			t.Errorf("stop: %s", got)
		}
		r.flatten("A1/s-v3/*")
		r.expect(r.a, "holds 0")
	})
}

func TestRemovedInstrumentKeepsItsBracket(t *testing.T) {
	tier.Long(t)
	for name, members := range map[string][]string{"alone": {n1}, "in a cluster": {"n3", "n2", "n1"}} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, slices.Sorted(slices.Values(members)), func(r *rollout) {
				r.deploy(r.withoutA(), members...)
				if r.seen.Clear(); len(members) > 1 {
					r.failOver()
				}
				r.deploy(r.withoutA(), members...)
				r.expectPage("no longer gives SAAUSDT to strategy s")
				r.expect(r.a, withBracket)
				r.expectOrders(2)
				r.manual.Do(r.Cluster, func(c *strategy.Context) {
					c.Buy(r.a, share)
					c.Buy(r.b, share)
				})
				r.expect(r.b, "holds 1")
				r.move(r.a, 101*dollar)
				r.move(r.b, 101*dollar)
				r.Pass(2 * time.Minute) // for bars
				r.expect(r.a, withBracket)
				r.move(r.a, 104*dollar)
				r.expect(r.a, "holds 0")
				r.expectPage()
				_, sawA := r.seen.Load(r.a)
				if _, sawB := r.seen.Load(r.b); sawA || !sawB {
					t.Errorf("the strategy saw the removed instrument: %t, and the other: %t", sawA, sawB)
				}
			})
		})
	}
}

// A node cannot load an instrument that it has no terms for.
func TestUncheckedBalanceDoesNotCancelTheStop(t *testing.T) {
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.Stop(n1)
		r.edits[n1] = r.withoutA()
		r.Configure = func(_ *nodetest.Process, p *nodeplan.Plan, _ *node.Env) {
			p.Contracts = slices.DeleteFunc(p.Contracts, func(c market.Contract) bool { return c.Instrument == r.a })
			p.Risk.Controls.Entitlements = p.Risk.Controls.Entitlements[:1]
			p.Retained = nodeplan.Retained{}
		}
		r.Start(n1)
		r.Pass(2 * time.Minute)
		r.expectPage("only its orders at the venue protect it")
		r.expect(r.a, withBracket)
		if got := r.owner().OwnedAccounts()[0].Status().PositionCheck.Mismatches; len(got) > 0 {
			t.Errorf("mismatches %v, want none", got)
		}
		r.Configure = nil
		r.deploy(r.withoutA(), n1)
		r.expectOrders(2)
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
	})
}
