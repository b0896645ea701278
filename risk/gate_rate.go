package risk

import (
	"math"
	"math/bits"
	"sort"
	"sync"
	"sync/atomic"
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

// bucket returns the count of the bucket that is age steps older than that of the latest call.
func (r *windowCounter) bucket(age int64) int64 { return r.counts[(r.at+steps+1-age)%(steps+1)] }

func (r *windowCounter) roll(now int64) {
	if into := now - r.at*r.step; into >= 0 && into < r.step {
		return
	}
	at := now / r.step
	if at-r.at > steps || at < r.at {
		*r = windowCounter{step: r.step, at: at}
		return
	}
	for r.at < at && r.sum != 0 {
		r.at++
		old := &r.counts[r.at%(steps+1)]
		r.sum -= *old
		*old = 0
	}
	r.at = at
}

// Deed is a kind of order activity, such as a fill or a rejection, that [Gate.Count] records to
// detect runaway strategies.
type Deed uint8

// Kinds of order activity.
const (
	Traded    Deed = iota + 1 // any full or partial fill
	Executed                  // an order's first fill that opens or enlarges a position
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
	if g.sharing != nil {
		l.trader.share.sent(v, replace, now)
	}
	if g.shown.read.Load() {
		g.showUsage()
		l.trader.shown.submit.Store(int64(l.trader.submit))
	}
}

// Count records a fill, rejection or other order activity, for the order-to-trade ratio and runaway
// strategy checks. If a strategy has too many executed or rejected orders within
// Controls.RepeatWindow, its kill switch restricts it to REDUCE_ONLY until an operator resets it.
func (g *Gate) Count(d Deed, strategy string, now Reading) {
	switch d {
	case Traded:
		g.activity.trades.add(now.Mono, 1)
		return
	case Cancelled:
		g.activity.messages.add(now.Mono, 1)
		if g.sharing != nil && g.traders[strategy] != nil {
			g.traders[strategy].share.messages.add(now.Mono, 1)
		}
		return
	case Executed, Rejected:
	default:
		return
	}
	by, v := g.traderOf(strategy), g.view.Load()
	if by == nil || v == nil {
		return
	}
	counted, shown, most, why := &by.fills, &by.shown.fills, v.repeatFills, CodeRepeatExecution
	if d == Rejected {
		counted, shown, most, why = &by.rejects, &by.shown.rejects, v.repeatRejects, CodeRepeatReject
	}
	counted.add(now.Mono, 1)
	shown.store(counted)
	if n := counted.count(now.Mono); n > most && v.hasRepeatLimits {
		k := Scope{string(g.account), strategyPart(strategy), All}
		detail := text(n) + " within " + g.engine.cfg.Controls.RepeatWindow.String() + ", limit " + text(most)
		g.engine.tripOnce(allowOnlyExits(why, k, detail), now)
	}
}

// whole returns a count as a decimal.
func whole(n int64) market.Notional {
	hi, lo := bits.Mul64(uint64(max(0, n)), uint64(market.Unit))
	return market.NotionalFromWords(int64(hi), lo)
}

// maxRateSlots bounds the memory of a venueRate. A higher rate uses a fraction of a second as its
// window.
const maxRateSlots = 1 << 14

// venueRate limits the orders and replaces that an engine sends to a venue in a sliding window. A token
// bucket would admit up to twice the rate in one second. A nil venueRate admits everything.
type venueRate struct {
	perSecond int
	window    int64

	mu      sync.Mutex // never held across a call
	freeAt  []int64    // ring: when each of the latest messages leaves the window
	oldest  int
	claimed int // slots held by checks in progress
}

func newVenueRate(perSecond int) *venueRate {
	if perSecond == 0 {
		return nil
	}
	windows := (perSecond-1)/maxRateSlots + 1
	return &venueRate{perSecond: perSecond, window: int64(time.Second-1)/int64(windows) + 1, freeAt: make([]int64, perSecond/windows)}
}

// claim holds a slot for one check and reports whether one was free. If so, the caller must call
// release.
func (v *venueRate) claim(now int64) bool { return v.claimLeaving(0, now) }

// claimLeaving is like claim, but fails unless reserve further slots are free.
func (v *venueRate) claimLeaving(reserve int, now int64) bool {
	if v == nil {
		return true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if n := v.claimed + reserve; n >= len(v.freeAt) || v.freeAt[(v.oldest+n)%len(v.freeAt)] > now {
		return false
	}
	v.claimed++
	return true
}

// release ends a claim. The slot stays taken for one window if the order was permitted.
func (v *venueRate) release(permitted bool, now int64) {
	if v == nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.claimed--
	if permitted {
		v.freeAt[v.oldest] = now + v.window
		v.oldest = (v.oldest + 1) % len(v.freeAt)
	}
}

// venueRates holds the rate limit of each venue. It is read-only.
type venueRates struct {
	own    map[market.Venue]*venueRate
	shared *venueRate                  // of all other venues
	exits  map[market.Venue]*venueRate // what exits may use beyond those
}

func newVenueRates(c *Controls) venueRates {
	r := venueRates{own: map[market.Venue]*venueRate{}, shared: newVenueRate(c.VenueRate)}
	for venue, perSecond := range c.VenueRates {
		r.own[venue] = newVenueRate(perSecond)
	}
	r.exits = map[market.Venue]*venueRate{}
	for venue, perSecond := range c.VenueExitRates {
		r.exits[venue] = newVenueRate(max(0, perSecond))
	}
	return r
}

// claimVenueRate claims a slot for an order, and returns the limit that holds it. An exit falls back
// on the venue's reserve. If no slot is free, it returns the ordinary limit and false. leave is the
// result of venueReserve, or 0.
func (g *Gate) claimVenueRate(l *leaf, in *Intent, leave int, now int64) (*venueRate, bool) {
	if l.line.rate.claimLeaving(leave, now) {
		return l.line.rate, true
	}
	lifts := in.LiftStops && g.sharing != nil
	if reserve := g.engine.venueRates.exits[in.Instrument.Venue()]; reserve != nil && (lifts || g.isExit(l, in)) && reserve.claim(now) {
		return reserve, true
	}
	return l.line.rate, false
}

// of returns the limit that applies to orders in i.
func (r *venueRates) of(i market.Instrument) *venueRate {
	if own, ok := r.own[i.Venue()]; ok {
		return own
	}
	return r.shared
}

// LeaveRoom returns a NO_CAPACITY [Refusal] if in is within the quantity limits that the account's
// strategies share, but would leave less than qty on its side for the stops of others. It then
// requests capacity for both. It is runtime plumbing, and must be called like [Gate.Check].
func (g *Gate) LeaveRoom(in Intent, qty market.Qty) error {
	v := g.view.Load()
	if v == nil || !in.Side.Valid() {
		return nil
	}
	l, r := g.ruleFor(v, &in)
	if r == nil || !r.complete {
		return nil
	}
	worst, fits := l.line.sum.of(in.Side).qty.Plus(in.Qty)
	both, fitsBoth := worst.Plus(qty)
	firm, account := r.books[firmLevel].of(in.Side), r.books[accountLevel].of(in.Side)
	if mode, _ := g.mode(v, l, nil); mode != Open || !fits || !fitsBoth || worst > min(firm.limit, account.limit) {
		return nil // Check refuses it for a better reason
	}
	switch {
	case both > account.limit:
		return Refusal{Code: CodeNoCapacity, Scope: l.scope(accountInstrumentScope)}
	case both > min(firm.limit, firm.allow):
		g.lacked.Store(true)
		g.wantCapacity(l, in.Side, in.Qty+qty, market.NotionalFromWords(0, 1)) // a notional of zero means no request
		return Refusal{Code: CodeNoCapacity, Scope: l.scope(firmInstrumentScope)}
	}
	return nil
}

// accountUsage and traderUsage are copies of a gate's counters for Engine.Throttles.
type accountUsage struct {
	read         atomic.Bool // until it is set, orders do not pay for keeping the copies current
	open, submit atomic.Int64
}

type traderUsage struct {
	submit         atomic.Int64
	fills, rejects expiringCount
}

func (g *Gate) showUsage() {
	g.shown.open.Store(g.open)
	g.shown.submit.Store(int64(g.activity.account.submit))
}

// expiringCount is an upper bound on a windowCounter: its last count, until all of that has expired.
// The low countBits hold the count, and the others the expiry in units of about a millisecond.
type expiringCount struct{ packed atomic.Int64 }

const (
	countBits = 20
	countMask = 1<<countBits - 1
)

func (c *expiringCount) store(of *windowCounter) {
	expiry := (of.at+steps+1)*of.step + countMask
	c.packed.Store(expiry&^countMask | min(of.sum, countMask))
}

func (c *expiringCount) load(now int64) int64 {
	if packed := c.packed.Load(); now < packed&^countMask {
		return packed & countMask
	}
	return 0
}

// throttle returns the burst of p, and how much of it the schedule next uses at now.
func (p rateLimit) throttle(next, now int64) Throttle {
	if p.every == 0 {
		return Throttle{}
	}
	burst := p.early/p.every + 1
	return Throttle{burst, min(burst, (max(0, next-now)+p.every-1)/p.every)}
}

// throttle returns the slots of the window, and how many are taken at now.
func (v *venueRate) throttle(now int64) Throttle {
	if v == nil {
		return noThrottle
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	n := len(v.freeAt)
	free := sort.Search(n, func(k int) bool { return v.freeAt[(v.oldest+k)%n] > now })
	return Throttle{int64(n), int64(n - free)}
}
