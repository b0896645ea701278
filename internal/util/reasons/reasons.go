// Package reasons is the table of reason codes: why a gate is restricted, why an order was refused,
// and why a target waits or has ended. The commands, the console, notifications and
// docs/reference/reasons.md all take their explanations from it.
//
// The codes are defined by the packages that set them. This package imports none of those, so that
// every layer can use it; its tests compare the table with their source.
package reasons

import (
	"slices"
	"strings"
)

// Kind says what a code describes. The same code can mean different things for different kinds:
// "closed" is an order that has ended, or a target's closed market.
type Kind uint8

// A kind inherits the codes of the kinds before it: an order can be refused with the code of its
// gate, and a target can end with the code of its order.
const (
	Gate   Kind = iota // a restriction of trading, or a condition of an account or a feed
	Order              // a refused, rejected or ended order
	Target             // a waiting or unreached target
)

// Reason is one row of the table. Meaning and Action are lower-case clauses without a full stop.
type Reason struct {
	Code    string  `json:"code"`
	Exit    Outcome `json:"-"` // what follows if a request that reduces a position meets the code
	Meaning string  `json:"meaning"`
	Action  string  `json:"action"`
	Runbook string  `json:"runbook"` // a path from the root of the repository, perhaps with an anchor
}

// Manual is the address at which the paths of runbooks are published.
const Manual = "https://github.com/failshut/failshut/blob/main/"

var table = [...][]Reason{Gate: gateReasons, Order: orderReasons, Target: targetReasons}

// All returns the rows of one kind, without those that it inherits.
func All(k Kind) []Reason { return slices.Clone(table[k]) }

// Of returns the row of a code, or the zero Reason if it has none, as for a code of a newer release.
// A code may go on after a colon or a space, as in "BAD_INTENT:Qty"; the longest match wins.
func Of(k Kind, code string) Reason {
	for {
		for _, rows := range slices.Backward(table[:k+1]) {
			if i := slices.IndexFunc(rows, func(r Reason) bool { return r.Code == code }); i >= 0 {
				return rows[i]
			}
		}
		end := strings.LastIndexAny(code, ": ")
		if end < 0 {
			return Reason{}
		}
		code = code[:end]
	}
}

// String returns the meaning and the action on one line, or "" for the zero Reason.
func (r Reason) String() string {
	if r.Code == "" {
		return ""
	}
	return r.Meaning + "; " + r.Action
}

// URL returns the address of the runbook, or "" for the zero Reason.
func (r Reason) URL() string {
	if r.Runbook == "" {
		return ""
	}
	return Manual + r.Runbook
}
