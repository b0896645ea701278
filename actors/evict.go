package actors

import "slices"

// remembered is the number of ended actor names to retain. Older ones are evicted so that
// short-lived actors do not leak memory. A supervised name counts only after System.Forget, because
// until then it may be restarted.
const remembered = 256

// endedNames tracks the actors that have ended. It is guarded by System.mu.
type endedNames struct {
	names []*entry            // eviction candidates, oldest first
	sums  map[Class]*BoxStats // mailbox totals of evicted names
	epoch Epoch               // highest epoch of any evicted name
}

// Forget declares that a name that was reserved with [System.Begin] will not be restarted. Like the
// name of an unsupervised actor, it is evicted after 256 more have ended, and its counters are then
// added to those of the class group. Forget has no effect on a name that is running.
func (s *System) Forget(n Name, group Class) {
	s.mu.Lock()
	e := s.entries[n]
	s.mu.Unlock()
	if e == nil {
		return
	}
	e.expect(false)
	e.mu.Lock()
	idle := e.life == nil
	if idle {
		e.supervised = false
		e.group = group
	}
	e.mu.Unlock()
	if idle {
		s.remember(e)
	}
}

// remember records an ended name and evicts the oldest if there are too many. Nothing is evicted
// during shutdown, so final statistics keep their names.
func (s *System) remember(e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &s.ended
	if e.noted || s.stopping {
		return
	}
	e.noted = true
	m.names = append(m.names, e)
	if len(m.names) <= remembered {
		return
	}
	first := m.names[0]
	m.names = slices.Delete(m.names, 0, 1)
	first.noted = false
	s.forget(first)
}

// forget evicts a name unless it is still in use, in which case it is listed again when that use
// ends. The caller must hold s.mu.
func (s *System) forget(e *entry) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.supervised || e.life != nil || e.retired != nil || len(e.boxes) > 0 || e.zombies != 0 {
		return
	}
	m := &s.ended
	m.epoch = max(m.epoch, e.last)
	if e.ended > 0 {
		if m.sums == nil {
			m.sums = make(map[Class]*BoxStats)
		}
		sum := m.sums[e.group]
		if sum == nil {
			sum = &BoxStats{Class: e.group}
			m.sums[e.group] = sum
		}
		sum.Ended += e.ended
		sum.Stats = addStats(sum.Stats, *e.past)
	}
	if e.group != e.class {
		s.dead.regroup(e.class, e.group)
	}
	s.quarantine.forget(e)
	e.refuse(false)
	e.forgotten.Store(true)
	delete(s.entries, e.name)
}

// forgottenBoxes returns the per-class totals of evicted names. The caller must hold s.mu.
func (s *System) forgottenBoxes() []BoxStats {
	var out []BoxStats
	for _, sum := range s.ended.sums {
		out = append(out, *sum)
	}
	return out
}

// present returns the entry that replaced the evicted e, or nil.
func (e *entry) present() *entry {
	e.sys.mu.Lock()
	defer e.sys.mu.Unlock()
	return e.sys.entries[e.name]
}
