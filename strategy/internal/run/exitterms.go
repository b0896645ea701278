package run

import (
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

// ExitTerms is what restricts the orders in an instrument at present, apart from the gate and the
// contract. It has the fields of strategy.ExitTerms. The zero value restricts nothing.
type ExitTerms struct {
	// Tick, Lot and MinQty are set if the venue has changed the contract.
	Tick        market.Price
	Lot, MinQty market.Qty

	Limited   bool       // the position differs from the venue's
	Closable  market.Qty // the most that exits may close, if Limited
	Blocked   bool       // no order could follow the cancel of a stop order
	SlowFills bool       // a marketable order can wait at the venue

	Ticks    *ordersize.Ticks // the order manager rounds prices to these
	LongLot  market.Qty       // the increment of a long position, if it is not the lot
	ShortLot market.Qty       // the same for a short position
	NoShort  bool             // the venue accepts no short sale
	MaxValue market.Notional  // of an order; 0 means no limit

	Lacks          ordersize.Lacking // kinds of order that the venue no longer offers
	Band           ordersize.Band    // the limit prices that the venue accepts
	BandBindsStops bool              // Band also applies to stop orders
	MaxStopQty     market.Qty        // of a stop-market order; 0 means no limit
}

// AllowsLift reports whether a stop order may be cancelled for another exit.
func (t ExitTerms) AllowsLift() bool { return !t.Blocked && (!t.Limited || t.Closable > 0) }

// ForStops returns the terms that decide whether a stop order could be placed again. They have no
// minimum, because no exit should wait for the stop of so small a remainder.
func (t ExitTerms) ForStops(multiplier market.Factor) ordersize.Terms {
	return ordersize.Terms{
		Sizes: ordersize.Sizes{Multiplier: multiplier}, MaxValue: t.MaxValue, Lacks: t.Lacks,
		Band: t.Band, BandBindsStops: t.BandBindsStops, MaxStopQty: t.MaxStopQty,
	}
}

// RestrictsStops reports whether the terms of ForStops can refuse a stop.
func (t ExitTerms) RestrictsStops() bool {
	return !t.MaxValue.IsZero() || t.MaxStopQty > 0 || t.Lacks != (ordersize.Lacking{}) || t.Band != (ordersize.Band{})
}

// SentAs reports whether the order manager could have rounded wanted to price, for an order on
// side. It can round a stop price either way.
func (t ExitTerms) SentAs(side market.Side, wanted, price market.Price, stop bool) bool {
	return price == wanted || price == t.Ticks.Round(side, wanted, t.Tick) ||
		stop && price == t.Ticks.Round(side.Opposite(), wanted, t.Tick)
}

// ExitTerms reads the current terms of i.
func (s *State) ExitTerms(i market.Instrument) ExitTerms {
	if s.Config.ExitTerms == nil {
		return ExitTerms{}
	}
	return s.Config.ExitTerms(i)
}
