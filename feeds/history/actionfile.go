package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// actionFile is a file of splits and dividends.
type actionFile struct {
	name    string
	symbol  market.Symbol      // in its name, if it has no symbol column; may be empty
	unnamed bool               // it has no symbol column, and symbol is only a guess
	factors bool               // it is one of Lean's factor files
	closes  map[uint32]float64 // the reference prices of a factor file, by line
	prior   float64            // the score that its header gives to dividends that are adjusted for splits
	actions []listedAction     // if it is unnamed
}

// Limits of ReadActions.
const (
	maxActionFile  = 256 << 20 // bytes of one file, decompressed
	maxActionLines = 2_000_000 // of all files
	keepFewer      = "keep only the symbols and years that you test"
)

// ReadActions reads delimited text files of splits and dividends for [Options.Actions]. A file has
// an ex-date, and a dividend, a split or both; or a type and a value; or it is one of Lean's factor
// files. Without a symbol column, it belongs to the symbol in its name, or else to the only symbol of
// the prices. The files can have two million lines in all, and 256 MiB each. Of o, only DateOrder,
// Decimal, Encoding and Symbol apply. Errors about a file are of type [*Error].
func ReadActions(ctx context.Context, files []string, o Options) (*ActionList, error) {
	list := &ActionList{bySymbol: map[market.Symbol][]listedAction{}}
	for _, path := range files {
		inputs, err := inputsOf(path)
		if err != nil {
			return nil, &Error{File: path, Err: err}
		}
		for _, in := range inputs {
			if line, err := list.read(ctx, in, o); err != nil {
				return nil, (&file{input: in, unit: "line"}).errorAt(line, err)
			}
		}
	}
	for _, actions := range list.bySymbol {
		sortByDate(actions)
	}
	return list, nil
}

// read adds the actions of a file. On error it also returns the line at fault, or 0.
func (l *ActionList) read(ctx context.Context, in input, o Options) (line int64, err error) {
	head, err := l.measure(ctx, in, o)
	if err != nil {
		return 0, err
	}
	t, err := findActionTable(head)
	if err != nil {
		return blameEncoding(head, 1, err)
	}
	if err := checkDecoded(t.header...); err != nil {
		return t.text.skip, err
	}
	t.input = in
	t.options = o
	f := &actionFile{name: in.name}
	if t.factors {
		line, err = l.readFactors(ctx, f, t, o)
	} else {
		line, err = l.readTable(ctx, f, t, o)
	}
	if f.unnamed {
		l.unnamed = append(l.unnamed, f)
	}
	return line, err
}

// measure checks the limits before anything is parsed, and returns the start of the file.
func (l *ActionList) measure(ctx context.Context, in input, o Options) (head []byte, err error) {
	s, err := in.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }() // read-only
	text, buf, eol := o.textOf(s), make([]byte, headSize), []byte{0}
	for size := 0; ; {
		n, err := io.ReadFull(text, buf)
		if size == 0 {
			head, eol[0] = bytes.Clone(buf[:n]), lineEnd(buf[:n])
		}
		size += n
		l.lines += bytes.Count(buf[:n], eol)
		switch {
		case size > maxActionFile:
			return nil, fmt.Errorf("the file is larger than %d MiB; %s", maxActionFile>>20, keepFewer)
		case l.lines > maxActionLines:
			return nil, fmt.Errorf("--actions has more than %d lines; %s", maxActionLines, keepFewer)
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return head, nil
		case err != nil:
			return nil, err
		}
	}
}

var actionWord = regexp.MustCompile(`(?i)(^|[^a-z])((cash|corporate|stock)?(div(idend)?s?|splits?|actions?|events?)|corporate|and)([^a-z]|$)`)

// nameSymbol takes the symbol from the file's name. Only a word in upper case is sure to be one.
func (f *actionFile) nameSymbol(path string, o Options) {
	name := stem(path)
	for actionWord.MatchString(name) {
		name = actionWord.ReplaceAllString(name, "$1$6")
	}
	word := market.Symbol(symbolIn("csv", name))
	f.symbol, f.unnamed = upper(word), word == "" || word != upper(word) || o.Symbol != ""
}

// actionColumns holds the index of each column of a file of actions, or -1.
type actionColumns struct{ date, symbol, dividend, ratio, from, to, kind, value int }

func matchActionColumns(header [][]byte) (c actionColumns) {
	names := make([]string, len(header))
	for i, cell := range header {
		names[i] = normalize(string(cell))
	}
	find := func(lists ...[]string) int {
		for _, name := range slices.Concat(lists...) {
			if i := slices.Index(names, name); i >= 0 {
				return i
			}
		}
		return -1
	}
	c = actionColumns{
		date:   find(strings.Fields("exdate exdividenddate exdivdate exeffdate executiondate effectivedate"), roleNames[colDate], roleNames[colTime]),
		symbol: find(roleNames[colSymbol]), from: find([]string{"splitfrom"}), to: find([]string{"splitto"}),
		dividend: find(roleNames[colDividend]), ratio: find(roleNames[colSplit]),
		kind: find([]string{"type", "action", "kind", "event"}), value: find([]string{"value"}),
	}
	amount, ratio := find([]string{"cashamount", "amount"}), find([]string{"ratio"})
	switch {
	case c.kind >= 0 && c.value < 0 && c.dividend < 0 && c.ratio < 0 && (amount < 0) != (ratio < 0):
		c.value = max(amount, ratio)
	case c.kind < 0 || c.value < 0 || c.dividend >= 0 || c.ratio >= 0:
		c.kind, c.value = -1, -1
		if c.dividend < 0 {
			c.dividend = amount
		}
		if c.ratio < 0 {
			c.ratio = ratio
		}
	}
	if c.date < 0 && len(names) > 0 && indexName.MatchString(names[0]) { // pandas writes its index without a name
		c.date = 0
	}
	return c
}

func (c actionColumns) complete() bool {
	return c.date >= 0 && (max(c.dividend, c.ratio, c.value) >= 0 || min(c.from, c.to) >= 0)
}

// actionTable is the layout of a file of actions.
type actionTable struct {
	actionColumns
	timeFormat
	text    textFormat
	input   input
	options Options
	header  []string
	factors bool // it has factorRows, and no actionColumns
}

var errNoActionHeader = errors.New("no header with an ex-date and a dividend or split; want columns such as ex_date,symbol,dividend,split")

// findActionTable finds the first line that works as a header, or else the start of a factor file.
func findActionTable(head []byte) (*actionTable, error) {
	var factors *actionTable
	eol := lineEnd(head)
	for _, sep := range []byte(",;\t| ") {
		s := newScanner(bytes.NewReader(head), sep, eol, minBuffer)
		start := int64(-1) // lines before the first that begins with a date
		for range headRows {
			cells, err := s.next()
			if err != nil {
				break
			}
			if c := matchActionColumns(cells); c.complete() && !slices.ContainsFunc(cells, isPriceFactor) {
				return &actionTable{actionColumns: c, text: textFormat{sep: sep, eol: eol, skip: s.lines}, header: headRow{cells: cells}.names()}, nil
			}
			if start < 0 && len(cells) > 2 && isTime(cells[0]) {
				start = s.row - 1
			}
			if factors == nil && start >= 0 && isFactorRow(cells) {
				factors = &actionTable{factors: true, text: textFormat{sep: sep, eol: eol, skip: start}, header: factorHeader}
			}
		}
	}
	switch {
	case factors != nil:
		return factors, nil
	case bytes.Contains(head, []byte(`"BackwardsRatioScale"`)):
		return nil, errors.New("this factor file joins the contracts of a future, and has no splits or dividends; leave it out of --actions")
	}
	return nil, errNoActionHeader
}

// each reads the file and visits its rows, without empty ones, comments and repeated headers, until
// visit returns an error. On error it also returns the line at fault.
func (t *actionTable) each(ctx context.Context, visit func(cells [][]byte, line int64) error) (line int64, err error) {
	s, err := t.input.open(ctx)
	if err != nil {
		return 0, err
	}
	rows, err := t.text.open(s, t.options, headSize)
	if err != nil {
		return 0, err
	}
	defer func() { _ = rows.Close() }() // read-only
	filled := func(cell []byte) bool { return len(cell) > 0 }
	for err == nil {
		var cells [][]byte
		switch cells, err = rows.next(); {
		case err != nil, !slices.ContainsFunc(cells, filled), bytes.HasPrefix(cells[0], []byte("#")):
		case slices.EqualFunc(cells, t.header, func(cell []byte, name string) bool { return string(cell) == name }):
		case slices.ContainsFunc(cells[min(len(cells), len(t.header)):], filled),
			len(cells) <= max(t.date, t.symbol, t.dividend, t.ratio, t.from, t.to, t.kind, t.value):
			err = fmt.Errorf("the row has %d cells, want %d", len(cells), len(t.header))
		default:
			if err = visit(cells, rows.position()); err != nil {
				err = cmp.Or(checkDecoded(cells...), err)
			}
		}
	}
	if errors.Is(err, io.EOF) {
		return 0, nil
	}
	return rows.position(), err
}

// detectConventions finds the date order and the decimal mark, as for a file of prices.
func (t *actionTable) detectConventions(ctx context.Context, o Options) (line int64, err error) {
	e := evidence{orders: []string{"dmy", "mdy", "ymd"}, mark: map[string]byte{"point": '.', "comma": ','}[o.Decimal]}
	if o.DateOrder != "" {
		e.orders = []string{o.DateOrder}
	}
	numbers := &layout{groups: make([]group, 1)}
	for r := range numRoles {
		numbers.groups[0].columns[r] = -1
	}
	copy(numbers.groups[0].columns[colOpen:], []int{t.dividend, t.ratio, t.value})
	t.zoneName = true
	rows := 0
	line, err = t.each(ctx, func(cells [][]byte, line int64) error {
		if rows++; rows == 1 {
			t.style, _ = styleOf(cells[t.date])
		}
		e.addNumbers(cells, numbers, line)
		e.addDate(cells[t.date], line)
		return nil
	})
	if err != nil {
		return line, err
	}
	if t.mark, err = e.decimalMark(t.text.sep); err != nil {
		return e.commaLine, err
	}
	t.order, err = e.dateOrder()
	return e.dateLine, err
}

// readTable adds the actions of a file with a header. On error it also returns the line at fault.
func (l *ActionList) readTable(ctx context.Context, f *actionFile, t *actionTable, o Options) (line int64, err error) {
	if line, err = t.detectConventions(ctx, o); err != nil {
		return line, err
	}
	if t.symbol < 0 {
		f.nameSymbol(t.input.base(), o)
	}
	f.prior = t.prior()
	symbol := f.symbol
	return t.each(ctx, func(cells [][]byte, line int64) error {
		if t.symbol >= 0 && (symbol == "" || string(cells[t.symbol]) != string(symbol)) {
			written := market.Symbol(strings.Join(strings.Fields(string(cells[t.symbol])), "_"))
			if symbol = upper(written); !written.Valid() {
				return fmt.Errorf("%s %s is not 1 to 32 visible ASCII characters other than * and @", t.header[t.symbol], quote(cells[t.symbol]))
			}
		}
		a := listedAction{from: f, line: uint32(line)}
		if err := t.decode(cells, &a); err != nil {
			return err
		}
		missing := func(column int) bool { return column >= 0 && isNull(cells[column]) }
		if a.dividend == 0 && a.split == 0 && slices.ContainsFunc([]int{t.dividend, t.ratio, t.from, t.to}, missing) {
			l.blanks, l.firstBlank = l.blanks+1, cmp.Or(l.firstBlank, a)
		}
		return l.add(symbol, a)
	})
}

// prior returns actionFile.prior. Yahoo states dividends for today's shares, and sources that name an
// ex-date mostly state what was paid.
func (t *actionTable) prior() float64 {
	switch {
	case strings.HasPrefix(normalize(t.header[t.date]), "ex"):
		return -likelyScore
	case slices.ContainsFunc(t.header, func(name string) bool { return normalize(name) == "stocksplits" }),
		t.symbol < 0 && t.dividend >= 0 && normalize(t.header[t.dividend]) == "dividends":
		return 2 * likelyScore
	}
	return -likelyScore / 4.0
}

func (t *actionTable) decode(cells [][]byte, a *listedAction) error {
	bad := func(column int, err error) error {
		return fmt.Errorf("%s %s %w", cmp.Or(t.header[column], "date"), quote(cells[column]), err)
	}
	when, err := t.parse(cells[t.date])
	if _, ok := styleOf(cells[t.date]); err != nil || !ok {
		return bad(t.date, cmp.Or(err, errTime))
	}
	a.date = midnight(when.wall)
	if when.zoned && a.date != when.wall {
		a.date, a.offset = when.wall-int64(when.offset)*second, when.offset
	}
	dividend, split := t.dividend, t.ratio
	if t.value >= 0 {
		switch kind := normalize(string(cells[t.kind])); {
		case strings.Contains(kind, "split"):
			split = t.value
		case slices.Contains([]string{"dividend", "dividends", "div", "cash", "cashdividend", "specialdividend"}, kind):
			dividend = t.value
		default:
			return bad(t.kind, errors.New("is neither dividend nor split; remove the row"))
		}
		if isNull(cells[t.value]) && (min(t.from, t.to) < 0 || isNull(cells[t.to])) {
			return bad(t.value, errors.New("is missing; give the amount or the ratio, or remove the row"))
		}
	}
	if a.dividend, err = parseDividend(cellAt(cells, dividend), t.mark); err != nil {
		return bad(dividend, err)
	}
	ratio := cellAt(cells, split)
	if min(t.from, t.to) >= 0 && (!isNull(cells[t.from]) || !isNull(cells[t.to])) {
		split, ratio = t.to, slices.Concat(cells[t.to], []byte(":"), cells[t.from])
	}
	if a.split, err = parseSplit(ratio, t.mark); err != nil {
		return bad(split, err)
	}
	return nil
}

// midnight returns the start of the day of a wall clock time.
func midnight(wall int64) int64 { return wall - floorMod(wall, day) }
