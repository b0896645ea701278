package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

// TestGeneratedStrategyPassesItsTests does what its reader does, without a network.
func TestGeneratedStrategyPassesItsTests(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("it compiles a module of its own, of which nothing runs in this process")
	}
	t.Parallel()
	t.Run("native", func(t *testing.T) { generatedStrategyWorks(t, "OnBar(") })
	t.Run("protoactor", func(t *testing.T) { generatedStrategyWorks(t, "Receive(ctx actor.Context)", "--protoactor") })
}

func generatedStrategyWorks(t *testing.T, method string, flags ...string) {
	create := child(t, "product", append([]string{"new", "strategy", "sma-cross", "--output", "json"}, flags...)...)
	create.Dir = t.TempDir()
	created, err := create.Output()
	if err != nil {
		t.Fatal(err)
	}
	v := object(t, string(created), "failshut.new.strategy/1")
	if v["dir"] != "sma-cross" || v["replace"] == nil {
		t.Fatalf("the answer is %v, want the folder sma-cross, built with this checkout", v)
	}
	source, err := os.ReadFile(filepath.Join(create.Dir, "sma-cross", "strategy.go"))
	if err != nil || !strings.Contains(string(source), method) {
		t.Fatalf("strategy.go lacks %s: %v\n%s", method, err, source)
	}
	prices := filepath.Join(v["replace"].(string), "examples", "backtest", "ACME.csv")
	commands := [][]string{
		{"test", "-vet=off", "-ldflags=-s", "-v", "./..."},
		{"run", ".", "backtest", prices, "--strategy", "sma-cross"},
	}
	if soak.Enabled() { // vet analyses every dependency, which takes minutes on a cold cache
		commands = append(commands, []string{"vet", "./..."})
	}
	for _, args := range commands {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir = filepath.Join(create.Dir, "sma-cross")
		cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=readonly", "GOPROXY=off", "GOWORK=off")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		if args[0] == "test" && strings.Count(string(out), "--- PASS: ") != 2 {
			t.Errorf("go test: want two tests that pass, got\n%s", out)
		}
		if args[0] == "run" && !regexp.MustCompile(`(?i)fills +[1-9]`).Match(out) {
			t.Errorf("backtest: want fills, got\n%s", out)
		}
	}
}

func TestNewStrategyOverwritesNothing(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	kept := filepath.Join(dir, "mine")
	if err := os.MkdirAll(kept, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(kept, "go.mod"), []byte("module mine\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, e := range []ends{
		{"a folder that holds something", []string{"new", "strategy", "mine"}, 6, "contains go.mod"},
		{"a name with a space", []string{"new", "strategy", "my own"}, 2, `NAME is "my own"`},
		{"a path", []string{"new", "strategy", "../my"}, 2, "want 1 to 40"},
		{"no name", []string{"new", "strategy"}, 2, ""},
		{"a checkout that is none", []string{"new", "strategy", "other", "--replace", dir}, 2, "want the root directory of a checkout"},
	} {
		t.Run(e.name, e.check)
	}
	if mod, err := os.ReadFile(filepath.Join(kept, "go.mod")); err != nil || string(mod) != "module mine\n" {
		t.Errorf("the folder's go.mod is %q, %v, want it as it was", mod, err)
	}
	if _, err := os.Stat("other"); err == nil {
		t.Error("a folder was made for a command that was refused")
	}
}
