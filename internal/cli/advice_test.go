package cli

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/reasons"
)

// awkward is valid in any name, and a shell would split or expand it.
const awkward = `a'b;c$d"e&(f)`

var adviceArgs = advice.Args{
	"account": awkward, "strategy": awkward, "instrument": awkward + "@SIM", "scope": awkward + "/*/*", "order": awkward,
	"node": "n1", "owner": "n1", "from": "n1", "standby": "n2", "addr": "[::1]:7101", "trip": "t-1", "price": "95.5",
	"token": "ann", "receiver": "ops", "slo": "failover", "runbook": "docs/operations/takeover.md", "accounts": "A1, A2",
	"asset": "SOL", "qty": "1", "balances": "[]", "action": "wait", "measure": "credit", "value": "500",
}

// chosen has values for the words that an operator replaces.
var chosen = strings.NewReplacer("PRICE", "95", "QTY", "5", "OUTCOME", "cancelled", "MEASURE", "max_daily_loss", "VALUE", "500")

// shellWords returns the arguments that a shell passes for a command.
func shellWords(t *testing.T, line string) []string {
	t.Helper()
	sh := exec.CommandContext(t.Context(), "sh", "-c", `failshut() { printf '%s\n' "$@"; }; `+line)
	sh.Dir = t.TempDir()
	out, err := sh.Output()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
}

// checkCommand requires that a command passes all checks that need no node.
func checkCommand(t *testing.T, args []string) {
	t.Helper()
	cmd, rest, err := builtinRoot(t).Find(args)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if err != nil || !cmd.Runnable() {
		t.Errorf("%q does not parse: %v", args, err)
		return
	}
	for _, required := range regexp.MustCompile(` --(reason|config) `).FindAllString(cmd.Use, -1) {
		if !slices.Contains(args, strings.TrimSpace(required)) {
			t.Errorf("%q lacks%s", args, required)
		}
	}
	if cmd.Flags().Lookup("addr") == nil {
		return
	}
	nowhere := "unix:" + filepath.Join(t.TempDir(), "s")
	if code, text := runForText(append(args, "--addr", nowhere, "--timeout", "50ms")...); code != command.ExitUnreachable {
		t.Errorf("%q exits with status %d before it dials: %s", args, code, text)
	}
}

func TestEveryAdvisedCommandParses(t *testing.T) {
	var commands []string
	for _, r := range advice.Rows() {
		step, complete := r.Fill(adviceArgs)
		if !complete {
			t.Errorf("this test has no value for a placeholder of %q", r.Step)
		}
		for i, part := range strings.Split(step, "`") {
			if i%2 == 1 {
				commands = append(commands, chosen.Replace(part))
			} else if strings.Contains(part, "failshut") {
				t.Errorf("%q has a command without backquotes", r.Step)
			}
		}
	}
	slices.Sort(commands)
	for _, line := range slices.Compact(commands) {
		args := shellWords(t, line)
		if strings.Contains(line, "a'") && !strings.Contains(strings.Join(args, " "), awkward) {
			t.Errorf("a shell turns %s into %q", line, args)
		}
		checkCommand(t, args)
	}
}

// The gate's codes without a row have the action of package reasons, whose commands end with the clause.
func TestEveryCommandForAGateCodeParses(t *testing.T) {
	plain := regexp.MustCompile("(?:^|[^`])failshut ((?:cluster|account|limits|journal) \\w+|\\w+)((?: --\\w+)*)")
	for _, r := range reasons.All(reasons.Gate) {
		for _, m := range plain.FindAllStringSubmatch(advice.For(advice.GateClosed, r.Code, advice.Args{"account": "A1"}), -1) {
			checkCommand(t, strings.Fields(m[1]+m[2]))
		}
	}
}
