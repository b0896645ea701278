package bench

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// View is a mailbox benchmark result formatted for display.
type View struct {
	Bench   string       `json:"bench"`
	Machine string       `json:"machine"`
	Floor   string       `json:"floor"`
	Rows    []ViewRow    `json:"rows"`
	Targets []ViewTarget `json:"targets"`
	Bounds  []ViewTarget `json:"thresholds"`
	Notes   []ViewNote   `json:"notes"`
}

// ViewRow is the formatted summary of one system and case. Unmeasured figures are empty.
type ViewRow struct {
	System    string `json:"system"`
	Case      string `json:"case"`
	Rate      string `json:"rate/s"`
	NsPerOp   string `json:"ns/op"`
	P50       string `json:"p50"`
	P90       string `json:"p90"`
	P99       string `json:"p99"`
	P999      string `json:"p99.9"`
	Max       string `json:"max"`
	VsChannel string `json:"vs channel"`
	Allocs    string `json:"allocs/op"`
	Call      string `json:"call"`
	Note      string `json:"note"`
}

// ViewTarget is a formatted [Target] or [Threshold].
type ViewTarget struct {
	Text   string `json:"figure"`
	Got    string `json:"got"`
	Wanted string `json:"wanted"`
	Met    string `json:"met"`
}

// ViewNote is a note on how the figures were measured.
type ViewNote struct {
	Text string `json:"note"`
}

// View formats a mailbox benchmark result for display.
func (a Answer) View() View {
	mode := a.Mode
	if overrides := a.Workload.text(); overrides != "" {
		mode += ", " + overrides
	}
	v := View{
		Bench: fmt.Sprintf("mailbox, %s; %s, seed %d", mode, a.runsEach(), a.Seed),
		Machine: fmt.Sprintf("%s, %d cores, GOMAXPROCS %d, %s, Linux %s",
			a.Machine.CPU, a.Machine.Cores, a.Machine.GOMAXPROCS, a.Machine.Go, a.Machine.Kernel),
		Rows: []ViewRow{}, Targets: []ViewTarget{}, Bounds: []ViewTarget{}, Notes: []ViewNote{},
	}
	if a.Floor != nil {
		v.Floor = fmt.Sprintf("p50 %s, p99 %s, max %s (scheduling noise; percentiles below it are marked *)",
			nanos(&a.Floor.P50), nanos(&a.Floor.P99), nanos(&a.Floor.Max))
	}
	for _, r := range a.Medians {
		if r.Mailboxed == nil {
			continue // not a mailbox row
		}
		v.Rows = append(v.Rows, r.view())
	}
	for _, t := range a.Targets {
		v.Targets = append(v.Targets, t.view())
	}
	for _, t := range a.Thresholds {
		v.Bounds = append(v.Bounds, ViewTarget{t.Text, t.got(), "", verdict(&t.Pass)})
	}
	for _, n := range a.Notes {
		v.Notes = append(v.Notes, ViewNote{n})
	}
	if a.Bench == "mailbox" {
		v.Notes = append(v.Notes,
			ViewNote{"Ratios compare times, so below 1 is faster. A pinned actor has its own goroutine; by default actors share workers."})
	}
	if len(a.Targets) > 0 {
		v.Notes = append(v.Notes,
			ViewNote{"Targets are the project's goals on a two-core machine without other work, and do not affect the exit status."})
	}
	return v
}

func (a Answer) runsEach() string {
	switch n := len(a.Runs) / max(len(a.Medians), 1); {
	case a.Interrupted:
		return "medians of the completed runs, latencies merged"
	case n == 1:
		return "one run each"
	default:
		return fmt.Sprintf("medians of %d runs, latencies merged", n)
	}
}

func (r Row) view() ViewRow {
	v := ViewRow{
		System: r.System, Case: r.Case, NsPerOp: number(r.NsPerOp), VsChannel: number(r.VsChannel),
		P50: r.percentile("p50", r.P50), P90: r.percentile("p90", r.P90), P99: r.percentile("p99", r.P99),
		P999: r.percentile("p999", r.P999), Max: r.percentile("max", r.Max), Call: r.Call, Note: r.remarks(),
	}
	if r.Handled > 0 {
		v.Rate, v.Allocs = number(figure(&r.Achieved)), strconv.FormatFloat(r.AllocsPerOp, 'f', 2, 64)
	}
	return v
}

// percentile formats v, and marks it if it is below the noise floor.
func (r Row) percentile(name string, v *int64) string {
	if v != nil && slices.Contains(r.Void, name) {
		return nanos(v) + "*"
	}
	return nanos(v)
}

func (r Row) remarks() string {
	var out []string
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if r.Note != "" {
		add("%s", r.Note)
	}
	if r.Overloaded {
		add("overloaded: offered %d/s", *r.Offered)
	}
	if r.Goodput != nil {
		add("goodput %.0f %%", 100**r.Goodput)
	}
	if r.Memory != nil {
		add("memory +%.1f MB", float64(*r.Memory)/(1<<20))
	}
	if r.Refused > 0 {
		add("refused %d", r.Refused)
	}
	if r.Dropped > 0 {
		add("dropped %d", r.Dropped)
	}
	if r.IdleP99 != nil {
		add("idle p99 %s", nanos(r.IdleP99))
	}
	if r.Starved != nil && *r.Starved > 0 {
		add("starved %d", *r.Starved)
	}
	if r.Behind != nil {
		add("behind %d", *r.Behind)
	}
	return strings.Join(out, "; ")
}

// nanos formats nanoseconds with three significant digits. It returns "" for nil.
func nanos(v *int64) string {
	if v == nil {
		return ""
	}
	return time.Duration(rounded(float64(*v))).String()
}

// number formats a value with three significant digits and no exponent. It returns "" for nil.
func number(v *float64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatFloat(rounded(*v), 'f', -1, 64)
}

func rounded(v float64) float64 {
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64) // a formatted float always parses
	return v
}

// view formats t. A target whose text gives the unit "(ns)" is shown as a duration.
func (t Target) view() ViewTarget {
	if before, after, ok := strings.Cut(t.Text, " (ns)"); ok && t.Got != nil {
		return ViewTarget{before + after, nanos(new(int64(*t.Got))), nanos(new(int64(t.Wanted))), verdict(t.Met)}
	}
	return ViewTarget{t.Text, number(t.Got), number(&t.Wanted), verdict(t.Met)}
}

// got formats the measured value. A count or a time is exact, so that it agrees with the verdict.
func (t Threshold) got() string {
	switch {
	case t.unmeasured:
		return "not measured"
	case t.Value == math.Trunc(t.Value):
		return strconv.FormatFloat(t.Value, 'f', 0, 64)
	}
	return number(&t.Value)
}

func verdict(met *bool) string {
	switch {
	case met == nil:
		return "void"
	case *met:
		return "yes"
	}
	return "no"
}
