package strategy

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file sizes weighted targets. cashBudget keeps their purchases within the cash.

func (x *exec) targetWeight(i market.Instrument, weight float64, o goalOptions) {
	x.noteMissed(i, missedTarget{weight: weight, price: o.price, call: x.missedCall(i, &o)})
	if x.run.Warming() {
		return
	}
	var z sizedWeight
	var err error
	if z.reason, err = x.weighingRefusal(&o); err == nil {
		z, err = x.sizeByWeight(i, weight, o.price)
	}
	if err != nil {
		x.noteRefusedLeg(i, 0, weight, z.reason)
		x.refuseWeights(i, z.reason, err)
		x.missWeight(i, weight, &o, z.reason)
		return
	}
	x.targetByWeight(i, z, o)
}

func (x *exec) rebalance(weights map[market.Instrument]float64, o goalOptions) {
	holds := func(i market.Instrument) bool { return x.run.Blotter.Position(i) != 0 }
	o.switches = x.run.BoundsLateEntries() && (x.late.unbalanced.any() || slices.ContainsFunc(x.run.Instruments, holds))
	if (x.run.Source == run.SourceMissed || x.run.Startup.CatchingUp()) && !o.rests && o.stop == 0 {
		missed := o
		x.pairLegs(&missed.targetCall, func(i market.Instrument) sizedWeight { return sizedWeight{waits: weights[i]} })
		for _, i := range x.run.Instruments {
			x.noteMissed(i, missedTarget{weight: weights[i], call: x.missedCall(i, &missed)})
		}
	}
	if x.run.Warming() {
		return
	}
	refuse := func(cause market.Instrument, reason string, err error) {
		x.refuseWeights(cause, reason, err)
		for _, i := range x.run.Instruments {
			x.missWeight(i, weights[i], &o, reason)
		}
	}
	rests := o.rests
	o.rests = false
	if reason, err := x.weighingRefusal(&o); err != nil {
		refuse(market.Instrument{}, reason, err)
		return
	}
	if rests || o.stop != 0 {
		reason := request.ReasonBadProtect
		if rests {
			reason = request.ReasonBadIntent + ":At"
		}
		refuse(market.Instrument{}, reason, errors.New("one price cannot apply to all instruments; use TargetWeight"))
		return
	}
	targets := make(map[market.Instrument]sizedWeight, len(weights))
	for _, i := range slices.SortedFunc(maps.Keys(weights), market.Instrument.Compare) {
		z, err := x.sizeByWeight(i, weights[i], 0)
		if err != nil {
			refuse(i, z.reason, err)
			return
		}
		targets[i] = z
	}
	x.pairLegs(&o.targetCall, func(i market.Instrument) sizedWeight { return targets[i] })
	if o.noShort && !x.run.TargetsStand() {
		x.keepToReductions(targets)
	}
	for _, i := range x.run.Instruments {
		x.targetByWeight(i, targets[i], o)
	}
}

// weighingRefusal returns an error if the handler cannot set targets with these options.
func (x *exec) weighingRefusal(o *goalOptions) (reason string, err error) {
	switch {
	case x.run.Stopping:
		return request.ReasonStopping, errors.New("OnStop cannot place orders")
	case !x.run.Startup.Ready():
		return request.ReasonNotReady, errors.New("OnStart cannot place orders")
	}
	return o.check(x.run.TargetsStand())
}

func (x *exec) refuseWeights(i market.Instrument, reason string, cause error) {
	if x.run.FirstWarning("weights " + reason) {
		x.run.Log.Warn("target weights refused", "reason", reason, "err", cause)
	}
	x.refuse(request.Order{Intent: risk.Intent{Instrument: i}, Key: x.run.NextKey()}, reason)
}

// missWeight is missTarget for a weight. One that cannot be sized counts only if its sign closes the
// position.
func (x *exec) missWeight(i market.Instrument, weight float64, o *goalOptions, reason string) {
	held := x.run.Blotter.Position(i)
	switch {
	case held == 0 || !x.run.FollowsExits():
	case weight*float64(held) <= 0:
		x.missTarget(i, 0, o, reason)
	case x.run.Trading():
		if z, err := x.sizeByWeight(i, weight, 0); err == nil && z.waits == 0 {
			x.missTarget(i, z.qty, o, reason)
		}
	}
}

// sizedWeight is the position for a weight.
type sizedWeight struct {
	qty    market.Qty
	price  market.Price // from which it was sized; 0 for a weight of 0
	waits  float64      // the weight, if it cannot be sized yet
	reason string       // why it waits or is refused
}

// targetByWeight sets a target that goes through the queue.
func (x *exec) targetByWeight(i market.Instrument, z sizedWeight, o goalOptions) {
	x.opening.yieldToTarget(i)
	held := x.run.Blotter.Position(i)
	if z.qty == 0 && z.waits == 0 && x.goalsOf(i)[0] == nil && held == 0 && len(x.run.Blotter.In(i)) == 0 {
		x.late.unbalanced.end(x.run, i)
		return
	}
	o.weight, o.unsized, o.sizedAt = z.waits, z.reason, z.price
	switch {
	case !x.run.TargetsStand():
		o.sizedAt = 0
	case z.waits != 0:
		z.qty = held
	case z.price == 0 && held != 0 && !x.run.FillsAtNextOpen():
		o.sizedAt, _ = x.run.MarkOf(i) // without a price, the budget reads a later one
	}
	x.queue.beginBatch()
	x.target(i, z.qty, &o)
	x.queue.weigh(x.goalsOf(i)[0])
}

// expectsEquity reports whether the equity is unknown because of an outage, rather than the
// configuration.
func (x *exec) expectsEquity() bool {
	_, err := x.equity.Cash(x.run.Reading())
	return err == nil || x.budget.hasSized() || x.run.Config.Gate(market.Instrument{}).Mode != risk.Open
}

// sizeWeights sizes the weights that have waited for a price or the equity.
func (x *exec) sizeWeights() {
	x.run.NextCall() // the equity of the last handler call is out of date
	for _, a := range x.waiting.all {
		w := a.target()
		if !w.active || w.weight == 0 {
			continue
		}
		z, err := x.sizeByWeight(a.key.Instrument, w.weight, w.price)
		if w.unsized == request.ReasonUnknownEquity && z.reason != request.ReasonUnknownEquity {
			x.budget.replan()
		}
		switch {
		case err != nil:
			w.final = z.reason
		case z.waits != 0:
			w.unsized = z.reason
		default:
			w.qty, w.weight, w.sizedAt = z.qty, 0, z.price
		}
	}
}

// sizeByWeight returns the position for a weight, or the reason for refusing it. A price of 0 means
// the current one.
func (x *exec) sizeByWeight(i market.Instrument, weight float64, price market.Price) (_ sizedWeight, err error) {
	const badWeight = request.ReasonBadIntent + ":Weight"
	switch _, mine := x.run.Places[i]; {
	case !mine:
		return sizedWeight{reason: string(risk.CodeUnknownInstrument)}, fmt.Errorf("%q is not one of the strategy's instruments", i)
	case math.IsNaN(weight) || math.IsInf(weight, 0):
		return sizedWeight{reason: badWeight}, fmt.Errorf("the weight of %s is %v", i, weight)
	case weight == 0:
		return sizedWeight{}, nil
	}
	mayWait := x.run.WaitsOutOutages()
	equity, err := x.budget.sizingEquity()
	if err != nil && mayWait && x.expectsEquity() {
		return sizedWeight{waits: weight, reason: request.ReasonUnknownEquity}, nil
	}
	if err != nil {
		return sizedWeight{reason: request.ReasonUnknownEquity}, err
	}
	if equity.Sign() <= 0 {
		return sizedWeight{reason: request.ReasonNoEquity}, fmt.Errorf("the equity is %s", equity)
	}
	if price == 0 {
		if price, err = x.run.MarkOf(i); err != nil && mayWait {
			return sizedWeight{waits: weight, reason: request.ReasonUnknownPrice}, nil
		} else if err != nil {
			return sizedWeight{reason: request.ReasonUnknownPrice}, err
		}
	}
	if price <= 0 {
		return sizedWeight{reason: request.ReasonUnknownPrice}, fmt.Errorf("the price of %s is %s, want above 0", i, price)
	}
	qty, fits := qtyWorth(weight, equity, price, x.run.Valued(i))
	if !fits {
		return sizedWeight{reason: badWeight}, fmt.Errorf("the weight of %s is %v, which is more than any quantity", i, weight)
	}
	qty = x.onLotOfSide(i, qty)
	if qty == 0 {
		x.report.Remainder()
		if x.run.FirstWarning("weight below a lot") {
			x.run.Log.Warn("a target weight is worth less than one lot", "instrument", i.String(), "weight", weight, "equity", equity.String())
		}
	}
	return sizedWeight{qty: qty, price: price}, nil
}

// weightBits is the precision of a weight: that of a float64, less the errors of a few operations.
const weightBits = 50

// qtyWorth returns the whole lots of c that weight times equity pays for at price. Equity and price
// must be positive. A quantity that is short of a lot only by the error of a float64, as with 0.3 or
// 1.0/3, gets that lot.
func qtyWorth(weight float64, equity market.Notional, price market.Price, c market.Contract) (_ market.Qty, fits bool) {
	w := new(big.Rat).SetFloat64(math.Abs(weight))
	hi, lo := equity.Words()
	value := new(big.Int).Lsh(big.NewInt(hi), 64)
	value.Add(value, new(big.Int).SetUint64(lo))
	value.Mul(value, w.Num()).Mul(value, big.NewInt(int64(market.One)*int64(market.Unit)))
	perLot := big.NewInt(int64(price))
	perLot.Mul(perLot, w.Denom()).Mul(perLot, big.NewInt(int64(c.Multiplier))).Mul(perLot, big.NewInt(int64(c.Lot)))
	if perLot.Sign() <= 0 {
		return 0, false
	}
	lots, rest := new(big.Int).QuoRem(value, perLot, new(big.Int))
	if lacks := new(big.Int).Sub(perLot, rest); rest.Sign() > 0 && lacks.Lsh(lacks, weightBits).Cmp(value) <= 0 {
		lots.Add(lots, big.NewInt(1))
	}
	if lots.Mul(lots, big.NewInt(int64(c.Lot))); !lots.IsInt64() {
		return 0, false
	}
	if weight < 0 {
		lots.Neg(lots)
	}
	return market.Qty(lots.Int64()), true
}
