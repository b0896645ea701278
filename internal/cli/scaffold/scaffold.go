// Package scaffold generates starter files: a Go module for a new strategy, a node file, and the
// files of a cluster. It never overwrites files.
package scaffold

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"
)

//go:embed strategy/*.tmpl
var templates embed.FS

// Module is the module path of Failshut.
const Module = "github.com/failshut/failshut"

// Strategy describes the module to generate.
type Strategy struct {
	Source

	Name  string // name of the strategy, module and directory; see CheckName
	GoMod string // Failshut's own go.mod, whose requirements are copied
	GoSum string

	Protoactor bool // the strategy is a protoactor-go actor
}

var names = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,39}$`)

// CheckName checks that name has 1 to 40 lower-case letters, digits, '-' or '_', and starts with a
// letter.
func CheckName(name string) error {
	if !names.MatchString(name) {
		return fmt.Errorf("the strategy NAME is %q, want 1 to 40 lower-case letters, digits, '-' and '_', starting with a letter", name)
	}
	return nil
}

// ErrTaken is returned when the target directory is not empty.
var ErrTaken = errors.New("directory is not empty")

// Write creates the module in dir and returns the file names. It returns ErrTaken if dir is not
// empty.
func Write(dir string, s Strategy) ([]string, error) {
	if err := CheckName(s.Name); err != nil {
		return nil, err
	}
	switch entries, err := os.ReadDir(dir); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case len(entries) > 0:
		return nil, fmt.Errorf("%w: %s contains %s", ErrTaken, dir, entries[0].Name())
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	files, err := s.files()
	if err != nil {
		return nil, err
	}
	var written []string
	for _, f := range files {
		if err := Create(filepath.Join(dir, f.name), f.text); err != nil {
			return written, err
		}
		written = append(written, f.name)
	}
	return written, nil
}

// Create writes a new file. If it exists, the error wraps fs.ErrExist.
func Create(name string, text []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

type file struct {
	name string
	text []byte
}

func (s Strategy) files() ([]file, error) {
	out := []file{{"go.mod", s.goMod()}, {"go.sum", s.goSum()}}
	all, err := template.ParseFS(templates, "strategy/*.tmpl")
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"main.go", "strategy.go", "strategy_test.go"} {
		var text bytes.Buffer
		source := name
		if s.Protoactor && name == "strategy.go" {
			source = "actor.go"
		}
		if err := all.ExecuteTemplate(&text, source+".tmpl", s); err != nil {
			return nil, err
		}
		out = append(out, file{name, text.Bytes()})
	}
	return out, nil
}

// goMod returns the new go.mod. It lists Failshut's requirements as indirect, so that resolving
// versions needs no network access.
func (s Strategy) goMod() []byte {
	var out bytes.Buffer
	version := s.Version
	if s.Replace != "" {
		version = localVersion
	}
	_, _ = fmt.Fprintf(&out, "module example.com/%s\n\ngo %s\n\n", s.Name, goOf(s.GoMod))
	if version != "" {
		_, _ = fmt.Fprintf(&out, "require %s %s\n\n", Module, version)
	}
	out.WriteString("require (\n")
	for _, r := range requires(s.GoMod) {
		comment := " // indirect"
		if s.Protoactor && strings.HasPrefix(r, "github.com/asynkron/protoactor-go ") {
			comment = ""
		}
		_, _ = fmt.Fprintf(&out, "\t%s%s\n", r, comment)
	}
	out.WriteString(")\n")
	if s.Replace != "" {
		_, _ = fmt.Fprintf(&out, "\nreplace %s => %q\n", Module, s.Replace)
	}
	return out.Bytes()
}

// goSum returns Failshut's go.sum, with the hashes of Failshut itself if they are known. Go hashes
// a go.mod file as a directory that holds only that file.
func (s Strategy) goSum() []byte {
	if s.Sum == "" {
		return []byte(s.GoSum)
	}
	mod := sha256.Sum256(fmt.Appendf(nil, "%x  go.mod\n", sha256.Sum256([]byte(s.GoMod))))
	return fmt.Appendf(nil, "%[1]s %[2]s %[3]s\n%[1]s %[2]s/go.mod h1:%[4]s\n%[5]s",
		Module, s.Version, s.Sum, base64.StdEncoding.EncodeToString(mod[:]), s.GoSum)
}

// goOf returns the Go version declared in a go.mod file.
func goOf(mod string) string {
	for line := range strings.Lines(mod) {
		if v, ok := strings.CutPrefix(line, "go "); ok {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// requires lists what a go.mod requires, each as "PATH VERSION".
func requires(mod string) []string {
	var out []string
	inside := false
	for line := range strings.Lines(mod) {
		text, _, _ := strings.Cut(line, "//")
		text = strings.TrimSpace(text)
		switch {
		case text == "require (":
			inside = true
		case text == ")":
			inside = false
		case inside && text != "":
			out = append(out, text)
		case strings.HasPrefix(text, "require "):
			out = append(out, strings.TrimSpace(strings.TrimPrefix(text, "require ")))
		}
	}
	return out
}
