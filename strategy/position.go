package strategy

import (
	"errors"
	"hash/maphash"
	"slices"

	"github.com/failshut/failshut/market"
)

// Execution is one of the strategy's fills, with any corrections applied. Qty is positive for a buy
// and negative for a sell.
type Execution struct {
	Order      market.ClOrdID
	Exec       string
	Instrument market.Instrument
	Qty        market.Qty
	Price      market.Price
	Fee        market.Notional
}

// holding is a strategy's executions in one instrument and the resulting position.
type holding struct {
	factor  market.Factor
	opening market.Inventory // position before the first execution
	gained  market.Notional  // earlier realised PnL that opening does not include
	all     []keptExecution
	sum     market.Inventory
	fees    market.Notional // of the opening position and all executions
	broken  error           // set on overflow
}

// keptExecution is what a bust, correction or restatement needs of an Execution. It keeps hashes of
// the IDs, which take a quarter of the space.
type keptExecution struct {
	order, exec uint64
	Qty         market.Qty
	Price       market.Price
}

var idSeed = maphash.MakeSeed()

func hashID[S ~string](id S) uint64 { return maphash.String(idSeed, string(id)) }

// maxExecutions bounds holding.all. A bust of an older execution is applied as an opposite trade.
const maxExecutions = 1 << 15

// execute adds an execution.
func (a *holding) execute(e Execution) {
	if len(a.all) == maxExecutions {
		a.merge(maxExecutions / 2)
	}
	a.all = append(a.all, keptExecution{hashID(e.Order), hashID(e.Exec), e.Qty, e.Price})
	if err := a.sum.Take(e.Price, e.Qty); err != nil {
		a.broken = err
	}
}

// merge moves the oldest n executions into the opening position.
func (a *holding) merge(n int) {
	for _, e := range a.all[:n] {
		if err := a.opening.Take(e.Price, e.Qty); err != nil {
			a.broken = err
		}
	}
	a.all = slices.Delete(a.all, 0, n)
}

// charge adds a fee. Fees do not depend on the order of executions, so they are never recomputed.
func (a *holding) charge(fee market.Notional) {
	var err error
	if a.fees, err = a.fees.Add(fee); err != nil {
		a.broken = err
	}
}

// change corrects or busts the execution ref and recomputes the position. If ref is not found, the
// difference is applied as a new execution.
func (a *holding) change(ref string, by Execution) {
	order, exec := hashID(by.Order), hashID(ref)
	for i := range slices.Backward(a.all) {
		e := &a.all[i]
		if e.order != order || e.exec != exec || ref == "" {
			continue
		}
		qty, err := e.Qty.Add(by.Qty)
		if err != nil {
			a.broken = err
			return
		}
		e.Qty, e.Price = qty, by.Price
		if qty == 0 {
			a.all = slices.Delete(a.all, i, i+1)
		}
		a.recompute()
		return
	}
	a.execute(by)
}

// recompute rebuilds the position from all executions.
func (a *holding) recompute() {
	a.broken = nil
	a.sum = a.opening
	for _, e := range a.all {
		if err := a.sum.Take(e.Price, e.Qty); err != nil {
			a.broken = err
		}
	}
}

// position returns the current Position, marked Unknown after an overflow.
func (a *holding) position(i market.Instrument) Position {
	p := Position{Instrument: i, Qty: a.sum.Qty(), Fees: a.fees, Unknown: a.broken != nil}
	avg, err := a.sum.Average()
	gain, err2 := a.sum.Realised(a.factor)
	total, err3 := gain.Add(a.gained)
	if a.broken != nil || errors.Join(err, err2, err3) != nil {
		p.Unknown = true
		return p
	}
	p.Avg, p.Realised = avg, total
	return p
}
