package archtest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/failshut/failshut/internal/testing/archtest"
)

// TestEveryFailureModeHasCodeAndTest holds the tables of failure modes against the sources.
func TestEveryFailureModeHasCodeAndTest(t *testing.T) {
	page, err := os.ReadFile("../../../" + archtest.FailModes)
	if err != nil {
		t.Fatal(err)
	}
	m, err := archtest.Parse(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range archtest.Proven(m, string(page)) {
		t.Error(v)
	}
	failures, _, _ := strings.Cut(string(page), "\n## Protocols\n")
	if rows := strings.Count(failures, ": Test"); rows < 40 {
		t.Errorf("%d proofs on the page: it is read wrongly", rows)
	}
}

// TestProtocolPagesReferenceExistingTests wants a section of the test map for each protocol page,
// and every test that the map names.
func TestProtocolPagesReferenceExistingTests(t *testing.T) {
	m, err := archtest.Parse(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	pages, err := filepath.Glob("../../../docs/reference/protocols/*.md")
	if err != nil || len(pages) < 2 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	testMap, err := os.ReadFile("../../../" + archtest.FailModes)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range archtest.Named(m, archtest.FailModes, string(testMap)) {
		t.Error(v)
	}
	for _, name := range pages {
		_, section, _ := strings.Cut(string(testMap), "/protocols/"+filepath.Base(name)+")\n")
		section, _, _ = strings.Cut(section, "\n#")
		if filepath.Base(name) != "README.md" && !strings.Contains(section, ": Test") {
			t.Errorf("%s names no test for %s", archtest.FailModes, name)
		}
	}
}

// TestEveryRaftPitfallHasTest holds the traps in cluster/DESIGN.md against the sources.
func TestEveryRaftPitfallHasTest(t *testing.T) {
	m, err := archtest.Parse(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../cluster/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for line := range strings.Lines(string(page)) {
		if trap, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " "); strings.HasPrefix(line, "| RT") {
			rows[trap] = line
		}
	}
	for n := range 19 {
		trap := fmt.Sprintf("RT%d", n+1)
		if !strings.Contains(rows[trap], ": Test") {
			t.Errorf("%s names no test", trap)
		}
		for _, v := range archtest.Named(m, trap, rows[trap]) {
			t.Error(v)
		}
	}
}

func TestUntestedFailureModeIsDetected(t *testing.T) {
	m, err := archtest.Parse(fstest.MapFS{
		"risk/gate.go":      {Data: []byte("package risk\nvar limit int\ntype Gate struct{}\nfunc (Gate) check() {}\n")},
		"risk/gate_test.go": {Data: []byte("package risk\nfunc TestGate() {}\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for row, want := range map[string]string{
		"| disk | CLOSED | cancels | `risk/gate.go: check` | `risk: TestGate` |":                       "",
		"| disk | CLOSED | cancels | `risk/gate.go: Gate`, `risk/gate.go: limit` | `risk: TestGate` |": "",
		"| disk | CLOSED | cancels | `risk/gate.go: gone` | `risk: TestGate` |":                        "risk/gate.go declares no gone",
		"| disk | CLOSED | cancels | `risk/other.go: check` | `risk: TestGate` |":                      "risk/other.go declares no check",
		"| disk | CLOSED | cancels | `risk/gate.go: check` | `risk: TestOther` |":                      "risk has no test TestOther",
		"| disk | CLOSED | cancels | `risk/gate_test.go: TestGate` | `orders: TestGate` |":             "orders has no test TestGate",
		"| disk | CLOSED | cancels | the gate | `risk: TestGate` |":                                    "0 declarations and 1 tests",
		"| disk | CLOSED | cancels | `risk/gate.go: check` | by hand |":                                "1 declarations and 0 tests",
	} {
		got := archtest.Proven(m, row)
		if want == "" && len(got) != 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].What, want)) {
			t.Errorf("%s\nfound %v, want %q", row, got, want)
		}
	}
}
