package nodeplan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// PaperAccount is the account used by a replay without a config file.
const PaperAccount market.Account = "PAPER"

// The node name and journal group of a replay, which appear in its ledger and order IDs.
const (
	paperNode  = "replay"
	paperGroup = "00"
)

// Paper returns the plan for a replay without a config file. It has one paper account, the given
// instruments with the smallest tick and lot, and one strategy with default parameters. All risk
// controls run, with generous limits.
func Paper(venue market.Venue, instruments []market.Instrument, use string, defs strategy.Defs) (*Plan, error) {
	return PaperWith(venue, PaperContracts(instruments), use, defs)
}

// PaperWith is like Paper for the given contracts.
func PaperWith(venue market.Venue, contracts []market.Contract, use string, defs strategy.Defs) (*Plan, error) {
	instruments := make([]market.Instrument, len(contracts))
	for n, c := range contracts {
		instruments[n] = c.Instrument
	}
	defaults := config.DefaultNode()
	p := &Plan{
		Node: paperNode, Group: paperGroup, Venues: []*VenuePlan{{Venue: venue}}, Orders: defaults.Orders, Journal: defaults.Journal,
		Supervision: defaults.Supervision, Accounts: []AccountPlan{{Account: PaperAccount, Venue: venue, Session: string(PaperAccount)}},
	}
	p.Supervision.Watchdogs = config.Timeouts{} // watchdogs are meaningless in virtual time
	p.Journal.Segment, p.Journal.Floor = config.MiB, 64*config.MiB
	p.Journal.Keep = 0 // an in-memory journal needs no checkpoints
	p.Contracts, p.SignalQueue, p.Recording = contracts, defaults.Signals.Queue, defaults.Recording
	limits, err := paperLimits(paperMeasures, "1000000000")
	if err != nil {
		return nil, err
	}
	c := risk.DefaultConfig()
	c.Node, c.Limits, c.Reopen, c.FirstOpen, c.ClockStep = paperNode, limits, risk.PolicyAuto, risk.PolicyAuto, 0
	c.Permission = risk.PermissionConfig{TTL: time.Minute, Renew: 10 * time.Second, CancelAfter: 5 * time.Second}
	c.Controls = risk.Controls{
		Entitlements: []risk.Entitlement{{Account: PaperAccount, Strategies: []string{use}, Instruments: instruments}},
		Restricted:   []market.Instrument{}, Types: []market.OrderType{market.Limit, market.Market, market.Stop},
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

// PaperContracts returns contracts with the smallest possible tick and lot size.
func PaperContracts(instruments []market.Instrument) (out []market.Contract) {
	for _, i := range instruments {
		out = append(out, market.Contract{
			Instrument: i, Currency: "USD", Tick: 1, Lot: 1, MinQty: 1, MaxQty: 1e9 * market.Unit, Multiplier: market.One,
		})
	}
	return out
}

// SetParams overrides the strategy's default parameters with the YAML in text. The error lists
// every invalid value.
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

// paperMeasures are the default limits of a replay. Unlisted measures are limited to 1e9.
var paperMeasures = map[risk.Measure]string{
	risk.MaxLongQty: "1000000", risk.MaxShortQty: "1000000", risk.MaxOrderQty: "1000000", risk.MaxOrderNotional: "10000000",
	risk.CollarBps: "1000", risk.CollarTicks: "1000000000000000", risk.MaxOpenOrders: "1000", risk.SubmitRate: "1000",
	risk.SubmitBurst: "1000", risk.ModifyRate: "1000", risk.ModifyBurst: "1000", risk.MaxDuplicates: "100",
	risk.MaxOrderToTrade: "1000000", risk.MaxRepeatExecutions: "10000", risk.MaxRepeatRejects: "10000",
	risk.DailyLossReduce: "100000000", risk.DailyLossClose: "100000000", risk.DrawdownReduce: "100000000",
	risk.DrawdownClose: "100000000", risk.MaxConcentrationBps: "10000", risk.MaxUnknownOrders: "0",
}

// paperLimits returns every limit in every scope, with its value from named or else other.
func paperLimits(named map[risk.Measure]string, other string) ([]risk.Limit, error) {
	var out []risk.Limit
	for _, scope := range []string{"*/*/*", "+/*/*", "+/+/*", "+/+/+", "+/*/+", "*/*/+"} {
		for _, m := range risk.Measures() {
			if m == risk.SoftOrderQty {
				continue
			}
			l, err := risk.ParseLimit(scope, m.String(), cmp.Or(named[m], other))
			if errors.Is(err, risk.ErrInvalid) {
				continue // the measure does not apply to this kind of scope
			}
			if err != nil {
				return nil, err
			}
			out = append(out, l)
		}
	}
	return out, nil
}

// PaperFromFile returns the plan for running a node config file against paper venues, with every
// account assigned to this node. recorded is the venue of a recording, which replaces the name of
// the file's only venue, or else empty.
func PaperFromFile(f *config.File, recorded market.Venue, defs strategy.Defs) (*Plan, error) {
	n := *f.Node
	n.Feeds, n.Venues = nil, slices.Clone(n.Venues)
	for i := range n.Venues {
		v := &n.Venues[i]
		v.Accounts = slices.Clone(v.Accounts)
		for j := range v.Accounts {
			v.Accounts[j].Home = n.Node.ID
		}
	}
	if recorded != "" {
		if len(n.Venues) != 1 {
			return nil, fmt.Errorf("the config file has %d venues, but a recording has the prices of one; backtest on price files, each given as VENUE=FILE", len(n.Venues))
		}
		renameVenue(&n, recorded)
	}
	file := *f
	file.Node = &n
	p, err := FromFile(&file, defs)
	if err != nil {
		return nil, err
	}
	p.Standalone()
	for _, v := range p.Venues {
		v.Rules.Requests.NoMassStatus, v.Rules.Requests.NoOrderStatus = false, false
	}
	p.Risk.FirstOpen = risk.PolicyAuto // there is no operator to approve
	p.Risk.Reopen = risk.PolicyAuto
	p.Risk.ClockStep = 0        // a virtual clock never steps
	p.Disk = config.DiskWatch{} // there is no disk to watch
	p.Journal.Segment, p.Journal.Floor = config.MiB, 64*config.MiB
	p.Journal.Keep = 0 // an in-memory journal needs no checkpoints
	return p, nil
}

// renameVenue renames the only venue of n. It copies the lists that it changes, except n.Venues.
func renameVenue(n *config.Node, venue market.Venue) {
	n.Instruments, n.Strategies = slices.Clone(n.Instruments), slices.Clone(n.Strategies)
	for i := range n.Instruments {
		n.Instruments[i].Venue = venue
	}
	for i, s := range n.Strategies {
		n.Strategies[i].Instruments = nil
		for _, selector := range s.Instruments {
			n.Strategies[i].Instruments = append(n.Strategies[i].Instruments, config.Selector(selector.Symbol()))
		}
	}
	n.Risk.Controls.Entitlements = slices.Clone(n.Risk.Controls.Entitlements)
	for i, e := range n.Risk.Controls.Entitlements {
		if slices.Contains(e.Venues, n.Venues[0].Name) {
			n.Risk.Controls.Entitlements[i].Venues = []market.Venue{venue}
		}
	}
	n.Venues[0].Name = venue
}

// PaperContract returns a contract that allows any quantity on the given tick and lot.
func PaperContract(i market.Instrument, tick market.Price, lot market.Qty) market.Contract {
	return market.Contract{
		Instrument: i, Currency: "USD", Tick: tick, Lot: lot, MinQty: lot, MaxQty: math.MaxInt64 / lot * lot, Multiplier: market.One,
	}
}

// Unlimited returns the plan for a backtest without a config file. It is like Paper, with the given
// contracts and with limits that no strategy reaches. highest is the highest price in the data, or 0.
func Unlimited(venue market.Venue, contracts []market.Contract, highest market.Price, use string, defs strategy.Defs) (*Plan, error) {
	p, err := PaperWith(venue, contracts, use, defs)
	if err != nil {
		return nil, err
	}
	if p.Risk.Limits, err = paperLimits(unlimitedMeasures(highest), "1000000000000000"); err != nil {
		return nil, err
	}
	c := &p.Risk.Controls
	c.MaxAge, c.CollarWindow, c.DuplicateWindow = math.MaxInt64, 1, 1
	c.MarketUnpriced = true // the collar has no lower edge to price a sale at
	for i := range c.Locates {
		c.Locates[i].Qty = math.MaxInt64
	}
	p.Supervision.Recorder = 0
	p.Risk.MaxOrders = max(p.Risk.MaxOrders, min(4*len(contracts), 1<<20))
	return p, nil
}

// unlimitedMeasures returns the limits of Unlimited that are not 1e15. The collar reaches up to 100
// times the reference price, or as far as a Price can.
func unlimitedMeasures(highest market.Price) map[risk.Measure]string {
	bps := min(1_000_000, max(1, (math.MaxInt64-highest)/(highest/10_000+1)))
	return map[risk.Measure]string{
		risk.CollarBps: strconv.FormatInt(int64(bps), 10), risk.CollarTicks: "9000000000000000000",
		risk.MaxConcentrationBps: "10000", risk.MaxUnknownOrders: "0",
	}
}

// WithoutPolling adapts a paper plan to a node whose periodic timers are paused for up to span of
// virtual time. What those timers guard against cannot happen to one node with an in-process venue:
// a lost leader, a lost report, a hung actor. latency is that of the venue.
func (p *Plan) WithoutPolling(span, latency time.Duration) {
	p.Risk.Permission.TTL = max(p.Risk.Permission.TTL, span)
	p.Orders.QuietAfter, p.Orders.PositionCheck = span, 0
	p.Orders.AnswerAfter += latency
	p.Orders.AskAgain = config.BaseCap{Base: time.Hour, Cap: time.Hour} // a repeat would overtake a slow answer
	p.Supervision.Watchdogs = config.Timeouts{}
	for _, v := range p.Venues {
		if v.Calendar.Zone == nil {
			v.Calendar.Zone = time.UTC // closed orders are retired when a day starts
		}
		v.Calendar.Civil = true // the venue reports each expiry, so a new day leaves no order in doubt
	}
}
