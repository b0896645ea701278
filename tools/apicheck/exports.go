package main

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// exportsFile is the list of exports, relative to the module's root.
const exportsFile = "tools/apicheck/exports.txt"

const exportsHeader = "# Every exported Go name. A released name is permanent. `make exports` writes this file.\n"

func updateExports(dir string) error {
	module, err := load(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, exportsFile), []byte(exportsText(module)), 0o666)
}

// checkExports returns an error that lists the differences if the committed list is stale.
func checkExports(dir string, module *apidiff.Module) error {
	committed, err := os.ReadFile(filepath.Join(dir, exportsFile))
	if err != nil {
		return fmt.Errorf("%w; run `make exports`", err)
	}
	current := exportsText(module)
	if string(committed) == current {
		fmt.Printf("apicheck: %s is current\n", exportsFile)
		return nil
	}
	changes := linesOnlyIn(current, string(committed), "+ ") + linesOnlyIn(string(committed), current, "- ")
	return fmt.Errorf("%s is stale:\n%sif users need these changes, run `make exports` and commit the file",
		exportsFile, changes)
}

// linesOnlyIn returns the lines of text that other lacks, each after the prefix.
func linesOnlyIn(text, other, prefix string) string {
	known := slices.Sorted(strings.Lines(other))
	var out strings.Builder
	for line := range strings.Lines(text) {
		if _, found := slices.BinarySearch(known, line); !found {
			out.WriteString(prefix + line)
		}
	}
	return out.String()
}

// exportsText returns the content of exportsFile. Each line has a name and its kind, such as
// "strategy.Context.Target method".
func exportsText(module *apidiff.Module) string {
	var lines []string
	for _, pkg := range module.Packages {
		if pkg.Name() == "main" {
			continue
		}
		prefix, below := strings.CutPrefix(pkg.Path(), module.Path+"/")
		if !below {
			prefix = pkg.Name()
		}
		for _, name := range pkg.Scope().Names() {
			object := pkg.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			lines = append(lines, prefix+"."+name+" "+kindOf(object)+"\n")
			if typeName, ok := object.(*types.TypeName); ok && !isAliasOfListed(typeName, module) {
				for _, member := range membersOf(typeName.Type()) {
					lines = append(lines, prefix+"."+name+"."+member+"\n")
				}
			}
		}
	}
	slices.Sort(lines)
	return exportsHeader + strings.Join(lines, "")
}

func kindOf(object types.Object) string {
	switch object.(type) {
	case *types.Const:
		return "const"
	case *types.Var:
		return "var"
	case *types.Func:
		return "func"
	default:
		return "type"
	}
}

// isAliasOfListed reports whether name is an alias of a type whose members are listed under its own
// name. An alias of an internal type is not: it makes that type's members public.
func isAliasOfListed(name *types.TypeName, module *apidiff.Module) bool {
	target, ok := types.Unalias(name.Type()).(*types.Named)
	return ok && name.IsAlias() && target.Obj().Exported() && slices.Contains(module.Packages, target.Obj().Pkg())
}

// membersOf returns the exported fields and methods of t with their kinds, including promoted ones.
func membersOf(t types.Type) []string {
	var members []string
	for _, name := range fieldNames(t, map[types.Type]bool{}) {
		// The lookup fails for an unexported or ambiguous name, and finds a method that hides the field.
		object, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		if _, ok := object.(*types.Var); ok {
			members = append(members, name+" field")
		}
	}
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(t).Methods() {
		if method.Obj().Exported() {
			members = append(members, method.Obj().Name()+" method")
		}
	}
	slices.Sort(members)
	return slices.Compact(members)
}

// fieldNames returns the names of the fields of t and of the structs that it embeds.
func fieldNames(t types.Type, seen map[types.Type]bool) []string {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	fields, ok := t.Underlying().(*types.Struct)
	if !ok || seen[fields] {
		return nil
	}
	seen[fields] = true
	var names []string
	for field := range fields.Fields() {
		names = append(names, field.Name())
		if field.Embedded() {
			names = append(names, fieldNames(field.Type(), seen)...)
		}
	}
	return names
}
