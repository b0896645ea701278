// Package textfile turns the bytes of a user's file into text.
package textfile

import (
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 is the default encoding. Unlike unicode.UTF8, it leaves invalid bytes as they are, so that the
// signature of a binary format survives.
var UTF8 = encoding.Nop

// NewReader returns the text of r as UTF-8, without a byte order mark. Such a mark overrides enc.
func NewReader(r io.Reader, enc encoding.Encoding) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(enc.NewDecoder()))
}

// String is like NewReader, for content in memory and the default encoding.
func String(content string) string {
	text, _ := io.ReadAll(NewReader(strings.NewReader(content), UTF8)) // neither the reader nor the decoder fails
	return string(text)
}

// Undecodable reports whether text from this package has bytes that its encoding does not allow.
func Undecodable(text string) bool { return strings.ContainsRune(text, utf8.RuneError) }
