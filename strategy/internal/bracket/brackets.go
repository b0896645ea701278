package bracket

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds the Set and the life cycle of its brackets. Open creates a bracket, Restore
// resumes those of earlier runs, and the End methods remove them. The other methods answer the
// queries of package exec.

// Set owns a strategy's brackets and decides on their exit orders.
type Set struct {
	run          *run.State
	receivesData DataFunc
	exec         Router
	events       *request.Events
	report       *request.Reporter
	setbacks     *request.Setbacks // the backoff after failed exits, shared with the targets

	byInstrument map[market.Instrument][]*Bracket // oldest first
	byEntry      map[risk.Cause]*Bracket
	due          []market.Instrument // to review at the next flush
	lost         []market.Instrument // in which a bracket may have lost its resting order
	sent         uint64              // number of exit requests so far, which makes their keys unique

	shown map[market.Instrument]request.Status // the exits that operators see as waiting

	trailedAt int64 // monotonic time of the last request of a trailing bracket
}

// Router sends the requests of a Set, and describes the targets that compete with its exits.
type Router interface {
	// RequestExit buffers the exit order, or the replace, in under the key d.
	RequestExit(in risk.Intent, d risk.Cause)
	// Cancel cancels the order d.
	Cancel(d risk.Cause)
	// CancelOrDefer is Cancel, except that a protective stop may stay while the market is closed.
	CancelOrDefer(d risk.Cause)
	// TargetIn describes the strategy's target in i.
	TargetIn(i market.Instrument) TargetView
}

// TargetView describes the target for which the exits of an instrument make way.
type TargetView struct {
	Exists, HasOrder bool
	Order            risk.Cause // its open order, if HasOrder
	Trades           bool       // it is marketable, and waits at most for another order
	To               market.Qty // the signed position that it trades towards
}

// DataFunc reports whether the quotes of i, and whether any of its data, reach the strategy.
type DataFunc = func(i market.Instrument) (quotes, anyData bool)

// New returns an empty Set. It reports to the strategy through events and to operators through
// report, and shares setbacks with the targets.
func New(rs *run.State, receivesData DataFunc, exec Router,
	events *request.Events, report *request.Reporter, setbacks *request.Setbacks,
) Set {
	return Set{run: rs, receivesData: receivesData, exec: exec, events: events, report: report, setbacks: setbacks}
}

// Bracket is one entry order with its exit levels. It links an exitGoal to the orders.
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
	bound      market.Price   // to which the account's owner has tightened the stop-loss, or 0
	marked     market.Price   // the last result of markPrice
	lastTrade  market.Price   // Quote.Last at that time
	lost       bool           // its resting order is gone, and the venue has accepted no other since
	crowded    bool           // it was reported that other orders leave no room for the exit
	trail      trailState
	wait       exitWaitState
	atProfit   bool // the market had reached its take-profit at its latest step

	remainderReported bool       // see reportRemainder
	keptOrder         risk.Cause // the one that lacksSuccessor has reported
}

// open returns the quantity that the entry has filled, less fees in coins and the fills of exits.
func (b *Bracket) open() market.Qty {
	open := b.filled - b.fees
	for _, c := range b.children {
		open -= c.Cum
	}
	return max(0, open)
}

// child returns the index of an exit order in b.children, or -1.
func (b *Bracket) child(cause risk.Cause) int {
	return slices.IndexFunc(b.children, func(c orders.Child) bool { return c.Cause == cause })
}

// List returns the brackets in i, oldest first.
func (bs *Set) List(i market.Instrument) []View {
	var out []View
	for _, b := range bs.byInstrument[i] {
		out = append(out, View{
			Entry: b.entry, Instrument: i, Side: b.Side.Opposite(), Open: b.open(), Exit: b.order,
			StopLoss: b.Levels.StopLoss, TakeProfit: b.Levels.TakeProfit, Trail: b.Levels.Trail,
		})
	}
	return out
}

// Used reports whether the run has ever had a bracket.
func (bs *Set) Used() bool { return len(bs.byInstrument) > 0 }

// Active reports whether there is a bracket.
func (bs *Set) Active() bool { return len(bs.byEntry) > 0 }

// ActiveIn reports whether there is a bracket in i.
func (bs *Set) ActiveIn(i market.Instrument) bool { return len(bs.byInstrument[i]) > 0 }

// HasDue reports whether an instrument waits for AdvanceDue.
func (bs *Set) HasDue() bool { return len(bs.due) > 0 }

func (bs *Set) add(b *Bracket) {
	if bs.byInstrument == nil {
		bs.byInstrument, bs.byEntry = map[market.Instrument][]*Bracket{}, map[risk.Cause]*Bracket{}
	}
	bs.byInstrument[b.Instrument], bs.byEntry[b.entry] = append(bs.byInstrument[b.Instrument], b), b
}

// Open creates the bracket of an entry that is about to be submitted, and journals its levels. It
// does nothing if the entry repeats one that is known. After an error, the entry must not be sent.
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

// end forgets b and cancels its exit order.
func (bs *Set) end(b *Bracket) {
	delete(bs.byEntry, b.entry)
	bs.byInstrument[b.Instrument] = slices.DeleteFunc(bs.byInstrument[b.Instrument], func(o *Bracket) bool { return o == b })
	bs.saveExits(bs.run.Route(b.Instrument), b.entry, orders.Exits{})
	if w := bs.run.Blotter.Order(b.order); w != nil && !w.Closing {
		bs.exec.CancelOrDefer(b.order)
	}
	bs.showWaiting(b.Instrument)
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
	for _, b := range slices.Clone(bs.byInstrument[i]) {
		bs.end(b)
	}
}

// Restore resumes the brackets of earlier runs, and keeps targets and resting orders from adopting
// their orders.
func (bs *Set) Restore(all []orders.Bracket) {
	for _, r := range all {
		_, mine := bs.run.Indexes[r.Instrument]
		// A position in an instrument that this run lacks keeps its levels for a later run.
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
			if c.Cause == (risk.Cause{}) { // fees in coins are journalled as a child without a key
				b.fees += c.Cum
				continue
			}
			b.children = append(b.children, c)
			if d := c.Cause; bs.run.Blotter.Order(d) != nil {
				// In live trading, an order that is being cancelled counts as lost when it ends.
				b.order, b.cancelling = d, bs.run.Blotter.Order(d).Closing && bs.run.OnHistory()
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
	for _, b := range bs.byInstrument[i] {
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
	return slices.ContainsFunc(bs.byInstrument[e.Instrument], func(b *Bracket) bool { return b.child(e.Cause) >= 0 })
}

// HasExits reports whether a bracket in i exits on side.
func (bs *Set) HasExits(i market.Instrument, side market.Side) bool {
	return slices.ContainsFunc(bs.byInstrument[i], func(b *Bracket) bool { return b.Side == side })
}

// WorkingExits returns the side and the open quantity of the exits in i, which must have a bracket.
// The brackets of an instrument have one side, because an entry on the other is refused.
func (bs *Set) WorkingExits(i market.Instrument) (side market.Side, sum market.Qty) {
	for _, b := range bs.byInstrument[i] {
		if w := bs.run.Blotter.Order(b.order); w != nil {
			sum += w.Leaves
		}
	}
	return bs.byInstrument[i][0].Side, sum
}

// View describes a bracket to the strategy. It is strategy.Bracket with risk.Cause keys.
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
