package targets

// leavingRuns holds, by ID, the runs that have stopped for a move which may not be complete.
type leavingRuns map[string]leavingRun

type leavingRun struct {
	*run
	here func() bool // this node still owns the accounts
}

// stillHere returns the runs whose accounts have not left, and forgets the others.
func (l leavingRuns) stillHere() (runs []*run) {
	for id, r := range l {
		if r.here() {
			runs = append(runs, r.run)
		} else {
			delete(l, id)
		}
	}
	return runs
}

// take removes and returns a run, or returns nil.
func (l leavingRuns) take(id string) *run {
	r := l[id]
	delete(l, id)
	return r.run
}
