package daemon_test

import (
	"errors"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/quoter"
	"github.com/failshut/failshut/strategy/sma"
)

// readWithExamples reads a valid node file with the built-in adapters and some example strategies.
func readWithExamples(t *testing.T, name, text string) (*config.File, strategy.Defs) {
	t.Helper()
	defs, errDefs := strategy.Collect(
		strategy.Define("cross", cross.New), strategy.Define("sma", sma.New), strategy.Define("quoter", quoter.New))
	adapters, errAdapters := registry.New(builtin.Venues(), builtin.Feeds())
	f := config.ReadWith(name, []byte(text), defs, adapters)
	if err := errors.Join(errDefs, errAdapters, f.Err()); err != nil {
		t.Fatal(err)
	}
	return f, defs
}

// refusalOf returns what `config check` adds to the errors of a valid file.
func refusalOf(t *testing.T, name, text string) string {
	t.Helper()
	f, defs := readWithExamples(t, name, text)
	daemon.CheckStated(f, defs)
	return f.Mistakes.Error()
}

const statedFile = `node: {data: data, id: n1}
cluster: {name: c, listen: "127.0.0.1:7101", tls: {mode: none},
  peers: [{id: n1, addr: "127.0.0.1:7101", role: voter}, {id: n2, addr: "127.0.0.1:7102", role: nonvoter}]}
journal: {group: "10"}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: A1, addr: "orders.example:1", sender: US, target: THEM, home: n1, standby: [n2]}]
    session: {tls: {mode: server}, fence: session}
feeds: [{format: fix, live: true, options: {addr: "prices.example:1", sender: US, target: THEM, tls: {mode: none}}}]
instruments:
  - {symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: BOLT, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:
  - {use: sma, bars: 1h, instruments: [ACME]}
  - {use: cross, instruments: [BOLT]}
notify: []
risk: {preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}}
`

func TestFileThatLeavesASettingOpenIsRefusedWithTheLineToAdd(t *testing.T) {
	dir := t.TempDir()
	bars := "Date,Open,High,Low,Close,Volume\n2021-01-04,9,9,9,9,1\n2021-01-05,9,9,9,9,1\n2021-01-06,9,9,9,9,1\n"
	if err := os.WriteFile(filepath.Join(dir, "ACME.csv"), []byte(bars), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		edits     []string
		want      string
		concerned []string
	}{
		"nothing":         {},
		"bars":            {[]string{"bars: 1h, ", ""}, "add `bars: 1m` to strategies[0]", []string{"sma"}},
		"bars of warm-up": {edits: []string{"bars: 1h", "warmup: [ACME.csv]"}},
		"one list":        {[]string{", instruments: [BOLT]", ""}, "add `instruments: [ACME, BOLT]` to strategies[1]", []string{"cross"}},
		"both lists":      {edits: []string{", instruments: [BOLT]", "", ", instruments: [ACME]", ""}},
		"receiver":        {[]string{"notify: []\n", ""}, "`notify: []`", []string{"sma", "cross"}},
		"test system":     {edits: []string{"notify: []\n", "", "    live: true", "    live: false"}},
		"live":            {[]string{"    live: true\n", ""}, "add `live: false` to venues[0]", []string{"sma", "cross"}},
		"TLS":             {[]string{"tls: {mode: server}, ", ""}, "add `tls: {mode: server}` to venues[0].session", []string{"sma", "cross"}},
		"TLS of feed":     {[]string{", tls: {mode: none}}", "}"}, "add `tls: {mode: server}` to feeds[0].options", []string{"sma", "cross"}},
		"fence":           {[]string{", fence: session", ""}, "add `fence: session` to venues[0].session", []string{"sma", "cross"}},
		"no standby":      {edits: []string{", fence: session", "", ", standby: [n2]", ""}},
		"loopback": {edits: []string{
			"orders.example", "127.0.0.1", "prices.example", "localhost", "    live: true\n", "",
			"tls: {mode: server}, fence: session", "", ", tls: {mode: none}}", "}",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f, defs := readWithExamples(t, filepath.Join(dir, "node.yaml"), strings.NewReplacer(c.edits...).Replace(statedFile))
			plan, err := nodeplan.FromFile(f, defs)
			if err != nil {
				t.Fatal(err)
			}
			got := plan.UnstatedIn(f)
			if c.want == "" && len(got) == 0 {
				return
			}
			if len(got) != 1 || !strings.Contains(got[0].Suggestion, c.want) || !slices.Equal(got[0].Strategies, c.concerned) {
				t.Errorf("got %+v, want %q for %q", got, c.want, c.concerned)
			}
		})
	}
}

func TestNewDefaultsKeepTheFingerprint(t *testing.T) {
	earlier := strings.ReplaceAll(statedFile, "{use: ", "{keep_state: false, use: ") +
		"orders: {keep_stops: false}\nadmin: {count_as_creator: false}\n"
	var all []map[string]string
	for _, text := range []string{statedFile, earlier, strings.Replace(statedFile, ", fence: session", "", 1)} {
		f, defs := readWithExamples(t, "node.yaml", text)
		fingerprint, err := f.Fingerprint(defs)
		if all = append(all, fingerprint); err != nil || !maps.Equal(fingerprint, all[0]) {
			t.Errorf("got %v and %v, want %v for:\n%s", fingerprint, err, all[0], text)
		}
	}
}

func TestDocumentedAndGeneratedFilesLeaveNothingOpen(t *testing.T) {
	files := map[string]string{}
	for _, page := range []string{"docs/venues/alpaca.md", "docs/venues/binance.md", "docs/venues/fix.md", "docs/guides/configuration.md"} {
		text, err := os.ReadFile("../../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		files[page] = regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(text))[1]
	}
	for _, use := range []string{"sma", "quoter"} {
		single, errSingle := scaffold.Node{
			Data: "data", Strategy: use, Bars: use == "sma", Symbols: []string{"ACME"}, Token: scaffold.NewToken("console"),
		}.Text()
		c := scaffold.Cluster{
			Name: "main", Strategy: use, Bars: use == "sma", Symbols: []string{"ACME"},
			Exchange: netip.MustParseAddr("192.0.2.9"), Operators: []scaffold.Token{scaffold.NewToken("ann")},
		}
		for _, n := range []string{"1", "2", "3"} {
			ip := netip.MustParseAddr("192.0.2." + n)
			c.Members = append(c.Members, scaffold.Member{ID: "n" + n, Addr: ip.String() + ":7101", Admin: ip.String() + ":7201", IP: ip})
		}
		shared, errShared := c.Text()
		if err := errors.Join(errSingle, errShared); err != nil {
			t.Fatal(err)
		}
		files["init "+use] = venuesKey.ReplaceAllString(string(single), "venues: [{name: SIM, kind: alpaca}]\nfeeds: [{format: alpaca}]\n")
		files["cluster "+use] = string(shared)
		for _, text := range [][]byte{single, shared} {
			if got := strings.Contains(string(text), "short_sales"); got != (use == "quoter") {
				t.Errorf("the file for %s allows short sales: %t", use, got)
			}
		}
	}
	for name, text := range files {
		if got := refusalOf(t, "node.yaml", text); got != "" {
			t.Errorf("%s is refused:\n%s", name, got)
		}
	}
}

// The files are those of the release's manual, examples and templates. The exchange of
// cluster-new.yaml is on another host.
func TestFilesOfTheLastReleaseLoadOrNameTheLinesToAdd(t *testing.T) {
	for name, want := range map[string][]string{
		"init": nil, "alpaca": nil, "binance": nil, "fix": {"`notify: []`"}, "broker": {"`notify: []`"},
		"cluster-new": {"`live: false`", "`tls: {mode: none}`", "`fence: session`"},
	} {
		text, err := os.ReadFile("testdata/92f1dfac/" + name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		got := refusalOf(t, "node.yaml", string(text))
		lacks := func(line string) bool { return !strings.Contains(got, line) }
		if strings.Count(got, "; add ") != len(want) || slices.ContainsFunc(want, lacks) {
			t.Errorf("%s: want refusals with %q, got:\n%s", name, want, got)
		}
	}
}

func TestSingleNodeRefusesAnOpenSettingOnlyWhileItHoldsNothing(t *testing.T) {
	tier.Long(t)
	r := newRealDaemon(t, "name: EAST,", "name: EAST, live: true,")
	open := r.text
	if err := r.open(); !errors.Is(err, nodeplan.ErrKind) || !strings.Contains(err.Error(), "`notify: []`") {
		t.Fatalf("the first start returns %v, want a refusal with the line to add", err)
	}
	trade := func(target market.Qty) {
		r.do(func(c *strategy.Context) { c.Target(east, target) })
		r.until("the target", func() (reached bool) {
			r.do(func(c *strategy.Context) { reached = c.Position(east).Qty == target && len(c.Working(east)) == 0 })
			return reached
		})
	}
	r.text = open + "notify: []\n"
	r.start()
	trade(market.Unit)
	r.stop()

	r.text = open
	r.start()
	r.until("the restriction", func() bool {
		mode, _ := r.node.Risk.ModeOf("E1", "remote", east, r.node.Now())
		return mode == risk.ReduceOnly
	})
	trade(0)
	r.stop()
	if err := r.open(); !errors.Is(err, nodeplan.ErrKind) {
		t.Fatalf("the start without a position returns %v, want a refusal", err)
	}
}

// The cluster begins without Complete, like one of an earlier release.
func TestStrategyWithoutBarsKeepsItsExitsAndPagesUntilTheLineIsAdded(t *testing.T) {
	tier.Long(t)
	for name, members := range map[string][]string{"single": {n1}, "cluster": threeMembers} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, members, func(r *rollout) {
				modeOf := func(name string) risk.Mode {
					mode, _ := r.owner().Risk.ModeOf("A1", name, r.b, r.owner().Now())
					return mode
				}
				r.Complete = true
				r.deploy(nil, members...)
				if len(members) > 1 {
					r.failOver()
				}
				r.expectPage("add `bars: 1m` to strategies[0]")
				if s, other := modeOf("s"), modeOf("manual"); s != risk.ReduceOnly || other != risk.Open {
					r.t.Fatalf("the strategy is %s and its neighbour %s, want only the first restricted", s, other)
				}
				r.takeProfit()

				r.deploy([]string{"use: once", "use: once, bars: 1m"}, members...)
				r.expectPage()
				r.Pass(time.Minute)
				r.expectNoSecondEntry() // it has kept its state
				if got := modeOf("s"); got != risk.Open {
					r.t.Fatalf("with the line, the strategy is %s", got)
				}
			})
		})
	}
}

func TestWritingTheDefaultBarLengthKeepsTheState(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.use(300, dipperDef[firstDip]())
		stated := r.text
		r.text = strings.Replace(stated, ", bars: 1m", "", 1)
		r.start()
		for range 4 {
			r.closeBar(97)
		}
		r.Complete = true
		r.text = stated
		r.expectPlan(dipKept)
		r.Stop(n1)
		r.start()
		r.closeBar(97)
		r.expectOrders(dipBracket, 2)
		r.expectHealthy()
	})
}
