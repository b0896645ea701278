package archtest_test

import (
	"go/ast"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/archtest"
)

// killSwitch says why a kill switch is allowed. It has exactly one field.
type killSwitch struct {
	operator   string // the command that requests it
	exitsProof string // a test in which exits pass it, and stops stay
	doubt      string // what is in doubt, so that it may forbid exits; stops still stay
	passesOn   bool   // its callers, or the node that set it, decide
}

// killSwitches has a row for each function that builds a kill switch. One that the node sets by itself
// cancels no protective stop, and forbids exits only while the node's own state is in doubt.
var killSwitches = map[string]killSwitch{
	"internal/ops/admin: Trip": {operator: "trip"},
	"internal/ops/admin: stop": {operator: "strategy stop, flatten"},
	"internal/node: TripFirm":  {operator: "SIGUSR1"},

	"risk: watch":             {exitsProof: "TestOwnKillSwitchesAllowExactlyTheExits"},
	"risk: trip":              {exitsProof: "TestLossLimitKeepsStopsAndAllowsTheExit"},
	"risk: Count":             {exitsProof: "TestChurnTripsTheGuardWhichAllowsTheExit"},
	"risk: TripOnManualOrder": {exitsProof: "TestExitAfterManualSaleClosesOnlyTheRest"},
	"risk: Suspend":           {exitsProof: "TestExitOfASuspendedStrategySurvivesARestart"},
	"risk: RequireReset":      {exitsProof: "TestTakeoverWithoutCopyKeepsStopsAndFailsClosed"},

	"internal/node: StopAfterCrash": {exitsProof: "TestCrashStopKeepsRestingExitsAndCancelsEntries"},

	"risk: unreadable":                  {doubt: "a kill switch or the day's loss, whose file cannot be read"},
	"risk: Distrust":                    {doubt: "what only the lost members of a cluster knew"},
	"risk: Withhold":                    {doubt: "a position, which lacks a quarantined report"},
	"internal/node: tripOnForeignOrder": {doubt: "the orders, because another node sent one, or one that was written off has appeared"},
	"internal/node: unrecorded":         {doubt: "the journal, which lacks an order of this node"},
	"internal/node: tripOwn":            {doubt: "a part of the runtime, which has failed until the root supervisor gave up"},
	"internal/ops/daemon: stopAccounts": {doubt: "the journal, which has been repaired"},
	"internal/ops/backup: prepare":      {doubt: "everything since the backup"},

	"risk: allowOnlyExits": {passesOn: true},
	"risk: TripAccount":    {passesOn: true},
	"risk: tripAs":         {passesOn: true},
	"risk: tripOwn":        {passesOn: true},
	"risk: latch":          {passesOn: true},
	"risk: decodeTrip":     {passesOn: true},
	"internal/node: Trip":  {passesOn: true},
}

// buildsKillSwitch reports whether n is a literal or a call that chooses the mode of a kill switch.
func buildsKillSwitch(pkg string, n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CompositeLit:
		if n.Type == nil || len(n.Elts) == 0 {
			return false
		}
		name := types.ExprString(n.Type)
		if pkg == "risk" {
			name = "risk." + name
		}
		return slices.Contains([]string{"risk.Latch", "risk.TripRequest", "risk.ownTrip"}, name)
	case *ast.CallExpr:
		name := types.ExprString(n.Fun)
		return name == "allowOnlyExits" || strings.HasSuffix(name, ".TripAccount")
	}
	return false
}

func TestEveryKillSwitchAllowsExitsOrHasAReason(t *testing.T) {
	m, err := archtest.Parse(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	builders, tests := map[string]bool{}, map[string]bool{}
	for pkg, files := range m.Packages {
		rig := strings.HasPrefix(pkg, "internal/testing/") || pkg == "venues/venuetest"
		for _, file := range files {
			for _, decl := range file.AST.Decls {
				f, ok := decl.(*ast.FuncDecl)
				switch {
				case !ok:
				case file.Test:
					tests[f.Name.Name] = true
				case !rig && slices.ContainsFunc(slices.Collect(ast.Preorder(f)), func(n ast.Node) bool { return buildsKillSwitch(pkg, n) }):
					builders[pkg+": "+f.Name.Name] = true
				}
			}
		}
	}
	for name := range builders {
		if killSwitches[name] == (killSwitch{}) {
			t.Errorf("%s builds a kill switch; add its row to killSwitches", name)
		}
	}
	for name, row := range killSwitches {
		if !builders[name] {
			t.Errorf("%s builds no kill switch; delete its row", name)
		}
		if row.exitsProof != "" && !tests[row.exitsProof] {
			t.Errorf("%s: there is no test %s", name, row.exitsProof)
		}
	}
}
