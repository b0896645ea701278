package supervision

import (
	"slices"
	"time"
)

// childSet is the state machine of a Roster. It compares the wanted children with the running ones
// and decides when to retry.
type muster struct {
	backoff Backoff
	giveUps int           // number of failures after which a child is not restarted
	within  time.Duration // window in which failures are counted
	seats   []*seat       // in the order in which they were added
}

// managedChild is one child of a Roster.
type seat struct {
	child  Child
	wanted bool
	stand  stand
	fails  int
	gaveUp []time.Time
	upAt   time.Time
}

// childState is the lifecycle state of a managedChild.
type stand uint8

const (
	absent    stand = iota // not started
	waiting                // waiting for its backoff to expire
	asked                  // StartChild is pending
	present                // running
	leaving                // TerminateChild is pending
	left                   // will not be restarted automatically
	inherited              // may have been started before the Roster itself restarted
)

// rosterAction is a side effect requested by a childSet.
type errand struct {
	do    errandKind
	child Child
	delay time.Duration // set for actionRetry
	times int           // failure count, for actionGiveUp
}

type errandKind uint8

const (
	startIt     errandKind = iota + 1
	terminateIt            // stop a child that is no longer wanted
	again                  // start the child again after delay
	page                   // report that the child will not be restarted
)

func (m *muster) seat(name string) *seat {
	i := slices.IndexFunc(m.seats, func(s *seat) bool { return s.child.Name == name })
	if i < 0 {
		return nil
	}
	return m.seats[i]
}

// names returns the names of the children that may be running.
func (m *muster) names() []string {
	out := make([]string, len(m.seats))
	for i, s := range m.seats {
		out[i] = s.child.Name
	}
	return out
}

// inherit adds the children known before the Roster restarted, so that the first reconcile stops
// those that are no longer wanted.
func (m *muster) inherit(names []string) {
	for _, name := range names {
		m.seats = append(m.seats, &seat{child: Child{Name: name}, stand: inherited})
	}
}

// reconcile starts missing children and terminates unwanted ones. It does not shorten a backoff.
func (m *muster) look(want []Child) (todo []errand) {
	for _, s := range m.seats {
		s.wanted = false
	}
	for _, c := range want {
		c.Restart = Temporary
		s := m.seat(c.Name)
		if s == nil {
			s = &seat{child: c}
			m.seats = append(m.seats, s)
		}
		s.child, s.wanted = c, true
		if s.stand == absent || s.stand == inherited {
			todo = append(todo, s.ask()...)
		}
	}
	for _, s := range m.seats {
		if !s.wanted && (s.stand == present || s.stand == asked || s.stand == inherited) { // Do not wait for a pending start, which may never finish.
			s.stand = leaving
			todo = append(todo, errand{do: terminateIt, child: s.child})
		}
	}
	m.seats = slices.DeleteFunc(m.seats, func(s *seat) bool {
		return !s.wanted && (s.stand == absent || s.stand == waiting || s.stand == left)
	})
	return todo
}

// answered handles the reply to StartChild. A child that was already running counts as started.
func (m *muster) answered(name string, a Answer, now time.Time, draw float64) []errand {
	s := m.seat(name)
	switch {
	case s == nil || s.stand != asked:
		return nil
	case a.OK && a.Ignored:
		s.stand = left
		return nil
	case a.OK || a.Word == "already_started":
		s.stand, s.upAt = present, now
		if !s.wanted {
			s.stand = leaving
			return []errand{{do: terminateIt, child: s.child}}
		}
		return nil
	}
	return m.later(s, draw)
}

// retryLater schedules another start after a backoff, if the child is still wanted.
func (m *muster) later(s *seat, draw float64) []errand {
	s.stand = absent
	if !s.wanted {
		return nil
	}
	s.stand = waiting
	s.fails++
	return []errand{{do: again, child: s.child, delay: m.backoff.delay(s.fails, draw)}}
}

// due handles an expired backoff.
func (m *muster) due(name string) []errand {
	s := m.seat(name)
	if s == nil || s.stand != waiting {
		return nil
	}
	return s.ask()
}

func (s *seat) ask() []errand {
	s.stand = asked
	return []errand{{do: startIt, child: s.child}}
}

// exited handles a child's exit. A failed child is restarted unless it has failed too often. A
// child that exited cleanly stays stopped.
func (m *muster) gone(name string, reason Reason, now time.Time, draw float64) []errand {
	s := m.seat(name)
	switch {
	case s == nil || (s.stand != present && s.stand != leaving):
		return nil
	case s.stand == leaving:
		s.stand = absent
		if s.wanted { // It was added again while it was stopping.
			return s.ask()
		}
		return nil
	case reason.Orderly():
		s.stand = left
		return nil
	}
	if now.Sub(s.upAt) >= m.backoff.Reset {
		s.fails = 0
	}
	s.gaveUp = slices.DeleteFunc(append(s.gaveUp, now), func(t time.Time) bool { return now.Sub(t) > m.within })
	if n := len(s.gaveUp); n >= m.giveUps {
		s.stand, s.gaveUp = left, nil
		return []errand{{do: page, child: s.child, times: n}}
	}
	return m.later(s, draw)
}
