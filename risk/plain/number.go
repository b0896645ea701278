package plain

import (
	"math/big"

	"github.com/failshut/failshut/market"
)

// number is an immutable arbitrary-precision amount in 1e-9 units.
type number struct{ v *big.Int }

var (
	one  = number{big.NewInt(1_000_000_000)} // a whole unit
	zero = number{new(big.Int)}
)

func of[T ~int64](v T) number { return number{big.NewInt(int64(v))} }

func money(n market.Notional) number {
	hi, lo := n.Words()
	v := new(big.Int).Lsh(big.NewInt(hi), 64)
	return number{v.Add(v, new(big.Int).SetUint64(lo))}
}

func (a number) plus(b number) number  { return number{new(big.Int).Add(a.v, b.v)} }
func (a number) minus(b number) number { return number{new(big.Int).Sub(a.v, b.v)} }
func (a number) times(b number) number { return number{new(big.Int).Mul(a.v, b.v)} }

// over divides a by b, rounding away from zero if up is set and toward zero otherwise.
func (a number) over(b number, up bool) number {
	whole, rest := new(big.Int).QuoRem(a.v, b.v, new(big.Int))
	if up && rest.Sign() != 0 {
		whole.Add(whole, big.NewInt(int64(rest.Sign())))
	}
	return number{whole}
}

func (a number) above(b number) bool { return a.v.Cmp(b.v) > 0 }
func (a number) is(b number) bool    { return a.v.Cmp(b.v) == 0 }

func higher(a, b number) number {
	if a.above(b) {
		return a
	}
	return b
}

func lower(a, b number) number {
	if a.above(b) {
		return b
	}
	return a
}

// fits64 and fits128 report whether a fits the gate's types: 64 bits for prices and quantities, 128
// for money.
func (a number) fits64() bool  { return fits(a.v, 63) }
func (a number) fits128() bool { return fits(a.v, 127) }

func fits(v *big.Int, bits uint) bool {
	most := new(big.Int).Lsh(big.NewInt(1), bits)
	return v.Cmp(most) < 0 && v.Cmp(most.Neg(most)) >= 0
}

// worth returns the notional value price × qty × multiplier.
func worth(price, qty, multiplier number, up bool) number {
	return price.times(qty).times(multiplier).over(one.times(one), up)
}
