// Package redeploy compares what an account holds with a new binary and config file.
//
// Each account's journal has a Manifest of what ran there last. Compare says what a start does with
// each strategy's positions, stops and state. `config check`, `node drain` and the start itself all
// use it.
//
// The manifest is an entry of a pseudo strategy, so copies, checkpoints and backups include it, and
// releases that do not know it keep it. The identity of a strategy's state is not part of it,
// because package snapshots stores that atomically with the state.
package redeploy

import (
	"encoding/json"
	"slices"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
)

const (
	// owner is the name under which the manifest is stored. It is not a valid name of a strategy.
	owner       = "/manifest"
	manifestKey = commit.Node + "manifest"
)

// Manifest lists the strategies and contracts of an account. It keeps those that the file no longer
// has for as long as they are held. It is stored as JSON, so fields can be added.
type Manifest struct {
	Strategies []Strategy        `json:"strategies"`
	Contracts  []market.Contract `json:"contracts"` // of the instruments that the strategies name
	// Gone has the accounts that earlier deploys have removed, and for which no gain waits any more.
	Gone    []market.Account `json:"gone,omitzero"`
	Awaited []market.Account `json:"awaited,omitzero"` // see Outcome.Awaits

	index nameIndex // of Strategies, or nil
}

// Strategy is a strategy of a Manifest.
type Strategy struct {
	Name         string              `json:"name"`           // in the journal
	Alias        string              `json:"alias,omitzero"` // in the file, if that differs
	Accounts     []market.Account    `json:"accounts"`       // the first one stores its state
	Instruments  []market.Instrument `json:"instruments"`
	NoContinuity bool                `json:"no_continuity,omitzero"`

	Dropped []market.Instrument `json:"dropped,omitzero"` // held, but no longer among Instruments
	Removed bool                `json:"removed,omitzero"` // the file no longer has it
	Blocked []market.Instrument `json:"blocked,omitzero"` // see Outcome
	// Beside has the account's strategies before it was removed. Releases without Blocked keep all
	// others out of its instruments.
	Beside []string `json:"beside,omitzero"`
}

func (s *Strategy) name() string { return s.Name }

func heldName(s *holdings.Strategy) string { return s.Name }

// Strategy returns the named strategy of m, which may be nil.
func (m *Manifest) Strategy(name string) (Strategy, bool) {
	if m == nil {
		return Strategy{}, false
	}
	return findName(m.Strategies, m.index, (*Strategy).name, name)
}

// contract returns the terms of an instrument. m may be nil.
func (m *Manifest) contract(i market.Instrument) (market.Contract, bool) {
	if m != nil {
		if n := slices.IndexFunc(m.Contracts, func(c market.Contract) bool { return c.Instrument == i }); n >= 0 {
			return m.Contracts[n], true
		}
	}
	return market.Contract{}, false
}

// Held is what the journal holds for an account.
type Held struct {
	Account    market.Account      `json:"account"`
	Manifest   *Manifest           `json:"manifest"` // nil if none has been recorded
	Strategies []holdings.Strategy `json:"strategies"`
	// VenueAccount is as in holdings.Account.
	VenueAccount string `json:"venue_account"`
	// OpeningFees is as in holdings.Account. It is not sent to other nodes.
	OpeningFees map[market.Instrument]market.Qty `json:"-"`
	// HasTraded says that the account is known not to be new. It is not sent to other nodes.
	HasTraded bool `json:"-"`
	// CancelsStops says that the node is running, and that its shutdown will cancel the account's
	// stops.
	CancelsStops bool `json:"cancels_stops"`

	index nameIndex // of Strategies, or nil
}

// HeldIn decodes the manifest of an account. One that cannot be decoded counts as missing.
func HeldIn(a holdings.Account) Held {
	h := Held{Account: a.Account, VenueAccount: a.VenueAccount, OpeningFees: a.OpeningFees, HasTraded: a.HasTraded}
	for _, s := range a.Strategies {
		if s.Name == activity.Owner {
			continue
		}
		if s.Name != owner {
			s.Entries = snapshots.Outline(s.Entries, s.State)
			h.Strategies = append(h.Strategies, s)
		} else if m := new(Manifest); json.Unmarshal(s.Entries[manifestKey], m) == nil {
			m.index = indexNames(m.Strategies, (*Strategy).name)
			h.Manifest = m
		}
	}
	h.index = indexNames(h.Strategies, heldName)
	return h
}

// predatesManifests reports whether the account has run without recording a manifest.
func (h *Held) predatesManifests() bool {
	return h.Manifest == nil && (h.HasTraded || len(h.Strategies) > 0)
}

// strategy returns what is held under a name, or the zero value.
func (h *Held) strategy(name string) holdings.Strategy {
	s, _ := findName(h.Strategies, h.index, heldName, name)
	return s
}

// nextManifest returns the manifest that a start records. p is its comparison.
func nextManifest(h Held, d Deployment, p Plan) Manifest {
	file := d.Accounts[h.Account]
	next := Manifest{Strategies: slices.Clone(file.Strategies), Contracts: slices.Clone(file.Contracts)}
	next.noteRemovedAccounts(h.Manifest, d, p)
	keep := func(instruments []market.Instrument) {
		for _, i := range instruments {
			_, listed := next.contract(i)
			if c, known := h.Manifest.contract(i); known && !listed {
				next.Contracts = append(next.Contracts, c)
			}
		}
	}
	inFile := indexNames(file.Strategies, (*Strategy).name)
	for _, o := range p.Strategies {
		if n, ok := inFile[o.Strategy]; ok {
			next.Strategies[n].Dropped = o.Dropped
			next.Strategies[n].Blocked = o.Blocked
			keep(o.Dropped)
		} else if o.Change == Removed && len(o.Positions) > 0 {
			s := h.Manifest.removed(o.Strategy)
			s.Instruments = o.instruments()
			s.Dropped = nil
			s.Blocked = nil
			next.Strategies = append(next.Strategies, s)
			keep(s.Instruments)
		}
	}
	for _, s := range h.Strategies { // also dust, because the gate closes for a position without terms
		for _, x := range s.Positions {
			if x.Qty != 0 {
				keep([]market.Instrument{x.Instrument})
			}
		}
	}
	return next
}

// removed returns a strategy of m as it is listed once the file lacks it.
func (m *Manifest) removed(name string) Strategy {
	s, _ := m.Strategy(name)
	if !s.Removed {
		s.Removed = true
		for _, other := range m.Strategies {
			s.Beside = append(s.Beside, other.Name)
		}
	}
	return s
}
