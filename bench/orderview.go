package bench

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// DeskView is the result of an order latency or risk check benchmark formatted for display.
type DeskView struct {
	Bench   string            `json:"bench"`
	Machine string            `json:"machine"`
	Rows    []DeskViewRow     `json:"rows"`
	Refused []DeskViewRefusal `json:"refused,omitempty"`
	Targets []ViewTarget      `json:"targets"`
	Bounds  []ViewTarget      `json:"thresholds"`
	Notes   []ViewNote        `json:"notes"`
}

// DeskViewRow is one row of a [DeskView]: the median run of one benchmarked system, formatted for
// display.
type DeskViewRow struct {
	System string `json:"system"`
	Rate   string `json:"ops/s"`
	P50    string `json:"p50"`
	P90    string `json:"p90"`
	P99    string `json:"p99"`
	Max    string `json:"max"`
	Allocs string `json:"allocs/op"`
}

// DeskViewRefusal is the number of orders that the median run refused for one reason.
type DeskViewRefusal struct {
	Reason string `json:"reason"`
	Orders int    `json:"orders"`
	Share  string `json:"share"` // of the offered orders
}

// DeskView formats the result of an order latency or risk check benchmark for display.
func (a Answer) DeskView() DeskView {
	v := a.View()
	out := DeskView{
		Bench: fmt.Sprintf("%s, %s; %s", a.Bench, a.Mode, a.runsEach()), Machine: v.Machine, Rows: []DeskViewRow{}, Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes,
	}
	for _, r := range a.Medians {
		out.Rows = append(out.Rows, DeskViewRow{
			System: r.System, Rate: number(figure(&r.Achieved)), P50: nanos(r.P50), P90: nanos(r.P90), P99: nanos(r.P99), Max: nanos(r.Max),
			Allocs: strconv.FormatFloat(r.AllocsPerOp, 'f', 0, 64),
		})
	}
	if c := a.Median.OrderCounts; c != nil {
		for _, reason := range slices.Sorted(maps.Keys(c.Refusals)) {
			n := c.Refusals[reason]
			out.Refused = append(out.Refused, DeskViewRefusal{reason, n, number(new(100*float64(n)/float64(c.Sent+c.refused()))) + "%"})
		}
	}
	return out
}
