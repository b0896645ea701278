// Command apicheck fails if a module's public Go API has changed incompatibly since any of the given
// commits, or if it differs from the committed list of exports.
//
// Usage:
//
//	apicheck DIR COMMIT...
//	apicheck -update DIR
//
// The second form rewrites the list of exports.
//
// It type-checks the source without function bodies, which is much faster than compiling each release.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 2 && args[0] == "-update" {
		return updateExports(args[1])
	}
	if len(args) < 2 || strings.HasPrefix(args[0], "-") {
		return errors.New("usage: apicheck DIR COMMIT..., or apicheck -update DIR")
	}
	current, err := load(args[0])
	if err != nil {
		return err
	}
	errs := []error{checkExports(args[0], current)}
	for _, commit := range args[1:] {
		errs = append(errs, compare(args[0], commit, current))
	}
	return errors.Join(errs...)
}

func compare(repository, commit string, current *apidiff.Module) error {
	dir, err := os.MkdirTemp("", "apicheck")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	extract := exec.Command("bash", "-o", "pipefail", "-c", `git -C "$0" archive "$1" | tar -x -C "$2"`, repository, commit, dir)
	if out, err := extract.CombinedOutput(); err != nil {
		return fmt.Errorf("extract commit %s; in a shallow clone, run git fetch --unshallow: %w\n%s", commit, err, out)
	}
	release, err := load(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", commit, err)
	}
	var changes strings.Builder
	if err := apidiff.ModuleChanges(release, current).TextIncompatible(&changes, false); err != nil {
		return err
	}
	if changes.Len() > 0 {
		return fmt.Errorf("incompatible changes since %s:\n%s", commit, &changes)
	}
	fmt.Printf("apicheck: %d packages are compatible with %s\n", len(release.Packages), commit)
	return nil
}

// load returns the public packages of the module in dir.
func load(dir string) (*apidiff.Module, error) {
	roots, err := packages.Load(&packages.Config{
		// With NeedDeps, the dependencies too are read from source instead of being compiled.
		Mode: packages.NeedName | packages.NeedModule | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax | packages.NeedTypes,
		Dir:  dir, Env: append(os.Environ(), "CGO_ENABLED=0"), ParseFile: parseDeclarations,
	}, "./...")
	if err != nil {
		return nil, err
	}
	var errs []error
	packages.Visit(roots, nil, func(p *packages.Package) {
		// Without function bodies, imports are unused, which is a soft error.
		hard := slices.ContainsFunc(p.TypeErrors, func(e types.Error) bool { return !e.Soft })
		if hard || len(p.Errors) > len(p.TypeErrors) {
			errs = append(errs, fmt.Errorf("load %s: %v", p.PkgPath, p.Errors))
		}
	})
	module := &apidiff.Module{}
	for _, p := range roots {
		if p.Module != nil && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			module.Path, module.Packages = p.Module.Path, append(module.Packages, p.Types)
		}
	}
	if len(module.Packages) == 0 {
		errs = append(errs, fmt.Errorf("%s has no public packages", dir))
	}
	return module, errors.Join(errs...)
}

// parseDeclarations parses a file and replaces the body of each function with an endless loop.
func parseDeclarations(files *token.FileSet, name string, src []byte) (*ast.File, error) {
	file, err := parser.ParseFile(files, name, src, parser.SkipObjectResolution)
	if err != nil {
		return file, err
	}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			f.Body.List = []ast.Stmt{&ast.ForStmt{For: f.Body.Lbrace, Body: &ast.BlockStmt{Lbrace: f.Body.Lbrace, Rbrace: f.Body.Rbrace}}}
		}
	}
	return file, nil
}
