package simtest

import (
	"bytes"
	"time"

	"github.com/failshut/failshut/risk"
)

// trouble has something go wrong now and then, or a person do something.
func (f *fleet) trouble() error {
	m := f.members[f.rng.IntN(fleetSize)]
	k := f.rng.IntN(2000)
	if k >= 50 || !m.awake() {
		return nil
	}
	switch {
	case k < 4:
		m.p.ends = 1 + f.rng.IntN(6) // within one of the next things that its owner does
	case k < 6:
		m.crash()
	case k < 11:
		f.seen["pauses"]++
		m.asleep = f.within(mostTrouble)
	case k < 16:
		f.seen["partitions"]++
		m.cutOff, m.cutSince = f.within(mostTrouble), f.now
	case k < 22:
		f.seen["links broken"]++
		m.linkOut = f.within(time.Second)
	case k < 25:
		f.log.depose()
	case k < 28:
		f.seen["clock steps"]++
		m.skew = []int64{0, int64(time.Hour), -int64(time.Hour), int64(300 * time.Millisecond), -int64(300 * time.Millisecond)}[f.rng.IntN(5)]
	case k < 32:
		return m.copies(f.members[f.rng.IntN(fleetSize)])
	case k < 34:
		return f.trip(m)
	case k < 40:
		f.limit(m)
	default:
		f.reset(m)
	}
	return nil
}

// troubles names what is wrong now.
func (f *fleet) troubles(yield func(what string)) {
	var down, asleep, cutOff, unlinked, skewed bool
	for _, m := range f.members {
		down, asleep = down || m.p == nil, asleep || f.now < m.asleep
		cutOff, unlinked, skewed = cutOff || f.now < m.cutOff, unlinked || f.now < m.linkOut, skewed || m.skew != 0
	}
	cut := false
	for i := range f.truth.ceiling {
		cut = cut || f.truth.ceiling[i].cut
	}
	for _, x := range []struct {
		on   bool
		what string
	}{
		{down, "a node is down"},
		{asleep, "a node sleeps"},
		{cutOff, "a node is cut off"},
		{unlinked, "a link is down"},
		{skewed, "a clock is wrong"},
		{f.log.leader == nil, "nobody leads"},
		{len(f.truth.shuts) > 0, "something is tripped"},
		{f.truth.orphans, "a lost node is charged"},
		{cut, "a limit is cut below what is out"},
	} {
		if x.on {
			yield(x.what)
		}
	}
}

// copies has a node go on from a snapshot of another one's replica, instead of the entries that it lacks, and keep it for its next process.
func (m *member) copies(from *member) error {
	if !m.talks() || !from.talks() || from.p.applied < m.p.applied {
		return nil
	}
	var b bytes.Buffer
	if err := from.p.risk.Machine().Freeze()(&b); err != nil {
		return err
	}
	m.replica = b.Bytes()
	if from == m {
		return nil
	}
	m.f.seen["snapshots"]++
	m.p.applied = from.p.applied
	return m.p.risk.Machine().Restore(bytes.NewReader(m.replica))
}

// trip has a person shut something at one node, which needs nobody else.
func (f *fleet) trip(m *member) error {
	scope := risk.Scope{Account: risk.All, Strategy: risk.All, Instrument: risk.All}
	if f.chance(60) {
		scope.Account = string(m.account)
	}
	if f.chance(30) {
		scope.Instrument = instruments[f.rng.IntN(len(instruments))].String()
	}
	f.seen["trips"]++
	if f.cfg.Defect.Deaf {
		m.p.tripped(risk.Latch{ID: "deaf", Scope: scope, Mode: risk.Closed})
		return nil
	}
	_, err := m.p.risk.Trip(risk.TripRequest{
		Scope: scope, Mode: []risk.Mode{risk.Closed, risk.CancelOnly, risk.ReduceOnly}[f.rng.IntN(3)], By: "ann", Reason: "drill",
	}, m.reading())
	return err
}

// reset has two persons clear every latch that a node knows.
func (f *fleet) reset(m *member) {
	for _, l := range m.p.risk.Latches() {
		for _, who := range []string{"ann", "bob"} {
			m.p.queue = append(m.p.queue, risk.Reset{
				Request: risk.ResetRequest{Scope: l.Scope, IDs: []string{l.ID}, Reason: "drill is over", Who: who},
				Done: func(r risk.ResetResult) {
					if r.Err == nil && r.Pending == "" {
						f.seen["resets"]++
					}
				},
			})
		}
	}
}

// limit has two persons move one of the limits that bind, for good or for a moment.
func (f *fleet) limit(m *member) {
	x := movedLimits[f.rng.IntN(len(movedLimits))]
	f.sets(m, x.scope, x.measure, x.values[f.rng.IntN(len(x.values))], []time.Duration{0, 0, 300 * time.Millisecond}[f.rng.IntN(3)])
}

var movedLimits = []struct {
	scope, measure string
	values         []string
}{
	{"*/*/+", "max_long_qty", []string{"8", "20", "30", "40"}},
	{"*/*/+", "max_short_qty", []string{"8", "20", "30", "40"}},
	{"+/*/+", "max_long_qty", []string{"5", "20"}},
	{"*/*/*", "max_long_notional", []string{"1000", "4000"}},
	{"*/*/*", "max_gross", []string{"2000", "6000"}},
}

func (f *fleet) sets(m *member, scope, measure, value string, within time.Duration) {
	l, err := risk.ParseLimit(scope, measure, value)
	if err != nil {
		panic(err) // it stands in this file
	}
	for _, who := range []string{"ann", "bob"} {
		m.p.queue = append(m.p.queue, risk.SetLimit{
			Request: risk.LimitRequest{Limit: l, Reason: "drill", Who: who, For: within},
			Done: func(r risk.LimitResult) {
				if r.Err == nil && r.Pending == "" {
					f.seen["limits moved"]++
				}
			},
		})
	}
}
