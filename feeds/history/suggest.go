package history

import (
	"math"
	"slices"
	"strings"
)

// suggestColumns returns advice on --columns for rows without usable names. It gives a value only
// if the rows support it, because a wrong one can be accepted.
func suggestColumns(rows []headRow) string {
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
	if choices := s.choices(); choices != nil {
		return ", such as " + strings.Join(choices, " or ")
	}
	return general
}

// suggestion works out the roles of columns from their values.
type suggestion struct {
	rows        []headRow
	roles       []string
	newestFirst bool
	numeric     []int       // the columns of numbers, other than the time
	numbers     [][]float64 // their values
}

func (s *suggestion) all(column int, ok func([]byte) bool) bool {
	return !slices.ContainsFunc(s.rows, func(r headRow) bool { return !ok(cellAt(r.cells, column)) })
}

func (s *suggestion) findTime() bool {
	for i := range s.roles {
		if !s.all(i, func(cell []byte) bool { style, _ := styleOf(cell); return style != serial && isTime(cell) }) {
			continue
		}
		if s.roles[i] = "time"; s.all(i+1, func(cell []byte) bool { return fits('c', cell) }) {
			s.roles[i], s.roles[i+1] = "date", "time"
		}
		first, last := s.rows[0].cells[i], s.rows[len(s.rows)-1].cells[i]
		style, _ := styleOf(first)
		for _, order := range []string{"dmy", "mdy"} {
			f := timeFormat{order: order, style: style, mark: '.', zoneName: true}
			a, errA := f.parse(first)
			if b, errB := f.parse(last); errA == nil && errB == nil {
				s.newestFirst = b.wall < a.wall
			}
		}
		return true
	}
	return false
}

// values returns the numbers of a column from the oldest row on, or nil if it holds anything else.
func (s *suggestion) values(column int) (out []float64) {
	for _, r := range s.rows {
		var d decimal
		if !d.parse(r.cells[column], '.') && !d.parse(r.cells[column], ',') {
			return nil
		}
		v, _, _ := d.fixed() // 0 is as good as any value for a number that is out of range
		out = append(out, v.Float())
	}
	if s.newestFirst {
		slices.Reverse(out)
	}
	return out
}

// with returns the roles, with the given ones for the numeric columns from the nth on.
func (s *suggestion) with(n int, roles ...string) string {
	out := slices.Clone(s.roles)
	for i, role := range roles {
		out[s.numeric[n+i]] = role
	}
	return strings.Join(out, ",")
}

func (s *suggestion) choices() []string {
	v := s.numbers
	for n := 0; n+4 <= len(v); n++ {
		if roles := barRoles(v[n : n+4]); roles != nil && len(v) == 5 && n == 0 && !near(v[0], v[4], 0.2) {
			return []string{s.with(n, append(roles, "volume")...)}
		} else if roles != nil {
			return []string{s.with(n, roles...)}
		}
	}
	switch {
	case len(v) == 1:
		return []string{s.with(0, "close")}
	case len(v) == 0 || len(v) > 3:
		return nil
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && len(v) == 2:
		return []string{s.with(0, "price", "volume"), s.with(0, "bid", "ask")}
	case near(v[0], v[1], 0.05) && atMost(v[0], v[1]) && !near(v[0], v[2], 0.05):
		return []string{s.with(0, "bid", "ask")}
	case len(v) > 2 || near(v[0], v[1], 0.05):
		return nil
	}
	for i := range s.roles {
		if s.all(i, func(cell []byte) bool { return isAnyOf(cell, "buy", "sell", "b", "s") }) {
			s.roles[i] = "side"
		}
	}
	if spread := func(x []float64) float64 { return slices.Max(x) / slices.Min(x) }; spread(v[1]) > 1 && spread(v[1]) < spread(v[0]) {
		return []string{s.with(0, "volume", "price")}
	}
	return []string{s.with(0, "price", "volume")}
}

// barRoles returns the roles of four columns that can be the prices of bars, or nil.
func barRoles(v [][]float64) []string {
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
	rest := slices.DeleteFunc([]int{0, 1, 2, 3}, func(i int) bool { return i == high || i == low })
	// A bar opens near the previous close.
	jumps := func(opens, closes []float64) (sum float64) {
		for i := 1; i < len(opens); i++ {
			sum += math.Abs(opens[i] - closes[i-1])
		}
		return sum
	}
	if 2*jumps(v[rest[1]], v[rest[0]]) < jumps(v[rest[0]], v[rest[1]]) {
		slices.Reverse(rest)
	}
	roles := make([]string, 4)
	roles[rest[0]], roles[high], roles[low], roles[rest[1]] = "open", "high", "low", "close"
	return roles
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
