package targets

import (
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/util/reasons"
)

var unreachedKinds = map[string]telemetry.ProblemKind{
	Exit: telemetry.ExitUnreached, Hedge: telemetry.HedgeUnreached, Entry: telemetry.EntryUnreached,
}

// Problems returns the exits that are waiting, unless for their own open order, and the targets that have
// recently ended unreached or are still unbalanced. Like Counts, it includes accounts that have moved.
func (t *Tracker) Problems() (out []telemetry.Problem) {
	add := func(kind telemetry.ProblemKind, key groupKey, x record, age time.Duration) {
		topic := telemetry.Topic{Kind: kind, Account: key.account, Strategy: key.strategy, Instrument: x.Instrument}
		p := telemetry.Coded(topic, reasons.Target, x.Reason)
		p.Age = age
		p.Text = x.Text
		if x.Unhedged != "" {
			p.Cause = "the strategy holds " + x.Unhedged + " without it; " + p.Cause
		}
		out = append(out, p)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.each(func(key groupKey, x record, blocked time.Duration) {
		if x.Exit && (blocked > 0 || x.Reason != "working") {
			add(telemetry.ExitWaiting, key, x, blocked)
		}
	}, func(key groupKey, x record, age time.Duration) {
		if x.alerts(age) {
			add(unreachedKinds[key.kind], key, x, age)
		}
	})
	return out
}
