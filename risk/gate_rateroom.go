package risk

import "github.com/failshut/failshut/market"

// RateRoom returns how many exits and stops in i the rate limits would admit now, after the cancel
// of a stop. shared is the room in the limits of the account and the venue, and own that in the
// strategy's. It reserves nothing. It is runtime plumbing, and must be called like [Gate.Check].
func (g *Gate) RateRoom(strategy string, i market.Instrument, now Reading) (shared, own int64) {
	shared = noThrottle.Limit
	own = noThrottle.Limit
	v := g.view.Load()
	if v == nil {
		return shared, own // Check refuses the order for a better reason
	}
	in := Intent{Strategy: strategy, Instrument: i, LiftStops: true}
	l, r := g.ruleFor(v, &in)
	if r == nil || !r.complete {
		return shared, own
	}
	if r.paced {
		own = r.paces.submit.throttle(int64(l.trader.submit), now.Mono).free()
	}
	account := v.paces.submit.throttle(int64(g.activity.account.submit), now.Mono)
	venue := l.line.rate.throttle(now.Mono)
	if g.sharing != nil {
		account.Limit = g.accessOf(l, &in).ceiling(account.Limit, l.trader.share.recent(v.paces.submit, false).count(now.Mono), 0)
		venue.Limit -= int64(g.venueReserve(l, &in, now.Mono))
	}
	atVenue := venue.free()
	if reserve := g.engine.venueRates.exits[i.Venue()]; reserve != nil {
		atVenue += reserve.throttle(now.Mono).free()
	}
	messages := allowedMessages(v, g.activity.trades.count(now.Mono)) - g.activity.messages.count(now.Mono) - 1
	return min(account.free(), atVenue, messages), own
}

func (t Throttle) free() int64 { return max(0, t.Limit-t.Used) }
