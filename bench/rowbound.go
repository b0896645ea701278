package bench

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// rowBound is a threshold that applies to selected rows.
type rowBound struct {
	bound
	system, caseName string // system is always set; an empty case matches every case
}

// parseRowBound parses "[SYSTEM:][CASE:]FIGURE<=NUMBER". A single prefix is a system if one has
// that name, and otherwise a case of the system "failshut".
func parseRowBound(text string) (rowBound, error) {
	b, err := parseBound(text)
	if err != nil {
		return rowBound{}, err
	}
	out := rowBound{bound: b, system: Failshut{}.Name()}
	parts := strings.Split(b.name, ":")
	out.name = parts[len(parts)-1]
	switch len(parts) {
	case 1:
	case 2:
		if slices.Contains(systemNames(), parts[0]) {
			out.system = parts[0]
		} else {
			out.caseName = parts[0]
		}
	case 3:
		out.system, out.caseName = parts[0], parts[1]
	default:
		return rowBound{}, fmt.Errorf("%w: %q, want [SYSTEM:][CASE:]FIGURE", ErrThreshold, text)
	}
	if _, ok := (Row{Mailboxed: &Mailboxed{}}).figure(out.name); !ok {
		return rowBound{}, fmt.Errorf("%w: %q names an unknown measurement, want one of %s", ErrThreshold, text, strings.Join(rowFigures, " "))
	}
	return out, nil
}

func systemNames() []string {
	var out []string
	for _, m := range mailboxModes {
		for _, d := range m.systems(0) {
			if !slices.Contains(out, d.Name()) {
				out = append(out, d.Name())
			}
		}
	}
	return out
}

var rowFigures = []string{
	"p50", "p90", "p99", "p999", "p9999", "max", "idle_p99", "ns_per_op", "vs_channel", "achieved", "allocs_per_op", "bytes_per_op",
	"cpu_ms", "goodput", "memory_growth", "starved", "behind", "refused", "dropped",
}

// figure looks up a figure by its JSON name and reports whether the name is valid. The value is nil
// if it was not measured.
func (r Row) figure(name string) (*float64, bool) {
	measured := func(v float64) *float64 {
		if r.Handled == 0 {
			return nil
		}
		return &v
	}
	counted := func(n uint64) *float64 {
		if r.Handled+r.Refused+r.Dropped == 0 {
			return nil
		}
		return new(float64(n))
	}
	switch name {
	case "refused":
		return counted(r.Refused), true
	case "dropped":
		return counted(r.Dropped), true
	case "p50":
		return figure(r.P50), true
	case "p90":
		return figure(r.P90), true
	case "p99":
		return figure(r.P99), true
	case "p999":
		return figure(r.P999), true
	case "p9999":
		return figure(r.P9999), true
	case "max":
		return figure(r.Max), true
	case "idle_p99":
		return figure(r.IdleP99), true
	case "ns_per_op":
		return r.NsPerOp, true
	case "vs_channel":
		return r.VsChannel, true
	case "achieved":
		return measured(float64(r.Achieved)), true
	case "allocs_per_op":
		return measured(r.AllocsPerOp), true
	case "bytes_per_op":
		return measured(r.BytesPerOp), true
	case "cpu_ms":
		return measured(float64(r.CPUms)), true
	case "goodput":
		return r.Goodput, true
	case "memory_growth":
		return figure(r.Memory), true
	case "starved":
		if r.Starved == nil {
			return nil, true
		}
		return new(float64(*r.Starved)), true
	case "behind":
		if r.Behind == nil {
			return nil, true
		}
		return new(float64(*r.Behind)), true
	}
	return nil, false
}

// checkRows checks each threshold against the worst matching row. Rows that lack the figure are
// skipped, and the threshold fails if all of them lack it.
func checkRows(texts []string, medians []Row) ([]Threshold, error) {
	out := []Threshold{}
	for _, text := range texts {
		b, err := parseRowBound(text)
		if err != nil {
			return nil, err
		}
		t, found := b.check(medians)
		if !found {
			return nil, fmt.Errorf("%w: %q selects no row; the systems are %s, and the cases are %s", ErrThreshold, text,
				distinct(medians, func(r Row) string { return r.System }), distinct(medians, func(r Row) string { return r.Case }))
		}
		out = append(out, t)
	}
	return out, nil
}

// distinct lists the different names of rows, in quotes.
func distinct(rows []Row, name func(Row) string) string {
	var names []string
	for _, r := range rows {
		if quoted := strconv.Quote(name(r)); !slices.Contains(names, quoted) {
			names = append(names, quoted)
		}
	}
	return strings.Join(names, ", ")
}

func (b rowBound) check(medians []Row) (t Threshold, found bool) {
	worst := math.NaN()
	for _, r := range medians {
		if !b.selects(r) {
			continue
		}
		found = true
		v, _ := r.figure(b.name)
		if v == nil {
			continue
		}
		if math.IsNaN(worst) || b.atLeast == (*v < worst) {
			worst = *v
		}
	}
	return b.verify(worst), found
}

// selects reports whether b applies to r. A sleeping sender's figures differ so much that only a bound which
// names its case does.
func (b rowBound) selects(r Row) bool {
	if b.caseName == "" {
		return r.System == b.system && !strings.HasSuffix(r.Case, sleepingCase)
	}
	return r.System == b.system && r.Case == b.caseName
}
