package history

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// plainBars reads the usual row of a text file of bars in one pass: it has no quotes, and prices
// and volume are digits with an optional fraction. Any other row is left to the general parser,
// which alone reports errors.
type plainBars struct {
	text    *scanner
	columns []plainColumn
	cells   [][]byte        // only those that are read as text
	values  [numRoles]int64 // in units of 1e-9; 0 for a role without a column
	rounded int             // how many of the row's numberCells were rounded
	mark    byte            // the decimal mark
}

type plainColumn struct {
	role role
	form cellForm
	end  byte // the separator, or the end of the line
	more bool // this column and the next both hold numbers
}

type cellForm uint8

const (
	textCell   cellForm = iota
	numberCell          // a note is made if it is rounded
	actionCell          // a number that is rounded silently
	timeCell            // the row's only time, which needs no zone rules
)

func (f cellForm) isNumber() bool { return f == numberCell || f == actionCell }

// usePlainBars sets t.plain if the layout allows it.
func (t *tableSource) usePlainBars() {
	text, isText := t.table.(textTable)
	g, o := &t.groups[0], &t.pass.file.options
	switch {
	case !isText || text.sep == ' ' || text.sep == t.mark || text.eol != '\n' || o.general,
		t.kind != Bars || len(t.groups) > 1 || g.symbol != "" || slices.Min(g.columns[colOpen:colClose+1]) < 0,
		slices.Max(g.columns[:]) >= t.width || t.width > len(t.header) || isValue([]byte(t.header[g.columns[colClose]])),
		t.exponent != 0 || g.turnover != 0 || g.has(colMultiplier) || o.Adjusted && g.has(colAdjusted):
		return
	}
	p := &plainBars{text: text.scanner, mark: t.mark, cells: make([][]byte, t.width)}
	p.columns = slices.Repeat([]plainColumn{{role: numRoles, end: text.sep}}, t.width)
	p.columns[t.width-1].end = '\n'
	for r := range numRoles {
		if !g.has(r) || r == colDate {
			continue
		}
		c := &p.columns[g.columns[r]]
		if c.role != numRoles { // one column has two roles
			return
		}
		switch c.role = r; {
		case r >= colOpen && r <= colClose || r == colVolume:
			c.form = numberCell
		case r >= colDividend && r <= colAdjusted:
			c.form = actionCell
		case r == colTime && !g.has(colClock) && !g.has(colEnd) && !g.has(colReceived) && t.local.location == nil:
			c.form = timeCell
		}
	}
	for i, next := range p.columns[1:] {
		p.columns[i].more = p.columns[i].form.isNumber() && next.form.isNumber()
	}
	t.plain = p
}

// nextPlain reads the next row into r, which is zero or holds an earlier row of the file. If it
// returns false, the row is still unread.
func (t *tableSource) nextPlain(r *record) bool {
	p, g := t.plain, &t.groups[0]
	line := p.text.buf[p.text.start:p.text.end]
	if len(line) == 0 || !isDigit(line[0]) && (g.columns[colSymbol] != 0 || !isLetter(line[0])) {
		return false
	}
	at, timed := 0, false
	p.rounded = 0
	for i := 0; i < len(p.columns); i++ {
		c := &p.columns[i]
		switch c.form {
		case numberCell, actionCell:
			at, i = p.readNumbers(line, at, i)
			c = &p.columns[i]
		case timeCell:
			wall, width, zoned := t.plainStamp(line[at:])
			if timed = width > 0 && zoned == t.zoned && at+width < len(line) && line[at+width] == c.end; timed {
				p.values[colTime], at = wall, at+width
				break
			}
			fallthrough
		case textCell:
			from := at
			for at < len(line) && line[at] != p.text.sep && line[at] != '\n' && line[at] != '"' {
				at++
			}
			p.cells[i] = trim(line[from:at])
		}
		if at >= len(line) {
			return false
		}
		if line[at] != c.end {
			if at++; c.end != '\n' || line[at-1] != '\r' || at == len(line) || line[at] != '\n' {
				return false
			}
		}
		at++
	}
	v := &p.values
	if v[colClose] < v[colLow] || v[colSplit] != 0 && v[colSplit] != 1e9 || !isDigit(line[0]) && isFooterLabel(p.cells[0]) {
		return false
	}
	r.stamp, r.key, r.offset, r.length, r.symbol, r.blank = v[colTime], v[colTime], 0, 0, 0, false
	if g.has(colSymbol) && t.pass.setSymbol(r, p.cells[g.columns[colSymbol]]) != nil {
		return false
	}
	if !timed {
		t.cells, t.err = p.cells, nil
		if t.decodeTimes(g, r); t.err != nil {
			return false
		}
	}
	r.line = p.text.skipLine(at)
	r.Open, r.High, r.Low, r.Close = market.Price(v[colOpen]), market.Price(v[colHigh]), market.Price(v[colLow]), market.Price(v[colClose])
	r.volume, r.actions = widen(v[colVolume]), rowActions{dividend: market.Price(v[colDividend]), adjusted: market.Price(v[colAdjusted])}
	for range p.rounded {
		t.note(noteRounded)
	}
	return true
}

// readNumbers parses the number at b[from:] as that of the given column, and then those of the number
// columns that follow it. Each has up to nine digits and an optional fraction. It returns the index
// after the last number that it has read, and that number's column. The index is len(b) if a cell has
// another form.
//
// One loop without calls reads them all, because a call for each would cost as much as its digits.
func (p *plainBars) readNumbers(b []byte, from, column int) (end, last int) {
	at := uint(from) // unsigned, so that indexing needs no second check
	for {
		var v int64
		first := at
		for ; at < uint(len(b)) && isDigit(b[at]); at++ {
			v = v*10 + int64(b[at]-'0')
		}
		if digits := at - first; digits == 0 || digits > 9 || at >= uint(len(b)) {
			return len(b), column
		}
		c := &p.columns[column]
		if b[at] == p.mark {
			at++
			first = at
			for limit := min(at+9, uint(len(b))); at < limit && isDigit(b[at]); at++ {
				v = v*10 + int64(b[at]-'0')
			}
			places := at - first
			if places >= 9 {
				p.values[c.role] = v
				return p.roundRest(b, int(at), c), column
			}
			v *= powersOfTen[9-places]
		} else {
			v *= 1e9
		}
		p.values[c.role] = v
		if !c.more || at >= uint(len(b)) || b[at] != c.end {
			return int(at), column
		}
		at++
		column++
	}
}

// roundRest rounds the value of c by the digits after its ninth decimal place, which are at b[from:].
// It returns the index after them.
func (p *plainBars) roundRest(b []byte, from int, c *plainColumn) (end int) {
	if from < len(b) && b[from] >= '5' && b[from] <= '9' {
		p.values[c.role]++
	}
	const maxPlaces = 30
	inexact := false
	for end = from; end < min(from+maxPlaces-9, len(b)) && isDigit(b[end]); end++ {
		inexact = inexact || b[end] != '0'
	}
	if inexact && c.form == numberCell {
		p.rounded++
	}
	return end
}
