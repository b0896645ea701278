package redeploy

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/failshut/failshut/market"
)

// Others describes the accounts that a comparison does not include.
type Others struct {
	LeftBehind []market.Instrument // held, or possibly held, by a strategy that the file does not give them
	Losing     []market.Instrument // a strategy can enter them until its owner has this file
	Unknown    bool                // they may have left anything behind
	// Stale says that the other fields may be outdated. An account without a manifest does not wait for
	// that, because every new cluster would.
	Stale bool
	// Silent says that a node with an older release keeps one of them from reporting what it holds.
	Silent bool
	// Removed describes each account that the file no longer has.
	Removed map[market.Account]Others
}

// provisional reports whether a comparison with o must be repeated.
func (o Others) provisional() bool { return o.Stale && !o.Silent }

// assignment has the instruments of each strategy of one account.
type assignment map[string][]market.Instrument

func (a assignment) digest() string {
	text, _ := json.Marshal(a) // the instruments are valid
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// without returns the instruments that a strategy has in a, but not in next.
func (a assignment) without(next assignment) (out []market.Instrument) {
	for name, had := range a {
		if slices.Equal(had, next[name]) {
			continue
		}
		has := setOf(next[name])
		for _, i := range had {
			if !has[i] {
				out = append(out, i)
			}
		}
	}
	return out
}

// usage is the replicated record in which an account's owner lists the instruments that the account
// can hold. It is one record, so that no reader misses an instrument that moves from Assigned to Left.
type usage struct {
	Left     []market.Instrument `json:"left,omitzero"`
	Assigned assignment          `json:"assigned,omitzero"` // by the owner's file; nil if it does not fit
	Digest   string              `json:"digest"`            // of that assignment; empty if Left does not fit either
}

// UsageKey returns the key of an account's usage record.
func UsageKey(a market.Account) string { return "left/" + string(a) }

// UsageRecord returns the usage record of an account that runs with d, in at most limit bytes if
// possible. left has what deploys have left behind in it.
func (d Deployment) UsageRecord(a market.Account, left []market.Instrument, limit int) string {
	digest := d.assigned[a].digest()
	for _, u := range []usage{{left, d.assigned[a], digest}, {left, nil, digest}} {
		if text, err := json.Marshal(u); err == nil && len(text) <= limit {
			return string(text)
		}
	}
	return "{}"
}

// AddUsage adds an account of which d's node has only the usage record. That is empty if the account
// has not run, or runs an older release.
func (o *Others) AddUsage(d Deployment, a market.Account, record string) {
	if record == "" {
		return
	}
	var u usage
	if json.Unmarshal([]byte(record), &u) != nil || u.Assigned == nil && u.Digest != d.assigned[a].digest() {
		o.Unknown = true
	}
	o.LeftBehind = slices.Concat(o.LeftBehind, u.Left, u.Assigned.without(d.assigned[a]))
}

// OthersOf returns the value of d.Others for a start on h.
func (d Deployment) OthersOf(h Holdings) (o Others) {
	for a, elsewhere := range d.Elsewhere {
		copied := !elsewhere && slices.ContainsFunc(h.Accounts, func(x Held) bool { return x.Account == a })
		if !copied {
			record, exists := h.Usage[a]
			o.Stale = o.Stale || elsewhere && h.Usage == nil
			o.Unknown = o.Unknown || elsewhere && exists && record == ""
			o.AddUsage(d, a, record)
		}
	}
	o.Removed = d.removedIn(h)
	return o
}
