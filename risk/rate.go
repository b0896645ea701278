package risk

import (
	"math"
	"math/bits"
	"time"

	"github.com/failshut/failshut/market"
)

// rateLimit allows one message per interval, plus a burst. The zero value allows none.
type rateLimit struct{ every, early int64 } // interval and burst tolerance in nanoseconds

// rateLimitOf returns the limit for rate messages per second. The interval is rounded up.
func rateLimitOf(rate market.Notional, burst int64) rateLimit {
	const second = 1e18 // nanoseconds per second, scaled by the rate's 1e-9 unit
	hi, lo := rate.Words()
	if rate.Sign() <= 0 || burst < 1 {
		return rateLimit{}
	}
	every := int64(1) // the minimum interval
	if hi == 0 && lo < second {
		every = int64((second + lo - 1) / lo)
	}
	if most := math.MaxInt64 / 4; burst-1 > int64(most)/every {
		return rateLimit{every, int64(most)}
	}
	return rateLimit{every, (burst - 1) * every}
}

// schedule is the theoretical arrival time of the next message in the generic cell rate algorithm
// (ITU-T I.371).
type schedule int64

// admits reports whether a message may be sent now. It caps the backlog, so that raising a rate
// takes effect immediately.
func (s *schedule) admits(p rateLimit, now int64) bool {
	*s = min(*s, schedule(now+p.early+p.every))
	return p.every > 0 && int64(*s)-now <= p.early
}

func (s *schedule) take(p rateLimit, now int64) { *s = schedule(max(int64(*s), now) + p.every) }

// rateLimits holds a scope's rate limits for new orders and for replaces.
type rateLimits struct{ submit, modify rateLimit }

func (p *rateLimits) of(replace bool) rateLimit {
	if replace {
		return p.modify
	}
	return p.submit
}

// schedules holds a scope's rate limiter state.
type schedules struct{ submit, modify schedule }

func (s *schedules) of(replace bool) *schedule {
	if replace {
		return &s.modify
	}
	return &s.submit
}

// steps is the number of buckets in a sliding window.
const steps = 16

// windowCounter counts events in a sliding window. An event never expires early, and expires at
// most one bucket late.
type windowCounter struct {
	step   int64 // bucket length in nanoseconds
	at     int64 // number of the current bucket
	sum    int64
	counts [steps + 1]int64
}

func newWindowCounter(window time.Duration) windowCounter {
	return windowCounter{step: max(1, int64(window)/steps)}
}

func (r *windowCounter) add(now, n int64) {
	r.roll(now)
	r.counts[r.at%(steps+1)] += n
	r.sum += n
}

func (r *windowCounter) count(now int64) int64 {
	r.roll(now)
	return r.sum
}

func (r *windowCounter) roll(now int64) {
	if into := now - r.at*r.step; into >= 0 && into < r.step {
		return
	}
	at := now / r.step
	if at-r.at > steps || at < r.at {
		*r = windowCounter{step: r.step, at: at}
		return
	}
	for r.at < at {
		r.at++
		old := &r.counts[r.at%(steps+1)]
		r.sum -= *old
		*old = 0
	}
}

// Deed is a kind of order activity, such as a fill or a rejection, that [Gate.Count] records to
// detect runaway strategies.
type Deed uint8

// Kinds of order activity.
const (
	Traded    Deed = iota + 1 // any full or partial fill
	Executed                  // an order's first fill
	Rejected                  // the venue rejected a new order
	Cancelled                 // a cancel was sent
)

// activity holds an account's rate and duplicate counters. They reset when the process restarts.
type activity struct {
	account    schedules
	messages   windowCounter // orders, replaces and cancels
	trades     windowCounter
	duplicates duplicateDetector
}

// checkRate checks the account and strategy rate limits and the order-to-trade ratio.
func (g *Gate) checkRate(v *view, r *rule, l *leaf, replace bool, now int64) error {
	if p := v.paces.of(replace); !g.activity.account.of(replace).admits(p, now) {
		return Refusal{Code: CodeRate, Scope: l.scope(accountScope)}
	}
	if p := r.paces.of(replace); r.paced && !l.trader.of(replace).admits(p, now) {
		return Refusal{Code: CodeRate, Scope: l.scope(strategyScope)}
	}
	sent, trades := g.activity.messages.count(now)+1, g.activity.trades.count(now)
	if whole(sent).Cmp(v.orderToTrade) <= 0 {
		return nil // within the allowance for a single trade
	}
	if most, err := v.orderToTrade.Mul(max(1, trades)); err == nil && whole(sent).Cmp(most) > 0 {
		return Refusal{Code: CodeOrderToTrade, Scope: l.scope(accountScope), Value: text(sent), Limit: most.String()}
	}
	return nil
}

// sent counts a message that was permitted.
func (g *Gate) sent(v *view, r *rule, l *leaf, replace bool, now int64) {
	g.activity.account.of(replace).take(v.paces.of(replace), now)
	if r.paced {
		l.trader.of(replace).take(r.paces.of(replace), now)
	}
	g.activity.messages.add(now, 1)
	if g.shown.read.Load() {
		g.showUsage()
		l.trader.shown.submit.Store(int64(l.trader.submit))
	}
}

// Count records a fill, rejection or other order activity, for the order-to-trade ratio and runaway
// strategy checks. If a strategy has too many executed or rejected orders within
// Controls.RepeatWindow, its kill switch restricts it to CANCEL_ONLY until an operator resets it.
func (g *Gate) Count(d Deed, strategy string, now Reading) {
	switch d {
	case Traded:
		g.activity.trades.add(now.Mono, 1)
		return
	case Cancelled:
		g.activity.messages.add(now.Mono, 1)
		return
	case Executed, Rejected:
	default:
		return
	}
	by, v := g.traders[strategy], g.view.Load()
	if by == nil || v == nil {
		return
	}
	counted, shown, most, why := &by.fills, &by.shown.fills, v.repeatFills, CodeRepeatExecution
	if d == Rejected {
		counted, shown, most, why = &by.rejects, &by.shown.rejects, v.repeatRejects, CodeRepeatReject
	}
	counted.add(now.Mono, 1)
	shown.store(counted)
	if n := counted.count(now.Mono); n > most {
		k := Scope{string(g.account), strategyPart(strategy), All}
		g.engine.tripBy(why, k, CancelOnly, text(n)+" within "+g.engine.cfg.Controls.RepeatWindow.String()+", limit "+text(most), now)
	}
}

// whole returns a count as a decimal.
func whole(n int64) market.Notional {
	hi, lo := bits.Mul64(uint64(max(0, n)), uint64(market.Unit))
	return market.NotionalFromWords(int64(hi), lo)
}
