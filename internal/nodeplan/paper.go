package nodeplan

import (
	"errors"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// PaperAccount is who trades in a replay without a configuration.
const PaperAccount market.Account = "PAPER"

// Names that a replay's ledger and ids carry.
const (
	paperNode  = "replay"
	paperGroup = "00"
)

// Paper is the plan of a replay without a configuration: one account on a paper venue, every instrument of the
// recording with the finest tick and lot, one strategy with its defaults, and limits wide enough to let it trade while
// every control still judges.
func Paper(venue market.Venue, instruments []market.Instrument, use string, defs strategy.Defs) (*Plan, error) {
	defaults := config.DefaultNode()
	p := &Plan{
		Node: paperNode, Group: paperGroup, Venue: venue, MassStatus: true, Orders: defaults.Orders, Journal: defaults.Journal,
		Supervision: defaults.Supervision, Accounts: []AccountPlan{{Account: PaperAccount, Session: string(PaperAccount)}},
	}
	p.Supervision.Watchdogs = config.Timeouts{} // no scan of the wall clock's kind in virtual time
	p.Journal.Segment, p.Journal.Floor = config.MiB, 64*config.MiB
	p.Journal.Keep = 0 // it is in memory and ends with the replay: no checkpoints
	p.Contracts = PaperContracts(instruments)
	limits, err := paperLimits()
	if err != nil {
		return nil, err
	}
	c := risk.DefaultConfig()
	c.Node, c.Limits, c.Reopen, c.FirstOpen, c.ClockStep = paperNode, limits, risk.PolicyAuto, risk.PolicyAuto, 0
	c.Permission = risk.PermissionConfig{TTL: time.Minute, Renew: 10 * time.Second, CancelAfter: 5 * time.Second}
	c.Controls = risk.Controls{
		Entitlements: []risk.Entitlement{{Account: PaperAccount, Strategies: []string{use}, Instruments: instruments}},
		Restricted:   []market.Instrument{}, Types: []market.OrderType{market.Limit, market.Market},
		Reference: risk.ReferenceMid, MaxAge: 5 * time.Second, MarketAtCollar: true,
		CollarWindow: time.Minute, DuplicateWindow: time.Second, OrderToTradeWindow: 5 * time.Minute, RepeatWindow: 10 * time.Second,
	}
	for _, i := range instruments {
		c.Controls.Locates = append(c.Controls.Locates, risk.Locate{Account: PaperAccount, Instrument: i, Qty: 1e9 * market.Unit})
	}
	p.Risk = c
	p.Strategies = []StrategyPlan{{
		Name: use, Use: use, Account: PaperAccount, Contracts: p.Contracts,
		Fresh: func() (any, error) { return defs.Params(use), nil },
	}}
	return p, nil
}

// PaperContracts lists instruments at the finest tick and lot.
func PaperContracts(instruments []market.Instrument) (out []market.Contract) {
	for _, i := range instruments {
		out = append(out, market.Contract{
			Instrument: i, Currency: "USD", Tick: 1, Lot: 1, MinQty: 1, MaxQty: 1e9 * market.Unit, Multiplier: market.One,
		})
	}
	return out
}

// SetParams lets a strategy have parameters that stand alone, over its defaults. The error names every mistake in them.
func (s *StrategyPlan) SetParams(text string, from strategy.Origin, defs strategy.Defs) error {
	if err := config.ReadParams(text, defs.Params(s.Use)); err != nil {
		return err
	}
	s.Params, s.From = config.RawParams(text), from
	s.Fresh = func() (any, error) {
		into := defs.Params(s.Use)
		return into, config.ReadParams(text, into)
	}
	return nil
}

// paperMeasures are the limits of a replay; what is not named is 1e9.
var paperMeasures = map[risk.Measure]string{
	risk.MaxLongQty: "1000000", risk.MaxShortQty: "1000000", risk.MaxOrderQty: "1000000", risk.MaxOrderNotional: "10000000",
	risk.CollarBps: "1000", risk.CollarTicks: "1000000000000000", risk.MaxOpenOrders: "1000", risk.SubmitRate: "1000",
	risk.SubmitBurst: "1000", risk.ModifyRate: "1000", risk.ModifyBurst: "1000", risk.MaxDuplicates: "100",
	risk.MaxOrderToTrade: "1000000", risk.MaxRepeatExecutions: "10000", risk.MaxRepeatRejects: "10000",
	risk.DailyLossReduce: "100000000", risk.DailyLossClose: "100000000", risk.DrawdownReduce: "100000000",
	risk.DrawdownClose: "100000000", risk.MaxConcentrationBps: "10000", risk.MaxUnknownOrders: "0",
}

func paperLimits() ([]risk.Limit, error) {
	var out []risk.Limit
	for _, scope := range []string{"*/*/*", "+/*/*", "+/+/*", "+/+/+", "+/*/+", "*/*/+"} {
		for _, m := range risk.Measures() {
			if m == risk.SoftOrderQty {
				continue
			}
			value, named := paperMeasures[m]
			if !named {
				value = "1000000000"
			}
			l, err := risk.ParseLimit(scope, m.String(), value)
			if errors.Is(err, risk.ErrInvalid) {
				continue // a measure that means nothing in this form of scope
			}
			if err != nil {
				return nil, err
			}
			out = append(out, l)
		}
	}
	return out, nil
}
