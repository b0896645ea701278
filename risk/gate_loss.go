package risk

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
)

// dayMark holds the baselines for an account's daily loss and drawdown. All amounts are cumulative
// PnL since the journal began, so they remain valid after a restart. It is saved in the TripStore.
type dayMark struct {
	Account market.Account  `json:"account"`
	Begun   int64           `json:"begun_ns"`        // start of the trading day
	From    market.Notional `json:"from"`            // PnL at the start of the day
	Peak    market.Notional `json:"peak"`            // highest PnL of the day
	Last    market.Notional `json:"last"`            // latest PnL, which becomes the next day's From
	Taken   uint64          `json:"taken,omitempty"` // log index of the takeover that these figures follow; 0 if none

	Valuation uint64 `json:"valuation,omitempty"`  // see valuationOf
	Sampled   int64  `json:"sampled_ns,omitempty"` // when the outage samples last changed; it only grows
}

// pnlState tracks an account's profit and loss.
type pnlState struct {
	cash      market.Notional // total received minus total paid, including fees
	marked    []int32         // leaves that may hold a position
	day       dayMark
	known     bool  // loadDay has run
	lost      bool  // the account has traded, but its daily baseline is unknown
	unchecked bool  // the loss has not been checked since a restore, or could not be computed
	valued    bool  // this process has checked the loss
	deferred  bool  // orders may have filled while the node was down, so the positions are in doubt
	turns     int64 // when the clock first showed a different day; 0 if it does not

	positions dayPositions    // the positions included in the figures of day
	spare     valuedPositions // reused by raisePeak
	suspected suspicion
	outage    outage

	unvalued atomic.Pointer[leaf]      // a position that cannot be valued, or nil
	kept     atomic.Pointer[storedDay] // the last value written to disk
	shared   atomic.Pointer[storedDay] // the last value of kept that the ledger was seen to have
	received atomic.Pointer[storedDay] // the latest day of another owner, until loadDay takes it

	published publishedDay // for DailyPnL and Usage

	reconciled  atomic.Bool  // the account has been reconciled since the process started
	writing     atomic.Bool  // a write of day is queued or running
	untraded    atomic.Bool  // restored without trades and without a stored day
	baselineDue atomic.Int64 // when the holder may next write the first day

	inherited *dailyLoss                // the previous owner's report, until resumeDay consumes it
	latest    atomic.Pointer[dailyLoss] // the loss report to replicate
	asked     int64                     // when a write was last requested
}

const (
	rolloverDelay   = 2 * time.Second // delay before accepting a new day, so that a brief clock jump cannot reset the loss
	baselineRetry   = time.Second     // retry interval for saving a day's baseline
	daySaveInterval = 5 * time.Second // interval for saving small changes of the peak and latest PnL
	civilDay        = int64(24 * time.Hour)

	// A change of more than a hundredth of the lowest loss limit is saved at this shorter interval.
	promptSaveInterval = 500 * time.Millisecond
)

// bookCash applies an execution and its fee to the account's cash, rounding payments up and
// receipts down. A correction reverses the original amount and books the new one.
func (g *Gate) bookCash(l *leaf, e *Execution) error {
	sign := market.Qty(e.Side.Sign())
	by := (e.Was + e.Qty) * sign
	cost, err1 := market.Worth(e.Price, by, l.multiplier, by > 0)
	cash, err2 := g.pnl.cash.Sub(cost)
	if e.Was != 0 && err2 == nil {
		was, err := market.Worth(e.WasPrice, e.Was*sign, l.multiplier, by > 0)
		if err != nil {
			return err
		}
		cash, err2 = cash.Add(was)
	}
	cash, err3 := cash.Sub(e.Fee)
	if err := first(err1, err2, err3); err != nil {
		return err
	}
	g.pnl.cash = cash
	g.pnl.outage.onFill(l, by, e.Price)
	g.pnl.outage.onFill(l, -e.Was*sign, e.WasPrice)
	if e.Price != 0 { // a restatement has no price
		l.last, l.filled = e.Price, true
	}
	g.holds(l)
	return nil
}

// restoreCash adds a restored position's cash flow to the account's cash.
func (g *Gate) restoreCash(l *leaf, p Position) error {
	cash, err := p.Cash.Share(market.Qty(l.multiplier), market.Unit, false)
	if err == nil {
		cash, err = g.pnl.cash.Add(cash)
	}
	if err == nil {
		cash, err = cash.Sub(p.Fees)
	}
	if err != nil {
		return err
	}
	g.pnl.cash = cash
	g.holds(l)
	return nil
}

func (g *Gate) holds(l *leaf) {
	if !l.marked {
		l.marked = true
		g.pnl.marked = append(g.pnl.marked, l.at)
	}
}

// Watch checks the account's mark-to-market PnL against its daily loss and drawdown limits. If one
// is exceeded, Watch activates the account's kill switch in mode REDUCE_ONLY; see also
// [Engine.CancelsEntries]. The order manager calls it periodically, so a kill switch that is reset
// while the loss is still above the limit is activated again.
func (g *Gate) Watch(now Reading) { g.watch(now, nil) }

func (g *Gate) watch(now Reading, stops []OpenStop) {
	g.showUsage()
	v := g.view.Load()
	r := &g.pnl
	r.outage.down = false
	worth, known, err := g.revalue()
	r.deferred = r.deferred && !r.reconciled.Load()
	if r.deferred {
		return // a position that has since been closed would show a false loss or peak
	}
	if v == nil || !g.restored.Load() || !v.hasLossLimits || r.inherited == nil && g.dayIsElsewhere() {
		return
	}
	if known && err == nil && r.inherited != nil {
		err = g.resumeDay(worth)
	}
	if err != nil {
		g.broken.Store(true)
		return
	}
	if r.lost {
		r.lost = false
		g.engine.tripOnce(allowOnlyExits(CodeDailyLoss, g.scope, "today's loss cannot be determined"), now)
	}
	r.unchecked = !known
	if r.unchecked {
		r.published.store(dayFigures{})
		return
	}
	if r.day.Valuation != g.engine.valuation {
		g.checkOutage(v, now) // the samples have the old valuation too
	}
	r.day.rebase(worth, g.engine.valuation)
	g.notePassed(stops, worth)
	low, high := g.pnlRange(worth)
	g.rollDay(low, now)
	g.checkOutage(v, now)
	g.raisePeak(low)
	if r.turns == 0 { // otherwise this PnL belongs to the next day
		r.day.Last, r.positions.Last = low, g.valuePositions(r.positions.Last)
	}
	r.valued = true
	g.saveDay(v, now.Mono)
	g.publishLoss(low)
	r.published.store(r.day.figures(low))
	g.checkLoss(CodeDrawdown, r.day.Peak, high, v.drawdown, now)
	g.checkLoss(CodeDailyLoss, r.day.From, high, v.dailyLoss, now)
	g.suspect(v, worth)
	if s := &r.suspected; len(s.losses) > 0 || len(s.stops) > 0 && s.peak.Cmp(r.day.Peak) > 0 {
		g.sample(v, worth, true, now) // the suspicion itself is not saved
		g.saveDay(v, now.Mono)
	}
}

// rollDay starts a new trading day after rolloverDelay, with the previous day's last PnL as its
// baseline. After a restart there is no delay, in which the previous day's figures would decide
// whether the account opens. If the clock moved back by more than a day, it was probably corrected,
// and only the date changes.
func (g *Gate) rollDay(worth market.Notional, now Reading) {
	r, begun := &g.pnl, g.engine.cfg.Controls.begun(now.Wall)
	switch {
	case r.day.Account == "": // no day yet; Begun is 0 on the first day of a recording without dates
		r.day = dayMark{g.account, begun, worth, worth, worth, r.day.Taken, g.engine.valuation, r.day.Sampled}
		r.positions.From = g.valuePositions(nil)
		return
	case begun <= r.day.Begun && r.day.Begun-begun <= civilDay:
		r.turns = 0
		return
	case r.turns == 0:
		r.turns = now.Mono
	}
	if r.valued && now.Mono-r.turns < int64(rolloverDelay) {
		return
	}
	r.turns = 0
	if begun < r.day.Begun {
		r.day.Begun = begun
		return
	}
	r.day = dayMark{g.account, begun, r.day.Last, r.day.Last, worth, r.day.Taken, g.engine.valuation, r.day.Sampled}
	r.positions.From, r.positions.Peak = maps.Clone(r.positions.Last), maps.Clone(r.positions.Last)
}

// lossLimits holds the losses above which an account becomes REDUCE_ONLY, and above which its resting
// entries are cancelled too.
type lossLimits struct{ reduce, shut market.Notional }

// lossLevel says which of the lossLimits a loss exceeds.
type lossLevel uint8

const (
	withinLimits lossLevel = iota
	aboveLower
	aboveUpper
)

// excess is a loss above a limit.
type excess struct {
	control Code
	level   lossLevel
	reason  string
}

// trip returns the kill switch that x requires for an account.
func (x excess) trip(account Scope) ownTrip {
	t := allowOnlyExits(x.control, account, x.reason)
	t.cancelsEntries = x.level == aboveUpper
	return t
}

func (g *Gate) checkLoss(why Code, from, worth market.Notional, most lossLimits, now Reading) {
	if x := excessOf(why, from, worth, most); x.level != withinLimits {
		g.engine.tripOnce(x.trip(g.scope), now)
	}
}

// excessOf compares a loss with its limits.
func excessOf(why Code, from, worth market.Notional, most lossLimits) excess {
	lost, err := from.Sub(worth)
	level, limit := aboveUpper, most.shut
	if err == nil && (lost.Sign() <= 0 || lost.Cmp(most.shut) <= 0) {
		level, limit = aboveLower, most.reduce
		if lost.Sign() <= 0 || lost.Cmp(most.reduce) <= 0 {
			return excess{level: withinLimits}
		}
	}
	return excess{why, level, lost.String() + ", limit " + limit.String()}
}

// loadDay loads the daily baseline saved by the previous process or owner. If the account has traded but has
// no baseline, its loss is unknown and Watch latches it REDUCE_ONLY.
func (g *Gate) loadDay() {
	r := &g.pnl
	r.suspected.stops, r.suspected.losses = nil, nil // the positions have been replaced
	stored, kept := g.engine.days[g.account]
	if received := r.received.Swap(nil); received != nil {
		stored, kept = *received, received.Account != ""
		r.continueFrom(received)
	} else if r.known {
		return
	}
	r.day, r.positions, r.outage.samples = stored.dayMark, stored.Positions.clone(), slices.Clone(stored.Samples)
	r.known, r.lost = true, !kept && !r.cash.IsZero()
	r.deferred = g.open > 0
	r.untraded.Store(!kept && r.cash.IsZero() && len(r.marked) == 0)
}

// saveDay writes the day's figures and positions if they changed. A crash loses what is not yet written,
// so a new baseline, large changes and a position's first mark are written sooner than others.
func (g *Gate) saveDay(v *view, now int64) {
	r := &g.pnl
	kept, every, positions := r.kept.Load(), daySaveInterval, g.positionsToSave()
	switch {
	case kept != nil && kept.dayMark == r.day && kept.Positions.equal(positions):
		return
	case kept != nil && !r.writing.Load() && (v.matters(kept.Peak, r.day.Peak) || v.matters(kept.Last, r.day.Last) ||
		kept.Sampled != r.day.Sampled || kept.Positions.Last.lacksAnyOf(positions.Last)):
		every = promptSaveInterval // not on a slow disk, whose queue also holds the kill switches
	case kept == nil || kept.Begun != r.day.Begun || kept.From != r.day.From:
		every = baselineRetry
	}
	if r.asked != 0 && now-r.asked < int64(every) {
		return
	}
	r.asked = now
	g.writeDay(r.day, positions.clone(), slices.Clone(r.outage.samples))
}

// positionsToSave returns none for an unreadStore, so that a backtest does not copy them for each bar.
func (g *Gate) positionsToSave() dayPositions {
	if _, unread := g.engine.files.store.(unreadStore); unread {
		return dayPositions{}
	}
	return g.pnl.positions
}

// matters reports whether two amounts of PnL differ by more than a hundredth of a loss limit.
func (v *view) matters(a, b market.Notional) bool {
	limit := v.dailyLoss.reduce.Min(v.dailyLoss.shut).Min(v.drawdown.reduce).Min(v.drawdown.shut)
	change, err1 := a.Max(b).Sub(a.Min(b))
	small, err2 := limit.Share(1, 100, false)
	return first(err1, err2) != nil || change.Cmp(small) > 0
}

// unreadStore is a TripStore that no later engine will read, as in a backtest. Its daily PnL files
// are left empty.
type unreadStore interface{ NeverRead() }

// writeDay stores a day, in the background if the engine has a file writer. It keeps positions and samples.
func (g *Gate) writeDay(day dayMark, positions dayPositions, samples []outageSample) {
	r, files := &g.pnl, &g.engine.files
	var body []byte
	if _, unread := files.store.(unreadStore); !unread {
		body = addChecksum(storedDay{day, positions, samples, dayVersion})
	}
	r.writing.Store(true)
	work := func() {
		defer r.writing.Store(false)
		if files.store.Write(dayName(day.Account), body) != nil {
			return
		}
		if f := g.engine.events.DaySaved; f != nil {
			f(day.Account, g.engine.dayForStandbys(day.Account, body))
		}
		if r.kept.Swap(&storedDay{dayMark: day, Positions: positions, Samples: samples}) == nil {
			g.engine.wake() // see awaitsBaseline
		}
	}
	_ = files.run(work) // a rejected write is retried later
}

// continueFrom forgets what this process knew of the account's day, which another node has traded since.
func (r *pnlState) continueFrom(day *storedDay) {
	r.valued, r.turns, r.asked, r.inherited = false, 0, 0, nil
	r.reconciled.Store(false)
	r.latest.Store(nil)
	if r.kept.Store(nil); day.Account != "" {
		r.kept.Store(day)
	}
}

// dayFigures is an account's result for the trading day.
type dayFigures struct {
	pnl, drawdown market.Notional
	known         bool
}

// publishedDay passes dayFigures from the gate to readers without allocating.
type publishedDay struct {
	mu      sync.Mutex
	figures dayFigures
}

// store never waits for a reader. The next valuation makes up for a skipped update.
func (p *publishedDay) store(f dayFigures) {
	if p.mu.TryLock() {
		p.figures = f
		p.mu.Unlock()
	}
}

func (p *publishedDay) load() dayFigures {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.figures
}

// figures returns the day's result at the cumulative PnL worth.
func (d *dayMark) figures(worth market.Notional) dayFigures {
	pnl, pnlFits := worth.Minus(d.From)
	drawdown, drawdownFits := d.Peak.Minus(worth)
	return dayFigures{pnl, drawdown, pnlFits && drawdownFits}
}

// Once the market has passed a stop order, its position may be gone without the node knowing, because
// a dead connection is noticed only after a timeout. Until the venue is heard from, the PnL is a range:
// each such stop has either filled at its stop price or not at all.
//
// A loss or a peak that holds in the whole range counts at once. One that holds only if the stops have
// not filled is suspected. A suspected loss restricts trading like the kill switch, but sets no latch
// yet. It is dropped only if all those stops turn out to have filled; their real prices then count.

// OpenStop is a protective stop order that was at the venue when the node last heard of it.
type OpenStop struct {
	ID         market.ClOrdID
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty // open quantity
	StopPrice  market.Price
}

// passedStop is an OpenStop that the mark has reached.
type passedStop struct {
	OpenStop
	leaf *leaf
	left market.Qty // the position after this stop and the earlier ones have filled
}

func (s *passedStop) filled() bool {
	return s.Side == market.Sell && s.leaf.pos <= s.left || s.Side == market.Buy && s.leaf.pos >= s.left
}

// suspicion holds what follows if the passed stops have not filled.
type suspicion struct {
	stops  []passedStop
	peak   market.Notional // valid if begun is that of the current day
	begun  int64
	losses []excess // each stricter than those before it

	strictest atomic.Pointer[excess] // the last of losses, or nil
}

// WatchStops is like [Gate.Watch] for an account with the given protective stops. heard says that the
// venue has sent a message since the last call, so that earlier fills of the stops are known.
//
// While a limit is exceeded only if a stop that the market has passed did not fill, the account is
// restricted without a kill switch. WatchStops then returns that stop's ID, and the caller should request
// its status. Otherwise it returns "".
func (g *Gate) WatchStops(now Reading, stops []OpenStop, heard bool) (ask market.ClOrdID) {
	s := &g.pnl.suspected
	if heard {
		g.settleSuspicion(now)
	}
	g.watch(now, stops)
	if g.publishSuspicion(); len(s.stops) == 0 || len(s.losses) == 0 && s.peak.Cmp(g.pnl.day.Peak) <= 0 {
		return ""
	}
	return s.stops[0].ID
}

// settleSuspicion applies what was suspected, unless all passed stops have filled.
func (g *Gate) settleSuspicion(now Reading) {
	s := &g.pnl.suspected
	if slices.ContainsFunc(s.stops, func(p passedStop) bool { return !p.filled() }) {
		if s.begun == g.pnl.day.Begun && s.peak.Cmp(g.pnl.day.Peak) > 0 {
			g.raisePeak(s.peak)
		}
		for _, x := range s.losses {
			g.engine.tripOnce(x.trip(g.scope), now)
		}
	}
	s.stops, s.losses = nil, nil
	g.dropSamples(now, func(s outageSample) bool { return s.suspected })
}

func (g *Gate) publishSuspicion() {
	s := &g.pnl.suspected
	var strictest *excess
	if n := len(s.losses); n > 0 {
		strictest = &s.losses[n-1]
	}
	if s.strictest.Swap(strictest) != strictest {
		g.engine.wake()
	}
}

// notePassed adds the stops that their position's mark has reached. They stay when the market recovers.
func (g *Gate) notePassed(stops []OpenStop, worth market.Notional) {
	s := &g.pnl.suspected
	for _, o := range stops {
		l := g.lookUp(o.Strategy, o.Instrument)
		if l == nil || l.last == 0 || o.Side == market.Sell && l.last > o.StopPrice || o.Side == market.Buy && l.last < o.StopPrice ||
			slices.ContainsFunc(s.stops, func(p passedStop) bool { return p.ID == o.ID }) {
			continue
		}
		left := l.pos
		for _, p := range s.stops {
			if p.leaf == l {
				left = p.left
			}
		}
		if len(s.stops) == 0 {
			s.peak, s.begun = worth, g.pnl.day.Begun
		}
		s.stops = append(s.stops, passedStop{o, l, left + o.Qty*market.Qty(o.Side.Sign())})
	}
}

// pnlRange returns the lowest and the highest PnL that the passed stops allow. worth is the PnL if none
// has filled.
func (g *Gate) pnlRange(worth market.Notional) (low, high market.Notional) {
	low, high = worth, worth
	for _, p := range g.pnl.suspected.stops {
		if p.filled() {
			continue
		}
		gain, err1 := market.Worth(p.StopPrice-p.leaf.last, p.Qty*market.Qty(-p.Side.Sign()), p.leaf.multiplier, false)
		lower, err2 := low.Add(gain.Min(market.Notional{}))
		higher, err3 := high.Add(gain.Max(market.Notional{}))
		if first(err1, err2, err3) != nil {
			return worth, worth
		}
		low, high = lower, higher
	}
	return low, high
}

// suspect checks the limits as if no passed stop had filled.
func (g *Gate) suspect(v *view, worth market.Notional) {
	s, day := &g.pnl.suspected, &g.pnl.day
	if len(s.stops) == 0 {
		return
	}
	if s.begun != day.Begun {
		s.peak, s.begun = day.Peak, day.Begun
	}
	s.peak = s.peak.Max(day.Peak).Max(worth)
	for _, x := range [2]excess{excessOf(CodeDrawdown, s.peak, worth, v.drawdown), excessOf(CodeDailyLoss, day.From, worth, v.dailyLoss)} {
		stricter := x.level != withinLimits && (len(s.losses) == 0 || x.level > s.losses[len(s.losses)-1].level)
		if stricter && !g.engine.hasTripped(x.trip(g.scope)) {
			s.losses = append(s.losses, x)
		}
	}
}
