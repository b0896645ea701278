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

// journalGroup is a key whose change concerns flat strategies too, because the journal rejects it.
const journalGroup = "journal.group"

// CompareKeys adds the changes from old, which is nil if it is unknown, to next. The plan no longer
// vouches for a position that a change of class unjudged concerns.
func (p *Plan) CompareKeys(old, next config.Settings) {
	p.keysUnknown = old == nil
	p.changes = next.ChangesFrom(old)
	for n := range p.Strategies {
		o := &p.Strategies[n]
		for _, c := range p.changes {
			if c.Class == config.ClassUnjudged && o.isConcernedBy(c) || c.Key == journalGroup {
				o.Unjudged = append(o.Unjudged, c.Key)
			}
		}
	}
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

func (o *Outcome) unjudgedRisk() string {
	if slices.Contains(o.Unjudged, journalGroup) {
		return "would not run, because the node cannot open its journal with another `journal.group`; restore that key"
	}
	return fmt.Sprintf("holds %s in account %s, and the plan cannot judge what the change of %s does to that; deploy it "+
		"when the strategy is flat, or check its stops and exits afterwards", o.positionText(), o.Account, shorten(o.Unjudged))
}
