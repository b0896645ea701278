package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// brackets owns a strategy's brackets and decides on their exit orders.
type brackets struct {
	run          *run.State
	receivesData dataFunc
	exec         bracketHost
	events       *localEvents
	setbacks     *setbacks

	of      map[market.Instrument][]*bracket // oldest first
	byEntry map[risk.Cause]*bracket
	due     []market.Instrument // to review at the next flush
	lost    []market.Instrument // in which a bracket may have lost its resting order
	sent    uint64              // number of exit requests so far

	trailedAt int64 // monotonic time of the last request of a trailing bracket
}

// bracketHost is what brackets needs of exec.
type bracketHost interface {
	requestExit(in risk.Intent, d risk.Cause)
	cancel(d risk.Cause)
	cancelOrDefer(d risk.Cause)
	targetIn(i market.Instrument) targetView
}

// targetView describes the target for which the exits of an instrument make way.
type targetView struct {
	exists, hasOrder bool
	order            risk.Cause
	trades           bool // see targetGoal.heading
	to               market.Qty
}

// dataFunc reports whether the quotes of i, and whether any of its data, reach the strategy.
type dataFunc = func(i market.Instrument) (quotes, anyData bool)

func newBrackets(rs *run.State, receivesData dataFunc, exec bracketHost, events *localEvents, setbacks *setbacks) brackets {
	return brackets{run: rs, receivesData: receivesData, exec: exec, events: events, setbacks: setbacks}
}

// bracket links an exitGoal to its orders.
type bracket struct {
	exitGoal
	sentAt     int64 // monotonic time of its latest order or cancel
	entry      risk.Cause
	instrument market.Instrument
	filled     market.Qty     // by the entry
	restated   market.Qty     // the part of filled that splits have added
	fees       market.Qty     // that the venue has taken from filled
	children   []orders.Child // exit orders that are open or have fills
	order      risk.Cause     // the open exit order, or zero
	immediate  bool           // order is immediate-or-cancel
	cancelling bool           // the bracket itself requested the cancel
	carried    market.Price   // Intent.TakeProfit of order
	marked     market.Price   // the last result of markPrice
	lastTrade  market.Price   // Quote.Last at that time
	lost       bool           // its resting order is gone, and the venue has accepted no other since
	crowded    bool           // it was reported that other orders leave no room for the exit
	trail      trailState

	restReported bool       // see reportRest
	keptOrder    risk.Cause // the one that lacksSuccessor has reported
}

// open returns the quantity that the entry has filled, less fees in coins and the fills of exits.
func (b *bracket) open() market.Qty {
	open := b.filled - b.fees
	for _, c := range b.children {
		open -= c.Cum
	}
	return max(0, open)
}

func (b *bracket) child(cause risk.Cause) int {
	return slices.IndexFunc(b.children, func(c orders.Child) bool { return c.Cause == cause })
}

func (bs *brackets) list(i market.Instrument) []bracketView {
	var out []bracketView
	for _, b := range bs.of[i] {
		out = append(out, bracketView{
			Entry: b.entry, Instrument: i, Side: b.side.Opposite(), StopLoss: b.levels.StopLoss, TakeProfit: b.levels.TakeProfit,
			Open: b.open(), Exit: b.order, Trail: b.levels.Trail,
		})
	}
	return out
}

// setLevels changes the levels of a bracket, or returns what is refused and why.
func (bs *brackets) setLevels(entry risk.Cause, stopLoss, takeProfit market.Price) (_ risk.Intent, reason string) {
	b := bs.byEntry[entry]
	if b == nil {
		return risk.Intent{}, reasonNotMine
	}
	levels, bad := exitLevels(bs.run.Contract(b.instrument), b.side.Opposite(), 0, orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
	if stopLoss != 0 {
		levels.Trail = b.levels.Trail
	}
	if bad == "" {
		bad = bs.refusesLooserStop(b, levels.StopLoss)
	}
	switch {
	case bad != "":
		return risk.Intent{Instrument: b.instrument, Side: b.side}, bad
	case levels == orders.Exits{}:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		bs.end(b)
	case levels != b.levels:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		b.levels, b.trail = levels, trailState{}
		bs.saveExits(bs.run.Route(b.instrument), entry, levels)
		bs.review(b.instrument)
	}
	return risk.Intent{}, ""
}

// exitLevels rounds the levels to the tick, so that the stop is no looser and the profit no smaller.
// It returns a refusal reason unless they lie on their sides of each other and of entry, the expected
// entry price, which may be 0.
func exitLevels(c market.Contract, side market.Side, entry market.Price, x orders.Exits) (orders.Exits, string) {
	stop, errStop := c.ToTick(x.StopLoss, side == market.Buy)
	profit, errProfit := c.ToTick(x.TakeProfit, side == market.Buy)
	above, below := cmp.Or(entry, profit), cmp.Or(entry, stop)
	switch {
	case x.StopLoss != 0 && (errStop != nil || stop <= 0 || above != 0 && atOrPast(side, stop, above)):
		return x, reasonBadIntent + ":StopLoss"
	case x.TakeProfit != 0 && (errProfit != nil || profit <= 0 || below != 0 && atOrPast(side, below, profit)):
		return x, reasonBadIntent + ":TakeProfit"
	}
	return orders.Exits{StopLoss: stop, TakeProfit: profit, Trail: x.Trail, FromFill: x.FromFill}, ""
}

// exitsRefusal rounds the levels of a bracket's entry, and returns why they are refused, or "".
func (bs *brackets) exitsRefusal(e *effect) (reason string) {
	if e.exits == (orders.Exits{}) {
		return ""
	}
	in := &e.intent
	if e.amends() {
		return reasonBadIntent + ":Amends"
	}
	if e.exits.Trail != 0 && e.exits.StopLoss == 0 {
		if reason = bs.startTrail(e); reason != "" {
			return reason
		}
	}
	entry := cmp.Or(in.StopPrice, in.Price, bs.run.TradablePrice(in.Instrument, in.Side))
	e.exits, reason = exitLevels(bs.run.Contract(in.Instrument), in.Side, entry, e.exits)
	return reason
}

// used reports whether the run has ever had a bracket.
func (bs *brackets) used() bool { return len(bs.of) > 0 }

func (bs *brackets) active() bool { return len(bs.byEntry) > 0 }

func (bs *brackets) activeIn(i market.Instrument) bool { return len(bs.of[i]) > 0 }

func (bs *brackets) hasDue() bool { return len(bs.due) > 0 }

func (bs *brackets) hasLost() bool { return len(bs.lost) > 0 }

func (bs *brackets) add(b *bracket) {
	if bs.of == nil {
		bs.of, bs.byEntry = map[market.Instrument][]*bracket{}, map[risk.Cause]*bracket{}
	}
	bs.of[b.instrument], bs.byEntry[b.entry] = append(bs.of[b.instrument], b), b
}

// open journals the levels of an entry that is about to be submitted. It does nothing if the
// entry repeats one that is known.
func (bs *brackets) open(e *effect) error {
	if bs.byEntry[e.decision] != nil || bs.run.Blotter.Order(e.decision) != nil {
		return nil
	}
	if save := bs.run.Route(e.intent.Instrument).SetExits; save != nil {
		if err := save(e.decision, e.exits); err != nil {
			return err
		}
	}
	i := e.intent.Instrument
	bs.add(&bracket{exitGoal: exitGoal{side: e.intent.Side.Opposite(), levels: e.exits}, entry: e.decision, instrument: i})
	bs.review(i)
	return nil
}

func (bs *brackets) saveExits(at run.Route, entry risk.Cause, to orders.Exits) {
	if save := at.SetExits; save != nil {
		if err := save(entry, to); err != nil {
			bs.run.Log.Error("failed to journal a bracket's levels; a restart would restore the previous ones", "err", err, "decision", entry)
		}
	}
}

// end forgets b and cancels its exit order.
func (bs *brackets) end(b *bracket) {
	delete(bs.byEntry, b.entry)
	bs.of[b.instrument] = slices.DeleteFunc(bs.of[b.instrument], func(o *bracket) bool { return o == b })
	bs.saveExits(bs.run.Route(b.instrument), b.entry, orders.Exits{})
	if w := bs.run.Blotter.Order(b.order); w != nil && !w.Closing {
		bs.exec.cancelOrDefer(b.order)
	}
	bs.review(b.instrument)
}

// endByEntry ends the bracket with the entry order d, if there is one.
func (bs *brackets) endByEntry(d risk.Cause) {
	if b := bs.byEntry[d]; b != nil {
		bs.end(b)
	}
}

// endByExit ends the bracket whose open exit order is w, and reports whether there is one.
func (bs *brackets) endByExit(w *blotter.Working) bool {
	b := bs.withExit(w.Instrument, w.Decision)
	if b != nil {
		bs.end(b)
	}
	return b != nil
}

// endAll ends every bracket.
func (bs *brackets) endAll() {
	if len(bs.byEntry) == 0 {
		return
	}
	for _, i := range bs.run.Instruments {
		bs.endIn(i)
	}
}

// endIn ends the brackets in i.
func (bs *brackets) endIn(i market.Instrument) {
	for _, b := range slices.Clone(bs.of[i]) {
		bs.end(b)
	}
}

// restore resumes the brackets of earlier incarnations, and keeps Target and Rest from
// adopting their orders.
func (bs *brackets) restore(all []orders.Bracket) {
	for _, r := range all {
		_, mine := bs.run.Places[r.Instrument]
		if !mine && r.Filled > 0 && bs.run.KeepsForeignBrackets() {
			continue
		}
		if !mine { // the entry was never placed, or the configuration has changed
			bs.saveExits(bs.run.Route(market.Instrument{}), r.Entry, orders.Exits{})
			for _, to := range bs.run.Config.Others {
				bs.saveExits(to, r.Entry, orders.Exits{})
			}
			continue
		}
		b := &bracket{
			exitGoal: exitGoal{side: r.Side.Opposite(), levels: r.Exits},
			entry:    r.Entry, instrument: r.Instrument, filled: r.Filled,
		}
		for _, c := range r.Children {
			if c.Cause == (risk.Cause{}) {
				b.fees += c.Cum
				continue
			}
			b.children = append(b.children, c)
			if d := c.Cause; bs.run.Blotter.Order(d) != nil {
				b.order, b.cancelling = d, bs.run.Blotter.Order(d).Closing && bs.run.OnHistory() // otherwise it counts as lost
			}
		}
		bs.run.Blotter.Claim(func(d risk.Cause) bool { return d == b.entry || b.child(d) >= 0 })
		bs.add(b)
		if orderkey.IsZero(b.order) && b.open() > 0 {
			bs.noteLostStop(b)
		}
		bs.wake(b.instrument, 0)
	}
}

// withEntry returns the bracket of an entry, or nil.
func (bs *brackets) withEntry(d risk.Cause) *bracket { return bs.byEntry[d] }

// withExit returns the bracket whose open exit order is d, or nil.
func (bs *brackets) withExit(i market.Instrument, d risk.Cause) *bracket {
	for _, b := range bs.of[i] {
		if b.order == d && !orderkey.IsZero(d) {
			return b
		}
	}
	return nil
}

// manages reports whether w is the open exit order of a bracket.
func (bs *brackets) manages(w *blotter.Working) bool {
	return bs.withExit(w.Instrument, w.Decision) != nil
}

// placed reports whether e is about an exit order of a bracket, open or not.
func (bs *brackets) placed(e *orders.Event) bool {
	return slices.ContainsFunc(bs.of[e.Instrument], func(b *bracket) bool { return b.child(e.Cause) >= 0 })
}

// hasExits reports whether a bracket in i exits on side.
func (bs *brackets) hasExits(i market.Instrument, side market.Side) bool {
	return slices.ContainsFunc(bs.of[i], func(b *bracket) bool { return b.side == side })
}

// workingExits returns the side and the open quantity of the exits in i, which must have a bracket.
func (bs *brackets) workingExits(i market.Instrument) (side market.Side, sum market.Qty) {
	for _, b := range bs.of[i] {
		if w := bs.run.Blotter.Order(b.order); w != nil {
			sum += w.Leaves
		}
	}
	return bs.of[i][0].side, sum
}

// restate converts the levels of brackets like the prices of their exit orders.
func (bs *brackets) restate(a market.CorporateAction) {
	i := a.Instrument
	c, split := bs.run.Contract(i), market.CorporateAction{NewShares: a.NewShares, OldShares: a.OldShares}
	for _, b := range bs.of[i] {
		if a.IsSplit() {
			change := c.ToLot(a.Qty(b.open())) - b.open()
			b.filled, b.restated = b.filled+change, b.restated+change
		}
		levels := &b.levels
		levels.StopLoss, levels.TakeProfit = a.LimitPrice(c, b.side.Opposite(), levels.StopLoss), a.LimitPrice(c, b.side, levels.TakeProfit)
		levels.Trail = split.LimitPrice(c, market.Sell, levels.Trail)
		b.carried, b.marked, b.lastTrade = a.LimitPrice(c, b.side, b.carried), 0, 0
		bs.saveExits(bs.run.Route(i), b.entry, *levels)
	}
}

// trailPace limits how often the stop orders of trailing brackets are moved.
type trailPace struct {
	steps  market.Price  // an order is moved once it lags by this fraction of the distance
	each   time.Duration // between the moves of one order
	shared time.Duration // between the moves of a strategy's orders
}

// A venue without replace has no stop order between the cancel and the new one, so it gets few moves.
var (
	paceOfReplace = trailPace{steps: 10, each: time.Second, shared: 100 * time.Millisecond}
	paceOfCancel  = trailPace{steps: 4, each: 5 * time.Second, shared: 2 * time.Second}
)

const (
	trailCatchUp   = 30 * time.Second // after which an order is moved by less than a step
	trailSaveEvery = time.Second
)

// trailState is what a trailing bracket needs beyond its levels. Times are monotonic.
type trailState struct {
	unsaved bool // the journal has an earlier stop-loss
	savedAt int64
	sentAt  int64 // of the last request for its exit order
}

// startTrail estimates the first stop-loss of a trailing bracket, and returns why it has none, or "".
func (bs *brackets) startTrail(e *effect) string {
	in := &e.intent
	from := bs.run.TradablePrice(in.Instrument, in.Side)
	if in.StopPrice != 0 || in.Price != 0 && (from == 0 || !atOrPast(in.Side, in.Price, from)) {
		from = cmp.Or(in.StopPrice, in.Price) // the order waits
	}
	if from == 0 {
		return string(risk.CodeStalePrice)
	}
	e.exits.StopLoss = trailLevel(bs.run.Contract(in.Instrument), in.Side.Opposite(), from, e.exits.Trail)
	if e.exits.StopLoss == 0 {
		return reasonBadIntent + ":Trail"
	}
	e.exits.FromFill = bs.run.TrailsFromFill()
	return ""
}

// trailFromFill replaces the estimated stop-loss of b, whose entry has filled at price.
func (bs *brackets) trailFromFill(b *bracket, price market.Price) {
	b.levels.StopLoss = cmp.Or(trailLevel(bs.run.Contract(b.instrument), b.side, price, b.levels.Trail), b.levels.StopLoss)
	b.levels.FromFill, b.marked = false, price
	bs.saveTrail(b)
}

// trailLevel returns the stop price on side that is at most distance from price, or 0 if there is
// none.
func trailLevel(c market.Contract, side market.Side, price, distance market.Price) market.Price {
	level, err := price.Add(distance * market.Price(side.Sign()))
	if err == nil {
		level, err = c.ToTick(level, side == market.Sell)
	}
	if err != nil || level <= 0 || atOrPast(side, price, level) {
		return 0
	}
	return level
}

// tighten moves the stop-loss of b after price, and reports whether it has moved. On history files
// the first stop order goes out unmoved, because the venue applies it to the bar that has just
// closed.
func (bs *brackets) tighten(b *bracket, price market.Price) bool {
	if price == 0 || b.stopped || b.open() == 0 || bs.run.OnHistory() && orderkey.IsZero(b.order) && b.resting.Failures == 0 {
		return false
	}
	level := trailLevel(bs.run.Contract(b.instrument), b.side, price, b.levels.Trail)
	if level == 0 || atOrPast(b.side, level, b.levels.StopLoss) {
		return false
	}
	b.levels.StopLoss, b.trail.unsaved = level, true
	return true
}

// trailBar moves the trailing stops of an instrument after the close of one of the feed's bars.
func (bs *brackets) trailBar(bar *feeds.Bar) {
	for _, b := range bs.of[bar.Instrument] {
		if b.levels.Trail != 0 && bs.run.FillsAtNextOpen() && bs.tighten(b, bar.Close) {
			bs.saveTrail(b)
			bs.wake(b.instrument, 0) // the strategy's own bar may end later
		}
	}
}

// trail moves the stop-loss of b after the market, and sets v.mayLag. It returns when b needs another
// review, or 0.
func (bs *brackets) trail(b *bracket, v *exitView) (wake int64) {
	if b.levels.Trail == 0 || v.onBars {
		return 0
	}
	if v.price != 0 && !v.closed {
		bs.tighten(b, v.mark)
	}
	if b.trail.unsaved {
		if wake = b.trail.savedAt + int64(trailSaveEvery); wake <= v.now {
			wake = 0
			bs.saveTrail(b)
		}
	}
	if v.order == nil || v.order.StopPrice == 0 {
		return wake
	}
	lag, pace := (v.order.StopPrice-b.levels.StopLoss)*market.Price(b.side.Sign()), paceOfCancel
	if v.canReplace {
		pace = paceOfReplace
	}
	if lag < b.levels.Trail/pace.steps {
		pace.each = trailCatchUp
	}
	due := max(b.trail.sentAt+int64(pace.each), bs.trailedAt+int64(pace.shared))
	v.mayLag = lag > 0 && v.now < due
	if v.mayLag {
		return sooner(wake, due)
	}
	return wake
}

// noteTrailRequest is called before each request for the exit order of a trailing bracket. The
// level is journalled first, so that a restart does not move the order back.
func (bs *brackets) noteTrailRequest(b *bracket) {
	if b.trail.unsaved {
		bs.saveTrail(b)
	}
	b.trail.sentAt, bs.trailedAt = bs.run.Instant, bs.run.Instant
}

func (bs *brackets) saveTrail(b *bracket) {
	b.trail.unsaved, b.trail.savedAt = false, bs.run.Instant
	bs.saveExits(bs.run.Route(b.instrument), b.entry, b.levels)
}

// sooner returns the earlier of two times, of which 0 means never.
func sooner(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
