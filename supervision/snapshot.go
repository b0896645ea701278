package supervision

import (
	"cmp"
	"slices"
	"time"
)

// Snapshot is an immutable view of a tree. Any goroutine may read it, even after the tree has
// stopped.
type Snapshot struct {
	Name    string        // name of the root
	Epoch   uint64        // epoch of the root; 0 if it is not running
	Up      bool          // startup has completed
	Frozen  bool          // the tree is shutting down and restarts are disabled
	Phase   string        // name of the running shutdown phase
	Budget  Budget        // tree-wide restart limit; zero means unlimited
	Taken   int           // restarts currently counted against Budget
	Held    []string      // paths of children waiting for Budget, in order
	Sups    []*Supervisor // running supervisors, sorted by path ("" is the root)
	Zombies []Incarnation // abandoned children that are still running, oldest first
}

// Supervisor is the snapshot of one running supervisor.
type Supervisor struct {
	Path     string
	Epoch    uint64
	Strategy Strategy
	Used     int // restarts within Period, as of the last decision; see UsedAt
	Allowed  int // restart limit (Spec.Intensity)
	Period   time.Duration

	window []time.Time
	blocks *blockView // children in start order
}

// UsedAt returns the number of restarts that count toward the supervisor's restart limit at time
// now. Unlike the Used field, it excludes restarts that have expired since the snapshot.
func (v *Supervisor) UsedAt(now time.Time) int {
	return len(v.window) - expired(v.window, now, v.Period)
}

// Entry describes one supervised child in a [Snapshot] of the tree.
type Entry struct {
	Name    string
	Path    string
	Sup     bool   // the child is a supervisor
	Epoch   uint64 // 0 if the child is not running
	Status  Status
	Since   time.Time
	Started bool // Start has returned and the child has not exited
	Ready   bool
	Class   Class
	Restart Restart
	// Watchdog is the time limit for handling one message, or 0 for no limit.
	Watchdog time.Duration
	Starts   uint64 // epoch of the latest start attempt; see StartContext.Epoch
	End      Reason // reason for the last exit or failed start
	EndAt    time.Time
	Fails    int       // consecutive failures
	Next     time.Time // end of the current backoff
}

// Sup returns the running supervisor at path ("" is the root).
func (s *Snapshot) Sup(path string) (*Supervisor, bool) {
	i, ok := slices.BinarySearchFunc(s.Sups, path, func(v *Supervisor, p string) int { return cmp.Compare(v.Path, p) })
	if !ok {
		return nil, false
	}
	return s.Sups[i], true
}

// Find returns the child at path.
func (s *Snapshot) Find(path string) (Entry, bool) {
	sup, ok := s.Sup(parentOf(path))
	if !ok {
		return Entry{}, false
	}
	if e := sup.blocks.find(func(e *Entry) bool { return e.Path == path }); e != nil {
		return *e, true
	}
	return Entry{}, false
}

// Count returns the same counts as OTP's supervisor:count_children. Active children have started
// and not exited. A SimpleOneForOne supervisor has one spec, its template.
func (v *Supervisor) Count() (specs, active, supervisors, workers int) {
	specs = v.Len()
	if v.Strategy == SimpleOneForOne {
		specs = 1
	}
	for e := range v.Children() {
		if e.Started {
			active++
		}
		if e.Sup {
			supervisors++
		} else {
			workers++
		}
	}
	return specs, active, supervisors, workers
}

// draft is an immutable Snapshot whose supervisors have not been listed yet. Listing them takes
// linear time, so it is left to the readers.
type draft struct {
	head  Snapshot // without Sups
	sups  *viewNode
	count int // of sups
}

func (d *draft) complete() *Snapshot {
	s := d.head
	s.Sups = d.sups.appendTo(make([]*Supervisor, 0, d.count))
	return &s
}

// draft returns the current view of the tree, sharing unchanged parts with the previous one.
func (t *treeState) draft() draft {
	s := Snapshot{Name: t.spec.Name, Up: t.root.started, Frozen: t.progress.down, Zombies: slices.Clone(t.zombies)}
	s.Budget, s.Taken = t.spec.Budget, t.budget.taken
	for _, w := range t.budget.waiting {
		s.Held = append(s.Held, w.in.(Granted).Path)
	}
	if t.root.alive {
		s.Epoch = t.root.epoch
	}
	if c := t.progress; c.down && !c.closed && c.next > 0 {
		s.Phase = c.phases[c.next-1].Name
	}
	return draft{head: s, sups: t.views.update(t.sups), count: len(t.sups)}
}

func (s *State) snapshot() *Supervisor {
	if s.view != nil {
		return s.view
	}
	v := &Supervisor{Path: s.path, Epoch: s.epoch, Strategy: s.spec.Strategy, Allowed: s.spec.Intensity, Period: s.spec.Period}
	v.window = slices.Clip(s.window) // Safe to share: existing elements are never overwritten.
	v.Used = v.UsedAt(s.at.Now)
	v.blocks = s.blocks.snapshot()
	s.view = v
	return v
}

func (e *entry) snapshot() Entry {
	v := Entry{
		Name: e.name, Path: e.path, Sup: e.child.Sub != nil, Status: e.status, Since: e.since, Class: e.child.Class,
		Started: e.start, Ready: e.alive && e.ready, Restart: e.child.Restart, Watchdog: e.child.Watchdog, Starts: e.epoch, End: e.end, EndAt: e.endAt, Fails: e.fails, Next: e.next,
	}
	if e.alive {
		v.Epoch = e.epoch
	}
	return v
}

// Standing indicates whether one run of a child may cause external side effects, such as sending
// orders.
//
// Deprecated: No function accepts or returns a Standing.
type Standing uint8

// The values of [Standing], which tells whether a supervised child may cause external side effects.
// The zero value is invalid and permits nothing.
//
// Deprecated: See [Standing].
const (
	Fenced Standing = iota + 1 // side effects are permanently forbidden
	NotYet                     // side effects are forbidden until the child is ready
	MayAct                     // side effects are allowed, even while stopping
)
