package archtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// layers lists the module's package trees from the bottom up. A package may import only lower
// layers, and in its own tree as far as mayImportInTree allows. A directory that is not listed
// belongs to its nearest listed ancestor.
var layers = [][]string{
	{"internal/textfile"},
	{"market", "secret", "orders/fix/fixhook", "internal/papers", "internal/storage"},
	{"mailbox", "resilience", "internal/journal", "internal/util"},
	{"actors", "internal/storage/runlog", "internal/journal/tradelog", "internal/retry", "internal/backtest/performance"},
	{"supervision", "internal/wire"},
	// actors/remote is not below risk and cluster, which must not depend on it.
	{"feeds", "risk", "cluster", "actors/protoactor", "actors/remote", "internal/children"},
	{"orders", "feeds/history", "strategy/indicator", "internal/replay", "internal/backfill"},
	{"internal/pause", "internal/worker"},
	{"strategy", "venues"},
	{"internal/config", "internal/telemetry"},
	{"internal/node"},
	{"internal/ops", "internal/backtest"},
	{"bench"},
	{"internal/cli"},
	{"."},
	{"cmd", "examples", "test", "internal/testing"},
}

// exceptions lists the other allowed imports, by importing package.
var exceptions = map[string][]string{
	// Feeds share transports and the reader of recordings.
	"feeds/alpaca":  {"feeds/wsfeed"},
	"feeds/binance": {"feeds/wsfeed"},
	"feeds/glimpse": {"feeds/soup"},
	"feeds/judge":   {"feeds/capture"},

	"feeds/internal/pastbars": {"feeds/wsfeed"},

	// The drivers of the mailbox benchmark implement load.Driver.
	"bench":                       {"bench/load"},
	"bench/internal/library":      {"bench/load"},
	"bench/internal/protolibrary": {"bench/load"},

	"strategy/protosma": {"strategy/protostrategy"},

	// The hooks and the strategy are packages of their own, so that a node's test can run them.
	"examples/brokers":    {"examples/brokers/hooks"},
	"examples/protoactor": {"examples/protoactor/follower"},

	// The FIX acceptor and the test kits run the simulated exchange. The venue kit closes positions
	// as an operator does.
	"venues/fix":                 {"venues/sim"},
	"strategy/strategytest":      {"venues/sim"},
	"venues/venuetest":           {"venues/sim", "venues/sim/ledger", "internal/node/flatten"},
	"venues/alpaca/alpacatest":   {"venues/sim", "venues/venuetest"},
	"venues/binance/binancetest": {"venues/sim", "venues/venuetest"},
}

// Layers reports imports that break the layer order. Test files are exempt, because many tests run
// a whole node.
func Layers(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		if f.Test {
			return
		}
		if tree, _ := treeOf(pkg); tree == "" {
			out = append(out, Violation{f.Name, fmt.Sprintf("package %q has no layer; add it to archtest/layers.go", pkg)})
			return
		}
		for imported := range f.Imports() {
			if target, ours := strings.CutPrefix(imported, ModulePath); ours {
				if why := checkImport(pkg, cmp.Or(strings.TrimPrefix(target, "/"), ".")); why != "" {
					out = append(out, Violation{f.Name, why})
				}
			}
		}
	})
	return out
}

// checkImport returns the reason why pkg may not import to, or "" if it may.
func checkImport(pkg, to string) string {
	tree, layer := treeOf(pkg)
	toTree, toLayer := treeOf(to)
	switch {
	case slices.Contains(exceptions[pkg], to):
	case toTree == "":
		return fmt.Sprintf("imports %s, which has no layer", to)
	case tree == toTree && !mayImportInTree(pkg, to):
		return fmt.Sprintf("%s imports %s: a public package may import its parent, but not a sibling or a child", pkg, to)
	case tree != toTree && toLayer >= layer:
		return fmt.Sprintf("%s (layer %d) imports %s (layer %d), want a lower layer", pkg, layer, to, toLayer)
	}
	return ""
}

// mayImportInTree keeps public packages independent of their siblings and children, so that users
// compile only the adapters that they import.
func mayImportInTree(pkg, to string) bool {
	return inside(pkg, to) || slices.Contains(strings.Split(to, "/"), "internal")
}

// treeOf returns the nearest listed directory that contains dir, or "" if there is none, and its
// layer. The module root matches only itself.
func treeOf(dir string) (tree string, layer int) {
	for i, trees := range layers {
		for _, t := range trees {
			if anyInside(dir, []string{t}) && len(t) > len(tree) {
				tree, layer = t, i
			}
		}
	}
	return tree, layer
}
