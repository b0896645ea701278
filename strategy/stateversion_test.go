package strategy_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/strategy"
)

// cannotBeSaved is the version in stateVersions of a type that Saved rejects.
const cannotBeSaved = -1

// stateVersions has a row for each public struct of the package. Nodes store these versions, so a
// new value discards the state of every strategy that holds the type. A new field keeps the version
// if it has the tags `json:",omitzero" shape:"-"`.
var stateVersions = map[string]struct {
	version func() int
	want    int
}{
	"Address":        {versionOfStateWith[strategy.Address[int]], cannotBeSaved},
	"Average":        {versionOfStateWith[strategy.Average], 1715961374},
	"BarSeries":      {versionOfStateWith[strategy.BarSeries], cannotBeSaved},
	"Books":          {versionOfStateWith[strategy.Books], cannotBeSaved},
	"Bracket":        {versionOfStateWith[strategy.Bracket], 1654760147},
	"Capital":        {versionOfStateWith[strategy.Capital], cannotBeSaved},
	"Child":          {versionOfStateWith[strategy.Child[int]], cannotBeSaved},
	"Config":         {versionOfStateWith[strategy.Config], cannotBeSaved},
	"Context":        {versionOfStateWith[strategy.Context], cannotBeSaved},
	"Counter":        {versionOfStateWith[strategy.Counter], cannotBeSaved},
	"Decision":       {versionOfStateWith[strategy.Decision], 2079877507},
	"Def":            {versionOfStateWith[strategy.Def], cannotBeSaved},
	"Doubts":         {versionOfStateWith[strategy.Doubts], 1647484372},
	"Events":         {versionOfStateWith[strategy.Events], cannotBeSaved},
	"Execution":      {versionOfStateWith[strategy.Execution], 1562970779},
	"ExitTerms":      {versionOfStateWith[strategy.ExitTerms], 98841298},
	"Fill":           {versionOfStateWith[strategy.Fill], 517900566},
	"Funds":          {versionOfStateWith[strategy.Funds], cannotBeSaved},
	"Gate":           {versionOfStateWith[strategy.Gate], 1938018796},
	"Gauge":          {versionOfStateWith[strategy.Gauge], cannotBeSaved},
	"Histogram":      {versionOfStateWith[strategy.Histogram], cannotBeSaved},
	"Interest":       {versionOfStateWith[strategy.Interest], cannotBeSaved},
	"LongBars":       {versionOfStateWith[strategy.LongBars], 1050272390},
	"Message":        {versionOfStateWith[strategy.Message], cannotBeSaved},
	"Meter":          {versionOfStateWith[strategy.Meter], 518967741},
	"Meters":         {versionOfStateWith[strategy.Meters], cannotBeSaved},
	"Metrics":        {versionOfStateWith[strategy.Metrics], cannotBeSaved},
	"Needs":          {versionOfStateWith[strategy.Needs], cannotBeSaved},
	"OrderEvent":     {versionOfStateWith[strategy.OrderEvent], 674107248},
	"Ordered":        {versionOfStateWith[strategy.Ordered], 779836209},
	"Outcome":        {versionOfStateWith[strategy.Outcome], cannotBeSaved},
	"OutsideMessage": {versionOfStateWith[strategy.OutsideMessage], cannotBeSaved},
	"Pacing":         {versionOfStateWith[strategy.Pacing], cannotBeSaved},
	"Param":          {versionOfStateWith[strategy.Param], 494335430},
	"Per":            {versionOfStateWith[strategy.Per[int]], 187816890},
	"Policy":         {versionOfStateWith[strategy.Policy], 90803690},
	"Position":       {versionOfStateWith[strategy.Position], 9797402},
	"Recording":      {versionOfStateWith[strategy.Recording], 1143607167},
	"Restarts":       {versionOfStateWith[strategy.Restarts], 943445353},
	"Route":          {versionOfStateWith[strategy.Route], cannotBeSaved},
	"Routing":        {versionOfStateWith[strategy.Routing], cannotBeSaved},
	"Saved":          {versionOfStateWith[strategy.Saved[int]], 145377024},
	"Signal":         {versionOfStateWith[strategy.Signal], 1143292503},
	"Start":          {versionOfStateWith[strategy.Start], 1045587100},
	"State":          {versionOfStateWith[strategy.State], cannotBeSaved},
	"Step":           {versionOfStateWith[strategy.Step], cannotBeSaved},
	"Stop":           {versionOfStateWith[strategy.Stop], 1819287621},
	"TargetStatus":   {versionOfStateWith[strategy.TargetStatus], 1082221087},
	"Terms":          {versionOfStateWith[strategy.Terms], 1504824596},
	"Timer":          {versionOfStateWith[strategy.Timer], 546725045},
	"Trial":          {versionOfStateWith[strategy.Trial], cannotBeSaved},
	"Untold":         {versionOfStateWith[strategy.Untold], cannotBeSaved},
	"Working":        {versionOfStateWith[strategy.Working], 1670706860},
}

// versionOfStateWith returns the StateVersion of a state that holds a T. The field is a pointer,
// because the zero values of some types have no JSON encoding.
func versionOfStateWith[T any]() int {
	var saved strategy.Saved[struct{ Value *T }]
	if _, err := saved.Snapshot(); err != nil {
		return cannotBeSaved
	}
	return saved.StateVersion()
}

func TestPublicStructsKeepTheirStateVersion(t *testing.T) {
	for name, row := range stateVersions {
		if got := row.version(); got != row.want {
			t.Errorf("a state that holds %s has version %d, want %d", name, got, row.want)
		}
	}
}

func TestEachPublicStructHasAPinnedStateVersion(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no source files: %v", err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !spec.Name.IsExported() {
				continue
			}
			_, isStruct := spec.Type.(*ast.StructType)
			if _, pinned := stateVersions[spec.Name.Name]; isStruct && !pinned {
				t.Errorf("%s declares %s, which has no row in stateVersions", path, spec.Name.Name)
			}
		}
	}
}
