package bench

import (
	"fmt"
	"strconv"
)

// ReplayView is the result of the replay benchmark formatted for display.
type ReplayView struct {
	Bench    string          `json:"bench"`
	Machine  string          `json:"machine"`
	Hash     string          `json:"event hash"`
	Trades   string          `json:"trading"`
	Packets  string          `json:"packets/s"`
	Memory   string          `json:"peak memory"`
	Overhead string          `json:"telemetry"`
	Rows     []ReplayViewRow `json:"rows"`
	Bounds   []ViewTarget    `json:"thresholds"`
	Notes    []ViewNote      `json:"notes"`
}

// ReplayViewRow is the slowest, median or fastest replay, formatted for display.
type ReplayViewRow struct {
	Run    string `json:"run"`
	Rate   string `json:"messages/s"`
	Allocs string `json:"allocs/message"`
	Bytes  string `json:"bytes/message"`
	GC     string `json:"gc cycles"`
}

// ReplayView formats the result of [Path] for display.
func (a Answer) ReplayView() ReplayView {
	v := a.View()
	out := ReplayView{Bench: fmt.Sprintf("path, replay; %d loops", len(a.Runs)), Machine: v.Machine, Bounds: v.Bounds, Notes: v.Notes}
	if r := a.Replay; r != nil {
		out.Hash, out.Trades = r.EventHash, fmt.Sprintf("%d orders, %d fills", r.Orders, r.Fills)
		out.Packets, out.Memory = number(figure(&r.PacketsPerS)), fmt.Sprintf("%d MiB", r.RSSBytes>>20)
		if o := r.Overhead; o != nil {
			out.Overhead = fmt.Sprintf("%.2f %% overhead (quartiles %.2f %% and %.2f %%), %s messages/s, %d orders traced",
				o.Percent, o.P25Percent, o.P75Percent, number(figure(&o.MessagesPerS)), o.OrdersTraced)
		}
	}
	if len(a.Runs) == 0 {
		return out
	}
	sorted := byRate(a.Runs)
	for i, at := range []int{0, len(sorted) / 2, len(sorted) - 1} {
		r := sorted[at]
		out.Rows = append(out.Rows, ReplayViewRow{
			Run: [...]string{"slowest", "median", "fastest"}[i], Rate: number(figure(&r.Achieved)),
			Allocs: number(&r.AllocsPerOp), Bytes: number(&r.BytesPerOp), GC: strconv.Itoa(int(r.GC)),
		})
	}
	return out
}
