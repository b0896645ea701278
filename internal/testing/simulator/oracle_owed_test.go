package simulator

import (
	"slices"
	"testing"
	"time"
)

// deliveredRecord is cleanRecord for a program with saved state. It gets both fills, and a timer
// that its entry sets for the time of the exit.
func deliveredRecord() *Record {
	r := cleanRecord()
	r.Programs[0].Saved = true
	r.Deliveries = &deliveries{
		Fills: []deliveredFill{
			{At: entered, Order: "buy", Qty: entryQty, Traded: entryQty},
			{At: exited, Order: "sell", Qty: entryQty, Traded: 2 * entryQty},
		},
		Timers: []timerEvent{{At: entered, After: exited - entered, Event: entered}, {At: exited}},
	}
	return r
}

// crashAt adds a panic, and returns the start that follows it with the right state.
func crashAt(r *Record, at time.Duration) *start {
	r.Troubles = []trouble{{Fault: Fault{Kind: Panics}, Phase: over, Begin: at, End: at, FirstHit: at, Hits: 1}}
	s := start{At: at + time.Second, Strategy: "s1", Restored: true}
	s.Entered[0] = entered
	s.Traded[0] = entryQty
	if at >= exited {
		s.Traded[0] += entryQty
	}
	r.Starts = append(r.Starts, s)
	return &r.Starts[1]
}

func TestHandlersGetWhatTheyAreOwed(t *testing.T) {
	const holding, later = 2 * time.Minute, exited + 10*time.Second
	repeatFill := func(r *Record) *deliveredFill {
		d := r.Deliveries
		d.Fills = append(d.Fills, d.Fills[1])
		d.Fills[2].At = later
		return &d.Fills[2]
	}
	repeatTimer := func(r *Record) {
		r.Deliveries.Timers = append(r.Deliveries.Timers, timerEvent{At: later, Run: len(r.Starts) - 1})
	}
	loseTimer := func(r *Record) { r.Deliveries.Timers = r.Deliveries.Timers[:1] }
	for name, tt := range map[string]struct {
		change func(*Record)
		want   string
	}{
		"clean run":     {func(*Record) {}, ""},
		"clean restart": {func(r *Record) { crashAt(r, holding) }, ""},

		"state without the entry": {func(r *Record) { crashAt(r, holding).Entered[0] = 0 }, "state lost"},
		"state without the last fill": {func(r *Record) {
			crashAt(r, exited).Traded[0] = entryQty
		}, "state differs from the fills"},
		"state with a fill that is repeated": {func(r *Record) {
			crashAt(r, exited)
			repeatFill(r).Traded += entryQty
		}, "state differs from the fills"},

		"lost fill":      {func(r *Record) { r.Deliveries.Fills = r.Deliveries.Fills[1:] }, "fill not delivered"},
		"part of a fill": {func(r *Record) { r.Deliveries.Fills[0].Qty = trimQty }, "fill not delivered"},
		"late fill":      {func(r *Record) { r.Deliveries.Fills[0].At = holding }, "fill not delivered"},
		"fill that waits for a restart": {func(r *Record) {
			crashAt(r, exited)
			r.Deliveries.Fills[1].At = later + time.Second
		}, ""},
		"repeated fill":            {func(r *Record) { repeatFill(r) }, "fill delivered twice"},
		"fill that a crash undoes": {func(r *Record) { crashAt(r, exited); repeatFill(r) }, ""},
		"committed fill repeated after a crash": {func(r *Record) {
			crashAt(r, exited+2*commitLag)
			repeatFill(r)
		}, "fill delivered twice"},

		"lost timer":              {loseTimer, "timer lost"},
		"late timer":              {func(r *Record) { r.Deliveries.Timers[1].At += time.Minute }, "timer lost"},
		"timer lost in a restart": {func(r *Record) { crashAt(r, holding); loseTimer(r) }, "timer lost"},
		"timer lost without saved state": {func(r *Record) {
			r.Programs[0].Saved = false
			crashAt(r, holding)
			loseTimer(r)
		}, "timer lost"},
		"timer that a replayed bar sets again": {func(r *Record) {
			again := timerEvent{At: crashAt(r, exited+2*commitLag).At, Run: 1, After: moveDelay, Event: entered, Warmup: true}
			r.Deliveries.Timers = append(r.Deliveries.Timers, again)
			repeatTimer(r)
		}, "timer not due"},
		"timer that outlasts the run": {func(r *Record) { loseTimer(r); r.Deliveries.Timers[0].After = ended }, ""},
		"replaced timer": {func(r *Record) {
			r.Deliveries.Timers = slices.Insert(r.Deliveries.Timers, 0, timerEvent{After: holding})
		}, ""},
		"early timer":                {func(r *Record) { r.Deliveries.Timers[1].At = holding }, "timer not due"},
		"timer that was never set":   {func(r *Record) { r.Deliveries.Timers = r.Deliveries.Timers[1:] }, "timer not due"},
		"repeated timer":             {repeatTimer, "timer not due"},
		"firing that a crash undoes": {func(r *Record) { crashAt(r, exited); repeatTimer(r) }, ""},
		"committed firing repeated after a crash": {func(r *Record) {
			crashAt(r, exited+2*commitLag)
			repeatTimer(r)
		}, "timer not due"},
		"timer of a removed strategy": {func(r *Record) {
			orphan(r, RemovedStrategy, forever)
			loseTimer(r)
			r.Deliveries.Fills = r.Deliveries.Fills[:1]
		}, ""},

		"sale without a request": {func(r *Record) { r.callAt(exited, OnBar).Requests = nil }, "exit without a request"},
	} {
		t.Run(name, func(t *testing.T) {
			r := deliveredRecord()
			tt.change(r)
			wantKinds(t, r, tt.want)
			mirror(r)
			wantKinds(t, r, tt.want)
		})
	}
}

func TestOnlyAnAbsentStandbyLacksACommit(t *testing.T) {
	const returned, failed = 10 * time.Second, 20 * time.Second
	failover := func(from, to time.Duration) trouble {
		return trouble{Fault: Fault{Kind: Failovers}, Phase: over, Begin: from, FirstHit: from, End: to, Hits: 1}
	}
	for name, tt := range map[string]struct {
		earlier  trouble
		arrivals []arrival
		want     bool
	}{
		"down until the failover":     {failover(time.Second, failed), nil, true},
		"back in time":                {failover(time.Second, failed-2*commitLag), nil, false},
		"an order has left meanwhile": {failover(time.Second, failed), []arrival{{At: returned + time.Second}}, false},
		"no earlier failover":         {trouble{}, nil, false},
	} {
		last := failover(failed, failed+time.Second)
		j := &judge{Record: &Record{Troubles: []trouble{tt.earlier, last}, Arrivals: tt.arrivals}}
		if got := j.undoes(last, returned); got != tt.want {
			t.Errorf("%s: the failover may undo the handler: %v, want %v", name, got, tt.want)
		}
	}
}

func TestOnlyAStalledDiskLetsAShutdownUndoAHandler(t *testing.T) {
	const returned, stopped, started = 10 * time.Second, 20 * time.Second, 40 * time.Second
	for name, tt := range map[string]struct {
		from, to time.Duration
		want     bool
	}{
		"from the call until after the shutdown": {returned, started, true},
		"ends while the shutdown waits":          {returned, stopped + time.Second, false},
		"begins after the commit":                {returned + 2*commitLag, started, false},
	} {
		stall := trouble{Incident: DiskStall, Phase: over, Begin: tt.from, End: tt.to}
		j := &judge{Record: &Record{Troubles: []trouble{stall}, Steps: []plannedStep{{At: stopped, Started: started}}}}
		if got := j.mayBeUndone(returned); got != tt.want {
			t.Errorf("%s: the shutdown may undo the handler: %v, want %v", name, got, tt.want)
		}
	}
}

func TestRepeatingTimerMayOnlyMakeUpForADelay(t *testing.T) {
	const period = 10 * time.Second
	for name, tt := range map[string]struct {
		seconds []int
		want    bool
	}{
		"after a late firing":    {[]int{19, 20}, true},
		"after two late firings": {[]int{19, 28, 30}, true},
		"twice in a period":      {[]int{10, 20, 21}, false},
		"twice after a late one": {[]int{19, 20, 21}, false},
	} {
		events := []timerEvent{{After: period}}
		for _, n := range tt.seconds {
			at := time.Duration(n) * time.Second
			events = append(events, timerEvent{At: at, Repeats: true}, timerEvent{At: at, After: period})
		}
		last := len(events) - 2
		if got := makesUpForDelay(period, events[:last], events[last]); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
