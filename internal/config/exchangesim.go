package config

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// Sim returns the validated configuration of the matching engine.
func (c *Exchange) Sim(seed uint64) (sim.Config, error) {
	cfg := sim.DefaultConfig()
	cfg.Venue, cfg.Seed = c.Venue.Name, seed
	cfg.Dedupe, cfg.SelfTrade = sim.Dedupe(c.Orders.Dedupe), sim.SelfTrade(c.Orders.SelfTrade)
	cfg.MaxOpenPerAccount = c.Orders.MaxOpenPerAccount
	for _, q := range c.Instruments {
		i, err := market.Listed(c.Venue.Name, q.Symbol)
		if err != nil {
			return cfg, err
		}
		cfg.Listings = append(cfg.Listings, sim.Listing{Reference: q.Reference, Contract: market.Contract{
			Instrument: i, Currency: q.Currency, Tick: q.Tick, Lot: q.Lot, MinQty: q.MinQty, MaxQty: q.MaxQty, Multiplier: q.Multiplier,
		}})
	}
	for _, s := range c.Sessions {
		cfg.Sessions = append(cfg.Sessions, sim.SessionConfig{
			ID: sim.SessionID(s.Target), Account: s.Account, COD: sim.COD(s.CancelOnDisconnect), Grace: s.Grace,
			Takeover: s.Takeover, Reset: sim.Reset(s.Reset), DropCopy: s.DropCopy, Cash: s.Cash,
		})
	}
	for _, f := range c.Faults {
		cfg.Faults = append(cfg.Faults, f.Sim())
	}
	for _, p := range c.Phases {
		cfg.Phases = append(cfg.Phases, sim.PhaseAt{After: p.After, Phase: sim.Phase(p.Phase), Symbols: p.Symbols})
	}
	cfg.Refuses, cfg.Fees = refusals(c.Orders), market.Fees(c.Fees)
	b := c.Broker
	cfg.Broker = sim.Broker{
		Day: b.Day, DailyExecIDs: b.DailyExecIDs, DailyOrderIDs: b.DailyOrderIDs, DailySequenceReset: b.DailySequenceReset,
		ResetRequired: b.ResetRequired, ForgetFinished: b.ForgetFinished, NoPositionReports: b.NoPositionReports,
		PendingNew: b.PendingNew, UnreadableEvery: b.UnreadableEvery,
	}
	cfg.Flow = sim.FlowConfig{
		Rate: c.Flow.Rate, Levels: c.Flow.Levels, MinQty: c.Flow.Qty.Min, MaxQty: c.Flow.Qty.Max, SpreadTicks: c.Flow.SpreadTicks,
		DriftBpsPerMinute: c.Flow.DriftBpsPerMinute, TradeShareBps: c.Flow.TradeShareBps, Participants: c.Flow.Participants,
	}
	return cfg, cfg.Validate()
}

// refusals returns the order types and requests that o does not enable, which the exchange rejects.
func refusals(o ExchangeOrders) sim.Refusals {
	no := sim.Refusals{PostOnly: !slices.Contains(o.TIFs, "post_only"), MassStatus: !o.MassStatus, MassCancel: !o.MassCancel}
	for _, t := range []market.OrderType{market.Limit, market.Market, market.Stop} {
		if !slices.Contains(o.Types, t.String()) {
			no.Types = append(no.Types, t)
		}
	}
	for _, t := range []market.TIF{market.Day, market.GTC, market.IOC, market.FOK} {
		if !slices.Contains(o.TIFs, t.String()) {
			no.TIFs = append(no.TIFs, t)
		}
	}
	return no
}
