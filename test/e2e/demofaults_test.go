package e2e_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// interruptDemo runs a demo with faults until it has printed each of the steps in order, and returns
// its whole output.
func interruptDemo(t *testing.T, dir string, steps ...string) string {
	t.Helper()
	p := start(t, "signals", "demo", "--for", "1h", "--data", dir)
	for _, step := range steps {
		p.until(t, step)
	}
	if err := p.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code := p.end(t); code != 0 {
		t.Fatalf("exit %d, want 0: %s", code, p.seen.String())
	}
	return p.seen.String() + p.out.String()
}

func TestDemoShowsRecoveryOnOneScreen(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	text := interruptDemo(t, dir, "first fill", "panic into strategy cross1", "restarted cross1", "cutting the market data feed",
		"prices stale", "it refused a test order", "live again", "trading resumed")
	truth, err := ledger.Open(filepath.Join(dir, "ledger.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	held := ledger.Positions(truth)["A1"]
	positions := fmt.Sprintf("ACME=%v, BOLT=%v, CRUX=%v\n", held["ACME"], held["BOLT"], held["CRUX"])
	for _, want := range []string{
		"strategies/cross1/strategy failed (crash)", fmt.Sprintf(", %d fills\n", fillsOf(truth, "A1")),
		"node positions      " + positions, "exchange positions  " + positions, "match the exchange's records",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the output lacks %q:\n%s", want, text)
		}
	}
	if bad := regexp.MustCompile(`SELF_TRADE|mailboxes|level=WARN|.{101}`).FindString(strings.ReplaceAll(text, dir, "")); bad != "" {
		t.Errorf("the output contains %q:\n%s", bad, text)
	}
	if lines := strings.Count(text, "\n"); lines > 24 {
		t.Errorf("the output has %d lines, want at most 24:\n%s", lines, text)
	}
	rulesAgain(t, filepath.Join(dir, "decisions"))
}

func TestDemoNamesStepsThatDidNotHappen(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	text := interruptDemo(t, filepath.Join(t.TempDir(), "data"), "cutting the market data feed")
	// The steps happen only if the interrupt was delayed by seconds.
	for shown, missing := range map[string]string{"it refused a test order": "the gate's refusal", "trading resumed": "a fill after the outage"} {
		if strings.Contains(text, shown) == strings.Contains(text, "Did not happen before the demo ended: "+missing) {
			t.Errorf("want either %q or %q as missing:\n%s", shown, missing, text)
		}
	}
}

func TestDemoListsAnInstrumentForEachStrategy(t *testing.T) {
	tier.Long(t)
	var own []strategy.Def
	for name := range strings.FieldsSeq("a b c d e f g") {
		own = append(own, failshut.Strategy(name, func() *pinger { return &pinger{} }))
	}
	var out, stderr bytes.Buffer
	code := failshut.Run([]string{"demo", "--for", "1ms", "--quiet"}, &out, &stderr, own...)
	if want := "ACME=#, BOLT=#, CRUX=#, DUNE=#, ECHO=#, FERN=#, SYM#=#\n"; code != 0 || !strings.Contains(figure.ReplaceAllString(out.String(), "#"), want) {
		t.Errorf("want exit 0 and the positions %q, got %v", want, ran{code, out.String(), stderr.String()})
	}
}

func TestVersionPrintsOneLine(t *testing.T) {
	version := object(t, run("version", "--output", "json").stdout, "failshut.version/1")["release"].(string)
	if r := run("version"); r.code != 0 || strings.Count(r.stdout, "\n") != 1 || !strings.HasPrefix(r.stdout, "failshut "+version+" ") {
		t.Errorf("want one line with the version %s, got %v", version, r)
	}
}
