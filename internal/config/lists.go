package config

import (
	"reflect"
	"strconv"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// maxListItems bounds the work of comparing Lists. Larger files are compared by Fingerprint alone.
const maxListItems = 100_000

// Lists holds, item by item, the keys of a Fingerprint to which a running cluster can add. Nodes of
// different releases compare them, so the encoding must stay stable.
type Lists map[string]List

// List maps the scope that an item governs, as account, strategy and instrument, to its settings.
type List map[string]map[string]map[string]string

// Get returns the settings of an item.
func (l List) Get(k risk.Scope) (settings string, found bool) {
	settings, found = l[k.Account][k.Strategy][k.Instrument]
	return settings, found
}

// All yields each item, in no particular order.
func (l List) All(yield func(k risk.Scope, settings string) bool) {
	for account, strategies := range l {
		for strategy, instruments := range strategies {
			for instrument, settings := range instruments {
				if !yield(risk.Scope{Account: account, Strategy: strategy, Instrument: instrument}, settings) {
					return
				}
			}
		}
	}
}

// listBuilder collects Lists until they have too many items.
type listBuilder struct {
	lists Lists
	items int
}

func (b *listBuilder) add(key string, account market.Account, strategy, instrument, settings string) {
	if b.items++; b.items > maxListItems {
		return
	}
	list, a := b.lists[key], string(account)
	if list[a] == nil {
		list[a] = map[string]map[string]string{}
	}
	if list[a][strategy] == nil {
		list[a][strategy] = map[string]string{}
	}
	list[a][strategy][instrument] += settings
}

// Lists returns the items behind some keys of the file's fingerprint. It returns nil if the node has no
// peers, or the lists are too long.
func (f *File) Lists(known Strategies, fingerprint map[string]string) (Lists, error) {
	const instruments, entitlements, locates = "instruments", "risk.controls.entitlements", "risk.controls.short_sale.locates"
	n := f.Node
	if len(n.Cluster.Peers) < 2 {
		return nil, nil
	}
	b := &listBuilder{lists: Lists{instruments: {}, entitlements: {}, locates: {}}}
	listed := map[market.Symbol][]Listing{}
	for _, l := range n.WithStatedCalendars().comparedInstruments() {
		listed[l.Symbol] = append(listed[l.Symbol], l)
		b.add(instruments, risk.All, risk.All, l.name(), hashOf(l))
	}
	for i, e := range n.Entitlements() {
		b.add(entitlements, e.Account, risk.All, risk.All, hashOf(e.Traders)+hashOf(n.Risk.Controls.Entitlements[i].Venues))
		for _, s := range e.Strategies {
			b.add(entitlements, e.Account, s, risk.All, "")
		}
		for _, instrument := range e.Instruments {
			b.add(entitlements, e.Account, risk.All, instrument.String(), "")
		}
	}
	accounts := n.accountsByName()
	for _, l := range n.Risk.Controls.ShortSale.Locates {
		b.add(locates, l.Account, risk.All, Listing{Symbol: l.Symbol, Venue: accounts[l.Account].venue}.name(), l.Qty.String()+" ")
	}
	for name := range accounts {
		if fingerprint[strategiesKey(name)] != "" {
			b.lists[strategiesKey(name)] = List{}
		}
	}
	for _, s := range n.Strategies {
		if err := b.addStrategy(f, s, known, listed); err != nil {
			return nil, err
		}
	}
	if b.items > maxListItems {
		return nil, nil
	}
	return b.lists, nil
}

// addStrategy adds a strategy and its instruments to the list of each account. An instrument's setting is
// its position, because the strategy sees that order.
func (b *listBuilder) addStrategy(f *File, s Strategy, known Strategies, listed map[market.Symbol][]Listing) error {
	rest := s
	rest.Instruments, rest.Feeds = nil, nil // the feeds follow from the instruments, unless there are none
	text, err := f.strategyText(rest, known)
	if err != nil {
		return err
	}
	for _, a := range s.AllAccounts() {
		key := strategiesKey(a)
		if b.lists[key] == nil || b.items > maxListItems {
			continue
		}
		b.add(key, a, s.Name, risk.All, hashOf(text+strconv.FormatBool(len(s.Feeds) == 0)))
		for i, selector := range s.Instruments {
			for _, l := range listed[selector.Symbol()] {
				if selector.Selects(l.Venue, l.Symbol) {
					b.add(key, a, s.Name, l.name(), strconv.Itoa(i)+" ")
				}
			}
		}
	}
	return nil
}

func hashOf(v any) string { return hashOfValue(reflect.ValueOf(v)) }
