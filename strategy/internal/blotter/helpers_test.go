package blotter

import "github.com/failshut/failshut/market"

func px(text string) market.Price { return must(market.ParsePrice(text)) }

func qty(text string) market.Qty { return must(market.ParseQty(text)) }

func money(text string) market.Notional { return must(market.ParseNotional(text)) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var lotted = market.MustListed("SIM", "LOT")

func noContract(market.Instrument) market.Contract { return market.Contract{} }
