package history

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"
)

// conventions are the ways of writing that hold for a whole table.
type conventions struct {
	timeFormat
	exponent    int  // added to the exponent of prices
	markInDoubt bool // the decimal mark was assumed, and the percentages have the other one
}

// evidence collects what the rows of a table say about its date order and decimal mark.
type evidence struct {
	orders      []string // the date orders that fit every date so far
	lastDate    date
	dateLine    int64 // the first date that depends on the order
	dateText    string
	mark        byte  // 0 until a number has only one reading
	commaLine   int64 // the first number such as 1,234
	commaText   string
	pointLine   int64 // the first number such as 1.234
	pointText   string
	percentMark byte // the decimal mark of the first percentage that has only one reading
}

// detectConventions reads t until the conventions are certain, which for most files is the first
// row. On error it also returns the line at fault.
func detectConventions(t table, l *layout, sep byte, o Options) (c conventions, line int64, err error) {
	e := evidence{orders: []string{"dmy", "mdy", "ymd"}, mark: map[string]byte{"point": '.', "comma": ','}[o.Decimal]}
	if o.DateOrder != "" {
		e.orders = []string{o.DateOrder}
	}
	c.zoneName, c.exponent, c.style, c.midnight = o.Timezone != nil, l.exponent, l.style, l.midnight
	c.minguo = l.minguo
	for rows := 0; rows == 0 || !e.settled(sep, rows); {
		cells, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return c, t.position(), err
		}
		when := cellAt(cells, l.groups[0].timeColumn())
		if !e.addNumbers(cells, l, t.position()) {
			continue
		}
		if rows++; rows == 1 && c.style != sinceMidnight {
			var ok bool
			if c.style, ok = styleOf(when); !ok {
				return c, t.position(), ambiguousf("%s is not a date or time; name the time column with --columns", quote(when))
			}
			price := cellAt(cells, slices.Max(l.groups[0].columns[colOpen:colAsk+1]))
			// Databento writes units of 1e-9 unless asked for decimals, whatever the form of its times.
			if vendorOf(l.header) == formatDatabento && (fits('e', when) || len(price) >= 7) && !bytes.ContainsAny(price, ".,") {
				c.exponent = -9
			}
		}
		if c.style != sinceMidnight {
			e.addDate(when, t.position())
		}
	}
	if l.translated { // such an export is written in one locale throughout
		e.mark = cmp.Or(e.mark, e.percentMark)
		if e.mark == 0 && sep == ';' && e.pointLine != 0 { // that locale probably has a decimal comma
			return c, e.pointLine, errMark(e.pointText)
		}
	}
	if c.mark, err = e.decimalMark(sep); err != nil {
		return c, e.commaLine, err
	}
	c.markInDoubt = e.mark == 0 && (e.pointLine != 0 || e.commaLine != 0) && e.percentMark != 0 && e.percentMark != c.mark
	c.order, err = e.dateOrder()
	return c, e.dateLine, err
}

func (c *columns) timeColumn() int {
	if c.has(colTime) {
		return c[colTime]
	}
	return c[colEnd]
}

func (e *evidence) settled(sep byte, rows int) bool {
	const enough = 200 // rows without a comma in a number, in a file that is separated by commas
	return (e.dateLine == 0 || len(e.orders) == 1) && (e.mark != 0 || sep == ',' && e.commaLine == 0 && rows >= enough)
}

// addNumbers reports whether the row has a price.
func (e *evidence) addNumbers(cells [][]byte, l *layout, line int64) (priced bool) {
	for _, g := range l.groups {
		for r := colOpen; r <= colAskSize; r++ {
			number := e.addNumber(cellAt(cells, g.columns[r]), line)
			priced = priced || r <= colAsk && number
		}
		e.addNumber(cellAt(cells, g.turnover-1), line)
	}
	if priced && e.mark == 0 && e.percentMark == 0 {
		e.percentMark = percentMark(cells)
	}
	return priced
}

// percentMark returns the decimal mark that a percentage among cells shows, or 0. In an export of an
// index without volumes, only a change such as 0,16% shows that 128.250 is a whole number.
func percentMark(cells [][]byte) byte {
	for _, cell := range cells {
		if number, ok := bytes.CutSuffix(cell, []byte("%")); ok {
			var e evidence
			if e.addNumber(number, 0); e.mark != 0 {
				return e.mark
			}
		}
	}
	return 0
}

// addNumber reports whether the cell is a number.
func (e *evidence) addNumber(cell []byte, line int64) bool {
	point, comma := readings(cell)
	switch {
	case e.mark != 0 || !point && !comma:
	case !comma:
		e.mark = '.'
	case !point, isScientific(cell) && cell[1] == ',': // 3.63E+07 occurs among decimal commas too
		e.mark = ','
	case bytes.IndexByte(cell, '.') >= 0 && e.pointLine == 0:
		e.pointLine, e.pointText = line, string(cell)
	case bytes.IndexByte(cell, ',') >= 0 && e.commaLine == 0:
		e.commaLine, e.commaText = line, string(cell)
	}
	return point || comma
}

func (e *evidence) decimalMark(sep byte) (byte, error) {
	switch {
	case e.mark != 0:
		return e.mark, nil
	case e.commaLine == 0:
		return '.', nil
	case sep == ';' && e.pointLine == 0: // semicolons are used where the comma is the decimal mark
		return ',', nil
	case e.percentMark != 0:
		return e.percentMark, nil
	}
	return 0, errMark(e.commaText)
}

func errMark(number string) error {
	return ambiguousf("number %s is ambiguous; set --decimal point or comma", quote(number))
}

func (e *evidence) addDate(cell []byte, line int64) {
	var d date
	if _, ok := d.split(cell); !ok || d.ordered() || len(e.orders) == 1 {
		return
	}
	// A first field that changes while the last one stays is not a year.
	notYear := e.dateLine != 0 && d.field[0] != e.lastDate.field[0] && d.field[2] == e.lastDate.field[2]
	fitting := slices.DeleteFunc(slices.Clone(e.orders), func(order string) bool {
		_, err := d.resolve(order)
		return err != nil || order == "ymd" && notYear
	})
	if len(fitting) == 0 { // reported when the row is read
		return
	}
	if e.dateLine == 0 {
		e.dateLine, e.dateText = line, string(cell)
	}
	e.orders, e.lastDate = fitting, d
}

func (e *evidence) dateOrder() (string, error) {
	switch {
	case len(e.orders) == 1:
		return e.orders[0], nil
	case e.dateLine == 0:
		return "", nil
	case e.lastDate.dotted && slices.Equal(e.orders, []string{"dmy", "mdy"}): // no country puts the month first with dots
		return "dmy", nil
	}
	return "", ambiguousf("date %s is ambiguous; set --date-order %s", quote(e.dateText), strings.Join(e.orders, " or "))
}

// describe explains why a time cannot be read under the conventions.
func (c *conventions) describe(cell []byte, err error) error {
	var d date
	if _, ok := d.split(cell); ok && !d.ordered() && errors.Is(err, errTime) && isTime(cell) {
		return ambiguousf("does not have the date order of the other rows (%s); see --date-order", cmp.Or(c.order, "year first"))
	}
	return err
}
