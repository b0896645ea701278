package stoplevels

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// The key of a record is "stops/1/ACCOUNT/SHARD". In version 1, its value has one Level a line, in
// JSON. Version 2 appends the line ordersFollow, and then one Order a line. It keeps the key,
// because a reader of version 1 skips those lines as invalid.
const (
	area    = "stops/"
	layout  = area + "1/"
	version = 2
)

var ordersFollow = fmt.Sprintf("{\"version\":%d}\n", version)

// State is what a successor needs to place the stops again.
type State struct {
	Levels []Level
	Orders []Order
}

// Level is a stop that a position should have, whether or not it is at the venue.
type Level struct {
	Strategy   string            `json:"by"`
	Instrument market.Instrument `json:"in"`
	Side       market.Side       `json:"side"`
	TIF        market.TIF        `json:"tif"`
	Qty        market.Qty        `json:"qty"`
	Stop       market.Price      `json:"stop"`
	Limit      market.Price      `json:"limit,omitzero"`
	ReduceOnly bool              `json:"reduce,omitzero"`
	Net        market.Qty        `json:"net"`              // the account's position in the instrument
	Adding     market.Qty        `json:"adding,omitzero"`  // the account's open quantity on the other side
	Order      market.ClOrdID    `json:"id,omitzero"`      // its open order, if any
	Cum        market.Qty        `json:"cum,omitzero"`     // of that order
	LiftedAt   int64             `json:"lifted,omitzero"`  // when a flatten cancelled it, in Unix nanoseconds
	Expires    int64             `json:"expires,omitzero"` // in Unix nanoseconds; 0 means never
}

// Order is an open order on the other side of a level. A record may lack some of those that
// Level.Adding counts.
type Order struct {
	ID         market.ClOrdID    `json:"id"`
	Instrument market.Instrument `json:"in"`
	Side       market.Side       `json:"side"`
	Open       market.Qty        `json:"open"` // its part of Level.Adding
	Cum        market.Qty        `json:"cum,omitzero"`
}

func (s State) equal(other State) bool {
	return slices.Equal(s.Levels, other.Levels) && slices.Equal(s.Orders, other.Orders)
}

// encode puts the orders last, so that a full record loses them first. An invalid value writes
// nothing.
func encode(s State) string {
	var text strings.Builder
	lines := json.NewEncoder(&text)
	for _, l := range s.Levels {
		_ = lines.Encode(l)
	}
	if len(s.Orders) > 0 {
		text.WriteString(ordersFollow)
	}
	for _, o := range s.Orders {
		_ = lines.Encode(o)
	}
	return text.String()
}

// decode skips invalid lines.
func decode(text string) (s State) {
	levels, orders, _ := strings.Cut(text, ordersFollow)
	for line := range strings.Lines(levels) {
		var l Level
		err := json.Unmarshal([]byte(line), &l)
		rests := l.TIF == market.GTC || l.TIF == market.Day
		if err == nil && rests && l.Strategy != "" && l.Instrument.Valid() && l.Side.Valid() && l.Qty > 0 && l.Stop != 0 {
			s.Levels = append(s.Levels, l)
		}
	}
	for line := range strings.Lines(orders) {
		var o Order
		err := json.Unmarshal([]byte(line), &o)
		if err == nil && o.ID != "" && o.Instrument.Valid() && o.Side.Valid() && o.Open > 0 && o.Cum >= 0 {
			s.Orders = append(s.Orders, o)
		}
	}
	return s
}
