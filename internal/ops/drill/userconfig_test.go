package drill

import (
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/drill/result"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// greedy alternates between an order of one share and one of three, and has a metric of its own.
type greedy struct {
	sizes *strategy.Histogram
	ticks int
}

func (s *greedy) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.sizes = c.Metrics().Histogram("size", "Size of an order.", 2)
	c.Every("order", 200*time.Millisecond)
	return nil
}

func (s *greedy) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.ticks++
	order := risk.Intent{Instrument: c.Instruments()[0], Side: market.Buy, Type: market.Market, TIF: market.IOC, Qty: market.Unit}
	if s.ticks%2 == 0 {
		order.Qty *= 3
	} else if c.Position(order.Instrument).Qty > 0 {
		order.Side = market.Sell
	}
	s.sizes.Observe(float64(order.Qty / market.Unit))
	c.Place(order)
	return nil
}

// userDefsEnv makes the test binary use userDefs when it runs a node.
const userDefsEnv = "DRILL_TEST_USER_DEFS"

var userDefs = strategy.Defs{
	"cross": testDefs["cross"], "quoter": testDefs["quoter"], "greedy": strategy.Define("greedy", func() *greedy { return &greedy{} }),
}

// productionFile has ADDRESS wherever a node would connect or listen. Reading its credentials fails.
const productionFile = `
node: {id: prod1, data: $DRILL_TEST_UNSET/data}
cluster: {name: prod, listen: "ADDRESS", tls: {mode: mutual, cert: missing.pem, key: missing.key, ca: missing.pem}}
admin: {listen: "ADDRESS"}
feeds:
  - {name: md, venue: BROKER, format: moldudp64-itch50, lines: [{name: a, group: "ADDRESS", interface: lo}], request: "ADDRESS", snapshot: "ADDRESS"}
instruments:
  - {symbol: LONG-NAME-1, venue: BROKER, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: OTHER, venue: BROKER, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
risk:
  preset: {name: standard, max_order_value: 1000, max_position_value: 20000, max_daily_loss: 500}
  limits:
    - {scope: PROD/mine/LONG-NAME-1@BROKER, max_order_qty: 2}
    - {scope: PROD/*/OTHER, max_long_qty: 1}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: PROD, addr: "ADDRESS"}]
    session: {username: prod-user, password: "file:missing.password"}
strategies:
  - {name: mine, use: greedy, account: PROD, instruments: [LONG-NAME-1], warmup: [missing.csv]}
notify:
  - {name: pager, format: json, url: "file:webhook", severity: info}
telemetry:
  slo: slo.yaml
  traces: {exporter: otlp, endpoint: "http://ADDRESS", sample_bps: 10000}
  objectives:
    - {name: small, target: 90%, histogram: 'failshut_user_size{strategy="mine"}', threshold: 2}
    - name: allowed
      target: 90%
      total: failshut_orders_sent_total{account="PROD"}
      bad: failshut_gate_refusals_total{code="ORDER_QTY"}
    - {name: typo, target: 90%, gauge: failshut_user_sizes, max: 1}
`

func productionSource(t *testing.T, address, drill string) Source {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"webhook": "http://" + address, "slo.yaml": "objectives: [{name: gate-availability, target: 95}]"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Source{
		Name: "d.yaml", Text: []byte(drill),
		ConfigName: filepath.Join(dir, "node.yaml"), Config: []byte(strings.ReplaceAll(productionFile, "ADDRESS", address)),
	}
}

func TestNodeFileGivesOnlyLimitsObjectivesAndStrategies(t *testing.T) {
	src := productionSource(t, "127.0.0.1:9999", "{name: x, nodes: 3, portfolio: true, faults: []}")
	d, err := Load(src, userDefs)
	if err != nil {
		t.Fatal(err)
	}
	f, err := d.nodeConfig(testMembers(3)[0], testMembers(3))
	if err != nil {
		t.Fatal(err)
	}
	all := fmt.Sprintf("%+v", *f.Node)
	for text, want := range map[string]bool{
		"A1/mine/USER.1@SIM": true, "A3/mine-A3/USER.1@SIM": true, `account="A1"`: true,
		":9999": false, "missing": false, "pager": false, "prod-user": false, "PROD": false, "BROKER": false, "OTHER": false, "portfolio": false,
	} {
		if strings.Contains(all, text) != want {
			t.Errorf("the generated config contains %q: %v, want %v", text, !want, want)
		}
	}
	if replaced := strings.Join(d.user.report.Replaced, "\n"); !strings.Contains(replaced, "PROD/*/OTHER") || !strings.Contains(replaced, "PROD as A3") {
		t.Errorf("the report omits a dropped limit or an account:\n%s", replaced)
	}

	src.Strategy = "cross"
	if d, err = Load(src, userDefs); err != nil || d.strategiesOf(1)[0].Name != "cross2" {
		t.Errorf("with --strategy: %v", err)
	}
	src.Config = []byte(strings.Replace(string(src.Config), "max_order_qty: 2", "max_order_qty: 2, max_gross: 1", 1))
	if _, err = Load(src, userDefs); err == nil || !strings.Contains(err.Error(), "node.yaml:13:") {
		t.Errorf("got %v, want the line of the invalid limit", err)
	}
}

func TestDrillUsesNodeFileAndContactsNothingInIt(t *testing.T) {
	tier.Long(t)
	t.Setenv(userDefsEnv, "1")
	trap, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = trap.Close() }()
	drill := soak.N("nodes: 1, faults: [{at: 0s, for: 300ms", "nodes: 3, faults: [{at: 0s, for: 8s")
	d, err := Load(productionSource(t, trap.Addr().String(), "{name: x, warmup: 5m, "+drill+", inject: kill, target: leader}]}"), userDefs)
	if err != nil {
		t.Fatal(err)
	}
	r, err := d.Run(t.Context(), testOptions(t))
	if err != nil {
		t.Fatal(err)
	}
	// An overloaded machine may never be healthy for long enough.
	if got := failed(slices.DeleteFunc(r.Checks, func(c result.Check) bool { return c.Name == checkFinalState })); got != "none" {
		t.Errorf("failed checks: %s\n%+v", got, r.Checks)
	}
	budgets := map[string]result.Budget{}
	for _, b := range r.Budgets {
		budgets[b.SLO] = b
	}
	if small, allowed := budgets["small"], budgets["allowed"]; small.Bad == 0 || math.Abs(small.Total-2*small.Bad) > 3 || allowed.Bad == 0 {
		t.Errorf("got %+v and %+v, want every second order to be large, and refused by the user's limit", small, allowed)
	}
	if b := budgets["typo"]; b.Total != 0 || !strings.Contains(b.Warning, "no series matches") {
		t.Errorf("got %+v, want a warning", b)
	}
	gate, fault := budgets["gate-availability"], r.Faults[0]
	if t.Logf("%+v %+v", gate, fault); gate.Objective != 0.95 || fault.Untraded < 300*time.Millisecond || gate.Bad < 0.3 {
		t.Errorf("got %+v and %+v, want the user's target and at least the 300ms in which the node was dead", gate, fault)
	}

	// Connections are accepted in order, so the first must be this one.
	own, err := net.Dial("tcp", trap.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = own.Close() }()
	first, err := trap.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _ = first.Close(); first.RemoteAddr().String() != own.LocalAddr().String() {
		t.Error("the drill connected to an address of the node file")
	}
}
