package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
)

const maxLine = 1 << 20 // in bytes

var (
	errLongLine  = errors.New("the line is longer than 1 MiB")
	errOpenQuote = errors.New("a quoted cell has no closing quote")
)

// scanner splits delimited text into rows of cells, as RFC 4180 describes, without allocating.
// Unlike encoding/csv it also takes lines that end in CR, and runs of spaces as the separator.
type scanner struct {
	r          io.Reader
	sep, eol   byte
	buf        []byte
	start, end int   // the unread part of buf
	err        error // from the last read
	lines      int64 // lines consumed
	row        int64 // the line on which the last row starts
	cells      [][]byte
	unquoted   []byte
}

func newScanner(r io.Reader, sep, eol byte, size int) *scanner {
	return &scanner{r: r, sep: sep, eol: eol, buf: make([]byte, size)}
}

func (s *scanner) position() int64 { return s.row }

// next returns the cells of the next row, without surrounding spaces. They are valid until the next
// call.
func (s *scanner) next() ([][]byte, error) {
	s.row = s.lines + 1
	for from, spanned := 0, int64(1); ; {
		unread := s.buf[s.start:s.end]
		n := bytes.IndexByte(unread[from:], s.eol)
		switch {
		case n >= 0:
			n += from
		case s.err == nil:
			from = len(unread)
			if err := s.fill(); err != nil && spanned > 1 {
				return nil, errOpenQuote
			} else if err != nil {
				return nil, err
			}
			continue
		case len(unread) == 0 || !errors.Is(s.err, io.EOF):
			return nil, s.err
		default:
			n = len(unread)
		}
		if s.split(unread[:n]) {
			s.start = min(s.start+n+1, s.end)
			s.lines += spanned
			return s.cells, nil
		}
		const maxSpan = 100 // lines of one quoted cell
		if n == len(unread) || spanned == maxSpan {
			return nil, errOpenQuote
		}
		from, spanned = n+1, spanned+1
	}
}

// skipLine consumes a row that is one line of size bytes, and returns its position.
func (s *scanner) skipLine(size int) int64 {
	s.start, s.lines = s.start+size, s.lines+1
	s.row = s.lines
	return s.row
}

// fill reads more input, and grows the buffer if one line fills it.
func (s *scanner) fill() error {
	s.end = copy(s.buf, s.buf[s.start:s.end])
	s.start = 0
	if s.end == len(s.buf) {
		if s.end >= maxLine {
			return errLongLine
		}
		s.buf = append(s.buf, make([]byte, len(s.buf))...)
	}
	var n int
	n, s.err = s.r.Read(s.buf[s.end:])
	s.end += n
	return nil
}

// split sets s.cells. It returns false if the line ends inside a quoted cell.
func (s *scanner) split(line []byte) bool {
	if len(line) > 0 && line[0] == 0xef { // concatenated files have a byte order mark on any line
		line = bytes.TrimPrefix(line, []byte("\ufeff"))
	}
	if s.sep == ' ' || bytes.IndexByte(line, '"') >= 0 {
		return s.splitQuoted(line)
	}
	// Cells are short, so one pass over words is faster than a search per cell.
	const ones, low = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
	cells, from, at := s.cells[:0], 0, 0
	for ; at+8 <= len(line); at += 8 {
		w := binary.LittleEndian.Uint64(line[at:]) ^ ones*uint64(s.sep)
		for zeros := ^(w&low + low | w | low); zeros != 0; zeros &= zeros - 1 { // the top bit of each zero byte
			n := at + bits.TrailingZeros64(zeros)/8
			cells, from = append(cells, trim(line[from:n])), n+1
		}
	}
	for ; at < len(line); at++ {
		if line[at] == s.sep {
			cells, from = append(cells, trim(line[from:at])), at+1
		}
	}
	s.cells = append(cells, trim(line[from:]))
	return true
}

func (s *scanner) splitQuoted(line []byte) bool {
	s.cells, s.unquoted = s.cells[:0], s.unquoted[:0]
	if s.sep == ' ' {
		line = trim(line)
	}
	for more := true; more; {
		line = bytes.TrimLeft(line, " ")
		if bytes.HasPrefix(line, []byte(`="`)) { // how exports keep a spreadsheet from converting a cell
			line = line[1:]
		}
		from := len(s.unquoted)
		for quoted := 0; len(line) > 0 && line[0] == '"'; quoted++ {
			n := bytes.IndexByte(line[1:], '"')
			if n < 0 {
				return false
			}
			if quoted > 0 {
				s.unquoted = append(s.unquoted, '"')
			}
			s.unquoted, line = append(s.unquoted, line[1:1+n]...), line[n+2:]
		}
		var rest []byte
		rest, line, more = bytes.Cut(line, []byte{s.sep})
		s.unquoted = append(s.unquoted, rest...)
		s.cells = append(s.cells, trim(s.unquoted[from:]))
	}
	return true
}

// trim removes ASCII spaces and control characters from both ends of b.
func trim(b []byte) []byte {
	for len(b) > 0 && b[len(b)-1] <= ' ' {
		b = b[:len(b)-1]
	}
	for len(b) > 0 && b[0] <= ' ' {
		b = b[1:]
	}
	return b
}
