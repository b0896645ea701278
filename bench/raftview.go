package bench

import "fmt"

// RaftView is a Raft benchmark result formatted for display.
type RaftView struct {
	Bench   string        `json:"bench"`
	Machine string        `json:"machine"`
	Rows    []RaftViewRow `json:"rows"`
	Targets []ViewTarget  `json:"targets"`
	Bounds  []ViewTarget  `json:"thresholds"`
	Notes   []ViewNote    `json:"notes"`
}

// RaftViewRow is one measurement of the Raft benchmark, formatted for display.
type RaftViewRow struct {
	System string `json:"system"`
	Rate   string `json:"a second"`
	P50    string `json:"p50"`
	P99    string `json:"p99"`
	Max    string `json:"max"`
}

// RaftView formats a Raft benchmark result for display.
func (a Answer) RaftView() RaftView {
	v := a.View()
	out := RaftView{Bench: fmt.Sprintf("raft, %s", a.Mode), Machine: v.Machine, Rows: []RaftViewRow{}, Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes}
	for _, r := range a.Medians {
		out.Rows = append(out.Rows, RaftViewRow{System: r.System, Rate: number(figure(&r.Achieved)), P50: nanos(r.P50), P99: nanos(r.P99), Max: nanos(r.Max)})
	}
	return out
}
