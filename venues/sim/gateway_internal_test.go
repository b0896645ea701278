package sim

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestGatewayInstrumentAgreesWithListed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	g := &Gateway{cfg: GatewayConfig{Venue: "SIM"}, listed: map[market.Symbol]market.Instrument{}}
	for n := range maxListed - 10 { // so that the cache overflows
		g.listed[market.Symbol("old"+strconv.Itoa(n))] = market.Instrument{}
	}
	for range 500 {
		s := market.Symbol([]string{"A", "a", "@", " "}[r.IntN(4)] + strconv.Itoa(r.IntN(20)))
		got, err := g.instrument(s)
		if want, wantErr := market.Listed("SIM", s); got != want || (err == nil) != (wantErr == nil) || len(g.listed) > maxListed {
			t.Fatalf("instrument(%q) = %v, %v with %d cached; want %v, %v", s, got, err, len(g.listed), want, wantErr)
		}
	}
}
