package twin

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// layGrid renews two resting entries, and one resting exit for the position.
func layGrid(t turn) {
	t.cancel(t.side)
	t.cancel(t.side.Opposite())
	t.Level = t.away(t.price, 1.5)
	t.exit(t.held(), strategy.Limit(t.Level))
	if !t.mayEnter() || t.held() >= 3*part {
		return
	}
	t.enter(part, strategy.Limit(t.away(t.price, -1.5)), strategy.TimeInForce(market.GTC))
	t.did("Limit", "TimeInForce")
	options := []strategy.PlaceOption{strategy.Limit(t.away(t.price, -2.5))}
	if t.p.run.Venue == Binance {
		options = append(options, strategy.PostOnly())
		t.did("PostOnly")
	}
	t.enter(part, options...)
}

func offerFill(t turn, f strategy.Fill) {
	if f.Side == t.side {
		t.exit(f.Qty, strategy.Limit(t.Level))
	}
}

// centreQuotes sets the middle of a market maker's quotes, and the position up to which it enters.
func centreQuotes(t turn) {
	t.Level = t.price
	t.Want = 0
	if t.mayEnter() {
		t.Want = min(t.held()+part, 3*part)
	}
	requote(t) // a feed need not repeat an unchanged quote
}

func quoteOnTick(t turn) {
	t.used("OnQuote")
	requote(t)
}

func quoteOnGate(t turn) {
	if t.used("OnGate", "Context.Gate"); t.Gate().Mode == risk.Open {
		requote(t)
	}
}

// requote shows an entry while the market is above its price, and an exit for the position.
func requote(t turn) {
	q, err := t.Quote(t.i)
	if err != nil || t.Level == 0 {
		return
	}
	rest, name := t.Rest, "Context.Rest"
	if t.p.run.Venue == Binance && t.habit(2) == 0 {
		rest, name = t.RestPostOnly, "Context.RestPostOnly"
	}
	var entry market.Qty
	if t.held() < t.Want {
		entry = part
	}
	// A quote that the market has passed has filled, but that report may follow this event.
	moved := (q.Bid.Price - t.Level) * market.Price(t.side.Sign())
	if moved >= -t.step() {
		rest(t.i, t.side, t.away(t.Level, -1.5), entry)
	}
	if moved <= t.step() {
		rest(t.i, t.side.Opposite(), t.away(t.Level, 1.5), t.held())
	}
	t.used(name, "Context.Quote")
}

// targetAtLimit enters and exits with targets that rest.
func targetAtLimit(t turn) {
	if t.held() == 0 && t.mayEnter() {
		t.target(whole, strategy.At(t.away(t.price, -0.5)))
	} else {
		t.target(0, strategy.At(t.away(t.price, 1.5)))
	}
	t.did("At")
}
