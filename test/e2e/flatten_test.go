package e2e_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// holder trades to Qty in ACME and to the opposite in BOLT, ten at a time. It then keeps an order to
// buy ACME resting below the market.
type holder struct{ Qty market.Qty }

func (h *holder) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("trade", 50*time.Millisecond)
	return nil
}

func (h *holder) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	for _, i := range c.Instruments() {
		q, err := c.Quote(i)
		if err != nil || len(c.Working(i)) > 0 || c.Gate(i).Mode != risk.Open {
			continue
		}
		more := h.Qty - c.Position(i).Qty
		if i.Symbol() == "BOLT" {
			more -= 2 * h.Qty
		}
		in := risk.Intent{Instrument: i, Side: market.Buy, Type: market.Limit, TIF: market.IOC, Price: q.Ask.Price, Confirm: true}
		in.Qty = min(10*market.Unit, max(more, -more))
		switch {
		case more < 0:
			in.Side, in.Price = market.Sell, q.Bid.Price
		case more == 0 && i.Symbol() == "ACME":
			in.TIF, in.Qty, in.Price = market.Day, market.Unit, q.Bid.Price-100*c.Contract(i).Tick
		case more == 0:
			continue
		}
		c.Place(in)
	}
	return nil
}

// holding is a node that runs a holder.
type holding struct {
	*duel
	change []string
}

func openHolding(t *testing.T, qty int, change ...string) *holding {
	h := &holding{newDuel(t), slices.Concat(free(t), change, []string{
		":7201", ":0", `max_duplicates: "5"`, `max_duplicates: "100"`, "max_age: 3s", "max_age: 60s",
		`max_repeat_executions: "100"`, `max_repeat_executions: "10000"`, "cancel_on_disconnect: both ", "cancel_on_disconnect: off ",
	})}
	h.write("venue.yaml", venueFile, h.change)
	h.configure(map[string]int{"first": qty})
	if p := start(t, "holder", "cluster", "init", "--config", h.path("node.yaml")); p.end(t) != 0 {
		t.Fatal(p.seen.String())
	}
	h.openVenue()
	h.run()
	h.holds("first", qty)
	return h
}

// configure writes the node file with a holder for each name, and its quantity.
func (h *holding) configure(holders map[string]int) {
	const entry = `{name: %s, use: holder, account: A1, feeds: [sim], instruments: [ACME, BOLT], params: {qty: "%d"}}`
	names := slices.Sorted(maps.Keys(holders))
	var entries []string
	for _, name := range names {
		entries = append(entries, fmt.Sprintf(entry, name, holders[name]))
	}
	h.write("node.yaml", "examples/single/node.example.yaml", slices.Concat(h.change, []string{
		"strategies: [cross1]", "strategies: [" + strings.Join(names, ", ") + "]",
		"A1/cross1/ACME", "A1/" + names[0] + "/ACME",
		`{name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}}`,
		strings.Join(entries, "\n  - "),
	}))
}

func (h *holding) run() {
	h.node = start(h.t, "holder", "run", "--config", h.path("node.yaml"))
	h.node.until(h.t, "admin: ")
}

func (h *holding) holds(name string, qty int) {
	h.t.Helper()
	const row = `"strategy":%q,"symbol":%q,"currency":"USD","multiplier":"1","qty":"%d"`
	h.awaitOutput("positions", fmt.Sprintf(row, name, "ACME", qty), fmt.Sprintf(row, name, "BOLT", -qty))
}

func (h *holding) args(line string) []string {
	return append(strings.Fields(line), "--addr", "unix:"+h.path("data/n1/admin.sock"))
}

// expect runs a command, and checks its exit status and that its JSON output contains all of want.
func (h *holding) expect(line string, code int, want ...string) {
	h.t.Helper()
	r := run(h.args(line + " --output json")...)
	if r.code != code || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(r.stdout, w) }) {
		h.t.Fatalf("%s: want exit status %d and %q, got %v\n%s", line, code, want, r, strings.Join(tail(h.node.seen.String(), 40), "\n"))
	}
}

func (h *holding) exposures() []*sim.ExposureLine {
	l, err := ledger.Open(h.path("data/venue/ledger.jsonl"))
	if err != nil {
		h.t.Fatal(err)
	}
	return slices.DeleteFunc(ledger.Of[*sim.ExposureLine](l), func(e *sim.ExposureLine) bool { return e.Account != "A1" })
}

// judgeFlat checks that, after the first `from` exposures in the exchange's ledger, no order could
// have increased or reversed a position, and that none is left. It then ends both processes.
func (h *holding) judgeFlat(from int) {
	h.t.Helper()
	h.judge()
	last := map[market.Symbol]*sim.ExposureLine{}
	for n, e := range h.exposures() {
		if was := last[e.Sym]; n >= from && (e.WorstLong > was.WorstLong || e.WorstShort > was.WorstShort) {
			h.t.Errorf("the exposure grew from %+v to %+v", was, e)
		}
		last[e.Sym] = e
	}
	for _, e := range last {
		if e.Pos != 0 || e.OpenBuy != 0 || e.OpenSell != 0 {
			h.t.Errorf("the exchange ends with %+v", e)
		}
	}
}

func TestOperatorControlsStrategyAndFlattensTrippedFirm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	h := openHolding(t, 5)
	h.expect("strategy set first --reason test --params {qty:x}", 2, "nothing was changed")
	h.expect("strategy set frist --reason test --clear", 2, "frist")
	h.expect("strategy stop frist --reason test", 2, "frist")
	h.expect("flatten --scope A1/frist/* --reason test", 2, "frist")
	h.expect("flatten --scope A9/*/* --reason test", 2, "A9")
	h.expect(`strategy set first --reason test --params {"qty":"25"}`, 0, `"changed":true`)
	h.expect(`strategy set first --reason test --params {"qty":"25"}`, 0, `"changed":false`)
	h.holds("first", 25)

	h.awaitOutput("orders", `"status":"NEW"`)
	resting := h.ask("failshut.orders/1", "orders", "--open")["orders"].([]any)[0].(map[string]any)["id"].(string)
	for range 2 {
		h.expect("orders cancel "+resting+" --reason test --wait 1m", 0, `"status":"CXL"`)
	}

	h.expect("strategy stop first --reason lunch --wait 1m", 0, `"changed":true`, "CONFIRMED")
	h.expect("strategy stop first --reason again --wait 1m", 0, `"changed":false`)
	h.kill(h.node)
	h.run()
	h.node.until(t, "gate: OPEN")
	for _, want := range []string{"strategy first: stopped by ", `("lunch")`, "strategy first: parameters overridden with {"} {
		if !strings.Contains(h.node.seen.String(), want) {
			t.Errorf("the node's startup output lacks %q:\n%s", want, h.node.seen.String())
		}
	}
	h.awaitOutput("gate", `"state":"CONFIRMED"`) // the restored stop, which no request waits for
	h.expect("strategy list", 0, `"status":"stopped"`, `"stop_reason":"lunch"`, `"params":{"qty":"25"}`)
	if tree := run(h.args("tree")...).stdout; strings.Contains(tree, "first/") || !strings.Contains(tree, "strategies/first ") {
		t.Errorf("the stopped strategy runs, or has no row:\n%s", tree)
	}
	admin, _, _ := strings.Cut(strings.SplitN(h.node.seen.String(), "admin: ", 2)[1], "\n")
	if _, metrics := (&square{door: "http://" + admin}).ask(t, http.MethodGet, "/metrics", ""); !strings.Contains(metrics, `failshut_latches{mode="CLOSED"} 0`) {
		t.Error("a stopped strategy counts as an active kill switch")
	}
	h.expect("strategy start first --reason test", 0, `"stopped":false`)
	h.awaitOutput("orders", `"status":"NEW"`)
	h.awaitOutput("status", `"position_check":"verified"`)
	h.expect("positions --firm", 0, `"complete":true`, `{"symbol":"BOLT","currency":"USD","qty":"-25"}`)

	h.expect("trip --reason test --wait 1m", 0)
	from := len(h.exposures())
	var all sync.WaitGroup
	for _, scope := range []string{"*/*/*", "A1/*/*", "A1/first/ACME"} {
		all.Go(func() {
			if r := run(h.args("flatten --reason test --wait 1m --scope " + scope)...); r.code != 0 {
				t.Errorf("flatten %s: %v", scope, r)
			}
		})
	}
	all.Wait()
	h.expect("flatten --reason test --scope */*/*", 0, `"flat":true,"stopped":["first"],"orders_sent":0,"left":[]`)
	h.expect("gate", 6, `"mode":"CLOSED"`)
	h.expect("audit --action flatten", 0, `"A1/first/ACME@SIM":"25"`)
	h.judgeFlat(from)
}

func TestFlattenClosesPositionOfRemovedStrategy(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	h := openHolding(t, 15, "market_orders: collar", "market_orders: deny")
	h.stop(h.node)
	// A name that is new since the removal could not enter the same symbols.
	h.configure(map[string]int{"first": 15, "second": -4})
	h.run()
	h.holds("second", -4)
	h.stop(h.node)
	h.configure(map[string]int{"second": -4})
	h.run()
	h.awaitOutput("status", "no longer has strategy first for account A1, which holds 15 ACME", "flatten --scope A1/first/ACME@SIM")
	h.expect("strategy stop second --reason test --wait 1m", 0)
	from := len(h.exposures())
	h.expect("flatten --reason test --wait 1m --scope A1/first/*", 7, `"flat":false`, `"symbol":"ACME","qty":"4","open_orders":0,"code":"OFFSET"`)
	h.expect("flatten --reason test --wait 1m --scope A1/*/*", 0, `"flat":true`, `"orders_sent":0`, "OFFSET")
	h.judgeFlat(from)
}

func TestFlattenSurvivesKills(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("set FAILSHUT_SOAK=1")
	}
	for _, mode := range []string{"journal", "horizon"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			h := openHolding(t, 60, "mode: journal ", "block: 16\n  mode: "+mode+" ", `soft_order_qty: "10"`, `soft_order_qty: "1"`,
				"\nstrategies: ", "\n"+killedSupervision+"\nstrategies: ")
			h.expect("trip --reason test --wait 1m", 0)
			from := len(h.exposures())
			for range min(*kills, 5) {
				seen := len(h.exposures())
				var flatten sync.WaitGroup
				flatten.Go(func() { run(h.args("flatten --reason test --wait 1m --scope */*/*")...) })
				for end := time.Now().Add(waitLimit); len(h.exposures()) < seen+1+h.moments.IntN(20) && time.Now().Before(end); {
					nextPoll()
				}
				<-time.After(time.Duration(h.moments.Int64N(int64(100 * time.Millisecond))))
				h.kill(h.node)
				flatten.Wait()
				h.run()
			}
			h.expect("flatten --reason test --wait 1m --scope */*/*", 0, `"flat":true`)
			h.judgeFlat(from)
		})
	}
}

func TestStoppedStrategyStaysStoppedAfterFailover(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("set FAILSHUT_SOAK=1")
	}
	c := openTrio(t)
	c.trades("A2")
	if a := c.ask("n1", "failshut.strategy/1", "strategy", "stop", "quoter2", "--reason", "test", "--wait", "1m"); a["state"] != "CONFIRMED" {
		t.Fatal(a)
	}
	if err := c.nodes["n2"].Process.Signal(os.Kill); err != nil {
		t.Fatal(err)
	}
	c.nodes["n2"].end(t)
	delete(c.nodes, "n2")
	firm := []string{"positions", "--node", "unix:" + c.path("data/n1/admin.sock"), "--node", "unix:" + c.path("data/n2/admin.sock")}
	if a := c.ask("n3", "failshut.positions.firm/1", firm...); a["complete"] != false {
		t.Errorf("without A2: %v", a)
	}
	for end := time.Now().Add(waitLimit); c.ask("n3", "failshut.positions.firm/1", firm...)["complete"] != true; {
		if time.Now().After(end) {
			t.Fatal("n3 never reported A2")
		}
	}
	if tree := fmt.Sprint(c.ask("n3", "failshut.tree/1", "tree")); strings.Contains(tree, "quoter2/") {
		t.Errorf("the standby runs the stopped strategy: %s", tree)
	}
	if a := fmt.Sprint(c.ask("n3", "failshut.flatten/1", "flatten", "--scope", "*/*/*", "--reason", "test")["left"]); a != "[]" {
		t.Errorf("left: %s, want nothing", a)
	}
	c.ask("n1", "failshut.strategy/1", "strategy", "start", "quoter2", "--reason", "test")
	c.trades("A2")
	c.ask("n1", "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	c.end()
}

func TestFirmPositionsAreNeverSummedFromPartOfTheFirm(t *testing.T) {
	tier.Long(t)
	node := func(name, account, more string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"schema":"failshut.positions/1","node":"`+name+`","accounts":[{"account":"`+account+`","whole":true}],`+more+
				`"positions":[{"account":"`+account+`","symbol":"ACME","currency":"USD","qty":"3"}]}`)
		}))
		t.Cleanup(s.Close)
		return " --node " + s.URL
	}
	n1, n2, oldRelease := node("n1", "A1", `"elsewhere":["A2"],`), node("n2", "A2", `"elsewhere":["A1"],`), node("n3", "A2", "")
	for _, c := range []struct {
		nodes, want string
		code        int
	}{
		{n1 + n2 + n1, `"by_symbol":[{"symbol":"ACME","currency":"USD","qty":"6"}]`, 0},
		{n1 + oldRelease, "node n3 runs an older release", 7},
		{n1, "account A2 is missing", 7},
		{oldRelease, "no node listed", 7},
		{n1 + n2 + oldRelease, "reported by nodes n2 and n3", 7},
	} {
		r := run(strings.Fields("positions --output json" + c.nodes)...)
		if r.code != c.code || !strings.Contains(r.stdout, c.want) || strings.Contains(r.stdout, `"by_symbol":null`) != (c.code != 0) {
			t.Errorf("want exit status %d and %s, got %v", c.code, c.want, r)
		}
	}
}
