// Package config reads and validates node, venue, limits and fault files. It accepts any
// unambiguous spelling of a value. Unknown, repeated, misplaced and missing keys are errors, and
// one run reports them all with their positions. A missing protective setting has no default, unless
// the file names a preset that derives it.
//
// TestConfigReference generates docs/reference/config.md from the field comments of Node, Exchange
// and the types they contain, so those comments refer to keys by their YAML names.
package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// ValidationError is an error or warning at a position in a configuration file. Line and Column
// start at 1, and Column counts runes.
type ValidationError struct {
	Line       int    `json:"line"`
	Column     int    `json:"column"`
	Key        string `json:"key"`
	Message    string `json:"message"`
	Suggestion string `json:"suggestion"`
	Excerpt    string `json:"excerpt"`
}

// Mistakes is a list of validation errors in file order.
type Mistakes []ValidationError

// maxPrinted is the number of errors that Text prints in full.
const maxPrinted = 100

// Error formats the first 100 errors with their source lines, followed by a count of the rest.
func (m Mistakes) Error() string { return m.Text("") }

// Text is like Error but prefixes each error with the file name.
func (m Mistakes) Text(file string) string {
	var b strings.Builder
	for i, x := range m {
		if i == maxPrinted {
			fmt.Fprintf(&b, "and %d more\n", len(m)-maxPrinted)
			if len(m) >= maxErrors {
				b.WriteString("too many errors: the rest of the file was not checked\n")
			}
			break
		}
		fmt.Fprintf(&b, "%s:%d:%d: %s", file, x.Line, x.Column, x.Message)
		if x.Suggestion != "" {
			fmt.Fprintf(&b, "; %s", x.Suggestion)
		}
		b.WriteByte('\n')
		if x.Excerpt != "" {
			b.WriteString(x.Excerpt)
			b.WriteByte('\n')
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func (m Mistakes) sort() {
	slices.SortStableFunc(m, func(a, b ValidationError) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
}

// credentialKey matches a key that usually names a credential, and the start of a scalar value.
var credentialKey = regexp.MustCompile(`(?i)(?:api_?key|key_?id|private_?key|secret(?:_?key)?|password)["']?\s*:\s*["']?([\w+/-]+:?)`)

// mayHoldCredential reports whether line gives such a key a value other than file:PATH or env:NAME.
// It covers misplaced keys and syntax errors, where the decoder cannot know the key's type.
func mayHoldCredential(line string) bool {
	return slices.ContainsFunc(credentialKey.FindAllStringSubmatch(line, -1), func(m []string) bool {
		return m[1] != "file:" && m[1] != "env:"
	})
}

// excerpt returns the source line with carets under the given position.
func excerpt(lines []string, at position) string {
	if at.line < 1 || at.line > len(lines) || len(lines[at.line-1]) > maxLineBytes || lines[at.line-1] == hiddenLine {
		return ""
	}
	if mayHoldCredential(lines[at.line-1]) {
		return ""
	}
	line := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, lines[at.line-1])
	number := fmt.Sprintf("%5d", at.line)
	width := at.width
	if rest := len([]rune(line)) - at.column + 1; width > rest {
		width = max(1, rest)
	}
	return fmt.Sprintf("%s | %s\n      | %s%s", number, line, strings.Repeat(" ", max(0, at.column-1)), strings.Repeat("^", width))
}
