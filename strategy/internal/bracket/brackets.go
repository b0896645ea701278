package bracket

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
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Set owns a strategy's brackets and decides on their exit orders.
type Set struct {
	run          *run.State
	receivesData DataFunc
	exec         Router
	events       *request.Events
	setbacks     *request.Setbacks

	of      map[market.Instrument][]*Bracket // oldest first
	byEntry map[risk.Cause]*Bracket
	due     []market.Instrument // to review at the next flush
	lost    []market.Instrument // in which a bracket may have lost its resting order
	sent    uint64              // number of exit requests so far

	trailedAt int64 // monotonic time of the last request of a trailing bracket
}

// Router is what brackets needs of exec.
type Router interface {
	RequestExit(in risk.Intent, d risk.Cause)
	Cancel(d risk.Cause)
	CancelOrDefer(d risk.Cause)
	TargetIn(i market.Instrument) TargetView
}

// TargetView describes the target for which the exits of an instrument make way.
type TargetView struct {
	Exists, HasOrder bool
	Order            risk.Cause
	Trades           bool // see targetGoal.heading
	To               market.Qty
}

// DataFunc reports whether the quotes of i, and whether any of its data, reach the strategy.
type DataFunc = func(i market.Instrument) (quotes, anyData bool)

func New(rs *run.State, receivesData DataFunc, exec Router, events *request.Events, setbacks *request.Setbacks) Set {
	return Set{run: rs, receivesData: receivesData, exec: exec, events: events, setbacks: setbacks}
}

// Bracket links an exitGoal to its orders.
type Bracket struct {
	exitGoal
	sentAt     int64 // monotonic time of its latest order or cancel
	entry      risk.Cause
	Instrument market.Instrument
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
func (b *Bracket) open() market.Qty {
	open := b.filled - b.fees
	for _, c := range b.children {
		open -= c.Cum
	}
	return max(0, open)
}

func (b *Bracket) child(cause risk.Cause) int {
	return slices.IndexFunc(b.children, func(c orders.Child) bool { return c.Cause == cause })
}

func (bs *Set) List(i market.Instrument) []View {
	var out []View
	for _, b := range bs.of[i] {
		out = append(out, View{
			Entry: b.entry, Instrument: i, Side: b.Side.Opposite(), StopLoss: b.Levels.StopLoss, TakeProfit: b.Levels.TakeProfit,
			Open: b.open(), Exit: b.order, Trail: b.Levels.Trail,
		})
	}
	return out
}

// SetLevels changes the levels of a bracket, or returns what is refused and why.
func (bs *Set) SetLevels(entry risk.Cause, stopLoss, takeProfit market.Price) (_ risk.Intent, reason string) {
	b := bs.byEntry[entry]
	if b == nil {
		return risk.Intent{}, request.ReasonNotMine
	}
	levels, bad := ExitLevels(bs.run.Contract(b.Instrument), b.Side.Opposite(), 0, orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
	if stopLoss != 0 {
		levels.Trail = b.Levels.Trail
	}
	if bad == "" {
		bad = bs.refusesLooserStop(b, levels.StopLoss)
	}
	switch {
	case bad != "":
		return risk.Intent{Instrument: b.Instrument, Side: b.Side}, bad
	case levels == orders.Exits{}:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		bs.end(b)
	case levels != b.Levels:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		b.Levels, b.trail = levels, trailState{}
		bs.saveExits(bs.run.Route(b.Instrument), entry, levels)
		bs.Review(b.Instrument)
	}
	return risk.Intent{}, ""
}

// ExitLevels rounds the levels to the tick, so that the stop is no looser and the profit no smaller.
// It returns a refusal reason unless they lie on their sides of each other and of entry, the expected
// entry price, which may be 0.
func ExitLevels(c market.Contract, side market.Side, entry market.Price, x orders.Exits) (orders.Exits, string) {
	stop, errStop := c.ToTick(x.StopLoss, side == market.Buy)
	profit, errProfit := c.ToTick(x.TakeProfit, side == market.Buy)
	above, below := cmp.Or(entry, profit), cmp.Or(entry, stop)
	switch {
	case x.StopLoss != 0 && (errStop != nil || stop <= 0 || above != 0 && request.AtOrPast(side, stop, above)):
		return x, request.ReasonBadIntent + ":StopLoss"
	case x.TakeProfit != 0 && (errProfit != nil || profit <= 0 || below != 0 && request.AtOrPast(side, below, profit)):
		return x, request.ReasonBadIntent + ":TakeProfit"
	}
	return orders.Exits{StopLoss: stop, TakeProfit: profit, Trail: x.Trail, FromFill: x.FromFill}, ""
}

// ExitsRefusal rounds the levels of a bracket's entry, and returns why they are refused, or "".
func (bs *Set) ExitsRefusal(e *request.Order) (reason string) {
	if e.Exits == (orders.Exits{}) {
		return ""
	}
	in := &e.Intent
	if e.Amends() {
		return request.ReasonBadIntent + ":Amends"
	}
	if e.Exits.Trail != 0 && e.Exits.StopLoss == 0 {
		if reason = bs.startTrail(e); reason != "" {
			return reason
		}
	}
	entry := cmp.Or(in.StopPrice, in.Price, bs.run.TradablePrice(in.Instrument, in.Side))
	e.Exits, reason = ExitLevels(bs.run.Contract(in.Instrument), in.Side, entry, e.Exits)
	return reason
}

// Used reports whether the run has ever had a bracket.
func (bs *Set) Used() bool { return len(bs.of) > 0 }

func (bs *Set) Active() bool { return len(bs.byEntry) > 0 }

func (bs *Set) ActiveIn(i market.Instrument) bool { return len(bs.of[i]) > 0 }

func (bs *Set) HasDue() bool { return len(bs.due) > 0 }

func (bs *Set) HasLost() bool { return len(bs.lost) > 0 }

func (bs *Set) add(b *Bracket) {
	if bs.of == nil {
		bs.of, bs.byEntry = map[market.Instrument][]*Bracket{}, map[risk.Cause]*Bracket{}
	}
	bs.of[b.Instrument], bs.byEntry[b.entry] = append(bs.of[b.Instrument], b), b
}

// Open journals the levels of an entry that is about to be submitted. It does nothing if the
// entry repeats one that is known.
func (bs *Set) Open(e *request.Order) error {
	if bs.byEntry[e.Key] != nil || bs.run.Blotter.Order(e.Key) != nil {
		return nil
	}
	if save := bs.run.Route(e.Intent.Instrument).SetExits; save != nil {
		if err := save(e.Key, e.Exits); err != nil {
			return err
		}
	}
	i := e.Intent.Instrument
	bs.add(&Bracket{exitGoal: exitGoal{Side: e.Intent.Side.Opposite(), Levels: e.Exits}, entry: e.Key, Instrument: i})
	bs.Review(i)
	return nil
}

func (bs *Set) saveExits(at run.Route, entry risk.Cause, to orders.Exits) {
	if save := at.SetExits; save != nil {
		if err := save(entry, to); err != nil {
			bs.run.Log.Error("failed to journal a bracket's levels; a restart would restore the previous ones", "err", err, "decision", entry)
		}
	}
}

// end forgets b and cancels its exit order.
func (bs *Set) end(b *Bracket) {
	delete(bs.byEntry, b.entry)
	bs.of[b.Instrument] = slices.DeleteFunc(bs.of[b.Instrument], func(o *Bracket) bool { return o == b })
	bs.saveExits(bs.run.Route(b.Instrument), b.entry, orders.Exits{})
	if w := bs.run.Blotter.Order(b.order); w != nil && !w.Closing {
		bs.exec.CancelOrDefer(b.order)
	}
	bs.Review(b.Instrument)
}

// EndByEntry ends the bracket with the entry order d, if there is one.
func (bs *Set) EndByEntry(d risk.Cause) {
	if b := bs.byEntry[d]; b != nil {
		bs.end(b)
	}
}

// EndByExit ends the bracket whose open exit order is w, and reports whether there is one.
func (bs *Set) EndByExit(w *blotter.Working) bool {
	b := bs.WithExit(w.Instrument, w.Key)
	if b != nil {
		bs.end(b)
	}
	return b != nil
}

// EndAll ends every bracket.
func (bs *Set) EndAll() {
	if len(bs.byEntry) == 0 {
		return
	}
	for _, i := range bs.run.Instruments {
		bs.EndIn(i)
	}
}

// EndIn ends the brackets in i.
func (bs *Set) EndIn(i market.Instrument) {
	for _, b := range slices.Clone(bs.of[i]) {
		bs.end(b)
	}
}

// Restore resumes the brackets of earlier incarnations, and keeps Target and Rest from
// adopting their orders.
func (bs *Set) Restore(all []orders.Bracket) {
	for _, r := range all {
		_, mine := bs.run.Places[r.Instrument]
		if !mine && r.Filled > 0 && keepsForeignBrackets(bs.run) {
			continue
		}
		if !mine { // the entry was never placed, or the configuration has changed
			bs.saveExits(bs.run.Route(market.Instrument{}), r.Entry, orders.Exits{})
			for _, to := range bs.run.Config.Others {
				bs.saveExits(to, r.Entry, orders.Exits{})
			}
			continue
		}
		b := &Bracket{
			exitGoal: exitGoal{Side: r.Side.Opposite(), Levels: r.Exits},
			entry:    r.Entry, Instrument: r.Instrument, filled: r.Filled,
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
		bs.wake(b.Instrument, 0)
	}
}

// WithEntry returns the bracket of an entry, or nil.
func (bs *Set) WithEntry(d risk.Cause) *Bracket { return bs.byEntry[d] }

// WithExit returns the bracket whose open exit order is d, or nil.
func (bs *Set) WithExit(i market.Instrument, d risk.Cause) *Bracket {
	for _, b := range bs.of[i] {
		if b.order == d && !orderkey.IsZero(d) {
			return b
		}
	}
	return nil
}

// Manages reports whether w is the open exit order of a bracket.
func (bs *Set) Manages(w *blotter.Working) bool {
	return bs.WithExit(w.Instrument, w.Key) != nil
}

// Placed reports whether e is about an exit order of a bracket, open or not.
func (bs *Set) Placed(e *orders.Event) bool {
	return slices.ContainsFunc(bs.of[e.Instrument], func(b *Bracket) bool { return b.child(e.Cause) >= 0 })
}

// HasExits reports whether a bracket in i exits on side.
func (bs *Set) HasExits(i market.Instrument, side market.Side) bool {
	return slices.ContainsFunc(bs.of[i], func(b *Bracket) bool { return b.Side == side })
}

// WorkingExits returns the side and the open quantity of the exits in i, which must have a bracket.
func (bs *Set) WorkingExits(i market.Instrument) (side market.Side, sum market.Qty) {
	for _, b := range bs.of[i] {
		if w := bs.run.Blotter.Order(b.order); w != nil {
			sum += w.Leaves
		}
	}
	return bs.of[i][0].Side, sum
}

// Restate converts the levels of brackets like the prices of their exit orders.
func (bs *Set) Restate(a market.CorporateAction) {
	i := a.Instrument
	c, split := bs.run.Contract(i), market.CorporateAction{NewShares: a.NewShares, OldShares: a.OldShares}
	for _, b := range bs.of[i] {
		if a.IsSplit() {
			change := c.ToLot(a.Qty(b.open())) - b.open()
			b.filled, b.restated = b.filled+change, b.restated+change
		}
		levels := &b.Levels
		levels.StopLoss, levels.TakeProfit = a.LimitPrice(c, b.Side.Opposite(), levels.StopLoss), a.LimitPrice(c, b.Side, levels.TakeProfit)
		levels.Trail = split.LimitPrice(c, market.Sell, levels.Trail)
		b.carried, b.marked, b.lastTrade = a.LimitPrice(c, b.Side, b.carried), 0, 0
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
func (bs *Set) startTrail(e *request.Order) string {
	in := &e.Intent
	from := bs.run.TradablePrice(in.Instrument, in.Side)
	if in.StopPrice != 0 || in.Price != 0 && (from == 0 || !request.AtOrPast(in.Side, in.Price, from)) {
		from = cmp.Or(in.StopPrice, in.Price) // the order waits
	}
	if from == 0 {
		return string(risk.CodeStalePrice)
	}
	e.Exits.StopLoss = trailLevel(bs.run.Contract(in.Instrument), in.Side.Opposite(), from, e.Exits.Trail)
	if e.Exits.StopLoss == 0 {
		return request.ReasonBadIntent + ":Trail"
	}
	e.Exits.FromFill = trailsFromFill(bs.run)
	return ""
}

// trailFromFill replaces the estimated stop-loss of b, whose entry has filled at price.
func (bs *Set) trailFromFill(b *Bracket, price market.Price) {
	b.Levels.StopLoss = cmp.Or(trailLevel(bs.run.Contract(b.Instrument), b.Side, price, b.Levels.Trail), b.Levels.StopLoss)
	b.Levels.FromFill, b.marked = false, price
	bs.saveTrail(b)
}

// trailLevel returns the stop price on side that is at most distance from price, or 0 if there is
// none.
func trailLevel(c market.Contract, side market.Side, price, distance market.Price) market.Price {
	level, err := price.Add(distance * market.Price(side.Sign()))
	if err == nil {
		level, err = c.ToTick(level, side == market.Sell)
	}
	if err != nil || level <= 0 || request.AtOrPast(side, price, level) {
		return 0
	}
	return level
}

// tighten moves the stop-loss of b after price, and reports whether it has moved. On history files
// the first stop order goes out unmoved, because the venue applies it to the bar that has just
// closed.
func (bs *Set) tighten(b *Bracket, price market.Price) bool {
	if price == 0 || b.stopped || b.open() == 0 || bs.run.OnHistory() && orderkey.IsZero(b.order) && b.resting.Failures == 0 {
		return false
	}
	level := trailLevel(bs.run.Contract(b.Instrument), b.Side, price, b.Levels.Trail)
	if level == 0 || request.AtOrPast(b.Side, level, b.Levels.StopLoss) {
		return false
	}
	b.Levels.StopLoss, b.trail.unsaved = level, true
	return true
}

// TrailBar moves the trailing stops of an instrument after the close of one of the feed's bars.
func (bs *Set) TrailBar(bar *feeds.Bar) {
	for _, b := range bs.of[bar.Instrument] {
		if b.Levels.Trail != 0 && bs.run.FillsAtNextOpen() && bs.tighten(b, bar.Close) {
			bs.saveTrail(b)
			bs.wake(b.Instrument, 0) // the strategy's own bar may end later
		}
	}
}

// trail moves the stop-loss of b after the market, and sets v.mayLag. It returns when b needs another
// review, or 0.
func (bs *Set) trail(b *Bracket, v *exitView) (wake int64) {
	if b.Levels.Trail == 0 || v.onBars {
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
	lag, pace := (v.order.StopPrice-b.Levels.StopLoss)*market.Price(b.Side.Sign()), paceOfCancel
	if v.canReplace {
		pace = paceOfReplace
	}
	if lag < b.Levels.Trail/pace.steps {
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
func (bs *Set) noteTrailRequest(b *Bracket) {
	if b.trail.unsaved {
		bs.saveTrail(b)
	}
	b.trail.sentAt, bs.trailedAt = bs.run.Instant, bs.run.Instant
}

func (bs *Set) saveTrail(b *Bracket) {
	b.trail.unsaved, b.trail.savedAt = false, bs.run.Instant
	bs.saveExits(bs.run.Route(b.Instrument), b.entry, b.Levels)
}

// sooner returns the earlier of two times, of which 0 means never.
func sooner(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// View is a strategy.Bracket with the keys in their journal form.
type View struct {
	Entry      risk.Cause
	Instrument market.Instrument
	Side       market.Side // of the entry
	StopLoss   market.Price
	TakeProfit market.Price
	Open       market.Qty   // filled by the entry, less fees in coins, and not yet by an exit
	Exit       risk.Cause   // the open exit order; zero if there is none
	Trail      market.Price // the distance at which StopLoss follows the market, or 0
}
