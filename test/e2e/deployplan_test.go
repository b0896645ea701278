package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

func TestConfigCheckShowsThePlanOfARunningAndAStoppedNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	h := openHolding(t, 5)
	plan := func(flags string) ran {
		p := start(t, "holder", append([]string{"config", "check", h.path("node.yaml"), "--timeout", "2m"},
			strings.Fields(flags)...)...)
		return ran{p.end(t), p.out.String(), p.seen.String()}
	}
	// The check reads the journal, which has the fills only after its next sync.
	for end := time.Now().Add(waitLimit); !strings.Contains(plan("").stdout, "5 ACME, -5 BOLT"); nextPoll() {
		if time.Now().After(end) {
			t.Fatalf("the plan lacks the positions: %v", plan(""))
		}
	}
	check := func(flags string, code int, want ...string) {
		t.Helper()
		got := plan(flags)
		text := strings.Join(strings.Fields(got.stdout+got.stderr), " ")
		for _, w := range want {
			if got.code != code || !strings.Contains(text, w) {
				t.Fatalf("%s: got %v, want exit status %d and %q", flags, got, code, w)
			}
		}
	}
	const removed = "n1 A1 first removed 5 ACME, -5 BOLT none not compared exits only"
	socket := "--addr unix:" + h.path("data/n1/admin.sock")
	check("--strict", 0, "n1 A1 first continued 5 ACME, -5 BOLT none none unrestricted")
	h.configure(map[string]int{"second": 5})
	check("", 0, removed, "second added flat none none no entries in ACME, BOLT", "set `renamed_from: first`")
	check("--strict "+socket, 6, removed)

	h.kill(h.node)
	check("--strict", 6, removed)
	check("--output json", 0, `"strategy":"first","change":"removed"`)
	check(socket, 0, "warning: no plan for node n1")
	check("--strict "+socket, 6, "warning: no plan for node n1")
	check("--strict --data "+t.TempDir(), 0, "node.yaml")
}
