package simtest

import (
	"bytes"
	"time"

	"github.com/failshut/failshut/risk"
)

// injectFault occasionally starts a random fault or operator action.
func (f *fleet) injectFault() error {
	m := f.members[f.rng.IntN(fleetSize)]
	k := f.rng.IntN(2000)
	if k >= 50 || !m.awake() {
		return nil
	}
	switch {
	case k < 4:
		m.p.ends = 1 + f.rng.IntN(6) // crash at one of the order manager's next hooks
	case k < 6:
		m.crash()
	case k < 11:
		f.seen["pauses"]++
		m.asleep = f.within(maxFaultTime)
	case k < 16:
		f.seen["partitions"]++
		m.cutOff, m.cutSince = f.within(maxFaultTime), f.now
	case k < 22:
		f.seen["links broken"]++
		m.linkOut = f.within(time.Second)
	case k < 25:
		f.log.depose()
	case k < 28:
		f.seen["clock steps"]++
		m.skew = []int64{0, int64(time.Hour), -int64(time.Hour), int64(300 * time.Millisecond), -int64(300 * time.Millisecond)}[f.rng.IntN(5)]
	case k < 32:
		return m.installSnapshot(f.members[f.rng.IntN(fleetSize)])
	case k < 34:
		return f.trip(m)
	case k < 40:
		f.limit(m)
	default:
		f.reset(m)
	}
	return nil
}

// activeFaults yields a description of each current fault.
func (f *fleet) activeFaults(yield func(what string)) {
	var down, asleep, cutOff, unlinked, skewed bool
	for _, m := range f.members {
		down, asleep = down || m.p == nil, asleep || f.now < m.asleep
		cutOff, unlinked, skewed = cutOff || f.now < m.cutOff, unlinked || f.now < m.linkOut, skewed || m.skew != 0
	}
	cut := false
	for i := range f.oracle.ceiling {
		cut = cut || f.oracle.ceiling[i].cut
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
		{len(f.oracle.trips) > 0, "something is tripped"},
		{f.oracle.orphans, "a lost node is charged"},
		{cut, "a limit is cut below what is out"},
	} {
		if x.on {
			yield(x.what)
		}
	}
}

// installSnapshot restores m from a snapshot of another replica, and keeps it for the next restart.
func (m *member) installSnapshot(from *member) error {
	if !m.connected() || !from.connected() || from.p.applied < m.p.applied {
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

// trip trips a random scope on one node.
func (f *fleet) trip(m *member) error {
	scope := risk.Scope{Account: risk.All, Strategy: risk.All, Instrument: risk.All}
	if f.chance(60) {
		scope.Account = string(m.account)
	}
	if f.chance(30) {
		scope.Instrument = instruments[f.rng.IntN(len(instruments))].String()
	}
	f.seen["trips"]++
	if f.cfg.Defect.IgnoreTrips {
		m.p.tripped(risk.Latch{ID: "deaf", Scope: scope, Mode: risk.Closed})
		return nil
	}
	_, err := m.p.risk.Trip(risk.TripRequest{
		Scope: scope, Mode: []risk.Mode{risk.Closed, risk.CancelOnly, risk.ReduceOnly}[f.rng.IntN(3)], By: "ann", Reason: "drill",
	}, m.reading())
	return err
}

// reset clears every latch on the node, with the approval of two operators.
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

// limit changes a random limit, permanently or briefly, with the approval of two operators.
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
		panic(err) // the values in movedLimits are valid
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
