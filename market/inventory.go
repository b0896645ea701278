package market

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
)

// Inventory tracks a position and its realised PnL using average-cost accounting. The zero value is
// flat with no PnL. Inventories can be compared with ==.
//
// Cost and PnL are stored in 128 bits, in units of 1e-18 price points, so price × quantity is
// exact. The contract multiplier is applied when they are read. A partial close releases its share
// of the cost, rounded toward zero, and the remainder stays with the position. The PnL of a flat
// inventory is therefore exactly proceeds minus cost.
type Inventory struct {
	qty  Qty
	cost Notional // signed cost basis, in units of 1e-18
	gain Notional // realised PnL, in units of 1e-18
}

// Opened returns an Inventory with a signed opening position of qty at average price avg.
func Opened(avg Price, qty Qty) Inventory { return Inventory{qty: qty, cost: exactly(avg, qty)} }

// Qty returns the position, which is negative when short.
func (v Inventory) Qty() Qty { return v.qty }

// inventorySize is the encoded size of an Inventory: five little-endian 64-bit words.
const inventorySize = 5 * 8

// AppendBinary appends a lossless encoding of v to b. The error is always nil.
func (v Inventory) AppendBinary(b []byte) ([]byte, error) {
	for _, n := range [...]uint64{uint64(v.qty), uint64(v.cost.hi), v.cost.lo, uint64(v.gain.hi), v.gain.lo} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b, nil
}

// UnmarshalBinary decodes the output of AppendBinary. It returns ErrInvalid if the length is wrong.
func (v *Inventory) UnmarshalBinary(b []byte) error {
	if len(b) != inventorySize {
		return fmt.Errorf("%w: encoded inventory has %d bytes, want %d", ErrInvalid, len(b), inventorySize)
	}
	at := func(n int) uint64 { return binary.LittleEndian.Uint64(b[8*n:]) }
	*v = Inventory{qty: Qty(at(0)), cost: Notional{int64(at(1)), at(2)}, gain: Notional{int64(at(3)), at(4)}}
	return nil
}

// Take applies an execution of q at price p, where q is positive for a buy and negative for a sell.
// On ErrOverflow, v is unchanged.
func (v *Inventory) Take(p Price, q Qty) error {
	next := *v
	if closes := v.closed(q); closes != 0 {
		if err := next.close(p, closes); err != nil {
			return err
		}
		q -= closes
	}
	if q != 0 {
		qty, errQty := next.qty.Add(q)
		cost, errCost := next.cost.Add(exactly(p, q))
		if errQty != nil || errCost != nil {
			return errors.Join(errQty, errCost)
		}
		next.qty, next.cost = qty, cost
	}
	*v = next
	return nil
}

// Restate adds q to the quantity without changing the cost basis, as for a stock split. The cost is
// kept even if the quantity becomes 0, because further restatements may follow. On ErrOverflow, v
// is unchanged.
func (v *Inventory) Restate(q Qty) error {
	next, err := v.qty.Add(q)
	if err == nil {
		v.qty = next
	}
	return err
}

// closed returns the part of q that reduces the position.
func (v *Inventory) closed(q Qty) Qty {
	switch {
	case v.qty > 0 && q < 0:
		return max(q, -v.qty)
	case v.qty < 0 && q > 0:
		if -v.qty < 0 { // the minimum Qty cannot be negated, and any q only reduces it
			return q
		}
		return min(q, -v.qty)
	}
	return 0
}

// close reduces the position by q at price p.
func (v *Inventory) close(p Price, q Qty) error {
	released, err := v.cost.Share(q, v.qty, false) // has the opposite sign to cost, because q opposes qty
	if err != nil {
		return err
	}
	got := exactly(p, q) // negative for a sale
	var errs [3]error
	var gained Notional
	gained, errs[0] = released.Sub(got)
	v.gain, errs[1] = v.gain.Add(gained)
	v.cost, errs[2] = v.cost.Add(released)
	v.qty += q
	return errors.Join(errs[:]...)
}

// Average returns the average entry price, rounded half away from zero to 1e-9, or 0 when flat. The
// only possible error is ErrOverflow.
func (v Inventory) Average() (Price, error) {
	if v.qty == 0 {
		return 0, nil
	}
	return AvgPrice(v.cost, v.qty, points)
}

// Cost returns the cost basis for multiplier m, truncated to 1e-9. It is negative for a short
// position. The only possible error is ErrOverflow.
func (v Inventory) Cost(m Factor) (Notional, error) { return money(v.cost, m) }

// Realised returns the realised PnL for multiplier m, truncated to 1e-9. The only possible error is
// ErrOverflow.
func (v Inventory) Realised(m Factor) (Notional, error) { return money(v.gain, m) }

// Unrealised returns the unrealised PnL at price p for multiplier m, truncated to 1e-9. The only
// possible error is ErrOverflow.
func (v Inventory) Unrealised(p Price, m Factor) (Notional, error) {
	gain, err := exactly(p, v.qty).Sub(v.cost)
	if err != nil {
		return Notional{}, err
	}
	return money(gain, m)
}

// points is 1e9 as a Factor. Dividing by it converts units of 1e-18 to units of 1e-9.
const points = Factor(one * one)

func money(n Notional, m Factor) (Notional, error) { return n.Share(Qty(m), Qty(points), false) }

// exactly is p times q in units of 1e-18, which always fits.
func exactly(p Price, q Qty) Notional {
	price, negPrice := abs(p)
	size, negSize := abs(q)
	hi, lo := bits.Mul64(price, size)
	n, _ := amount(magnitude{hi, lo}, negPrice != negSize) // at most 2^126
	return n
}
