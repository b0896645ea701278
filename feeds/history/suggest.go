package history

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// suggestColumns returns advice on --columns for rows without usable names. header is nil if they
// have none. A wrong value can be accepted, so it gives one only if the rows support it, and both if
// they support two.
func suggestColumns(rows []headRow, header []string) string {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r headRow) bool { return !r.isData() || len(r.cells) != len(rows[0].cells) })
	const general = ": a role for each in order, such as time or close, or - to skip one"
	if len(rows) == 0 || len(rows[0].cells) > 20 {
		return general
	}
	s := suggestion{rows: rows, roles: slices.Repeat([]string{"-"}, len(rows[0].cells))}
	if !s.findTime() {
		return general
	}
	for i, role := range s.roles {
		if values := s.values(i); role == "-" && values != nil {
			s.numeric, s.numbers = append(s.numeric, i), append(s.numbers, values)
		}
	}
	switch choices := s.choices(); len(choices) {
	case 0:
		return general
	case 1:
		return ", such as " + describeRoles(choices[0], nil, header)
	default:
		return fmt.Sprintf(": either %s or %s; the values fit both",
			describeRoles(choices[0], choices[1], header), describeRoles(choices[1], choices[0], header))
	}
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
	numeric   []int       // the columns of numbers, other than the time
	numbers   [][]float64 // their values
}

func (s *suggestion) all(column int, ok func([]byte) bool) bool {
	return !slices.ContainsFunc(s.rows, func(r headRow) bool { return !ok(cellAt(r.cells, column)) })
}

func (s *suggestion) findTime() bool {
	for i := range s.roles {
		if !s.all(i, func(cell []byte) bool { style, _ := styleOf(cell); return style != serial && isTime(cell) }) {
			continue
		}
		s.roles[i] = "time"
		clock := -1
		if s.all(i+1, func(cell []byte) bool { return fits('c', cell) }) {
			clock = i + 1
			s.roles[i] = "date"
			s.roles[clock] = "time"
		}
		s.direction = s.findDirection(i, clock)
		return true
	}
	return false
}

// findDirection returns the direction on which all date orders agree that put the rows in order, or 0.
// clock is the column of the time of day, or -1.
func (s *suggestion) findDirection(column, clock int) int {
	var rising, falling bool
	for _, order := range []string{"dmy", "mdy", "ymd"} {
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

// with returns the roles, with the given ones for the numeric columns from the nth on.
func (s *suggestion) with(n int, roles ...string) []string {
	out := slices.Clone(s.roles)
	for i, role := range roles {
		out[s.numeric[n+i]] = role
	}
	return out
}

// choices returns the roles that the values support: none, one set, or two that they leave open.
func (s *suggestion) choices() [][]string {
	v := s.numbers
	for n := 0; n+4 <= len(v); n++ {
		if choices := s.barChoices(n); choices != nil {
			return choices
		}
	}
	switch {
	case len(v) == 1:
		return [][]string{s.with(0, "close")}
	case len(v) == 0 || len(v) > 3:
		return nil
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && len(v) == 2:
		return [][]string{s.with(0, "price", "volume"), s.with(0, "bid", "ask")}
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && !near(v[0], v[2], 0.05):
		return [][]string{s.with(0, "bid", "ask")}
	case len(v) > 2 || near(v[0], v[1], 0.05):
		return nil
	}
	return s.tradeChoices()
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
	both := [][]string{s.with(0, "price", "volume"), s.with(0, "volume", "price")}
	if first == 0 || other == 0 {
		return both
	}
	return s.decide(both, first, other)
}

// barChoices returns the roles of the four numeric columns from the nth on, or nil if they cannot be
// the prices of bars.
func (s *suggestion) barChoices(n int) [][]string {
	v := s.numbers[n : n+4]
	bound := func(usual int, holds func(a, b []float64) bool) int {
		for _, i := range []int{usual, 0, 1, 2, 3} {
			if !slices.ContainsFunc(v, func(other []float64) bool { return !holds(v[i], other) }) {
				return i
			}
		}
		return -1
	}
	high, low := bound(1, func(a, b []float64) bool { return atMost(b, a) }), bound(2, atMost)
	if high < 0 || low < 0 || high == low || !near(v[high], v[low], 0.5) {
		return nil
	}
	with := func(opens, closes int) []string {
		roles := make([]string, 4)
		roles[opens], roles[high], roles[low], roles[closes] = "open", "high", "low", "close"
		if n == 0 && len(s.numbers) == 5 && !near(v[0], s.numbers[4], 0.2) && slices.Min(s.numbers[4]) >= 0 {
			roles = append(roles, "volume")
		}
		return s.with(n, roles...)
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
