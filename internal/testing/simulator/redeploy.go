package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/strategy"
)

// renameSuffix ends the new name of a program.
const renameSuffix = "-v2"

// addRedeploy gives one scenario in three a redeploy, which changes its first program or a setting.
// It has its own random stream, so that the other seeds keep their scenarios.
func addRedeploy(s *Scenario) {
	g := generator{Rand: rand.New(rand.NewPCG(s.Seed, 2<<32)), allowed: redeploys}
	if !g.oneIn(3) {
		return
	}
	if !s.Programs[0].Saved {
		g.allowed &^= NewParameter | NewStateField
	}
	if len(s.Programs[0].Symbols) == 1 {
		g.allowed &^= RemovedSymbol
	}
	f := g.fault(g.oneOf(redeploys))
	f.Severe = f.Kind == RemovedSymbol && g.oneIn(2)
	if s.has(Failovers) || g.oneIn(4) {
		f.Kind |= Rolling
		if g.oneIn(2) {
			f.Kind |= Drains
		}
	}
	for i := range s.Faults { // a cluster that has lost a member for good can stop no other
		s.Faults[i].Severe = s.Faults[i].Severe && s.Faults[i].Kind != Failovers
	}
	s.Faults = append(s.Faults, f)
}

// stage identifies a release within a rollout.
type stage uint8

const (
	original stage = iota
	mistaken       // the intended one with a wrong value
	intended
	reverted // the original one again
)

var stageNames = []string{"original", "mistaken", "intended", "reverted"}

// release is the binary and the config file of a process.
type release struct {
	Scenario
	stage  stage
	change Fault // zero before the redeploy, and after a rollback
}

func (s Scenario) releaseAt(at stage) release {
	r := release{Scenario: s, stage: at}
	if at == mistaken || at == intended {
		r.change = s.Faults[slices.IndexFunc(s.Faults, func(f Fault) bool { return f.Kind.Has(redeploys) })]
	}
	return r
}

// hasHeir reports whether a new name trades the symbols that the redeploy takes from the first program.
func (s Scenario) hasHeir() bool { return s.has(UnannouncedRename) || s.Deploy.HandsOver }

// mayReturn reports whether the original release may get the account back from a later one.
func (s Scenario) mayReturn() bool { return s.Deploy.Course != Straight || s.Deploy.Kill.Kind != 0 }

// interpreters returns one for each strategy of the file that runs a program.
func (r release) interpreters() (all []interpreter) {
	for _, p := range r.programs() {
		all = append(all, interpreter{program: &p})
	}
	if heir := r.Programs[0]; r.Deploy.HandsOver && r.removed() != nil {
		heir.Symbols = r.removed()
		all = append(all, interpreter{program: &heir, heir: true})
	}
	return all
}

// defs returns the strategies of the binary.
func (r release) defs(log *strategyLog, killed func() bool) []strategy.Def {
	defs := defineBystanders(log, killed)
	for _, in := range r.interpreters() {
		in.level = r.Level
		in.deployed = r.stage != original
		in.setsField = !r.mayReturn()
		in.log = log
		in.killed = killed
		defs = append(defs, define(in, r.change.Kind))
	}
	return defs
}

// changes returns the overrides of the file. The members vote on each value that can be wrong.
func (r release) changes() (overrides []string) {
	for _, e := range r.edits() {
		if r.change.Kind != 0 && !e.harmful {
			overrides = append(overrides, e.overrides()...)
		}
	}
	switch {
	case r.stage != mistaken:
		return overrides
	case r.has(NewParameter):
		return append(overrides, "strategies[0].params.unused=2")
	}
	return append(overrides, "orders.position_check=25s")
}

// programs returns those of the file.
func (r release) programs() []Program {
	first := r.Programs[0]
	switch {
	case r.change.Kind.Has(RemovedStrategy):
		return r.Programs[1:]
	case r.change.Kind.Has(RemovedSymbol) && len(first.Symbols) > 1:
		first.Symbols = first.Symbols[1:]
	}
	return replaced(r.Programs, 0, first)
}

// removed returns the symbols whose positions lose their strategy.
func (r release) removed() []int {
	symbols := r.Programs[0].Symbols
	switch {
	case r.change.Kind.Has(RemovedStrategy | UnannouncedRename):
		return symbols
	case r.change.Kind.Has(RemovedSymbol) && len(symbols) > 1:
		return symbols[:1]
	}
	return nil
}

// instruments returns the entries of that key, without the removed symbol if the change is severe.
func (r release) instruments(all []string) string {
	if r.change.Severe && r.removed() != nil {
		all = without(all, r.listing(r.removed()[0]))
	}
	return strings.Join(all, ",\n  ")
}

// keysOf returns the keys that the change adds to a program's entry.
func (r release) keysOf(p Program) string {
	switch kind := r.change.Kind; {
	case p.Name != r.Programs[0].Name:
	case kind.Has(NewParameter):
		return ", params: {unused: 1}"
	case kind.Has(Rename):
		return fmt.Sprintf(", name: %s%s, renamed_from: %[1]s", p.Name, renameSuffix)
	case kind.Has(UnannouncedRename):
		return ", name: " + p.Name + renameSuffix
	}
	return ""
}

// settings returns the key orders, which only a redeploy sets.
func (r release) settings() string {
	if r.change.Kind.Has(NewSetting) {
		return "orders: {position_check: 20s}\n"
	}
	return ""
}

// redeploy returns the run's redeploy if it has begun.
func (r *Record) redeploy() (trouble, bool) {
	i := slices.IndexFunc(r.Troubles, func(t trouble) bool { return t.Kind.Has(redeploys) && t.Hits > 0 })
	if i < 0 {
		return trouble{}, false
	}
	return r.Troubles[i], true
}

// deployedAt returns when a process of the new release first had the account, or forever.
func (r *Record) deployedAt() time.Duration {
	at := forever
	if i := slices.IndexFunc(r.Views, func(v view) bool { return v.Deployed }); i >= 0 {
		at = r.Views[i].At
	}
	if i := slices.IndexFunc(r.Starts, func(s start) bool { return s.Deployed }); i >= 0 {
		at = min(at, r.Starts[i].At)
	}
	return at
}
