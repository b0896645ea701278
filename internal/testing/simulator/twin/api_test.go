package twin

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
)

const (
	onlyReports = "it cannot affect trading"
	noSender    = "a backtest has no other program to send a message; make continuity sends them through failures"
	notInFiles  = "the history files of a backtest do not have it"
	sizesWeight = "it reads the values that size each weight, whose quantities are compared"
)

// excused has the reason for each part of the API that no program uses.
var excused = map[string]string{
	"Context.Log":        onlyReports,
	"Context.Metrics":    onlyReports,
	"Context.Plot":       onlyReports,
	"Context.Param":      "it returns a value of the config file, as the strategy's own field does",
	"Context.Instant":    "each process has its own monotonic clock",
	"Context.Rand":       "each restart has another sequence by design",
	"Context.Equity":     sizesWeight,
	"Context.Cash":       sizesWeight,
	"Context.Unrealised": sizesWeight,

	"Context.Book":          notInFiles,
	"OnBook":                notInFiles,
	"Context.TradingStatus": notInFiles,
	"OnTradingStatus":       notInFiles,
	"OnFeedState":           notInFiles,
	"OnStop":                "it can only cancel, and a backtest never restarts",

	"Accept":             noSender,
	"Answer":             noSender,
	"Address.TellTraced": "it is Tell with a trace",
	"Guarded":            "it decides only which result a call has",
	"VirtualDelay":       "it has no effect on a live node",
}

// inspect visits the syntax of a package's source files.
func inspect(t *testing.T, dir string, visit func(ast.Node)) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(n)
		}
	}
}

// firstType returns the name of the first type in a list, without pointer and type arguments.
func firstType(list *ast.FieldList) string {
	if list.NumFields() == 0 {
		return ""
	}
	name, _, _ := strings.Cut(types.ExprString(list.List[0].Type), "[")
	return strings.TrimPrefix(name, "*")
}

// strategyAPI returns the calls, options and handlers of package strategy.
func strategyAPI(t *testing.T) (names []string) {
	inspect(t, "../../../../strategy", func(n ast.Node) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			switch receiver := firstType(n.Recv); {
			case !n.Name.IsExported(), receiver != "" && !token.IsExported(receiver):
			case receiver == "Context", receiver == "Address", firstType(n.Type.Params) == "Context",
				strings.HasSuffix(firstType(n.Type.Results), "Option"):
				names = append(names, strings.TrimPrefix(receiver+"."+n.Name.Name, "."))
			}
		case *ast.TypeSpec:
			if methods, ok := n.Type.(*ast.InterfaceType); ok && n.Name.IsExported() && strings.HasSuffix(n.Name.Name, "Handler") {
				for _, m := range methods.Methods.List {
					names = append(names, m.Names[0].Name)
				}
			}
		}
	})
	return names
}

func TestEachPartOfTheAPIIsGeneratedOrExcused(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	api, used, inSource := strategyAPI(t), map[string]bool{}, map[string]bool{}
	inspect(t, ".", func(n ast.Node) {
		if name, ok := n.(*ast.Ident); ok {
			inSource[name.Name] = true
		}
	})
	missing := func(name string) bool { return !used[name] && excused[name] == "" }
	for seed := uint64(1); seed <= allWithin && slices.ContainsFunc(api, missing); seed++ {
		New(t, Generate(seed), virtualClock).want.eachCall(func(name string, _ bool) { used[name] = true })
	}
	for _, name := range api {
		if missing(name) {
			t.Errorf("no program uses %s; add it to a family, or to excused with a reason", name)
		}
	}
	for name := range used {
		if !slices.Contains(api, name) || !inSource[name[strings.Index(name, ".")+1:]] {
			t.Errorf("a program counts %s, which it does not call", name)
		}
	}
	for name := range excused {
		if used[name] || !slices.Contains(api, name) {
			t.Errorf("the excuse for %s is outdated", name)
		}
	}
}
