package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

// Deploy has the details of a scenario's redeploy. The zero value restarts each member once.
type Deploy struct {
	Edits     []string // rows of edits, by their overrides
	HandsOver bool     // a new strategy gains the removed symbol
	Course    Course
	Turn      int           // the number of members that get the release before it is rolled back
	Dwell     time.Duration // added to the wait between two steps
	Kill      Fault         // a kill or a failover in mid-rollout, or zero
	KillAfter int           // the number of steps before that
	Early     bool          // it waits for a position, and the other faults come later
}

// Course is the way that a rollout takes.
type Course uint8

// The courses.
const (
	Straight  Course = iota
	Corrected        // the first member gets a wrong value at first
	RolledBack
)

var courseNames = []string{"straight", "corrected", "rolled back"}

// earlyBy is how much an early deploy postpones the other faults.
const earlyBy = 3 * time.Minute

// addDeploy gives each redeploy changed keys and a course, and a third of the other scenarios an early
// redeploy. It has its own random stream.
func addDeploy(s *Scenario) {
	g := generator{Rand: rand.New(rand.NewPCG(s.Seed, 16<<32))}
	if !s.has(redeploys) {
		if !g.oneIn(3) {
			return
		}
		g.addEarlyRedeploy(s)
	}
	f := &s.Faults[len(s.Faults)-1]
	if f.Kind.Has(removals) && s.Programs[0].maySplit() && (s.Deploy.Early || g.oneIn(2)) {
		f.Kind = f.Kind&^removals | RemovedSymbol
		f.Severe = false
		s.Deploy.HandsOver = true
	}
	if keepsLists(*s) && s.followsGuide() {
		g.drawCourse(s)
	}
	g.drawEdits(s)
}

// maySplit reports whether a new strategy can take one of p's symbols. It gets no allocation for weights.
func (p Program) maySplit() bool { return len(p.Symbols) > 1 && !p.traits().Has(Weights) }

// addEarlyRedeploy adds one that no other fault excuses, so that all of its plan can be judged.
func (g *generator) addEarlyRedeploy(s *Scenario) {
	for i := range s.Faults {
		f := &s.Faults[i]
		f.Severe = f.Severe && f.Kind != Failovers
		if f.At > 0 {
			f.At += earlyBy
		}
	}
	g.allowed = NewSetting | Rename
	if s.Programs[0].Saved {
		g.allowed = NewParameter | NewStateField
	}
	if s.Programs[0].maySplit() {
		g.allowed |= RemovedSymbol
	}
	f := Fault{Kind: g.oneOf(redeploys), At: g.between(30*time.Second, time.Minute), Lasts: g.between(time.Second, 30*time.Second)}
	if s.has(Failovers) || g.oneIn(3) {
		f.Kind |= Rolling | Drains
	}
	s.Faults = append(s.Faults, f)
	s.Deploy.Early = true
	s.Deploy.Dwell = g.between(10*time.Second, 40*time.Second)
}

func (g *generator) drawCourse(s *Scenario) {
	d := &s.Deploy
	d.Course = Course(g.IntN(len(courseNames)))
	d.Turn = 1 + g.IntN(len(s.members()))
	if !g.oneIn(3) {
		return
	}
	d.KillAfter = 1 + g.IntN(max(1, len(s.steps())-1))
	d.Kill = Fault{Kind: Kills, Lasts: g.between(time.Second, 30*time.Second)}
	if s.clustered() && !g.oneIn(3) {
		d.Kill = Fault{Kind: Failovers, Lasts: g.between(5*time.Second, 2*fenceAfter)}
	}
}

// editPools has the rows of edits by the result of their method warns.
var editPools = sync.OnceValue(func() map[bool][]edit {
	pools := map[bool][]edit{}
	for _, e := range edits {
		warns := e.warns()
		pools[warns] = append(pools[warns], e)
	}
	return pools
})

// drawEdits takes every few rows of the table, from a place that rotates with the seed. One row that
// warns fails the strict check for all, so those have every third seed to themselves.
func (g *generator) drawEdits(s *Scenario) {
	pool, stride := editPools()[s.Seed%3 == 0], 3+g.Uint64N(3)
	for i, e := range pool {
		if turn := uint64(i)%stride == s.Seed/3%stride; (turn || e.rare) && e.fits(*s) {
			s.Deploy.Edits = append(s.Deploy.Edits, e.set)
		}
	}
}

// describeDeploy returns the lines of Scenario.String for its Deploy.
func (s Scenario) describeDeploy() string {
	if !s.has(redeploys) {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "deploy: %s\n", strings.Join(s.deployForms(), ", "))
	for _, e := range s.edits() {
		fmt.Fprintf(&text, "  %s %s\n", map[bool]string{false: "sets", true: "only checks"}[e.harmful], e.set)
	}
	return text.String()
}

// deployForms names the course of the deploy, and what else it has.
func (s Scenario) deployForms() []string {
	forms := []string{courseNames[s.Deploy.Course]}
	if s.Deploy.Kill.Kind != 0 {
		forms = append(forms, s.Deploy.Kill.Kind.String()+" in mid-rollout")
	}
	if s.Deploy.HandsOver {
		forms = append(forms, "symbol handed over")
	}
	return forms
}

// smaller returns the deploys that lack one thing, or half of their edits.
func (d Deploy) smaller() (all []Deploy) {
	for size := len(d.Edits); size > 0; size /= 2 {
		for i := 0; i+size <= len(d.Edits); i += size {
			c := d
			c.Edits = slices.Concat(d.Edits[:i], d.Edits[i+size:])
			all = append(all, c)
		}
	}
	if c := d; d.Kill.Kind != 0 {
		c.Kill = Fault{}
		all = append(all, c)
	}
	if c := d; d.Course != Straight {
		c.Course = Straight
		all = append(all, c)
	}
	return all
}
