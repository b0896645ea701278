package market_test

import (
	"errors"
	"math"
	"strconv"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestFloatEqualsTheParsedDecimal(t *testing.T) {
	r := source(t)
	for range 2000 {
		v := anyInt(r)
		n := market.NotionalFromWords(anyInt(r), uint64(v))
		for text, got := range map[string]float64{
			market.Price(v).String(): market.Price(v).Float(), market.Qty(v / 7).String(): market.Qty(v / 7).Float(), n.String(): n.Float(),
		} {
			if want, _ := strconv.ParseFloat(text, 64); got != want {
				t.Fatalf("Float of %s = %v, want %v", text, got, want)
			}
		}
	}
}

func TestFromFloatRoundsToNineDecimals(t *testing.T) {
	for f, want := range map[float64]string{
		0: "0", 0.30000000000000004: "0.3", 123456789.1: "123456789.1", -2.0 / 3: "-0.666666667", -1e-12: "0", 9e9: "9000000000",
	} {
		p, perr := market.PriceFromFloat(f)
		q, qerr := market.QtyFromFloat(f)
		n, nerr := market.NotionalFromFloat(f)
		if err := errors.Join(perr, qerr, nerr); err != nil || p.String() != want || q.String() != want || n.String() != want {
			t.Errorf("%v converts to %s, %s and %s (%v), want %s", f, p, q, n, err, want)
		}
	}
}

func TestFromFloatRejectsNaNAndOverflow(t *testing.T) {
	for _, c := range []struct {
		f    float64
		want error
	}{{math.NaN(), market.ErrInvalid}, {math.Inf(1), market.ErrOverflow}, {math.Inf(-1), market.ErrOverflow}, {2e29, market.ErrOverflow}} {
		_, perr := market.PriceFromFloat(c.f)
		_, qerr := market.QtyFromFloat(c.f)
		_, nerr := market.NotionalFromFloat(c.f)
		if !errors.Is(perr, c.want) || !errors.Is(qerr, c.want) || !errors.Is(nerr, c.want) {
			t.Errorf("%v gives %v, %v and %v, want %v", c.f, perr, qerr, nerr, c.want)
		}
	}
	if _, err := market.PriceFromFloat(1e10); !errors.Is(err, market.ErrOverflow) {
		t.Errorf("1e10 as a Price gives %v, want ErrOverflow", err)
	}
}
