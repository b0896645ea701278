// Package holdings lets a node see what the journal holds for each strategy of an account, without
// adding to the public API of package orders.
package holdings

import (
	"github.com/failshut/failshut/market"
)

// Position is a strategy's position and open orders in one instrument.
type Position struct {
	Instrument market.Instrument `json:"instrument"`
	Qty        market.Qty        `json:"qty"`    // negative if short
	Stops      market.Qty        `json:"stops"`  // the quantity of its stops on the closing side
	Orders     int               `json:"orders"` // open orders, including stops
	// Bracketed is the quantity that has a bracket's stop-loss, which a start places if it is
	// missing.
	Bracketed market.Qty `json:"bracketed"`
}

// Order is an open order.
type Order struct {
	Instrument market.Instrument `json:"instrument"`
	Side       market.Side       `json:"side"`
	Qty        market.Qty        `json:"qty"`            // still open
	Limit      market.Price      `json:"limit,omitzero"` // 0 if it has none
	Stop       market.Price      `json:"stop,omitzero"`  // 0 unless it is a stop order
	Reduces    bool              `json:"reduces"`        // it is no larger than the position that it closes
	OfBracket  bool              `json:"of_bracket"`     // it is a bracket's exit, which a start places again
	// Stays means that a shutdown which keeps stops leaves it at the venue.
	Stays bool `json:"-"`
}

// Strategy is what an account's journal holds under one name.
type Strategy struct {
	Name      string     `json:"name"`
	Positions []Position `json:"positions"` // sorted; without those that are flat and have no order
	// Entries holds the node's own entries. Of the state and of each log of bars, it has only one
	// byte.
	Entries map[string][]byte `json:"entries"`
	Loss    uint8             `json:"loss"` // a commit.Loss
	// State is that entry in full. It must not be modified, and is not sent to clients.
	State []byte `json:"-"`
	// Missed means that the account's last order manager did not maintain Entries.
	Missed bool `json:"-"`
	// Orders lists its open orders, oldest first.
	Orders []Order `json:"-"`
	// Cancels lists those that the shutdown of a running node will cancel.
	Cancels []Order `json:"cancels,omitempty"`
}

// Account is what the journal holds for an account.
type Account struct {
	Account    market.Account `json:"account"`
	Strategies []Strategy     `json:"strategies"` // sorted by name

	VenueAccount string `json:"venue_account,omitempty"` // see venueaccount.Parse; empty if unknown
	// OpeningFees holds the fees that the opening balances have paid.
	OpeningFees map[market.Instrument]market.Qty `json:"-"`
	// HasTraded means that the journal has had an execution. A flat account may have no Strategies.
	HasTraded bool `json:"-"`
}

// Of returns the accounts of an *orders.Checkpoint or an *orders.Replayed. Package orders sets it
// during initialisation.
var Of func(source any) []Account
