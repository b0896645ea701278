package drill

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// fault is one entry of a drill file's faults. At counts from the end of the warmup.
type fault struct {
	At     time.Duration `yaml:"at" min:"0s" max:"10m"`
	For    time.Duration `yaml:"for" opt:"" above:"0s" max:"10m"`
	Inject string        `yaml:"inject" lower:""`
	Target string        `yaml:"target" opt:"" lower:""`
	Every  int           `yaml:"every" opt:"" min:"1" max:"1000000"`
	Delay  time.Duration `yaml:"delay" opt:"" above:"0s" max:"1m"`
	Rule   string        `yaml:"rule" opt:""`
}

// The values of inject that the runner implements without the proxy or the exchange's fault plan.
const (
	injectSlow  = "slow"
	injectPanic = "panic"
	injectKill  = "kill"

	injectStallDisk    = "stall-disk"
	injectKillChildren = "kill-children"
	injectHangChildren = "hang-children"
)

// injectDropRoute silently drops the FIX traffic of one node.
const injectDropRoute = "drop-route"

// kind describes one value of inject.
type kind struct {
	targets []string   // the first is the default
	keys    []string   // required keys besides at and inject; all others are rejected
	detect  []reaction // the reactions that count as detection
	routes  []route    // the proxy drops traffic on these
	rules   []string   // entries of the exchange's fault plan
}

var kinds = map[string]kind{
	"disconnect": {
		targets: []string{"feed"}, keys: []string{"for"}, detect: []reaction{feedStale, feedGap},
		routes: []route{routeLine, routeRequest, routeSnapshot},
	},
	"stall": {
		targets: []string{"feed"}, keys: []string{"for"}, detect: []reaction{feedStale, feedGap},
		routes: []route{routeLine},
	},
	"drop-packets": {
		targets: []string{"feed"}, keys: []string{"for", "every"}, detect: []reaction{feedStale, feedGap},
		routes: []route{routeLine},
	},
	"refuse-connections": {
		targets: []string{"venue"}, keys: []string{"for"}, detect: []reaction{sessionDown},
		routes: []route{routeFIX},
	},
	"drop-acks": {
		targets: []string{"venue"}, keys: []string{"for"}, detect: []reaction{orderUnknown},
		rules: []string{"drop_after msg=D every=1"},
	},
	"ignore-status": {
		targets: []string{"venue"}, keys: []string{"for"}, detect: []reaction{orderUnknown, breakerOpen},
		rules: []string{"status_noanswer msg=H every=1", "status_noanswer msg=AF every=1"},
	},
	injectRejectExit: {
		targets: []string{"venue"}, keys: []string{"for"}, detect: []reaction{exitBlocked},
		rules: []string{"reject msg=D every=1 symbol=" + string(probeSymbol)},
	},
	"rule":             {targets: []string{"venue"}, keys: []string{"for", "rule"}, detect: allReactions},
	injectSlow:         {targets: []string{"strategy"}, keys: []string{"for", "delay"}, detect: []reaction{strategyLagging, strategyRestarted}},
	injectOverload:     {targets: []string{"strategy"}, keys: []string{"for"}, detect: []reaction{strategyLagging}},
	injectPanic:        {targets: []string{"strategy"}, detect: []reaction{strategyRestarted}},
	injectLeak:         {targets: []string{"strategy"}, detect: []reaction{strategyRestarted}},
	injectKillChildren: {targets: []string{"strategy"}, detect: []reaction{childRestarted, strategyRestarted}},
	injectHangChildren: {targets: []string{"strategy"}, detect: []reaction{childRestarted, strategyRestarted}},
	injectDropRoute: {
		targets: []string{"leader", "follower"}, keys: []string{"for"}, detect: []reaction{sessionDown, orderUnknown},
		routes: []route{routeFIX},
	},
	injectBlockLog:  {targets: []string{"log"}, keys: []string{"for"}, detect: []reaction{logDropped}},
	injectStallDisk: {targets: []string{"leader", "follower"}, keys: []string{"for"}, detect: []reaction{gateClosed, accountMoved}},
	injectKill: {
		targets: []string{"leader", "follower", "majority"}, keys: []string{"for"},
		detect: []reaction{gateClosed, leaderLost, leaderChanged, accountMoved},
	},
}

func (f fault) String() string { return f.Inject + " (" + f.Target + ")" }

// validateFaults checks the faults and fills in their default targets.
func (d *Drill) validateFaults(doc *config.File) {
	if len(d.Faults) > maxFaults {
		reject(doc, "faults", "found %d faults, want at most %d", len(d.Faults), maxFaults)
		return
	}
	for i := range d.Faults {
		f, path := &d.Faults[i], fmt.Sprintf("faults[%d]", i)
		if !oneOf(doc, path+".inject", f.Inject, slices.Sorted(maps.Keys(kinds))) {
			continue
		}
		f.validate(doc, path)
		if f.Target == "follower" && d.Nodes == 1 {
			reject(doc, path+".target", "%s.target is follower, which requires nodes: 3 (a three-node cluster)", path)
		}
		if err := d.validateRule(*f); err != nil {
			reject(doc, path+".rule", "%s.rule: %v", path, err)
		}
		if isolated := d.inWorkers(); f.onChildren() && len(isolated) > 0 {
			reject(doc, path+".inject", "%s cannot reach child actors in a worker process, and %s sets `process: true` for %s; "+
				"remove that key for this drill, or select another strategy with --strategy", f.Inject, d.source.ConfigName, list(isolated))
		}
		if f.leaks() && len(d.Faults) > 1 {
			reject(doc, path+".inject", "%s is %s, which checks that nothing else is disturbed; remove the other faults", path, injectLeak)
			return
		}
		if f.onProbe() && slices.ContainsFunc(d.Faults[:i], fault.onProbe) {
			reject(doc, path+".inject", "%s is a second %s or %s, want at most one", path, injectRejectExit, injectOverload)
		}
		for j, other := range d.Faults[:i] {
			if f.conflicts(other) {
				reject(doc, path+".at", "%s overlaps faults[%d]; leave time between faults of the kinds "+
					"kill, stall-disk, overload, slow and panic, and those on children", path, j)
			}
		}
	}
}

func (f *fault) validate(doc *config.File, path string) {
	k := kinds[f.Inject]
	f.Target = cmp.Or(f.Target, k.targets[0])
	oneOf(doc, path+".target", f.Target, k.targets)
	given := map[string]bool{"for": f.For != 0, "every": f.Every != 0, "delay": f.Delay != 0, "rule": f.Rule != ""}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		switch required := slices.Contains(k.keys, key); {
		case required && !given[key]:
			reject(doc, path, "key %q is missing in %s; %s requires it", key, path, f.Inject)
		case !required && given[key]:
			reject(doc, path+"."+key, "%s.%s does not apply to %s; remove it", path, key, f.Inject)
		}
	}
	if f.At+f.For > maxDuration {
		reject(doc, path, "%s ends after %v, want at most %v", path, f.At+f.For, maxDuration)
	}
}

func (d *Drill) validateRule(f fault) error {
	if f.Rule == "" {
		return nil
	}
	rule, err := sim.ParseFault(f.Rule)
	switch on := rule.On; {
	case err != nil:
		return err
	case rule.When.At != 0 || rule.When.For != 0:
		return errors.New("a drill's fault rule cannot contain at= or for=; set at and for as YAML keys of the fault, and trigger the rule with nth=, every= or p= (probability)")
	case on.Symbol != "" && !slices.Contains(d.symbols(), on.Symbol):
		return fmt.Errorf("the fault rule's symbol is %q, want one of %s", on.Symbol, list(d.symbols()))
	case on.Session != "" && !slices.Contains(d.accounts(), market.Account(on.Session)):
		return fmt.Errorf("the fault rule's FIX session is %q, want one of %s", on.Session, list(d.accounts()))
	}
	return nil
}

// conflicts reports whether both faults act on the node processes at the same time.
func (f fault) conflicts(other fault) bool {
	return f.onProcess() && other.onProcess() && f.At <= other.At+other.For && other.At <= f.At+f.For
}

func (f fault) onProcess() bool {
	return slices.Contains([]string{injectSlow, injectOverload, injectPanic, injectKill, injectStallDisk}, f.Inject) || f.onChildren()
}

// onOneNode reports whether the target is a single node.
func (f fault) onOneNode() bool { return f.Target == "leader" || f.Target == "follower" }

func (f fault) onChildren() bool {
	return f.Inject == injectKillChildren || f.Inject == injectHangChildren
}

// plan returns the entries of the exchange's fault plan for f. Their IDs start with id and a slash.
func (f fault) plan(id string) ([]sim.Fault, error) {
	rules := kinds[f.Inject].rules
	if f.Rule != "" {
		rules = []string{f.Rule}
	}
	plan, err := sim.ParseFaults(rules...)
	for i := range plan {
		plan[i].ID, plan[i].When.At, plan[i].When.For = fmt.Sprintf("%s/%d", id, i), f.At, f.For
	}
	return plan, err
}

// script returns the entries of the proxy's script for f. Their IDs start with f.id and a slash.
func (f *injection) script(links []faultproxy.Link) (script []faultproxy.Fault) {
	for i, name := range faultproxy.Names(links) {
		if !slices.Contains(kinds[f.Inject].routes, route(i)%routeCount) {
			continue
		}
		action := faultproxy.Drop
		if f.Inject == injectDropRoute {
			if !slices.ContainsFunc(f.victims, func(n *nodeProcess) bool { return n.spec.Self.Number == i/int(routeCount)+1 }) {
				continue
			}
			action = faultproxy.HalfOpen
		} else if links[i].Network == "tcp" {
			action = faultproxy.Reset
		}
		script = append(script, faultproxy.Fault{
			ID: f.id + "/" + name, Kind: action, On: faultproxy.On{Link: name}, When: faultproxy.When{Every: max(1, f.Every)},
		})
	}
	return script
}
