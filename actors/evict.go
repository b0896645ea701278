package actors

import "slices"

// remembered is the number of ended, unsupervised actor names to retain. Older ones are evicted so
// that short-lived actors do not leak memory. Supervised names are never evicted: configuration
// bounds their number, and journals refer to their epochs.
const remembered = 256

// endedNames tracks unsupervised actors that have ended. It is guarded by System.mu.
type endedNames struct {
	names []*entry            // eviction candidates, oldest first
	sums  map[Class]*BoxStats // mailbox totals of evicted names
	epoch Epoch               // highest epoch of any evicted name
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
	if e.life != nil || e.retired != nil || len(e.boxes) > 0 || e.zombies != 0 {
		return
	}
	m := &s.ended
	m.epoch = max(m.epoch, e.last)
	if e.ended > 0 {
		if m.sums == nil {
			m.sums = make(map[Class]*BoxStats)
		}
		sum := m.sums[e.class]
		if sum == nil {
			sum = &BoxStats{Class: e.class}
			m.sums[e.class] = sum
		}
		sum.Ended += e.ended
		sum.Stats = addStats(sum.Stats, *e.past)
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
