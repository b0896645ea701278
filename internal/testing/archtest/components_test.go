package archtest_test

import (
	"cmp"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/failshut/failshut/internal/testing/archtest"
	"github.com/failshut/failshut/internal/testing/tier"
)

var components = []archtest.Component{
	{Package: "orders", Type: "commits", Prefix: "commits", Owner: "Manager"},
	{Package: "orders", Type: "reconcile", Prefix: "reconcile", Owner: "Manager"},
	{Package: "orders", Type: "savedFills", Prefix: "savedfills", Owner: "Manager"},
	{Package: "orders", Type: "stops", Prefix: "stops", Owner: "Manager"},
	{Package: "orders", Type: "takeover", Prefix: "takeover", Owner: "Manager"},
	{Package: "internal/node", Type: "hotState", Prefix: "account_hot", Owner: "replica"},
	{Package: "internal/node", Type: "stopper", Prefix: "stopper", Owner: "Node"},
	{Package: "internal/node", Type: "succession", Prefix: "succession", Owner: "Node"},
	{Package: "internal/node/hosting", Type: "exitPolicy", Prefix: "exitpolicy", Owner: "hostedStrategy"},
	{Package: "internal/node/hosting", Type: "runTracker", Prefix: "runstatus", Owner: "hostedStrategy"},
	{Package: "strategy", Type: "commits", Prefix: "shell_commits", Owner: "shell"},
	{Package: "strategy", Type: "signals", Prefix: "shell_signals", Owner: "shell"},
	{Package: "strategy/internal/exec", Type: "cashBudget", Prefix: "queue_budget", Owner: "Executor"},
	{Package: "strategy/internal/exec", Type: "downtime", Prefix: "recovery_downtime", Owner: "Executor"},
	{Package: "strategy/internal/exec", Type: "targetQueue", Prefix: "queue", Owner: "Executor"},
	{Package: "strategy/internal/exec", Type: "waitingOrders", Prefix: "opening", Owner: "Executor"},
}

func TestComponentsOwnTheirState(t *testing.T) {
	tier.Long(t)
	m, err := archtest.Parse(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range components {
		for _, v := range c.Check(m) {
			t.Error(v)
		}
	}
}

func TestComponentRuleFindsEachViolation(t *testing.T) {
	const header = "package p\nimport \"example.com/other\"\n"
	const valid = `
		type shared struct{ now int; seen map[int]bool }
		func (shared) log() {}
		func newBars() *bars { b := &bars{n: 1}; b.n++; return b }
		func (b *bars) add() { b.n += b.now }
		func (s *shell) tick() { s.b.add(); s.n++; *s.b = bars{} }`
	for _, tt := range []struct{ name, field, ownerField, file, code, want string }{
		{name: "valid", field: "shell interface{ tick() }; visit func(*shell); next *bars; x other.shell"},
		{name: "method in a second file", file: "bars_x.go", code: "func (b bars) f() { b.n++ }"},
		{name: "test", file: "x_test.go", code: "func f(b bars) { b.n++ }"},
		{name: "method elsewhere", file: "barsx.go", code: "func (b *bars) f() {}", want: "declaration outside"},
		{name: "owner uses a field", file: "bars_x.go", code: "func (s *shell) f() { s.b.n++ }", want: "field n"},
		{name: "field as an argument", code: "func f(b bars) { other.F(other.T{X: b.n}) }", want: "field n"},
		{name: "field of an imported type", field: "t other.T", code: "func f(b bars) { b.t.F() }", want: "field t"},
		{name: "promoted field", code: "func f(b bars) { b.now++ }", want: "field shared"},
		{name: "promoted method", code: "func f(b bars) { b.log() }", want: "field shared"},
		{name: "field through a wrapper", code: "func f(w struct{ *bars }) { w.n++ }", want: "field n"},
		{name: "constructor elsewhere", code: "func f() bars { return bars{n: 1} }", want: "a literal"},
		{name: "assigns shared state", file: "bars_x.go", code: "func (b *bars) f() { b.now = 1 }", want: "shared field now"},
		{name: "increments it by name", file: "bars_x.go", code: "func (b *bars) f() { b.shared.now++ }", want: "shared field now"},
		{name: "assigns a part of it", file: "bars_x.go", code: "func (b *bars) f() { b.seen[1] = true }", want: "shared field seen"},
		{name: "clears it", file: "bars_x.go", code: "func (b *bars) f() { clear(b.seen) }", want: "shared field seen"},
		{name: "holds the owner", field: "s *shell", want: "holds its owner"},
		{name: "holds it indirectly", field: "m map[int][]slot", code: "type slot struct{ *shell }", want: "holds its owner"},
		{name: "holds it by an alias", field: "s *old", code: "type old = shell", want: "holds its owner"},
		{name: "holds it in a generic type", field: "s other.Pointer[shell]", want: "holds its owner"},
		{name: "obtains it from a call", field: "h interface{ get() *shell }", want: "holds its owner"},
		{name: "embedded", ownerField: "*bars", want: "is embedded"},
		{name: "embedded indirectly", ownerField: "parts", code: "type parts struct{ bars }", want: "is embedded"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m, err := archtest.Parse(fstest.MapFS{
				"p/bars.go":  {Data: []byte(header + "type bars struct{ *shared; n int; " + tt.field + "}" + valid)},
				"p/shell.go": {Data: []byte(header + "type shell struct{ b *bars; n int; " + tt.ownerField + "}")},

				"p/" + cmp.Or(tt.file, "x.go"): {Data: []byte(header + tt.code)},
			})
			if err != nil {
				t.Fatal(err)
			}
			got := archtest.Component{Package: "p", Type: "bars", Prefix: "bars", Owner: "shell"}.Check(m)
			if tt.want == "" && len(got) != 0 || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0].What, tt.want)) {
				t.Errorf("got %v, want %q", got, tt.want)
			}
		})
	}
}

func TestComponentRuleRejectsStaleRows(t *testing.T) {
	m, err := archtest.Parse(one("p/bars.go", "type bars struct{}\ntype Bars struct{}\ntype shell struct{}"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []archtest.Component{
		{Package: "gone", Type: "bars", Prefix: "bars", Owner: "shell"},
		{Package: "p", Type: "gone", Prefix: "bars", Owner: "shell"},
		{Package: "p", Type: "Bars", Prefix: "bars", Owner: "shell"},
		{Package: "p", Type: "bars", Prefix: "gone", Owner: "shell"},
		{Package: "p", Type: "bars", Prefix: "bars", Owner: "gone"},
	} {
		if len(c.Check(m)) == 0 {
			t.Errorf("%+v passed", c)
		}
	}
}
