package drill

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/model"
	"github.com/failshut/failshut/strategy/quoter"
)

var testDefs = strategy.Defs{"cross": strategy.Define("cross", cross.New), "quoter": strategy.Define("quoter", quoter.New), "parent": parentDef}

func load(t *testing.T, text string) *Drill {
	t.Helper()
	d, err := Load(Source{Name: "d.yaml", Text: []byte(text), Workers: true}, testDefs)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func testMembers(n int) (all []member) {
	for i := 1; i <= n; i++ {
		all = append(all, member{Number: i, Raft: 10 + i, Admin: 20 + i, Line: 30 + i, Request: 40 + i, Snapshot: 50 + i, FIX: 60 + i})
	}
	return all
}

func TestBuiltinDrillsAreValid(t *testing.T) {
	all, err := List()
	if err != nil || len(all) != 18 {
		t.Fatalf("got %d drills and error %v, want 18", len(all), err)
	}
	for _, s := range all {
		text, _ := Builtin(s.Name)
		if e := load(t, string(text)).Expect; len(e.Reactions) == 0 || e.RecoveredWithin == 0 {
			t.Errorf("%s must expect a reaction and a recovery", s.Name)
		}
	}
}

func TestStrategyDoesNotRunWithoutItsParameters(t *testing.T) {
	text := []byte("{name: x, faults: []}")
	defs := strategy.Defs{"cross": testDefs["cross"], "model": strategy.Define("model", func() *model.Model { return &model.Model{} })}
	d, err := Load(Source{Text: text}, defs)
	if err != nil || len(d.Strategies) != 1 || list(d.omitted) != "model" {
		t.Fatalf("got %+v and error %v, want only cross to run", d, err)
	}
	delete(defs, "cross")
	for want, src := range map[string]Source{
		"needs parameters (model)": {Text: text},
		"url is missing":           {Text: text, Strategy: "model"},
	} {
		if _, err := Load(src, defs); !errors.Is(err, ErrOverride) || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
	if _, err := Load(Source{Text: text, Strategy: "model", Params: "{url: 'http://127.0.0.1:1'}"}, defs); err != nil {
		t.Error(err)
	}
}

func TestGuideExampleReachesNodeConfig(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/drills.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(guide), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	f, err := load(t, text).nodeConfig(testMembers(1)[0], testMembers(1))
	if err != nil {
		t.Fatal(err)
	}
	s, params := f.Node.Strategies[len(f.Node.Strategies)-1], cross.New()
	if err := f.Params(s.Params, params); err != nil || params.Fast != 5 || list(s.Instruments) != "AAPL" {
		t.Errorf("got %+v on %v and error %v, want fast 5 on AAPL", params, s.Instruments, err)
	}
}

func TestLoadReportsLineAndCause(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"faults: []\nnodes: 2", "want 1 or 3"},
		{"faults: []\nvenues: []", `unknown key "venues"`},
		{"faults: []\nstrategies: []", "found 0 strategies"},
		{"faults: []\nstrategies: [{use: other}]", "want one of cross, parent, quoter"},
		{"faults: []\nstrategies: [{use: cross, params: {fsat: 1}}]", `unknown key "fsat"`},
		{"faults: []\nstrategies: [{use: cross, params: {fast: 500}}]", "want 0 < fast < slow"},
		{"faults: []\nstrategies: [{use: cross, instruments: [CANARY]}]", "other than CANARY"},
		{"faults: []\nexpect: {alerts: [Other]}", "FailshutSessionDown"},
		{"faults: []\nexpect: {reactions: [other]}", "gate-closed"},
		{"faults: []\nexpect: {recovered_within: 1s}", "faults is empty"},
		{"faults: [{at: 0s, for: 1s, inject: stall}]\nexpect: {orders_stop_within: 1s}", "want less than"},
		{"faults:\n- {at: 0s, inject: other}", "want one of block-log, disconnect"},
		{"faults:\n- {at: 0s, inject: stall}", `"for" is missing`},
		{"faults:\n- {at: 0s, for: 1s, inject: panic}", "does not apply"},
		{"faults:\n- {at: 0s, for: 1s, inject: stall, target: venue}", "want one of feed"},
		{"faults:\n- {at: 9m, for: 9m, inject: stall}", "at most 10m"},
		{"faults:\n- {at: 0s, for: 1s, inject: kill, target: follower}", "requires nodes: 3"},
		{"faults:\n- {at: 0s, for: 1s, inject: rule, rule: other nth=1}", "unknown fault kind"},
		{"faults:\n- {at: 0s, for: 1s, inject: rule, rule: reject nth=1 session=A2}", "want one of A1"},
		{"faults: [{at: 0s, for: 1s, inject: reject-exit},\n  {at: 5s, for: 1s, inject: reject-exit}]", "at most one"},
		{"faults: [{at: 0s, for: 1s, inject: reject-exit}]\nstrategies: [{use: cross, instruments: [EXIT]}]", "other than CANARY, EXIT"},
		{"faults: [{at: 0s, inject: panic},\n  {at: 5s, inject: leak}]", "remove the other faults"},
		{"faults: [{at: 0s, for: 2s, inject: kill},\n  {at: 1s, inject: panic}]", "overlaps faults[0]"},
	} {
		_, err := Load(Source{Name: "d.yaml", Text: []byte("name: x\n" + tt.text)}, testDefs)
		if err == nil || !strings.HasPrefix(err.Error(), "d.yaml:3:") || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: got %v, want line 3 and %q", tt.text, err, tt.want)
		}
	}
}

func TestLoadRejectsBadOverrides(t *testing.T) {
	for _, src := range []Source{{Strategy: "other"}, {Params: "{fast: 1}"}, {Strategy: "cross", Params: "{fast: 0}"}} {
		src.Text = []byte("name: x\nfaults: []")
		if _, err := Load(src, testDefs); !errors.Is(err, ErrOverride) {
			t.Errorf("%q %q: got %v, want ErrOverride", src.Strategy, src.Params, err)
		}
	}
}

// FuzzLoad checks that every accepted file yields valid configs and a valid fault plan.
func FuzzLoad(f *testing.F) {
	for _, name := range []string{"kill-leader", "retry-storm", "rejected-exit"} {
		text, _ := Builtin(name)
		f.Add(text)
	}
	f.Add([]byte("name: x\nstrategies: [{use: cross, instruments: [BRK.B]}]\nfaults: [{at: 1s, for: 1s, inject: rule, rule: halt nth=1}]"))
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := Load(Source{Text: text}, testDefs)
		if err != nil {
			return
		}
		_, errVenue := d.venueConfig()
		_, errNode := d.nodeConfig(testMembers(1)[0], testMembers(d.Nodes))
		errs := []error{errVenue, errNode}
		for _, fault := range d.Faults {
			plan, err := fault.plan("1")
			errs = append(errs, err)
			for _, entry := range plan {
				errs = append(errs, entry.Validate())
			}
		}
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	})
}
