package history

import (
	"bytes"
	"io"
	"slices"

	"golang.org/x/text/encoding/htmlindex"

	"github.com/failshut/failshut/internal/textfile"
)

var errUndecodable = ambiguity("has bytes that are not valid text; " +
	"set --encoding to the file's code page, such as windows-1252, or save the file as UTF-8")

// textOf returns r as UTF-8. o must be valid.
func (o Options) textOf(r io.Reader) io.Reader {
	enc, err := htmlindex.Get(o.Encoding)
	if err != nil { // the name is empty
		enc = textfile.UTF8
	}
	return textfile.NewReader(r, enc)
}

// checkDecoded returns an error for the first undecodable cell.
func checkDecoded[T ~string | ~[]byte](cells ...T) error {
	if n := slices.IndexFunc(cells, func(cell T) bool { return textfile.Undecodable(string(cell)) }); n >= 0 {
		return ambiguousf("%s %v", quote(cells[n]), errUndecodable)
	}
	return nil
}

// blameEncoding returns the first undecodable line in the head of a file, and an error for it. That is the
// likely cause of err, which it returns with its line if there is none.
func blameEncoding(head []byte, line int64, err error) (int64, error) {
	eol := lineEnd(head)
	lines := bytes.Split(head[:bytes.LastIndexByte(head, eol)+1], []byte{eol})
	for n, text := range lines[:min(len(lines), headRows)] {
		if undecodable := checkDecoded(text); undecodable != nil {
			return int64(n + 1), undecodable
		}
	}
	return line, err
}
