package performance

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

func TestSkippingTheSearchForTheDayChangesNoDay(t *testing.T) {
	const hour = market.Timestamp(time.Hour)
	cash, _ := market.NotionalOf(1000, 0)
	for seed := range uint64(24) {
		r, shift := rand.New(rand.NewPCG(seed, 1)), market.Timestamp(seed)*hour
		cfg := Config{
			Cash: cash, Instruments: []Instrument{{Symbol: "A", Multiplier: market.One, Rate: market.One}},
			Days: func(at market.Timestamp) (Date, market.Timestamp) {
				date, through := utcDays(at + shift)
				return date, through - shift
			},
		}
		fast, general, at := New(cfg), New(cfg), -100*hour
		for range 300 {
			at += market.Timestamp(r.Int64N(int64(1+r.IntN(2)*r.IntN(30)))) * hour
			mark, price := at+market.Timestamp(r.IntN(3)-1), market.Price(90+r.IntN(20))*market.Price(market.Unit)
			fill := Fill{Qty: market.Qty(2*r.IntN(2)-1) * market.Unit, Price: price}
			general.sameDays = general.now - 1
			for _, tr := range []*Tracker{fast, general} {
				tr.Fill(fill)
				tr.Mark(mark, 0, price)
			}
		}
		if !slices.Equal(fast.daily.days, general.daily.days) || fast.utcDays != general.utcDays || len(fast.daily.days) < 10 {
			t.Errorf("seed %d: days %v and returns %+v, want %v and %+v", seed, fast.daily.days, fast.utcDays, general.daily.days, general.utcDays)
		}
	}
}
