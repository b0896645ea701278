package signed

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func TestAbsAndSide(t *testing.T) {
	for _, tt := range []struct {
		q, abs market.Qty
		side   market.Side
	}{
		{5, 5, market.Buy},
		{-5, 5, market.Sell},
		{0, 0, market.Buy},
	} {
		if abs, side := Abs(tt.q), Side(tt.q); abs != tt.abs || side != tt.side {
			t.Errorf("%d: got %d and %v, want %d and %v", tt.q, abs, side, tt.abs, tt.side)
		}
	}
}

func TestExtends(t *testing.T) {
	for _, tt := range []struct {
		name         string
		target, held market.Qty
		want         bool
	}{
		{"opens", 5, 0, true},
		{"adds", 8, 5, true},
		{"stays flat", 0, 0, false},
		{"keeps", 5, 5, false},
		{"reduces", 3, 5, false},
		{"closes", 0, 5, false},
		{"reverses", -8, 5, false},
	} {
		if long, short := Extends(tt.target, tt.held), Extends(-tt.target, -tt.held); long != tt.want || short != tt.want {
			t.Errorf("%s: got %v when long and %v when short, want %v", tt.name, long, short, tt.want)
		}
	}
}

func TestReducedBy(t *testing.T) {
	for _, tt := range []struct {
		name      string
		position  market.Qty
		side      market.Side
		qty, want market.Qty
	}{
		{"reduces", 10, market.Sell, 4, 6},
		{"closes", 10, market.Sell, 10, 0},
		{"cannot reverse", 10, market.Sell, 15, 0},
		{"cannot add", 10, market.Buy, 4, 10},
		{"cannot open", 0, market.Buy, 4, 0},
	} {
		long, short := ReducedBy(tt.position, tt.side, tt.qty), ReducedBy(-tt.position, tt.side.Opposite(), tt.qty)
		if long != tt.want || short != -tt.want {
			t.Errorf("%s: got %d when long and %d when short, want ±%d", tt.name, long, short, tt.want)
		}
	}
}
