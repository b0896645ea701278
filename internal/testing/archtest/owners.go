package archtest

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
)

// owners lists the packages that may import each large third-party dependency, including in tests.
var owners = []struct {
	prefix string
	pkgs   []string
	why    string
}{
	{"github.com/asynkron/protoactor-go", []string{
		"actors/protoactor", "actors/remote", "strategy/protochild",
		"strategy/protostrategy", "strategy/protosma", "internal/wire/remoting", "internal/wire/strategypid",
		"examples/protoactor", "internal/testing/simulator/twin", "bench/internal/protolibrary",
	}, "only the bridges and their benchmark need protoactor"},
	{"google.golang.org/grpc", []string{"actors/remote", "internal/wire/remoting", "internal/wire/strategypid", "examples/protoactor"}, "only protoactor's remoting protocol needs gRPC"},
	{"github.com/hashicorp/raft", []string{"cluster"}, "package cluster wraps Raft"},
	{"github.com/quickfixgo", []string{"orders/fix", "venues/fix", "internal/wire/fix44/fix44test", "bench/internal/tickrig"}, "FIX stays behind Gateway and Port"},
	{"github.com/prometheus/client_golang", []string{"internal/telemetry"}, "the core is observed through hooks"},
	{"go.opentelemetry.io", []string{"internal/telemetry"}, "the core is observed through hooks"},
	{"github.com/spf13/cobra", []string{"internal/cli"}, "only the commands parse arguments"},
	// A fuzz test in internal/ops/slo checks that the generated rules are valid YAML.
	{"github.com/goccy/go-yaml", []string{"internal/config", "internal/testing/scenario", "internal/ops/slo"}, "configuration is read in one place"},
	{"github.com/gopacket/gopacket", []string{"feeds/capture"}, "captures are opened in one place"},
	{"github.com/klauspost/compress", []string{"feeds/capture", "feeds/history", "internal/storage/runlog"}, "only the file formats compress"},
	{"github.com/parquet-go", []string{"feeds/history"}, "history files are opened in one place"},
}

// bridges maps each package that exists to connect to a dependency to the import path whose types
// it may expose.
var bridges = map[string]string{
	"actors/protoactor":      "github.com/asynkron/protoactor-go/actor",
	"strategy/protochild":    "github.com/asynkron/protoactor-go/actor",
	"strategy/protostrategy": "github.com/asynkron/protoactor-go/actor",
	"strategy/protosma":      "github.com/asynkron/protoactor-go/actor",

	// These build commands for internal/cli, whose own API stays free of cobra.
	"internal/cli/benchcmd": "github.com/spf13/cobra",
	"internal/cli/command":  "github.com/spf13/cobra",
	"internal/cli/operate":  "github.com/spf13/cobra",
	"internal/cli/research": "github.com/spf13/cobra",
	"internal/cli/serve":    "github.com/spf13/cobra",
}

// standardOnly lists the packages that may import only the standard library.
var standardOnly = []string{"market", "mailbox", "resilience"}

// readsText reports whether an import is that of the text decoder by the only such package that reads
// users' files.
func readsText(pkg, imported string) bool {
	return pkg == "market/calendar" && strings.HasSuffix(imported, "/internal/textfile")
}

// Owners reports imports that owners or standardOnly forbids.
func Owners(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		for imported := range f.Imports() {
			for _, o := range owners {
				if (imported == o.prefix || strings.HasPrefix(imported, o.prefix+"/") || strings.HasPrefix(imported, o.prefix+"-")) && !anyInside(pkg, o.pkgs) {
					out = append(out, Violation{f.Name, fmt.Sprintf("imports %s, want it only in %v: %s", imported, o.pkgs, o.why)})
				}
			}
			if !f.Test && anyInside(pkg, standardOnly) && !isStandard(imported) && !readsText(pkg, imported) {
				out = append(out, Violation{f.Name, fmt.Sprintf("imports %s, want the standard library only", imported)})
			}
		}
	})
	return out
}

func anyInside(pkg string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(d string) bool { return pkg == d || d != "." && inside(pkg, d) })
}

// Signatures reports exported declarations that expose a type of a dependency listed in owners.
func Signatures(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		if f.Test {
			return
		}
		heavy := map[string]string{}
		for imported, name := range f.Imports() {
			for _, o := range owners {
				if strings.HasPrefix(imported, o.prefix) && imported != bridges[pkg] {
					heavy[name] = imported
				}
			}
		}
		if len(heavy) == 0 {
			return
		}
		for _, decl := range f.AST.Decls {
			for _, n := range exportedTypes(decl) {
				ast.Inspect(n, func(n ast.Node) bool {
					sel, ok := n.(*ast.SelectorExpr)
					if !ok {
						return true
					}
					if x, ok := sel.X.(*ast.Ident); ok && heavy[x.Name] != "" {
						out = append(out, Violation{m.at(sel), fmt.Sprintf("%s.%s appears in an exported signature, which must not expose %s", x.Name, sel.Sel.Name, heavy[x.Name])})
					}
					return true
				})
			}
		}
	})
	return out
}

// exportedTypes returns the type expressions in decl that other packages can see.
func exportedTypes(decl ast.Decl) []ast.Node {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Name.IsExported() && receiverExported(d) {
			return []ast.Node{d.Type}
		}
	case *ast.GenDecl:
		var out []ast.Node
		for _, spec := range d.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				if s.Name.IsExported() {
					out = append(out, visible(s.Type)...)
				}
			case *ast.ValueSpec:
				if s.Type != nil && s.Names[0].IsExported() {
					out = append(out, s.Type)
				}
			}
		}
		return out
	}
	return nil
}

func receiverExported(d *ast.FuncDecl) bool {
	if d.Recv == nil {
		return true
	}
	t := d.Recv.List[0].Type
	for {
		switch x := t.(type) {
		case *ast.StarExpr:
			t = x.X
		case *ast.IndexExpr:
			t = x.X
		case *ast.Ident:
			return x.IsExported()
		default:
			return false
		}
	}
}

// visible returns t or, for a struct, the types of its exported and embedded fields.
func visible(t ast.Expr) []ast.Node {
	s, ok := t.(*ast.StructType)
	if !ok {
		return []ast.Node{t}
	}
	var out []ast.Node
	for _, field := range s.Fields.List {
		if len(field.Names) == 0 || field.Names[0].IsExported() {
			out = append(out, field.Type)
		}
	}
	return out
}
