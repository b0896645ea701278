package archtest

import (
	"fmt"
	"go/ast"
	"strings"
)

// needExamples lists the packages in which every constructor must have an example.
var needExamples = map[string]bool{"mailbox": true, "actors": true, "actors/actorstest": true}

// Examples reports exported constructors in needExamples that have no example.
func Examples(m *Module) []Violation {
	var out []Violation
	for pkg := range needExamples {
		examples, types := map[string]bool{}, map[string]bool{}
		for _, f := range m.Packages[pkg] {
			for _, decl := range f.AST.Decls {
				switch d := decl.(type) {
				case *ast.FuncDecl:
					if f.Test && d.Recv == nil {
						examples[d.Name.Name] = true
					}
				case *ast.GenDecl:
					for _, spec := range d.Specs {
						if t, ok := spec.(*ast.TypeSpec); ok && !f.Test {
							types[t.Name.Name] = true
						}
					}
				}
			}
		}
		for _, f := range m.Packages[pkg] {
			if f.Test {
				continue
			}
			for _, decl := range f.AST.Decls {
				d, ok := decl.(*ast.FuncDecl)
				if !ok || !d.Name.IsExported() || !constructs(d, types) {
					continue
				}
				if want := exampleOf(d); !examples[want] {
					out = append(out, Violation{m.at(d), fmt.Sprintf("%s has no example, want func %s", d.Name.Name, want)})
				}
			}
		}
	}
	return out
}

// constructs reports whether d is a constructor: its name starts with New, or it is a plain
// function whose first result is a type of its own package.
func constructs(d *ast.FuncDecl, types map[string]bool) bool {
	if d.Recv != nil {
		return strings.HasPrefix(d.Name.Name, "New") && receiverExported(d)
	}
	if strings.HasPrefix(d.Name.Name, "New") {
		return true
	}
	if d.Type.Results == nil {
		return false
	}
	return types[typeName(d.Type.Results.List[0].Type)]
}

// exampleOf returns the name that d's example must have.
func exampleOf(d *ast.FuncDecl) string {
	if d.Recv == nil {
		return "Example" + d.Name.Name
	}
	return "Example" + typeName(d.Recv.List[0].Type) + "_" + d.Name.Name
}

// typeName returns the name of a type, ignoring pointers and type arguments.
func typeName(e ast.Expr) string {
	switch t := e.(type) {
	case *ast.Ident:
		return t.Name
	case *ast.StarExpr:
		return typeName(t.X)
	case *ast.IndexExpr:
		return typeName(t.X)
	case *ast.IndexListExpr:
		return typeName(t.X)
	}
	return ""
}
