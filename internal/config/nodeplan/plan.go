// Package nodeplan resolves a config file into a Plan, from which a node is built.
package nodeplan

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Plan is a node's configuration with all references resolved. Create one with FromFile, Paper or
// PaperFromFile.
type Plan struct {
	Node        string
	Group       string // journal group
	Contracts   []market.Contract
	Calendars   Calendars
	Days        orders.Calendar // the firm's trading days; zero without a config file
	Risk        risk.Config
	Venues      []*VenuePlan // in configuration order; never empty
	Feeds       []FeedPlan   // the live feeds; empty in a backtest
	Accounts    []AccountPlan
	Strategies  []StrategyPlan
	Remote      []StrategyPlan // the file's strategies that only other nodes run; without Bars
	Retained    Retained
	Orders      config.Orders
	Others      []string           // IDs of the other configured nodes
	Self        config.Peer        // the node's own entry among them
	Entitled    []risk.Entitlement // for the whole cluster; Risk has this node's subset
	Elsewhere   []market.Account   // accounts whose home is another node
	Alone       bool               // no other node runs, so the accounts in Elsewhere are not traded
	Cluster     string             // cluster name
	TripResend  time.Duration      // interval for resending unconfirmed trips
	NearLimit   config.NearLimit
	SelfTrade   orders.SelfTrade
	BreakAfter  time.Duration // how long a drop copy may differ
	Journal     config.Journal
	Disk        config.DiskWatch // disk latency and space thresholds; zero disables them
	Supervision config.Supervision
	Recording   config.Recording
	SignalQueue int               // signals that may wait for each subscriber
	Admin       config.Admin      // members compare their tokens
	Restores    int               // of the whole cluster
	Fingerprint map[string]string // hashes of the settings that must be equal on all nodes
	Lists       config.Lists      // the items behind some of those hashes; may be nil

	// Converted says that the accounts' cash is in the base currency of the risk controls, whose
	// fixed rates then convert PnL.
	Converted bool

	// Settings describes the config file, for the plan of the next deploy. It is nil without a data directory.
	Settings config.Settings

	// Unstated is set only for a live node. The strategies concerned may only exit.
	Unstated []config.Unstated

	Placement map[market.Account][]string // the home and standbys of every account of the cluster
}

// AccountPlan is one account this node may own.
type AccountPlan struct {
	Account      market.Account
	Venue        market.Venue
	Session      string                // our CompID for order entry
	Target       string                // the venue's CompID
	Addr         string                // HOST:PORT of the venue
	Baseline     map[string]market.Qty // configured opening balances, by asset
	Cash         market.Notional       // when the journal began; zero takes the venue's figure
	CashTakeover uint64                // the takeover that Cash has been corrected for, or 0
	Copy         string                // our CompID for the drop copy; empty if there is none
}

// StrategyPlan describes one strategy of the node. Fresh returns a new instance with the configured
// parameters and is called at every restart.
type StrategyPlan struct {
	Name       string
	Use        string
	Account    market.Account
	Others     []market.Account // further accounts, each at another venue
	Contracts  []market.Contract
	NoFeeds    bool          // its list of feeds is empty, so it receives no market events
	Allocation market.Factor // its share of its accounts; 0 if it is not configured
	Fresh      func() (any, error)
	Params     config.Raw      // overrides of the default parameters
	From       strategy.Origin // source of Params
	Bars       Bars
	Calendars  Calendars // shared with the Plan

	NoContinuity bool // see strategy.Config
	KeepState    bool // its saved state survives a change of parameters

	Process   bool  // it runs in a worker, if the node can start those
	MaxMemory int64 // of that worker, in bytes

	Supervision config.StrategySupervision // as written; Plan.Supervision supplies the rest
	Capacity    int                        // of its mailbox, in market events; 0 means the default

	id string // see ID
}

// FromFile returns the plan for a validated node config file. It includes the accounts for which
// the node is the home or a standby, and their strategies.
func FromFile(f *config.File, defs strategy.Defs) (*Plan, error) {
	n := f.Node
	contracts, err := n.Contracts()
	limits, limitErr := n.Seed()
	if err := errors.Join(err, limitErr); err != nil {
		return nil, err
	}
	if len(n.Venues) == 0 {
		return nil, &KeyError{Key: "venues", Err: errors.New("the list of venues is empty, want at least one")}
	}
	if i := slices.IndexFunc(n.Instruments, config.Listing.Incomplete); i >= 0 {
		err := fmt.Errorf("only a running node loads the terms of %s from its venue; set currency, tick, lot and multiplier", n.Instruments[i].Symbol)
		return nil, &KeyError{Key: fmt.Sprintf("instruments[%d]", i), Err: err}
	}
	p := &Plan{
		Node: n.Node.ID, Group: n.Journal.Group, Contracts: contracts,
		Orders: n.Orders, Journal: n.Journal, Disk: n.Watchdog.Disk, Supervision: n.Supervision, Recording: n.Recording,
	}
	p.Cluster, p.TripResend, p.SignalQueue = n.Cluster.Name, n.Risk.Trip.Resend, n.Signals.Queue
	p.NearLimit, p.BreakAfter = n.Risk.NearLimit, n.Risk.Controls.Break.CloseAfter
	p.SelfTrade = map[string]orders.SelfTrade{"cancel_old": orders.CancelOld, "cancel_both": orders.CancelBoth}[n.Risk.Controls.SelfTrade]
	p.Calendars = calendarsOf(n, contracts)
	days, err := lossDays(n)
	if err != nil {
		return nil, err
	}
	p.Risk = riskConfig(n, contracts, limits)
	p.Risk.Controls.Day = days.Begun
	p.Days = days
	if err := p.addVenues(n, days); err != nil {
		return nil, err
	}
	joinDuties(p.Risk.Duties, n.Strategies)
	joinDuties(p.Risk.OtherDuties, n.Strategies)
	p.addFeeds(n)
	index := indexContracts(contracts)
	for i, s := range n.Strategies {
		if !p.Owns(s.AllAccounts()[0]) {
			if _, known := defs[s.Use]; known {
				p.Remote = append(p.Remote, strategyPlan(f, s, index, defs))
			}
			continue
		}
		plan := strategyPlan(f, s, index, defs)
		plan.Calendars = p.Calendars
		if err := plan.setBarKeys(s, filepath.Dir(f.Name)); err != nil {
			return nil, &KeyError{Key: fmt.Sprintf("strategies[%d]", i), Err: err}
		}
		p.Strategies = append(p.Strategies, plan)
	}
	if p.Fingerprint, err = f.Fingerprint(defs); err != nil {
		return nil, err
	}
	if p.Lists, err = f.Lists(defs, p.Fingerprint); err != nil {
		return nil, err
	}
	p.Admin, p.Restores = n.Admin, n.Cluster.Restores
	p.Entitled, p.Self = n.Entitlements(), n.Self()
	p.Risk.Controls.Entitlements = p.own(p.Entitled)
	for _, peer := range n.Cluster.Peers {
		if peer.ID != p.Node {
			p.Others = append(p.Others, peer.ID)
		}
	}
	return p, nil
}

// Standalone removes failover from the plan, leaving only the node's home accounts and their
// strategies.
func (p *Plan) Standalone() {
	theirs := func(a market.Account) bool { return slices.Contains(p.Elsewhere, a) }
	p.Accounts = slices.DeleteFunc(p.Accounts, func(a AccountPlan) bool { return theirs(a.Account) })
	p.Strategies = slices.DeleteFunc(p.Strategies, func(s StrategyPlan) bool { return theirs(s.Account) })
	p.Alone, p.Risk.Duties, p.Risk.Controls.Entitlements = true, nil, p.own(p.Entitled)
}

// Shared reports whether several strategies may trade in an account.
func (p *Plan) Shared(account market.Account) bool {
	var names []string
	for _, e := range p.Risk.Controls.Entitlements {
		if e.Account == account {
			names = append(names, e.Strategies...)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return name != names[0] })
}

// Strategy returns the named strategy, if this node can run it.
func (p *Plan) Strategy(name string) (StrategyPlan, bool) {
	if i := slices.IndexFunc(p.Strategies, func(s StrategyPlan) bool { return s.Name == name }); i >= 0 {
		return p.Strategies[i], true
	}
	return StrategyPlan{}, false
}

// Owns reports whether the node is the home of an account or a standby for it.
func (p *Plan) Owns(a market.Account) bool {
	return slices.ContainsFunc(p.Accounts, func(own AccountPlan) bool { return own.Account == a })
}

// own returns the entitlements of this node's accounts. Any other would create a gate that never
// opens and make the node report itself closed.
func (p *Plan) own(all []risk.Entitlement) []risk.Entitlement {
	out := append([]risk.Entitlement{}, all...)
	return slices.DeleteFunc(out, func(e risk.Entitlement) bool { return !p.Owns(e.Account) })
}

func strategyPlan(f *config.File, s config.Strategy, contracts contractIndex, defs strategy.Defs) StrategyPlan {
	accounts := s.AllAccounts()
	out := StrategyPlan{Name: s.Name, Use: s.Use, Account: accounts[0], Others: accounts[1:], Params: s.Params, From: strategy.FromFile}
	out.NoFeeds, out.Allocation, out.NoContinuity = len(s.Feeds) == 0, s.Allocation, !s.Continuity
	out.KeepState = s.KeepState
	out.Process = s.Process
	out.MaxMemory = int64(s.MemoryLimit())
	out.Supervision = s.Supervision
	out.Capacity = s.Mailbox.Capacity
	out.Contracts = contracts.selected(s.Instruments)
	out.Fresh = func() (any, error) {
		into := defs.Params(s.Use)
		return into, f.Params(s.Params, into)
	}
	return out
}

// Accounts returns all accounts of the strategy.
func (s *StrategyPlan) Accounts() []market.Account {
	return append([]market.Account{s.Account}, s.Others...)
}

// Trades reports whether a is one of the strategy's accounts.
func (s *StrategyPlan) Trades(a market.Account) bool {
	return s.Account == a || slices.Contains(s.Others, a)
}

// KeyError is an error in the part of a node file at Key.
type KeyError struct {
	Key string
	Err error
}

// Error returns the key and the cause.
func (e *KeyError) Error() string { return e.Key + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *KeyError) Unwrap() error { return e.Err }

// ErrKind means that the configured kind of venue cannot be run in the requested way.
var ErrKind = errors.New("incompatible venue configuration")

// contractIndex holds the contracts of each symbol, in file order.
type contractIndex map[market.Symbol][]market.Contract

func indexContracts(contracts []market.Contract) contractIndex {
	index := make(contractIndex, len(contracts))
	for _, c := range contracts {
		symbol := c.Instrument.Symbol()
		index[symbol] = append(index[symbol], c)
	}
	return index
}

// selected returns the contracts that the selectors include, each once.
func (x contractIndex) selected(selectors []config.Selector) (out []market.Contract) {
	seen := make(map[market.Instrument]bool, len(selectors))
	out = slices.Grow(out, len(selectors))
	for _, s := range selectors {
		for _, c := range x[s.Symbol()] {
			if !seen[c.Instrument] && s.Selects(c.Instrument.Venue(), c.Instrument.Symbol()) {
				seen[c.Instrument] = true
				out = append(out, c)
			}
		}
	}
	return out
}
