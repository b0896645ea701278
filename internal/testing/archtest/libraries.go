package archtest

import (
	"fmt"
	"strings"
)

// libraries lists the packages that programs use without the trading runtime.
var libraries = []string{"mailbox", "actors", "supervision", "resilience"}

// systemModule is the only third-party module that the libraries may need. It has no dependencies.
const systemModule = "golang.org/x/sys"

// Libraries reports the third-party imports that a library needs, directly or through other packages
// of this module, on any platform. Test files are exempt.
func Libraries(m *Module) []Violation {
	var out []Violation
	for _, library := range libraries {
		for _, f := range m.filesNeededBy(library, map[string]bool{}) {
			for imported := range f.Imports() {
				if !isStandard(imported) && !anyInside(imported, []string{ModulePath, systemModule}) {
					why := fmt.Sprintf("imports %s, but %s may need only %s", imported, library, systemModule)
					out = append(out, Violation{f.Name, why})
				}
			}
		}
	}
	return out
}

// filesNeededBy returns the source files of pkg and of the packages of this module that it needs,
// except for those of packages in seen.
func (m *Module) filesNeededBy(pkg string, seen map[string]bool) []File {
	if seen[pkg] {
		return nil
	}
	seen[pkg] = true
	var files []File
	for _, f := range m.Packages[pkg] {
		if f.Test {
			continue
		}
		files = append(files, f)
		for imported := range f.Imports() {
			if dir, ours := strings.CutPrefix(imported, ModulePath+"/"); ours {
				files = append(files, m.filesNeededBy(dir, seen)...)
			}
		}
	}
	return files
}

func isStandard(importPath string) bool {
	first, _, _ := strings.Cut(importPath, "/")
	return !strings.Contains(first, ".")
}
