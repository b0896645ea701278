package parity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
)

// Kind is a kind of Event.
type Kind string

// Events of the market.
const (
	Trade   Kind = "trade"    // at Price, which becomes the bid; the ask is a tick higher
	Close   Kind = "close"    // the night begins; the next Trade ends it
	PreOpen Kind = "pre-open" // the contract will open at Price
	Calm    Kind = "calm"     // SlowFills and PartialFills end
	compare Kind = "compare"
)

// Trouble. A Rig need apply only the kinds that its venue lists.
const (
	QuietQuote   Kind = "quiet quote"   // no quote for Lasts; at the open, a late first quote
	WideQuote    Kind = "wide quote"    // until the next Trade, the feed shows an ask 3% above Price
	SlowFills    Kind = "slow fills"    // each takes Lasts
	PartialFills Kind = "partial fills" // of at most Qty
	RateLimit    Kind = "rate limit"    // the request budget is used up for Lasts
	Disconnect   Kind = "disconnect"    // for Lasts
	Election     Kind = "election"      // there is no leader for Lasts
)

// Failures, after which the strategies start again.
const (
	Panic    Kind = "panic"    // in every strategy
	Kill     Kind = "kill"     // the node starts again after Lasts
	Restart  Kind = "restart"  // the same after a clean shutdown
	Move     Kind = "move"     // to a standby
	Failover Kind = "failover" // the node stays dead until a standby has taken over
)

// Event is one step of a run.
type Event struct {
	Kind   Kind
	Symbol market.Symbol
	Price  market.Price
	Qty    market.Qty
	Lasts  time.Duration

	at  time.Time
	bar int
}

func (e Event) String() string {
	return fmt.Sprintf("%s bar %d: %s {%s %s, qty %s, %v}", e.at.Format("15:04:05.000"), e.bar, e.Kind, e.Symbol, e.Price, e.Qty, e.Lasts)
}

// schedule returns the events in order. A bar stays at its open, where the backtest fills, while the
// last decision completes. It then trades at its high, low and close, and is compared five beats
// before its usual end. Trouble falls between the comparison and the next high, so it meets the
// decisions and changes no bar. Slow fills postpone the high and the comparison; see overrun.
func (r *Run) schedule() (events []Event) {
	_, _, period := r.Hours()
	var previous time.Time // the end of the last bar
	for k := range r.days * r.perDay {
		start := r.start.Add(time.Duration(k/r.perDay)*period + time.Duration(k%r.perDay)*r.barLength())
		end := start.Add(r.barLength())
		var late time.Duration
		if k > 0 {
			trouble := r.drawTrouble(k, previous, start)
			late = r.overrun(k, trouble)
			events = append(events, r.addFailure(trouble, k, previous, start)...)
			if start.After(previous) {
				events = append(events, Event{Kind: Close, at: previous, bar: k})
			}
		}
		moves := start.Add(r.timeAtOpen() + late)
		compared := end.Add(late - r.spare - r.beats(5))
		for n, c := range r.Contracts {
			b := r.bars[n][k]
			add := func(kind Kind, at time.Time, p market.Price) {
				events = append(events, Event{Kind: kind, Symbol: c.Instrument.Symbol(), Price: p, at: at, bar: k})
			}
			if start.After(previous) {
				add(PreOpen, start.Add(-r.beats(0.1)), b.open)
			}
			add(Trade, start.Add(r.beats(0.02)), b.open)
			add(Trade, start.Add(r.beats(6)), b.open) // ends a wide quote
			path := []market.Price{b.open, b.high, b.low, b.close}
			if b.close > b.open {
				path[1], path[2] = b.low, b.high
			}
			for step, p := range path {
				add(Trade, moves.Add(r.beats(0.7*float64(step))), p)
			}
		}
		events = append(events, Event{Kind: compare, at: compared, bar: k}, Event{Kind: Calm, at: compared, bar: k})
		previous = end
	}
	slices.SortStableFunc(events, func(a, b Event) int { return a.at.Compare(b.at) })
	return events
}

// drawTrouble returns up to two troubles, at the end of bar k-1 or the start of bar k.
func (r *Run) drawTrouble(k int, ended, starts time.Time) (events []Event) {
	kinds := venues[r.Venue].trouble
	between := func(low, high float64) time.Duration {
		return r.beats(low + (high-low)*r.rng.Float64()).Round(time.Millisecond)
	}
	for _, pick := range r.rng.Perm(len(kinds))[:r.rng.IntN(3)] {
		n, edge := r.rng.IntN(r.symbols), []time.Time{ended, starts}[r.rng.IntN(2)]
		e := Event{Kind: kinds[pick], at: edge.Add(between(-1, 0.1)), Lasts: between(1, 3), bar: k}
		switch e.Kind {
		case QuietQuote:
			e.Symbol, e.at, e.Lasts = r.Contracts[n].Instrument.Symbol(), edge.Add(-r.beats(4)), between(5, 10)
			if r.gapSplitsCash(n, k) && e.at.Add(e.Lasts).After(starts) {
				continue
			}
		case WideQuote:
			e.Symbol, e.at, e.Price = r.Contracts[n].Instrument.Symbol(), edge.Add(-r.beats(2)), r.bars[n][k-1].close
			if edge.After(ended) {
				e.at, e.Price = edge.Add(r.beats(0.03)), r.bars[n][k].open
			}
		case PartialFills: // the largest net trade takes three parts
			e.Qty = 12 * market.Unit
			for _, want := range r.want {
				change := want[k].qty - want[k-1].qty
				e.Qty = max(e.Qty, max(change, -change)*2/5/market.Unit*market.Unit)
			}
		default:
		}
		events = append(events, e)
	}
	return events
}

// gapSplitsCash reports whether a gap in symbol n at the start of bar k decides how purchases by
// weight share the cash. The backtest knows all opens at once. A node without the first quote of n
// cannot agree with it, because it does not delay the other purchases for that quote.
func (r *Run) gapSplitsCash(n, k int) bool {
	buys := func(want []expected) bool { return want[k].weighted != 0 && want[k].qty > want[k-1].qty }
	purchases := 0
	for _, want := range r.want {
		if buys(want) {
			purchases++
		}
	}
	previous, open := r.bars[n][k-1].close, r.bars[n][k].open
	return buys(r.want[n]) && purchases > 1 && max(open-previous, previous-open) > previous/10_000*weightBps
}

// addFailure adds a failure to the trouble of every third bar: just after bar k-1, while its targets
// wait overnight, or as they trade at the start of bar k. Except for the kill of a single node, it
// replaces the trouble that could cost the quorum, or leave an order UNKNOWN for longer than a bar.
func (r *Run) addFailure(trouble []Event, k int, ended, starts time.Time) []Event {
	rng, kinds := rand.New(rand.NewPCG(r.seed, uint64(1+k))), venues[r.Venue].failures
	if rng.IntN(3) > 0 {
		return trouble
	}
	from := []time.Time{ended, ended.Add(starts.Sub(ended) / 2), starts}[rng.IntN(3)]
	e := Event{Kind: kinds[rng.IntN(len(kinds))], Lasts: r.beats(1 + 2*rng.Float64()).Round(time.Millisecond), bar: k}
	e.at = from.Add(r.beats(0.2 + rng.Float64()*rng.Float64()).Round(time.Millisecond))
	if from.Equal(ended) && r.perDay == 1 && slices.Contains(r.strategies, useModel) {
		// The decision is made when its call returns. If it is lost, and the node is not back by the
		// open, a daily bar no longer enters.
		e.at = e.at.Add(calls.DefaultDelay)
	}
	if e.Kind != Kill || r.Venue == Cluster {
		trouble = slices.DeleteFunc(trouble, func(o Event) bool { return o.Kind == Election || o.Kind == Disconnect })
	}
	return append(trouble, e)
}
