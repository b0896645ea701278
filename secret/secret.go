// Package secret reads credentials from files or the environment and keeps them out of logs.
package secret

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/failshut/failshut/internal/textfile"
)

const (
	maxSize  = 64 << 10
	redacted = "[redacted]"
)

// Secret says where a credential is stored. It never holds the credential, so it is safe to print.
// In a config file it is written as file:PATH or env:NAME.
type Secret struct {
	File string // path of a file that holds the credential
	Env  string // name of an environment variable
}

// errReference does not quote the text, which may be a credential pasted by mistake.
var errReference = errors.New("not a secret reference, want file:PATH or env:NAME")

// looksLikeKey reports whether the name after "env:" is probably the credential itself, as when a
// shell has expanded env:$NAME. Errors and "config show" would print it.
func looksLikeKey(name string) bool {
	return len(name) >= 20 && !strings.Contains(name, "_") && strings.ContainsAny(name, "0123456789")
}

// UnmarshalText parses file:PATH or env:NAME. It rejects a NAME that looks like a credential: 20 or
// more characters with a digit and no underscore. Its error does not quote the text.
func (s *Secret) UnmarshalText(text []byte) error {
	switch kind, name, _ := strings.Cut(string(text), ":"); {
	case kind == "file" && name != "":
		*s = Secret{File: name}
	case kind == "env" && name != "" && !looksLikeKey(name):
		*s = Secret{Env: name}
	default:
		return errReference
	}
	return nil
}

// String returns file:PATH or env:NAME, or "" for the zero Secret.
func (s Secret) String() string {
	switch {
	case s.File != "":
		return "file:" + s.File
	case s.Env != "":
		return "env:" + s.Env
	}
	return ""
}

// MarshalText returns the same text as String.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Resolve makes a relative File relative to dir.
func (s *Secret) Resolve(dir string) {
	if s.File != "" && !filepath.IsAbs(s.File) {
		s.File = filepath.Join(dir, s.File)
	}
}

// Validate returns an error unless exactly one source is set. It does not read the credential.
func (s Secret) Validate() error {
	if (s.File == "") == (s.Env == "") {
		return errReference
	}
	return nil
}

// Read returns the credential without surrounding white space or a byte order mark.
// An empty credential is an error.
func (s Secret) Read() (Value, error) {
	if err := s.Validate(); err != nil {
		return Value{}, fmt.Errorf("read secret: %w", err)
	}
	if s.Env != "" {
		text := strings.TrimSpace(textfile.String(os.Getenv(s.Env)))
		if text == "" {
			return Value{}, fmt.Errorf("read secret: environment variable %s is not set or is empty", s.Env)
		}
		return New(text), nil
	}
	f, err := os.Open(s.File)
	if err != nil {
		return Value{}, fmt.Errorf("read secret: %w", err)
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	text := strings.TrimSpace(textfile.String(string(b)))
	switch {
	case err != nil:
		return Value{}, fmt.Errorf("read secret: %w", err)
	case len(b) > maxSize:
		return Value{}, fmt.Errorf("read secret: %s is larger than %d bytes", s.File, maxSize)
	case text == "":
		return Value{}, fmt.Errorf("read secret: %s is empty", s.File)
	}
	return New(text), nil
}

// Value is a credential. Packages fmt, log/slog and encoding/json print it as "[redacted]".
type Value struct {
	text func() string // a function, because fmt prints unexported fields without calling Format
}

// New returns a Value that holds text.
func New(text string) Value { return Value{func() string { return text }} }

// Reveal returns the credential, or "" for the zero Value.
func (v Value) Reveal() string {
	if v.text == nil {
		return ""
	}
	return v.text()
}

// Redact returns s with every occurrence of the credential replaced. Use it on text from a server,
// which may quote the request.
func (v Value) Redact(s string) string {
	if text := v.Reveal(); text != "" {
		return strings.ReplaceAll(s, text, redacted)
	}
	return s
}

// Format prints "[redacted]" for every verb.
func (Value) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, redacted) }

// MarshalText returns "[redacted]".
func (Value) MarshalText() ([]byte, error) { return []byte(redacted), nil }
