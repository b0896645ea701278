package bench

import "slices"

// TickView is the result of the tick-to-trade benchmark formatted for display.
type TickView struct {
	Bench   string        `json:"bench"`
	Machine string        `json:"machine"`
	Rows    []DeskViewRow `json:"rows"`
	Stages  []ViewStage   `json:"stages (p50)"`
	Targets []ViewTarget  `json:"targets"`
	Bounds  []ViewTarget  `json:"thresholds"`
	Notes   []ViewNote    `json:"notes"`
}

// ViewStage is the formatted median latency of one [Stage] in each system that has it.
type ViewStage struct {
	Name    string `json:"stage"`
	Plain   string `json:"quickfixgo"`
	Horizon string `json:"horizon"`
	Journal string `json:"journal"`
	Standby string `json:"standby"`

	HorizonRecorded string `json:"horizon+recording,omitempty"`
	JournalRecorded string `json:"journal+recording,omitempty"`
}

// TickView formats the result of the tick-to-trade benchmark for display.
func (a Answer) TickView() TickView {
	v := a.DeskView()
	out := TickView{Bench: v.Bench, Machine: v.Machine, Rows: v.Rows, Stages: []ViewStage{}, Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes}
	for _, s := range slices.Backward(a.Stages) { // the last system has every stage
		i := slices.IndexFunc(out.Stages, func(row ViewStage) bool { return row.Name == s.Name })
		if i < 0 {
			i, out.Stages = 0, slices.Insert(out.Stages, 0, ViewStage{Name: s.Name})
		}
		switch row := &out.Stages[i]; s.System {
		case plainClient:
			row.Plain = nanos(&s.P50)
		case horizonMode:
			row.Horizon = nanos(&s.P50)
		case journalMode:
			row.Journal = nanos(&s.P50)
		case horizonMode + recorded:
			row.HorizonRecorded = nanos(&s.P50)
		case journalMode + recorded:
			row.JournalRecorded = nanos(&s.P50)
		case withStandby:
			row.Standby = nanos(&s.P50)
		}
	}
	return out
}
