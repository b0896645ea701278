package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// quitter enters one bracket, and ends its process in the way that File names.
type quitter struct {
	File  string
	Short bool
}

// newFragile returns a quitter, or ends the process in the way that the variable CONSTRUCTOR names.
func newFragile() *quitter {
	switch os.Getenv("CONSTRUCTOR") {
	case "exit":
		os.Exit(3)
	case "panic":
		panic("no model file")
	}
	return &quitter{}
}

func (s *quitter) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 200*time.Millisecond)
	s.quit()
	return nil
}

func (s *quitter) quit() {
	switch how, _ := os.ReadFile(s.File); string(how) {
	case "exit":
		os.Exit(0)
	case "overflow":
		_ = endless(0)
	}
}

func (s *quitter) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.quit()
	i := c.Instruments()[0]
	switch _, err := c.Quote(i); {
	case err != nil || c.Gate(i).Mode != risk.Open:
	case s.Short:
		c.Sell(i, market.Unit, strategy.Once("entry"), strategy.StopLoss(52e9), strategy.TakeProfit(49.5e9))
	default:
		c.Buy(i, market.Unit, strategy.Once("entry"), strategy.StopLoss(97e9), strategy.TakeProfit(101e9))
	}
	return nil
}

const quitterFile = `node: {data: ./data/n1}
venues:
  - {name: ALPACA, kind: alpaca, accounts: [{account: A1}], options: {rest_url: "http://%[1]s", requests_per_minute: 1000000, %[2]s}}
feeds:
  - name: alpaca
    venue: ALPACA
    format: alpaca
    options: {stream_url: "ws://%[1]s/v2", rest_url: "http://%[1]s/v2", timing: {timeout: 1m}, %[2]s}
instruments:
  - {symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: BOLT, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:
  - {name: bad, use: fragile, instruments: [ACME], params: {file: %[3]q}}
  - {name: good, use: quitter, instruments: [BOLT], params: {short: true}}
notify: [{name: pager, format: json, severity: page, url: %[4]q}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}
`

// quitterRun is a single node with a long and a short quitter at the Alpaca mock.
type quitterRun struct {
	*adapterRun
	pages <-chan notification
	env   []string // further variables of the node
}

const bothBrackets = "ACME 1, BOLT -1, open [buy 1 stop 52 sell 1 stop 97]"

// newQuitterRun returns once both strategies have their stops.
func newQuitterRun(t *testing.T) quitterRun {
	tier.Long(t)
	t.Parallel()
	url, _, pages := receiverSecret(t)
	r := quitterRun{adapterRun: &adapterRun{duel: newDuel(t)}, pages: pages}
	var err error
	r.x, err = venuetest.NewExchange(alpacatest.ExchangeConfig())
	r.check(err)
	mock := alpacatest.New(r.x)
	mock.SetRateLimit(1_000_000)
	text := withLongTimeouts(fmt.Sprintf(quitterFile, r.serve(mock), r.alpacaKey(), r.path("how"), url))
	text = strings.Replace(text, "controls: {", "controls: {short_sale: {marking: true, locates: [{account: A1, symbol: BOLT, qty: 9}]}, ", 1)
	r.put("n1.yaml", text)
	if p := start(t, "poisoned", "cluster", "init", "--config", r.path("n1.yaml")); p.end(t) != 0 {
		t.Fatal(p.seen.String())
	}
	r.run("n1.yaml").until(t, "gate: OPEN")
	r.expectVenue(bothBrackets)
	return r
}

func (r quitterRun) put(name, text string) { r.check(os.WriteFile(r.path(name), []byte(text), 0o600)) }

func (r quitterRun) run(file string) *process {
	cmd := child(r.t, "poisoned", "run", "--config", r.path(file))
	cmd.Env = append(cmd.Environ(), r.env...)
	r.node = startCommand(r.t, cmd)
	return r.node
}

func (r quitterRun) expectExit(p *process, want int) {
	r.t.Helper()
	if got := p.end(r.t); got != want {
		r.t.Fatalf("exit status %d, want %d\n%s", got, want, p.seen.String())
	}
}

// refuseStarts fails one start for its config file, and one much later for an address that is in use.
func (r quitterRun) refuseStarts() {
	r.t.Helper()
	for _, keys := range []string{"unknown: 1", "admin: {listen: " + r.serve(http.NotFoundHandler()) + "}"} {
		r.put("refused.yaml", readText(r.t, r.path("n1.yaml"))+keys+"\n")
		if p := r.run("refused.yaml"); p.end(r.t) <= 0 {
			r.t.Fatalf("the start with %s was not refused\n%s", keys, p.seen.String())
		}
	}
	r.node.until(r.t, "in use")
}

func (r quitterRun) expectVenue(want string) {
	r.t.Helper()
	r.await("the venue has "+want, func() bool {
		state, held := r.x.State(), map[string]market.Notional{}
		for _, b := range state.Balances {
			held[b.Asset] = b.Total
		}
		var open []string
		for _, o := range state.Orders {
			if o.Status.Open() {
				open = append(open, fmt.Sprintf("%s %s %s %s", o.Side, o.Leaves(), o.Type, o.StopPrice))
			}
		}
		slices.Sort(open)
		return fmt.Sprintf("ACME %s, BOLT %s, open %s", held["ACME"], held["BOLT"], open) == want
	})
}

// expectContained starts the node, which must page, stop that many strategies and take both profits.
func (r quitterRun) expectContained(title string, stopped int) {
	r.t.Helper()
	r.run("n1.yaml").until(r.t, "gate: OPEN")
	r.await("the page "+title, func() bool { return len(r.pages) > 0 && (<-r.pages).Title == title })
	if latches := r.ask("failshut.gate/1", "gate")["latches"].([]any); len(latches) != stopped {
		r.t.Errorf("the latches are %v, want %d", latches, stopped)
	}
	r.expectVenue(bothBrackets)
	r.check(r.x.Quote("ACME", 101.2e9, 101.21e9, 100*market.Unit))
	r.check(r.x.Quote("BOLT", 49.39e9, 49.4e9, 100*market.Unit))
	r.expectVenue("ACME 0, BOLT 0, open []")
}

func TestExitsWithStatusZeroStopTheStrategiesOfASingleNode(t *testing.T) {
	r := newQuitterRun(t)
	r.put("how", "exit")
	r.expectExit(r.node, 0)
	for range 2 {
		r.refuseStarts()
		r.expectExit(r.run("n1.yaml"), 0)
	}
	r.expectContained("Node n1 keeps dying", 2)

	if got := run("backup", r.path("backup"), "--addr", "unix:"+r.path("data/n1/admin.sock")); got.code != 0 {
		t.Fatal(got)
	}
	r.kill(r.node)
	r.expectExit(start(t, "poisoned", "restore", r.path("backup"), "--config", r.path("n1.yaml"), "--data", r.path("restored")), 0)
	for dir, want := range map[string]bool{"data/n1": true, "restored": false} {
		if _, err := os.Stat(r.path(dir + "/deaths.json")); (err == nil) != want {
			t.Errorf("the record of deaths in %s: %v; want it to exist: %t", dir, err, want)
		}
	}
}

func TestThirdDeathWithATraceStopsOnlyItsStrategy(t *testing.T) {
	r := newQuitterRun(t)
	r.put("how", "exit")
	r.expectExit(r.node, 0)
	r.expectExit(r.run("n1.yaml"), 0)
	r.put("how", "overflow")
	r.expectExit(r.run("n1.yaml"), -1) // SIGABRT
	r.refuseStarts()
	r.expectContained("A strategy crashed node n1", 1)
}

func TestUnitRestartsANodeUntilItSkipsAFatalConstructor(t *testing.T) {
	r := newQuitterRun(t)
	setting := func(key string) string {
		return regexp.MustCompile(`(?m)^` + key + `=(.*)`).FindStringSubmatch(readText(t, "deploy/systemd/failshut.service"))[1]
	}
	final, err := strconv.Atoi(setting("RestartPreventExitStatus"))
	r.check(err)
	r.env = []string{setting("Environment"), "CONSTRUCTOR="}
	running := r.node
	r.put("refused.yaml", "unknown: 1\n")
	r.expectExit(r.run("refused.yaml"), final)
	r.expectExit(r.run("n1.yaml"), final) // the directory is locked
	r.kill(running)

	r.env[1] = "CONSTRUCTOR=panic"
	r.expectExit(r.run("n1.yaml"), 2)
	r.env[1] = "CONSTRUCTOR=exit"
	r.expectExit(r.run("n1.yaml"), 3)
	r.expectExit(r.run("n1.yaml"), 3)
	r.expectContained("Node n1 keeps dying", 1)
}
