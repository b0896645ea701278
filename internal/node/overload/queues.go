package overload

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Queue is a kind of queue that can drop messages. Its values appear in the admin API.
type Queue string

// The queues that can drop messages.
const (
	MarketData        Queue = "market_data"
	Signals           Queue = "signals"
	Children          Queue = "children"
	Packets           Queue = "packets"
	SignalLink        Queue = "signal_link"
	ProgramReplies    Queue = "program_replies"
	FeedRecording     Queue = "feed_recording"
	StrategyRecording Queue = "strategy_recording"
	Log               Queue = "log"
	RiskLog           Queue = "risk_log"
	SupervisionLog    Queue = "supervision_log"
	AuditLog          Queue = "audit_log"
	Traces            Queue = "traces"
	Notifications     Queue = "notifications"
)

// contents says what each queue drops. "(s)" marks the ending of the plural.
var contents = map[Queue]string{
	MarketData:        "market data event(s)",
	Signals:           "signal(s)",
	Children:          "message(s) to or from children",
	Packets:           "packet(s)",
	SignalLink:        "signal(s) for node",
	ProgramReplies:    "response(s) for protoactor programs",
	FeedRecording:     "input(s) of its recording",
	StrategyRecording: "recording(s) of strategy",
	Log:               "line(s) of the log",
	RiskLog:           "record(s) of the risk decision log",
	SupervisionLog:    "record(s) of the supervision log",
	AuditLog:          "record(s) of the audit log",
	Traces:            "trace(s)",
	Notifications:     "notification(s)",
}

// AllQueues returns every Queue, sorted.
func AllQueues() []Queue { return slices.Sorted(maps.Keys(contents)) }

// Count is the number of messages that one queue has dropped.
type Count struct {
	Queue Queue
	For   string // the peer or strategy, if the component has such a queue for each
	N     uint64
}

// String returns a phrase such as "12 signals for node n2".
func (c Count) String() string {
	plural := "s"
	if c.N == 1 {
		plural = ""
	}
	return strings.TrimSpace(fmt.Sprint(c.N, " ", strings.Replace(contents[c.Queue], "(s)", plural, 1), " ", c.For))
}

// Counts has a Count for each queue of a component.
type Counts []Count

// Total returns the sum of the counts.
func (all Counts) Total() (n uint64) {
	for _, c := range all {
		n += c.N
	}
	return n
}

// Of returns the count of the queues of one kind.
func (all Counts) Of(q Queue) (n uint64) {
	for _, c := range all {
		if c.Queue == q {
			n += c.N
		}
	}
	return n
}

// String lists the counts that are not 0.
func (all Counts) String() string {
	var parts []string
	for _, c := range all {
		if c.N > 0 {
			parts = append(parts, c.String())
		}
	}
	return strings.Join(parts, " and ")
}

// since returns the increase over an earlier sample, which is empty before the first.
func (all Counts) since(before Counts) Counts {
	out := slices.Clone(all)
	for i, c := range before {
		out[i].N -= c.N
	}
	return out
}
