package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// ActionList holds the splits and dividends of [ReadActions]. It is immutable.
type ActionList struct {
	bySymbol map[market.Symbol][]listedAction // by upper-case symbol, in order of date
	unnamed  []*actionFile                    // whose symbol is unknown until the prices are read
	blank    []listedAction                   // rows without an action in which an amount is missing
}

// listedAction is one split or one dividend.
type listedAction struct {
	from     *actionFile // nil for a column of the prices
	line     int64
	symbol   market.Symbol
	date     int64 // midnight of the ex-date, as if in UTC
	dividend market.Price
	split    int64 // see rowActions
}

// actionFile is a file of splits and dividends.
type actionFile struct {
	name    string
	symbol  market.Symbol // in its name, if it has no symbol column; may be empty
	unnamed bool          // it has no symbol column, and symbol is only a guess
	yahoo   bool          // its dividends are for today's shares, after all later splits
	actions []listedAction
	blank   []listedAction // see ActionList
}

// maxActionBytes bounds a file of actions, which is kept in memory.
const maxActionBytes = 64 << 20

// ReadActions reads delimited text files of splits and dividends for [Options.Actions]. A file has
// an ex-date, and a dividend, a split or both; or a type and a value. Without a symbol column, it
// belongs to the symbol in its name, or else to the only symbol of the prices. Of o, only
// DateOrder, Decimal and Symbol apply. Errors about a file are of type [*Error].
func ReadActions(ctx context.Context, files []string, o Options) (*ActionList, error) {
	list := &ActionList{bySymbol: map[market.Symbol][]listedAction{}}
	for _, path := range files {
		inputs, err := inputsOf(path)
		if err != nil {
			return nil, &Error{File: path, Err: err}
		}
		for _, in := range inputs {
			text, err := readAll(ctx, in)
			if err != nil {
				return nil, &Error{File: in.name, Err: err}
			}
			f := &actionFile{name: in.name}
			f.nameSymbol(cmp.Or(in.entry, in.path), o)
			if line, err := f.parse(text, o); err != nil {
				return nil, (&file{input: in, unit: "line"}).errorAt(line, err)
			}
			list.add(f)
		}
	}
	for _, actions := range list.bySymbol {
		sortByDate(actions)
	}
	return list, nil
}

func sortByDate(actions []listedAction) {
	slices.SortStableFunc(actions, func(a, b listedAction) int { return cmp.Compare(a.date, b.date) })
}

func upper(s market.Symbol) market.Symbol { return market.Symbol(strings.ToUpper(string(s))) }

// notices describes what was assumed about the files.
func (l *ActionList) notices() []string {
	if l == nil || len(l.blank) == 0 {
		return nil
	}
	where := l.blank[0].place(nil)
	if len(l.blank) > 1 {
		where += fmt.Sprintf(" and %d more", len(l.blank)-1)
	}
	return []string{"rows of --actions with an empty or NaN amount were read as no action (" + where + ")"}
}

func (l *ActionList) add(f *actionFile) {
	l.blank = append(l.blank, f.blank...)
	if f.unnamed {
		l.unnamed = append(l.unnamed, f)
		return
	}
	for _, a := range f.actions {
		l.bySymbol[upper(a.symbol)] = append(l.bySymbol[upper(a.symbol)], a)
	}
}

// of returns the actions of a symbol in order of date. The first symbol of the prices also gets
// those of every unnamed file, in case it is the only one.
func (l *ActionList) of(symbol market.Symbol, first bool) []listedAction {
	if l == nil {
		return nil
	}
	actions := slices.Clone(l.bySymbol[upper(symbol)])
	for _, f := range l.unnamed {
		if first || f.symbol == upper(symbol) {
			actions = append(actions, f.actions...)
		}
	}
	sortByDate(actions)
	return actions
}

func readAll(ctx context.Context, in input) ([]byte, error) {
	s, err := in.open(ctx)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(toUTF8(s), maxActionBytes+1))
	if len(text) > maxActionBytes {
		err = errors.New("the file is larger than 64 MiB; keep only the symbols and years that you test")
	}
	return text, errors.Join(err, s.Close())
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

// actionTable is a file of actions, split into cells.
type actionTable struct {
	actionColumns
	timeFormat
	sep    byte
	header []string
	rows   []headRow
}

// findActionTable returns the rows below the first line that works as a header. On error it also
// returns the line at fault, or 0.
func findActionTable(text []byte) (t actionTable, line int64, err error) {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	dialect, _ := detectDialect(text[:min(len(text), headSize)])
	for _, sep := range []byte(",;\t| ") {
		s := newScanner(bytes.NewReader(text), sep, dialect.eol, minBuffer)
		for range headRows {
			cells, err := s.next()
			if err != nil {
				break
			}
			if c := matchActionColumns(cells); c.complete() {
				t = actionTable{actionColumns: c, sep: sep, header: headRow{cells: cells}.names()}
				err = t.readRows(s)
				return t, s.position(), err
			}
		}
	}
	return t, 1, errors.New("no header with an ex-date and a dividend or split; want columns such as ex_date,symbol,dividend,split")
}

// readRows reads the rest of s, without empty rows, comments and repeated headers.
func (t *actionTable) readRows(s *scanner) error {
	for {
		cells, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		row, filled := headRow{line: s.row}, 0
		for i, cell := range cells {
			if row.cells = append(row.cells, bytes.Clone(cell)); len(cell) > 0 {
				filled = i + 1
			}
		}
		switch {
		case filled == 0, bytes.HasPrefix(cells[0], []byte("#")), slices.Equal(row.names(), t.header):
		case filled > len(t.header), len(cells) <= max(t.date, t.symbol, t.dividend, t.ratio, t.from, t.to, t.kind, t.value):
			return fmt.Errorf("the row has %d cells, want %d", len(cells), len(t.header))
		default:
			t.rows = append(t.rows, row)
		}
	}
}

// detectConventions finds the date order and the decimal mark, as for a file of prices.
func (t *actionTable) detectConventions(o Options) (line int64, err error) {
	e := evidence{orders: []string{"dmy", "mdy", "ymd"}, mark: map[string]byte{"point": '.', "comma": ','}[o.Decimal]}
	if o.DateOrder != "" {
		e.orders = []string{o.DateOrder}
	}
	numbers := &layout{groups: make([]group, 1)}
	for r := range numRoles {
		numbers.groups[0].columns[r] = -1
	}
	copy(numbers.groups[0].columns[colOpen:], []int{t.dividend, t.ratio, t.value})
	for _, row := range t.rows {
		e.addNumbers(row.cells, numbers, row.line)
		e.addDate(row.cells[t.date], row.line)
	}
	if t.zoneName = true; len(t.rows) > 0 {
		t.style, _ = styleOf(t.rows[0].cells[t.date])
	}
	if t.mark, err = e.decimalMark(t.sep); err != nil {
		return e.commaLine, err
	}
	t.order, err = e.dateOrder()
	return e.dateLine, err
}

// parse reads the actions in text. On error it also returns the line at fault.
func (f *actionFile) parse(text []byte, o Options) (line int64, err error) {
	t, line, err := findActionTable(text)
	if err != nil {
		return line, err
	}
	if line, err = t.detectConventions(o); err != nil {
		return line, err
	}
	f.unnamed = f.unnamed && t.symbol < 0
	f.yahoo = t.symbol < 0 && t.dividend >= 0 && t.header[t.dividend] == "Dividends"
	for _, row := range t.rows {
		a := listedAction{from: f, line: row.line, symbol: f.symbol}
		if err := t.decode(row.cells, &a); err != nil {
			return row.line, err
		}
		missing := func(column int) bool { return column >= 0 && isNull(row.cells[column]) }
		if a.dividend == 0 && a.split == 0 && slices.ContainsFunc([]int{t.dividend, t.ratio, t.from, t.to}, missing) {
			f.blank = append(f.blank, a)
		}
		f.actions = a.appendParts(f.actions)
	}
	return 0, nil
}

// appendParts appends the dividend of a and then its split, each if there is one.
func (a listedAction) appendParts(to []listedAction) []listedAction {
	dividend, split := a, a
	dividend.split, split.dividend = 0, 0
	if a.dividend != 0 {
		to = append(to, dividend)
	}
	if a.split != 0 {
		to = append(to, split)
	}
	return to
}

func (t *actionTable) decode(cells [][]byte, a *listedAction) error {
	bad := func(column int, err error) error {
		return fmt.Errorf("%s %s %w", cmp.Or(t.header[column], "date"), quote(cells[column]), err)
	}
	when, err := t.parse(cells[t.date])
	if _, ok := styleOf(cells[t.date]); err != nil || !ok {
		return bad(t.date, cmp.Or(err, errTime))
	}
	if a.date = midnight(when.wall); t.symbol >= 0 {
		if a.symbol = market.Symbol(strings.Join(strings.Fields(string(cells[t.symbol])), "_")); !a.symbol.Valid() {
			return bad(t.symbol, errors.New("is not 1 to 32 visible ASCII characters other than * and @"))
		}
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

// place names the line of a.
func (a *listedAction) place(prices *file) string {
	if a.from != nil {
		return fmt.Sprintf("%s, line %d", filepath.Base(a.from.name), a.line)
	}
	return filepath.Base(prices.name) + ", " + prices.place(a.line)
}
