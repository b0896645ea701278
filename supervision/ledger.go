package supervision

import "slices"

// Ledger holds the data of a supervision tree that must survive supervisor restarts: each child's
// latest run number, and which child has each name. All supervisors ([State] values) of a tree
// share it, so their Decide methods must not run concurrently.
type Ledger struct {
	epochs map[string]uint64
	names  Names
	owner  map[string]string // with TreeWide, maps a name to its supervisor's path or to noOwner

	finished []string          // paths whose children have left the tree, oldest first
	floors   map[string]uint64 // by path in epochs, the highest epoch of any forgotten path below it
	keepsAll bool              // nothing is forgotten, as in journals before version 4
	onFinish func(path string) // if set, called while the child is still in the tree

	cancelsGroups bool // TerminateChild can cancel a group restart, as in journals before version 5
}

// finishedMax is the number of finished children whose epochs a Ledger retains.
const finishedMax = 256

// NewLedger returns an empty [Ledger], the record of child names and run numbers, for a tree that
// has not started. The argument selects where child names must be unique.
func NewLedger(names Names) *Ledger {
	return &Ledger{epochs: map[string]uint64{}, floors: map[string]uint64{}, names: names, owner: map[string]string{}}
}

// next allocates the next epoch of path. An unknown path may have been forgotten, so it starts
// above the floors of its ancestors. What other supervisors have forgotten does not affect it.
func (l *Ledger) next(path string) uint64 {
	last, known := l.epochs[path]
	if !known {
		for above := path; above != ""; {
			above = parentOf(above)
			last = max(last, l.floors[above])
		}
	} else if i := slices.Index(l.finished, path); i >= 0 {
		l.finished = slices.Delete(l.finished, i, i+1)
	}
	l.epochs[path] = last + 1
	return last + 1
}

// finish records that the child at path has left the tree, and forgets the oldest such child if
// there are too many.
func (l *Ledger) finish(path string) {
	if l.keepsAll || l.epochs[path] == 0 || slices.Contains(l.finished, path) {
		return
	}
	if l.onFinish != nil {
		l.onFinish(path)
	}
	l.finished = append(l.finished, path)
	if len(l.finished) <= finishedMax {
		return
	}
	oldest := l.finished[0]
	l.finished = l.finished[1:]
	l.forget(oldest)
}

// forget drops the records of path, and raises the floor of its nearest known ancestor instead.
func (l *Ledger) forget(path string) {
	above := parentOf(path)
	for above != "" && l.epochs[above] == 0 {
		above = parentOf(above)
	}
	l.floors[above] = max(l.floors[above], l.floors[path], l.epochs[path])
	delete(l.floors, path)
	delete(l.epochs, path)
}

// noOwner marks a reserved name that StartChild may not use. It is not a valid path.
const noOwner = "/"

// claimSpec records the owner of each name in s and its descendants.
func (l *Ledger) claimSpec(s *Spec, path string) {
	if l.names != TreeWide {
		return
	}
	for i := range s.Children {
		c := &s.Children[i]
		l.owner[c.Name] = path
		if s.Strategy == SimpleOneForOne {
			l.owner[c.Name] = noOwner
		}
		if c.Sub != nil {
			l.claimSpec(c.Sub, join(path, c.Name))
		}
	}
}

// taken reports whether name belongs to a supervisor other than the one at path.
func (l *Ledger) taken(name, path string) bool {
	if l.names != TreeWide {
		return false
	}
	owner, known := l.owner[name]
	return known && owner != path
}
