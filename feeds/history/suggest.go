package history

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// suggestColumns returns advice on --columns for rows without usable names. header is nil if they
// have none. A wrong value can be accepted, so it gives one only if the rows support it, and both if
// they support two.
func suggestColumns(rows []headRow, header []string) string {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r headRow) bool { return !r.isData() || len(r.cells) != len(rows[0].cells) })
	general := ": a role for each in order, such as time or close, or - to skip one"
	if header != nil {
		general += "; or roles by name, as in 'time=NAME,open=NAME,high=NAME,low=NAME,close=NAME,volume=NAME'"
	}
	if len(rows) == 0 || len(rows[0].cells) > 20 {
		return general
	}
	s := suggestion{rows: rows, roles: slices.Repeat([]string{"-"}, len(rows[0].cells))}
	if !s.findTime() || !s.findNumbers() {
		return general
	}
	switch choices := s.choices(); len(choices) {
	case 0:
		return general
	case 1:
		return ", such as " + describeRoles(choices[0], nil, header) + s.volumeCaveat(choices[0])
	default:
		return fmt.Sprintf(": either %s or %s; the values fit both%s",
			describeRoles(choices[0], choices[1], header), describeRoles(choices[1], choices[0], header),
			s.volumeCaveat(choices[0]))
	}
}

// volumeCaveat returns the end of advice that names the volume of bars, which values cannot tell from
// turnover or a count of trades.
func (s *suggestion) volumeCaveat(roles []string) string {
	if !slices.Contains(roles, "volume") || !s.daily && !slices.Contains(roles, "close") {
		return ""
	}
	return "; write - for volume if that column is another figure, such as turnover"
}

// describeRoles formats roles as a value of --columns. It adds the name in header of each column
// that has another role in rival, which may be nil.
func describeRoles(roles, rival, header []string) string {
	var names []string
	for i, name := range header {
		if roles[i] != "-" && (rival == nil || rival[i] != roles[i]) {
			names = append(names, roles[i]+" is "+quote(name))
		}
	}
	if names == nil {
		return strings.Join(roles, ",")
	}
	return fmt.Sprintf("%s (%s)", strings.Join(roles, ","), strings.Join(names, ", "))
}

// suggestion works out the roles of columns from their values.
type suggestion struct {
	rows      []headRow
	roles     []string
	direction int         // 1 if the rows are oldest first, -1 if newest first, 0 if unknown
	daily     bool        // no row has a time of day
	numeric   []int       // the columns that can be prices or volumes
	numbers   [][]float64 // their values
}

func (s *suggestion) all(column int, ok func([]byte) bool) bool {
	return !slices.ContainsFunc(s.rows, func(r headRow) bool { return !ok(cellAt(r.cells, column)) })
}

// timeColumn returns the first column of times that are not plain numbers, or else the only column of
// numbers that can be times, or -1. A turnover or a change can pass for a time too.
func (s *suggestion) timeColumn() int {
	var numeric []int
	for i := range s.roles {
		if !s.all(i, func(cell []byte) bool { style, _ := styleOf(cell); return style != serial && isTime(cell) }) {
			continue
		}
		if s.values(i) == nil {
			return i
		}
		numeric = append(numeric, i)
	}
	if len(numeric) != 1 {
		return -1
	}
	return numeric[0]
}

func (s *suggestion) findTime() bool {
	i := s.timeColumn()
	if i < 0 {
		return false
	}
	s.roles[i] = "time"
	clock := -1
	if s.all(i+1, func(cell []byte) bool { return fits('c', cell) }) {
		clock = i + 1
		s.roles[i] = "date"
		s.roles[clock] = "time"
	}
	s.direction = s.findDirection(i, clock)
	s.daily = s.isDaily(i, clock)
	return true
}

var suggestedDateOrders = []string{"dmy", "mdy", "ymd"}

func (s *suggestion) isDaily(column, clock int) bool {
	return !slices.ContainsFunc(suggestedDateOrders, func(order string) bool {
		return slices.ContainsFunc(s.times(column, clock, order), func(t int64) bool { return t%int64(24*time.Hour) != 0 })
	})
}

// findNumbers collects the columns that can be prices or volumes, which excludes a change with its
// negative values. It returns false if a column has numbers in only some rows: it can be a price, and
// another column would get its role.
func (s *suggestion) findNumbers() bool {
	var d decimal
	for i, role := range s.roles {
		if role != "-" || s.all(i, func(cell []byte) bool { return !d.parse(cell, '.') && !d.parse(cell, ',') }) {
			continue
		}
		values := s.values(i)
		if values == nil {
			return false
		}
		if slices.Min(values) >= 0 {
			s.numeric = append(s.numeric, i)
			s.numbers = append(s.numbers, values)
		}
	}
	return true
}

// findDirection returns the direction on which all date orders agree that put the rows in order, or 0.
// clock is the column of the time of day, or -1.
func (s *suggestion) findDirection(column, clock int) int {
	var rising, falling bool
	for _, order := range suggestedDateOrders {
		if times := s.times(column, clock, order); times != nil {
			rising = rising || slices.IsSorted(times)
			slices.Reverse(times)
			falling = falling || slices.IsSorted(times)
		}
	}
	switch {
	case rising == falling:
		return 0
	case rising:
		return 1
	}
	return -1
}

// times returns the time of each row, or nil if one does not fit the date order.
func (s *suggestion) times(column, clock int, order string) (out []int64) {
	style, _ := styleOf(s.rows[0].cells[column])
	f := timeFormat{order: order, style: style, mark: '.', zoneName: true}
	for _, r := range s.rows {
		t, err := f.parse(r.cells[column])
		if err == nil && clock >= 0 {
			err = f.addClock(&t, r.cells[clock])
		}
		if err != nil {
			return nil
		}
		out = append(out, t.wall)
	}
	return out
}

// values returns the numbers of a column from the oldest row on, or nil if it holds anything else.
func (s *suggestion) values(column int) (out []float64) {
	var d decimal
	mark := byte('.')
	if !s.all(column, func(cell []byte) bool { return d.parse(cell, '.') }) {
		mark = ','
	}
	for _, r := range s.rows {
		if !d.parse(r.cells[column], mark) {
			return nil
		}
		v, _, _ := d.fixed() // 0 is as good as any value for a number that is out of range
		out = append(out, v.Float())
	}
	if s.direction < 0 {
		slices.Reverse(out)
	}
	return out
}

// with returns the roles, with the given ones for the first numeric columns.
func (s *suggestion) with(roles ...string) []string {
	out := slices.Clone(s.roles)
	for i, role := range roles {
		out[s.numeric[i]] = role
	}
	return out
}

// choices returns the roles that the values support: none, one set, or two that they leave open.
//
// Bars get roles only if their numbers are four prices and at most a volume after them. An adjusted
// close, an average or a previous close can pass for any of the four, so a further column means none.
func (s *suggestion) choices() [][]string {
	v := s.numbers
	switch {
	case len(v) == 4 || len(v) == 5 && !couldBePrice(v[4], v[0]):
		return s.barChoices()
	case len(v) == 1:
		return [][]string{s.with("close")}
	case len(v) == 0 || len(v) > 3:
		return nil
	case s.daily && (len(v) > 2 || couldBePrice(v[1], v[0])): // part of a bar, not a quote
		return nil
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && len(v) == 2:
		return [][]string{s.with("price", "volume"), s.with("bid", "ask")}
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && !near(v[0], v[2], 0.05):
		return [][]string{s.with("bid", "ask")}
	case len(v) > 2 || near(v[0], v[1], 0.05):
		return nil
	}
	return s.tradeChoices()
}

// couldBePrice reports whether values are near prices, or move in step with them, as an adjusted close
// does at any distance.
func couldBePrice(values, prices []float64) bool {
	if near(prices, values, 0.5) {
		return true
	}
	if slices.Min(values) == slices.Max(values) {
		return false
	}
	ratios := make([]float64, len(values))
	for i := range ratios {
		ratios[i] = values[i] / prices[i]
	}
	return near(ratios[1:], ratios, 0.2)
}

// tradeChoices returns the roles of two columns that can be a price and a volume.
func (s *suggestion) tradeChoices() [][]string {
	for i := range s.roles {
		if s.all(i, func(cell []byte) bool { return isAnyOf(cell, "buy", "sell", "b", "s") }) {
			s.roles[i] = "side"
		}
	}
	// Prices vary less than volumes, unless every trade has the same size.
	spread := func(x []float64) float64 { return math.Log(slices.Max(x) / slices.Min(x)) }
	first, other := spread(s.numbers[0]), spread(s.numbers[1])
	both := [][]string{s.with("price", "volume"), s.with("volume", "price")}
	if first == 0 || other == 0 {
		return both
	}
	return s.decide(both, first, other)
}

// barChoices returns the roles of four prices and an optional volume, or nil if the first four numeric
// columns cannot be the prices of bars.
func (s *suggestion) barChoices() [][]string {
	v := s.numbers[:4]
	high, low := outermost(v, 1), outermost(v, -1)
	if high < 0 || low < 0 || !near(v[high], v[low], 0.5) {
		return nil
	}
	if slices.ContainsFunc(v, func(x []float64) bool { return !atMost(v[low], x) || !atMost(x, v[high]) }) {
		return nil
	}
	with := func(opens, closes int) []string {
		roles := []string{4: "volume"}
		roles[opens], roles[high], roles[low], roles[closes] = "open", "high", "low", "close"
		return s.with(roles[:len(s.numbers)]...)
	}
	rest := slices.DeleteFunc([]int{0, 1, 2, 3}, func(i int) bool { return i == high || i == low })
	a, b := rest[0], rest[1]
	both := [][]string{with(a, b), with(b, a)}
	if s.direction == 0 {
		return both
	}
	// A bar opens near the previous close.
	jumps := func(opens, closes []float64) (sum float64) {
		for i := 1; i < len(opens); i++ {
			sum += math.Abs(opens[i] - closes[i-1])
		}
		return sum
	}
	return s.decide(both, jumps(v[a], v[b]), jumps(v[b], v[a]))
}

// outermost returns the column with the greatest sum if sign is 1, and the least if it is -1. It
// returns -1 for a tie.
func outermost(columns [][]float64, sign float64) int {
	sums := make([]float64, len(columns))
	for i, column := range columns {
		for _, x := range column {
			sums[i] += sign * x
		}
	}
	best := slices.Index(sums, slices.Max(sums))
	if slices.Contains(sums[best+1:], sums[best]) {
		return -1
	}
	return best
}

// decide returns the one of two choices whose misfit is less than half of the other's, or else both.
func (s *suggestion) decide(both [][]string, misfit, otherMisfit float64) [][]string {
	const enough = 20 // rows; fewer can favour the wrong choice by chance
	switch {
	case len(s.rows) < enough:
	case 2*misfit < otherMisfit:
		return both[:1]
	case 2*otherMisfit < misfit:
		return both[1:]
	}
	return both
}

// mostly reports whether holds is true for nine in ten pairs, which allows for flawed rows.
func mostly(a, b []float64, holds func(a, b float64) bool) bool {
	failed := 0
	for i := range a {
		if !holds(a[i], b[i]) {
			failed++
		}
	}
	return 10*failed <= len(a)
}

func atMost(a, b []float64) bool { return mostly(a, b, func(a, b float64) bool { return a <= b }) }

func near(a, b []float64, share float64) bool {
	return mostly(a, b, func(a, b float64) bool { return math.Abs(a-b) <= share*math.Abs(a) })
}
