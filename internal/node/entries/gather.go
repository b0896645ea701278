// Package entries decides which of a strategy's accounts store each of its entries.
//
// The first account stores all of them, so that a commit is atomic. Each other account has a copy
// of the waiting targets and orders at its own venue, and a marker that names the first. The config
// file can therefore add, remove or reorder accounts: an exit continues wherever its position is,
// and a strategy finds its state or learns that it is out of reach.
package entries

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

const (
	movedKey    = commit.Node + "moved"    // the digest of the Part from which the entries were last moved
	accountsKey = commit.Node + "accounts" // those of the last run, if any run had several; one a line
)

// Part is what one account stores for a strategy.
type Part struct {
	Account market.Account
	Venue   market.Venue
	Entries commit.Entries
	Loss    commit.Loss
}

// current reports whether the account has maintained the entries.
func (p Part) current() bool { return p.Loss&commit.Outdated == 0 }

// stamped reports whether a strategy has run with p's account as its first.
func (p Part) stamped() bool { return p.Entries.Get(snapshots.StampKey) != nil }

func (p Part) copies(first Part) bool {
	return string(p.Entries.Get(snapshots.ElsewhereKey)) == string(first.Account)
}

// ranWithout reports whether the run that wrote p's entries is known to have lacked an account.
func (p Part) ranWithout(a market.Account) bool {
	listed := p.Entries.Get(accountsKey)
	return listed != nil && !slices.Contains(strings.Split(string(listed), "\n"), string(a))
}

// movedTo reports whether p's entries are those that first has taken over. A crash can precede
// their deletion.
func (p Part) movedTo(first Part) bool {
	moved := first.Entries.Get(movedKey)
	return moved != nil && bytes.Equal(moved, p.digest())
}

func (p Part) digest() []byte {
	h := sha256.New()
	for _, e := range p.Entries {
		h.Write(fmt.Appendf(nil, "%q %d ", e.Key, len(e.Value)))
		h.Write(e.Value)
	}
	return h.Sum(nil)
}

// waitsAt reports whether key is that of a target or of waiting orders at a venue.
func waitsAt(key string, v market.Venue) bool {
	_, venue, _ := strings.Cut(key, "@")
	return strings.HasPrefix(key, commit.Targets) && v != "" && venue == string(v)
}

// Gather returns the entries that a run starts from, and why they may not reflect its orders. parts
// must not be empty.
func Gather(parts []Part) (commit.Entries, commit.Loss) {
	if len(parts) == 1 {
		return parts[0].Entries, parts[0].Loss
	}
	base := baseOf(parts)
	all, loss := setOf(base.Entries), base.Loss
	for _, p := range parts {
		if p.current() || !base.ranWithout(p.Account) { // otherwise nothing has traded there
			loss |= p.Loss &^ commit.Outdated // outdated entries are not used
		}
		if p.Account == base.Account || len(p.Entries) == 0 || p.copies(base) || p.movedTo(base) {
			continue
		}
		if behind := p.Entries.Get(commit.Behind); behind != nil { // a shell has had a fill there
			all[commit.Behind] = behind
		}
		if !p.current() {
			continue
		}
		if p.stamped() {
			all.forgetProgress()
			all[snapshots.ElsewhereKey] = []byte(p.Account)
		}
		all.replaceWaiting(p)
	}
	return snapshots.Sorted(all), loss
}

// baseOf returns the part that has the state, if any has.
func baseOf(parts []Part) Part {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p Part) bool { return slices.ContainsFunc(parts, p.movedTo) })
	for _, fits := range [...]func(Part) bool{
		func(p Part) bool { return p.stamped() && p.current() },
		Part.stamped,
		func(p Part) bool { return len(p.Entries) > 0 && p.current() },
	} {
		if n := slices.IndexFunc(parts, fits); n >= 0 {
			return parts[n]
		}
	}
	return parts[0]
}

// set holds entries, or changes to them, by key.
type set map[string][]byte

func setOf(entries []commit.Entry) set {
	s := make(set, len(entries))
	for _, e := range entries {
		s[e.Key] = e.Value
	}
	return s
}

// forgetProgress removes the timers, bars and requests on which another run may have acted. The
// state stays, so that it is set aside.
func (s set) forgetProgress() {
	maps.DeleteFunc(s, func(key string, _ []byte) bool {
		return key == commit.Targets || commit.IsTimer(key) || strings.HasPrefix(key, commit.Bars)
	})
}

// replaceWaiting takes the targets and waiting orders at p's venue from p.
func (s set) replaceWaiting(p Part) {
	maps.DeleteFunc(s, func(key string, _ []byte) bool { return waitsAt(key, p.Venue) })
	for _, e := range p.Entries {
		if waitsAt(e.Key, p.Venue) {
			s[e.Key] = e.Value
		}
	}
}
