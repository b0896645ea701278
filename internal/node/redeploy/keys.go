package redeploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/util/holdings"
)

// This file names the keys that a deploy changes. The files of a cluster's nodes can differ for good, as
// in their addresses, so a node's file is compared only with its own last one.

// startFailures says why a node does not start after the change of a key that binds it to its data
// directory. Such a change concerns flat strategies too.
var startFailures = map[string]string{
	"journal.group":    "the node cannot open its journal with another `journal.group`; restore that key",
	"node.id":          "the data directory belongs to another `node.id`; restore that key",
	"node.data":        "another `node.data` lacks the node's journal, unless you move the directory there",
	"cluster.name":     "the data directory belongs to another `cluster.name`; restore that key",
	"cluster.restores": "the data directory has another `cluster.restores`; change it only to restore the cluster",
}

// CompareKeys adds the changes from old, which is nil if it is unknown, to next. The plan no longer
// vouches for a position that a change of class unjudged concerns.
func (p *Plan) CompareKeys(old, next config.Settings) {
	p.keysUnknown = old == nil
	p.changes = next.ChangesFrom(old)
	for n := range p.Strategies {
		o := &p.Strategies[n]
		for _, c := range p.changes {
			o.LosesAllocation = o.LosesAllocation || o.removesAllocation(c)
			if isUnjudged(c, next) && o.isConcernedBy(c) || startFailures[c.Key] != "" {
				o.Unjudged = append(o.Unjudged, c.Key)
			}
		}
	}
}

// isUnjudged reports whether a change to the value in next could harm a position. Keeping stops cannot.
func isUnjudged(c config.Change, next config.Settings) bool {
	keepsStops := c.Key == "orders.keep_stops" && len(next[c.Key]) > 0 // false is left out
	return c.Class == config.ClassUnjudged && !keepsStops
}

func (o *Outcome) isConcernedBy(c config.Change) bool {
	if !allows(c.Strategy, o.Strategy) || !allows(c.Account, o.Account) {
		return false
	}
	if strings.HasSuffix(c.Key, "].currency") { // a second currency makes the whole account's equity unknown
		c.Instrument = ""
	}
	return slices.ContainsFunc(o.Positions, func(x holdings.Position) bool {
		return allows(c.Instrument, x.Instrument.String()) && allows(c.Venue, x.Instrument.Venue())
	})
}

func allows[T ~string](filter, name T) bool { return filter == "" || filter == name }

// KeyChange is a config.Change in words.
type KeyChange struct {
	Key    string       `json:"key"`
	Class  config.Class `json:"class"`
	Effect string       `json:"effect"`
}

// KeyChanges lists the changed keys.
func (p Plan) KeyChanges() (out []KeyChange) {
	for _, c := range p.changes {
		out = append(out, KeyChange{c.Key, c.Class, c.Class.Effect()})
	}
	return out
}

// startRisks returns the startFailures of a node whose plan has no strategy to report them for.
func (p Plan) startRisks() (out []string) {
	for _, c := range p.changes {
		if why, fails := startFailures[c.Key]; fails && len(p.Strategies) == 0 {
			out = append(out, "the start would fail, because "+why)
		}
	}
	return out
}

func (o *Outcome) unjudgedRisk() string {
	for _, key := range o.Unjudged {
		if why, fails := startFailures[key]; fails {
			return "would not run, because " + why
		}
	}
	return fmt.Sprintf("holds %s in account %s, and the plan cannot judge what the change of %s does to that; deploy it "+
		"when the strategy is flat, or check its stops and exits afterwards", o.positionText(), o.Account, shorten(o.Unjudged))
}
