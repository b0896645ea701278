// Package result holds the outcome of one drill. The drill runner fills it in, and the command
// line, the HTML report and the postmortem draft present it.
//
// Every offset is measured from Result.Started. Durations are nanoseconds in JSON. Any string may
// contain text from the user's drill file or strategy, so a renderer must escape it.
package result

import "time"

// Result is the outcome of one drill.
type Result struct {
	Name       string        `json:"name"`
	Hypothesis string        `json:"hypothesis"`
	Strategy   string        `json:"strategy"`
	Nodes      int           `json:"nodes"`
	Seed       uint64        `json:"seed"`
	Started    time.Time     `json:"started"`
	Duration   time.Duration `json:"duration_ns"`
	Passed     bool          `json:"passed"`

	Faults  []Fault  `json:"faults"`
	Events  []Event  `json:"events"` // in time order
	Series  []Series `json:"series"`
	Checks  []Check  `json:"checks"`
	Budgets []Budget `json:"budgets"`

	Config *Config `json:"config,omitempty"` // nil without --config
}

// Config says what a drill used of the user's node file.
type Config struct {
	File     string   `json:"file"`
	Taken    []string `json:"taken"`
	Replaced []string `json:"replaced"`
}

// Fault is the period of one injected fault. From equals To for a fault without a duration.
type Fault struct {
	Inject string        `json:"inject"`
	Target string        `json:"target"`
	From   time.Duration `json:"from_ns"`
	To     time.Duration `json:"to_ns"`
	// Detect is the time from From until a node reacted. It is nil if none did.
	Detect *time.Duration `json:"detect_ns"`
	// Recover is the time from To until the system was healthy and traded again. It is nil if it
	// did not recover.
	Recover *time.Duration `json:"recover_ns"`
	// Untraded is the longest time, between From and the recovery, for which one account could not
	// trade: the sum of the gaps between its accepted orders that exceed a second, or in which its
	// gate was OPEN on no node. UntradedAccount is that account, or empty.
	Untraded        time.Duration `json:"untraded_ns"`
	UntradedAccount string        `json:"untraded_account"`
}

// EventKind classifies a timeline event.
type EventKind string

// The kinds of timeline events.
const (
	EventFault     EventKind = "fault"     // a fault was injected or removed
	EventDetected  EventKind = "detected"  // the first reaction to a fault
	EventRecovered EventKind = "recovered" // trading resumed after a fault
	EventState     EventKind = "state"     // a gate, session, feed or leader changed state
	EventAlert     EventKind = "alert"     // an alert fired or resolved
)

// Event is one line of the timeline.
type Event struct {
	At     time.Duration `json:"at_ns"`
	Kind   EventKind     `json:"kind"`
	Source string        `json:"source"` // "drill", "exchange" or a node ID
	Text   string        `json:"text"`
}

// Series is a quantity sampled during the drill. All series of a result have the same offsets.
type Series struct {
	Name   string  `json:"name"`
	Unit   string  `json:"unit"` // empty for a count or a state
	Step   bool    `json:"step"` // the value holds until the next point
	Points []Point `json:"points"`
}

// Point is one sample. Value is finite.
type Point struct {
	At    time.Duration `json:"at_ns"`
	Value float64       `json:"value"`
}

// Check is an expectation of the drill file, or an invariant that every drill verifies.
type Check struct {
	Name   string `json:"name"`
	Want   string `json:"want"`
	Got    string `json:"got"`
	Passed bool   `json:"passed"`
}

// Budget is what the drill cost one SLO.
type Budget struct {
	SLO       string  `json:"slo"`
	Objective float64 `json:"objective"` // a ratio, such as 0.999
	Bad       float64 `json:"bad"`       // bad events or seconds during the drill
	Total     float64 `json:"total"`     // all events or seconds during the drill
	// Spent is the fraction of the error budget of one whole Window, assuming that events arrive
	// at the drill's rate throughout the window.
	Spent  float64       `json:"spent"`
	Window time.Duration `json:"window_ns"`

	Indicator string `json:"indicator,omitempty"` // what an objective of the user's measures
	Warning   string `json:"warning,omitempty"`   // why the figures may not show what was meant
}
