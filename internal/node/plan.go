package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Plan is what a node is to be, with everything resolved: no name in it is left to look up. PlanOf makes it of a node
// file, PaperPlan of a recording; wiring and worlds only carry it out.
type Plan struct {
	Node        string
	Group       string // of the journal
	Contracts   []market.Contract
	Risk        risk.Config
	Venue       market.Venue
	Version     string // of FIX that the venue speaks; empty: nothing is said over FIX
	MassStatus  bool
	CancelsCut  bool // the venue is expected to cancel what works when a session ends
	Link        config.Session
	Accounts    []AccountPlan
	Strategies  []StrategyPlan
	Orders      config.Orders
	Calendar    orders.Calendar    // trading days
	Others      []string           // that founded the cluster too
	Entitled    []risk.Entitlement // of all nodes; those of this one are in Risk
	Elsewhere   []market.Account   // accounts that are at home on other nodes of the cluster
	Cluster     string             // its name
	TripResend  time.Duration      // how often others are told of a trip that they have not confirmed
	NearLimit   config.NearLimit
	SelfTrade   orders.SelfTrade
	BreakAfter  time.Duration // how long a drop copy may differ
	Journal     config.Journal
	Disk        config.DiskWatch // how long the journal's disk may take, and how full it may be; zero: it is not watched
	Supervision config.Supervision
}

// AccountPlan is one account this node may own.
type AccountPlan struct {
	Account market.Account
	Session string // the id of its session at the venue: our CompID
	Target  string // the venue's
	Addr    string // HOST:PORT of the venue
	Copy    string // the id of its drop copy there: our CompID; empty: it has none
}

// StrategyPlan is one strategy of this node. Fresh makes a value of it with the file's parameters: a new one for each
// incarnation.
type StrategyPlan struct {
	Name      string
	Use       string
	Account   market.Account
	Contracts []market.Contract
	Fresh     func() (any, error)
	Params    config.Raw      // what was read over the defaults
	From      strategy.Origin // where that came from
}

// PlanOf resolves a node file that has no mistakes for the node that it names: the accounts that are at home there or that it stands by for, and their strategies.
func PlanOf(f *config.File, defs strategy.Defs) (*Plan, error) {
	n := f.Node
	contracts, err := n.Contracts()
	limits, limitErr := n.Seed()
	if err := errors.Join(err, limitErr); err != nil {
		return nil, err
	}
	if len(n.Venues) != 1 {
		return nil, fmt.Errorf("the file has %d venues, want one: more are not built yet", len(n.Venues))
	}
	venue := n.Venues[0]
	p := &Plan{
		Node: n.Node.ID, Group: n.Journal.Group, Contracts: contracts, Venue: venue.Name, Version: venue.Dialect.Version, MassStatus: venue.Dialect.MassStatus,
		Orders: n.Orders, Journal: n.Journal, Disk: n.Watchdog.Disk, Supervision: n.Supervision,
	}
	p.CancelsCut, p.Link = venue.Session.CancelOnDisconnect, venue.Session
	p.Cluster, p.TripResend = n.Cluster.Name, n.Risk.Trip.Resend
	p.NearLimit, p.BreakAfter = n.Risk.NearLimit, n.Risk.Controls.Break.CloseAfter
	p.SelfTrade = map[string]orders.SelfTrade{"cancel_old": orders.CancelOld, "cancel_both": orders.CancelBoth}[n.Risk.Controls.SelfTrade]
	if p.Calendar, err = calendarOf(n.Risk.Controls.Loss); err != nil {
		return nil, err
	}
	p.Risk = riskConfig(n, contracts, limits)
	p.Risk.Controls.Day = p.Calendar.Begun
	for _, a := range venue.Accounts {
		order := append([]string{a.Home}, a.Standby...)
		place := slices.Index(order, n.Node.ID)
		if len(order) > 1 && place >= 0 {
			p.Risk.Duties = append(p.Risk.Duties, risk.Duty{Account: a.Account, Before: order[:place]})
		}
		if place != 0 {
			p.Elsewhere = append(p.Elsewhere, a.Account)
		}
		if place >= 0 {
			p.Accounts = append(p.Accounts, AccountPlan{Account: a.Account, Session: a.Sender, Target: a.Target, Addr: a.Addr, Copy: a.DropCopy})
		}
	}
	for _, s := range n.Strategies {
		if p.owns(s.Account) {
			p.Strategies = append(p.Strategies, strategyPlan(f, s, contracts, defs))
		}
	}
	p.Entitled = n.Entitlements()
	p.Risk.Controls.Entitlements = p.own(p.Entitled)
	for _, peer := range n.Cluster.Peers {
		if peer.ID != p.Node {
			p.Others = append(p.Others, peer.ID)
		}
	}
	return p, nil
}

// alone makes it the plan of a node that has no others, whatever cluster its file is of: nobody stands by for its accounts, nor does it for others.
func (p *Plan) alone() {
	theirs := func(a market.Account) bool { return slices.Contains(p.Elsewhere, a) }
	p.Accounts = slices.DeleteFunc(p.Accounts, func(a AccountPlan) bool { return theirs(a.Account) })
	p.Strategies = slices.DeleteFunc(p.Strategies, func(s StrategyPlan) bool { return theirs(s.Account) })
	p.Risk.Duties, p.Risk.Controls.Entitlements = nil, p.own(p.Entitled)
}

func (p *Plan) owns(a market.Account) bool {
	for _, own := range p.Accounts {
		if own.Account == a {
			return true
		}
	}
	return false
}

// own keeps the entitlements of the node's accounts: a gate that nobody opens here would hold the node's answer shut. They are none where it trades nothing.
func (p *Plan) own(all []risk.Entitlement) []risk.Entitlement {
	out := []risk.Entitlement{}
	for _, e := range all {
		if p.owns(e.Account) {
			out = append(out, e)
		}
	}
	return out
}

func strategyPlan(f *config.File, s config.Strategy, contracts []market.Contract, defs strategy.Defs) StrategyPlan {
	out := StrategyPlan{Name: s.Name, Use: s.Use, Account: s.Account, Params: s.Params, From: strategy.FromFile}
	for _, symbol := range s.Instruments {
		for _, c := range contracts {
			if c.Instrument.Symbol() == symbol {
				out.Contracts = append(out.Contracts, c)
			}
		}
	}
	out.Fresh = func() (any, error) {
		into := defs.Params(s.Use)
		return into, f.Params(s.Params, into)
	}
	return out
}

func riskConfig(n *config.Node, contracts []market.Contract, limits []risk.Limit) risk.Config {
	c := risk.DefaultConfig()
	r := n.Risk
	c.Node, c.Limits = n.Node.ID, limits
	c.Permission = risk.PermissionConfig{TTL: r.Permission.TTL, Renew: r.Permission.Renew, CancelAfter: r.Permission.CancelAfter}
	c.Opening = risk.OpeningConfig{Collect: r.Opening.Collect, OrphanAfter: r.Opening.OrphanAfter, AdoptAfter: r.Opening.AdoptAfter, StuckAfter: r.Opening.StuckAfter}
	c.Escrow = risk.EscrowConfig{
		Urgent: r.Escrow.Urgent, AskMinBps: int64(r.Escrow.AskMinBps), AskMaxBps: int64(r.Escrow.AskMaxBps), ReturnAfter: r.Escrow.ReturnAfter,
	}
	c.Reopen, c.FirstOpen = policyOf(r.Reopen), policyOf(r.FirstOpen)
	c.ClockStep = n.Watchdog.Clock.Step
	c.Controls = risk.Controls{
		Restricted: restricted(r.Controls.Restricted, contracts), Types: orderTypes(r.Controls.Phases.Continuous),
		Reference: referenceOf(r.Controls.Price.Reference), MaxAge: r.Controls.Price.MaxAge,
		MarketAtCollar: r.Controls.MarketOrders == "collar",
		CollarWindow:   r.Controls.CollarWindow, DuplicateWindow: r.Controls.DuplicateWindow, OrderToTradeWindow: r.Controls.OrderToTradeWindow,
		RepeatWindow: r.Controls.RepeatWindow, ConcentrationFrom: r.Controls.ConcentrationFrom, Locates: locates(r.Controls.ShortSale, contracts),
	}
	return c
}

// calendarOf is when trading days begin. Where nothing is said the days of the zone, UTC if there is none, serve for letting orders go.
func calendarOf(l config.Loss) (orders.Calendar, error) {
	zone, err := time.LoadLocation(l.Zone)
	if err != nil || l.DayStarts == "" {
		return orders.Calendar{Zone: zone, Civil: true}, err
	}
	at, err := time.Parse("15:04", l.DayStarts)
	return orders.Calendar{Zone: zone, Hour: at.Hour(), Minute: at.Minute()}, err
}

func policyOf(word string) risk.Policy {
	if word == "auto" {
		return risk.PolicyAuto
	}
	return risk.PolicyOperator
}

func referenceOf(word string) risk.Reference {
	switch word {
	case "mid":
		return risk.ReferenceMid
	case "last":
		return risk.ReferenceLast
	}
	return risk.ReferenceNone
}

func restricted(symbols []market.Symbol, contracts []market.Contract) []market.Instrument {
	out := []market.Instrument{}
	for _, s := range symbols {
		for _, c := range contracts {
			if c.Instrument.Symbol() == s {
				out = append(out, c.Instrument)
			}
		}
	}
	return out
}

// locates are what may be short: nothing where shorts are not marked.
func locates(s config.ShortSale, contracts []market.Contract) (out []risk.Locate) {
	for _, l := range s.Locates {
		for _, c := range contracts {
			if s.Marking && c.Instrument.Symbol() == l.Symbol {
				out = append(out, risk.Locate{Account: l.Account, Instrument: c.Instrument, Qty: l.Qty})
			}
		}
	}
	return out
}

func orderTypes(words []string) []market.OrderType {
	var out []market.OrderType
	for _, w := range words {
		if t, err := market.ParseOrderType(w); err == nil {
			out = append(out, t)
		}
	}
	return out
}

// PaperAccount is who trades in a replay without a configuration.
const PaperAccount market.Account = "PAPER"

// Names that a replay's ledger and ids carry.
const (
	paperNode  = "replay"
	paperGroup = "00"
)

// PaperPlan is the plan of a replay without a configuration: one account on a paper venue, every instrument of the
// recording with the finest tick and lot, one strategy with its defaults, and limits wide enough to let it trade while
// every control still judges.
func PaperPlan(venue market.Venue, instruments []market.Instrument, use string, defs strategy.Defs) (*Plan, error) {
	defaults := config.DefaultNode()
	p := &Plan{
		Node: paperNode, Group: paperGroup, Venue: venue, MassStatus: true, Orders: defaults.Orders, Journal: defaults.Journal,
		Supervision: defaults.Supervision, Accounts: []AccountPlan{{Account: PaperAccount, Session: string(PaperAccount)}},
	}
	p.Supervision.Watchdogs = config.Timeouts{} // no scan of the wall clock's kind in virtual time
	p.Journal.Segment, p.Journal.Floor = config.MiB, 64*config.MiB
	p.Journal.Keep = 0 // it is in memory and ends with the replay: no checkpoints
	p.Contracts = paperContracts(instruments)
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

// paperContracts lists instruments at the finest tick and lot.
func paperContracts(instruments []market.Instrument) (out []market.Contract) {
	for _, i := range instruments {
		out = append(out, market.Contract{
			Instrument: i, Currency: "USD", Tick: 1, Lot: 1, MinQty: 1, MaxQty: 1e9 * market.Unit, Multiplier: market.One,
		})
	}
	return out
}

// given lets a strategy have parameters that stand alone, over its defaults. The error names every mistake in them.
func (s *StrategyPlan) given(text string, from strategy.Origin, defs strategy.Defs) error {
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
