package advice

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/reasons"
)

const root = "../../../"

// sources returns the files that match the patterns, except tests.
func sources(t *testing.T, patterns ...string) (out []*ast.File) {
	t.Helper()
	for _, pattern := range patterns {
		names, _ := filepath.Glob(root + pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, f)
		}
	}
	return out
}

func stringOf(n ast.Node) string {
	lit, ok := n.(*ast.BasicLit)
	if !ok || lit.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(lit.Value)
	return text
}

func TestEveryKindHasARowForAnyCause(t *testing.T) {
	var kinds []Kind
	for _, f := range sources(t, "internal/util/advice/kinds.go", "internal/telemetry/problems.go") {
		for n := range ast.Preorder(f) {
			if v, ok := n.(*ast.ValueSpec); ok && len(v.Values) == 1 {
				if name, ok := v.Type.(*ast.Ident); ok && strings.HasSuffix(name.Name, "Kind") {
					kinds = append(kinds, Kind(stringOf(v.Values[0])))
				}
			}
		}
	}
	if len(kinds) < 60 {
		t.Fatalf("found only %q", kinds)
	}
	for _, kind := range kinds {
		if !slices.ContainsFunc(table, func(r Row) bool { return r.Kind == kind && r.Cause == "" }) {
			t.Errorf("%s has no row without a cause", kind)
		}
	}
}

// A row that depends on a code or on another package's words would otherwise fall silent when they change.
func TestEveryCauseExists(t *testing.T) {
	var texts []string
	for _, f := range sources(t, "internal/util/advice/kinds.go", "orders/*.go", "orders/fix/*.go") {
		for n := range ast.Preorder(f) {
			texts = append(texts, stringOf(n))
		}
	}
	for _, r := range table {
		start := placeholder.ReplaceAllString(r.Cause, "%s")
		if reasons.Of(reasons.Target, r.Cause).Code == "" && !slices.ContainsFunc(texts, func(s string) bool { return strings.HasPrefix(s, start) }) {
			t.Errorf("nothing has the cause %q of %s", r.Cause, r.Kind)
		}
	}
}

func TestStepsKeepStopsAndLinkToPagesThatExist(t *testing.T) {
	steps := map[string]bool{}
	for _, r := range table {
		steps[r.Step] = true
	}
	for _, r := range reasons.All(reasons.Gate) {
		steps[For(GateClosed, r.Code, Args{"account": "A1"})] = true
	}
	for step := range steps {
		if strings.Contains(step, "strategy stop") || strings.Contains(step, "--keep-stops=false") {
			t.Errorf("this step can end protective stops or exits: %s", step)
		}
		if strings.Contains(step, separator) || strings.Count(step, "`")%2 != 0 {
			t.Errorf("this step is malformed: %s", step)
		}
		for _, page := range regexp.MustCompile(`docs/[\w/-]+\.md`).FindAllString(step, -1) {
			if _, err := os.Stat(root + page); err != nil {
				t.Error(err)
			}
		}
	}
}

// The source is read, so that a new function for the warnings of a status fails this test until it
// gives a step.
func TestEverySourceOfWarningsGivesAStep(t *testing.T) {
	isSource := regexp.MustCompile(`[wW]arnings$`).MatchString
	found := 0
	for _, f := range sources(t, "internal/node/*.go", "internal/node/hosting/*.go", "internal/ops/admin/*.go", "internal/ops/tokens/*.go") {
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Type.Results == nil || !isSource(fn.Name.Name) || slices.Contains(notOfAStatus, fn.Name.Name) {
				continue
			}
			found++
			formats, advises := false, false
			for n := range ast.Preorder(fn.Body) {
				formats = formats || strings.Count(stringOf(n), " ") > 2
				if id, ok := n.(*ast.Ident); ok && id.Name == "advice" {
					advises = true
				}
			}
			if formats && !advises {
				t.Errorf("%s.%s writes a warning without a step from this package", f.Name, fn.Name)
			}
		}
	}
	if found < 25 {
		t.Errorf("found only %d sources of warnings", found)
	}
}

// notOfAStatus lists the sources of warnings in the responses of other commands.
var notOfAStatus = []string{"gapWarnings", "limitWarnings"}
