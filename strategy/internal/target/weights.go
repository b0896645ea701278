package target

import (
	"math"
	"math/big"

	"github.com/failshut/failshut/market"
)

// weightBits is the precision of a weight: that of a float64, less the errors of a few operations.
const weightBits = 50

// QtyForWeight returns the signed quantity, in whole lots of c, that weight times equity pays for at
// price, and whether it fits a market.Qty. Equity and price must be positive. A quantity that is
// short of a lot only by the error of a float64, as with 0.3 or 1.0/3, gets that lot.
func QtyForWeight(weight float64, equity market.Notional, price market.Price, c market.Contract) (_ market.Qty, fits bool) {
	// lots = weight * equity / (price * multiplier * lot), in integers so that it is exact. value
	// is the numerator and perLot the denominator. The equity is a 128-bit integer, and the factors
	// One and Unit cancel the fixed-point scales of the denominator.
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
	// Round up if the next lot lacks at most 2^-weightBits of the value.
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
