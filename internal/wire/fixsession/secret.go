package fixsession

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/secret"
)

// Secret is a reference to a secret, as file:PATH or env:NAME, or is empty.
type Secret string

// Check returns an error if s is neither empty nor a reference. The error does not quote s, which
// may be the secret itself.
func (s Secret) Check() error {
	if kind, name, _ := strings.Cut(string(s), ":"); s != "" && (name == "" || kind != "file" && kind != "env") {
		return errors.New("not a secret reference, want file:PATH or env:NAME")
	}
	return nil
}

func (s Secret) read(dir string) (string, error) {
	if err := s.Check(); err != nil || s == "" {
		return "", err
	}
	kind, name, _ := strings.Cut(string(s), ":")
	source := secret.Secret{Env: name}
	if kind == "file" {
		source = secret.Secret{File: inDir(dir, name)}
	}
	value, err := source.Read()
	return value.Reveal(), err
}

// ReadLine returns a secret that can be the value of a field, or "" if s is empty. A file is
// relative to dir.
func (s Secret) ReadLine(dir string) (string, error) {
	value, err := s.read(dir)
	if err == nil && s != "" && !fix44.Printable(value) {
		return "", fmt.Errorf("%s is not one line of text", s)
	}
	return value, err
}

func inDir(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}
