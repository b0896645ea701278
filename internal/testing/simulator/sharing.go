package simulator

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// Sharing lets two programs trade one listing. Each keeps a symbol index of its own, so that it has
// its own book, and the oracles judge its position apart. The zero value shares nothing.
type Sharing struct {
	Host  int // the symbol whose listing both trade
	Guest int // the second program's symbol for that listing
}

func (s Scenario) shares() bool { return s.Sharing != Sharing{} }

// listing returns the index of the venue's listing for a symbol.
func (s Scenario) listing(symbol int) int {
	if s.shares() && symbol == s.Sharing.Guest {
		return s.Sharing.Host
	}
	return symbol
}

// listings returns those that the programs trade.
func (s Scenario) listings() (all []int) {
	for _, symbol := range s.symbols() {
		all = append(all, s.listing(symbol))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// sharers returns the programs' symbols that have the listing of symbol, including itself.
func (s Scenario) sharers(symbol int) []int {
	return slices.DeleteFunc(s.symbols(), func(other int) bool { return s.listing(other) != s.listing(symbol) })
}

// programOf returns the program that has a symbol, or the zero Program.
func (s Scenario) programOf(symbol int) Program {
	for _, p := range s.Programs {
		if slices.Contains(p.Symbols, symbol) {
			return p
		}
	}
	return Program{}
}

// isNamed reports whether name is that of the program, before or after a rename.
func (p Program) isNamed(name string) bool {
	return p.Name != "" && strings.TrimSuffix(name, renameSuffix) == p.Name
}

// noteStrategies keeps the strategy of each order that an operator can list. The venue's ledger
// lacks it. A wrong one would show as an entry without a request, or as a reversed position.
func (r *run) noteStrategies() {
	owner := r.cluster.Owner(account)
	if !r.shares() || owner == nil {
		return
	}
	for o := range owner.AccountOf(account).Blotter().Orders() {
		r.strategyOf[string(o.ID)] = o.Strategy
	}
}

// neighbourOrders returns the client IDs that belong to the other program in the listing of symbol.
// An order without a strategy counts as the host's.
func (r *run) neighbourOrders(symbol int, arrivals []arrival) map[string]bool {
	if !r.shares() || r.listing(symbol) != r.Sharing.Host {
		return nil
	}
	ids, guest := map[string]bool{}, r.programOf(r.Sharing.Guest)
	for _, a := range arrivals {
		ids[a.ClientID] = guest.isNamed(r.strategyOf[a.ClientID]) != (symbol == r.Sharing.Guest)
	}
	return ids
}

// has reports whether an order in one of the venue's symbols belongs in the book.
func (b *book) has(symbol market.Symbol, clientID string) bool {
	return symbol == b.Symbol && !b.Neighbours[clientID]
}
