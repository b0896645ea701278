package nodeplan

import (
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

// VenuePlan holds the settings that all accounts at a venue share.
type VenuePlan struct {
	Venue              market.Venue
	Kind               string
	Live               bool // it trades real money
	Rules              Rules
	CancelOnDisconnect bool // the venue cancels working orders when a session ends
	Link               config.Session
	Dialect            config.Dialect          // for the FIX session; other code reads Rules
	Rate               config.Rate             // the venue's message rate limits; zero means unlimited
	Fees               market.Fees             // estimates the fees that the venue does not report
	FeesInCoins        bool                    // a simulated purchase pays its fee from the quantity bought
	Costs              map[market.Symbol]Costs // of the instruments that have their own
	Calendar           orders.Calendar         // trading days
	FixedDay           bool                    // Calendar is set explicitly, and overrides the instruments' calendars
	Driver             venues.Options          // nil for a native venue
	Traits             venues.Traits           // of Driver or Dialect

	Accounts []market.Account // of all nodes

	FIX FIXSettings // set by the caller from LoadFIXSettings
}

// VenueOf returns the venue of an account. For an account of another node, it returns the first.
func (p *Plan) VenueOf(a market.Account) *VenuePlan {
	for _, v := range p.Venues[1:] {
		if slices.ContainsFunc(p.Accounts, func(own AccountPlan) bool { return own.Account == a && own.Venue == v.Venue }) {
			return v
		}
	}
	return p.Venues[0]
}

// AccountsAt returns the node's accounts at a venue.
func (p *Plan) AccountsAt(v market.Venue) []AccountPlan {
	return slices.DeleteFunc(slices.Clone(p.Accounts), func(a AccountPlan) bool { return a.Venue != v })
}

// ContractsAt returns the contracts that a venue lists.
func (p *Plan) ContractsAt(v market.Venue) []market.Contract {
	return slices.DeleteFunc(slices.Clone(p.Contracts), func(c market.Contract) bool { return c.Instrument.Venue() != v })
}

// AccountFor returns the account in which s trades i.
func (p *Plan) AccountFor(s *StrategyPlan, i market.Instrument) market.Account {
	for _, a := range s.Others {
		if p.VenueOf(a).Venue == i.Venue() {
			return a
		}
	}
	return s.Account
}

// addVenues adds the venues of n and the node's accounts at them. days is the default calendar.
func (p *Plan) addVenues(n *config.Node, days orders.Calendar) error {
	p.Placement = map[market.Account][]string{}
	for _, v := range n.Venues {
		plan := &VenuePlan{
			Venue: v.Name, Kind: v.Kind, Live: v.Live, Rules: rulesOf(v, n.Instruments), CancelOnDisconnect: v.Session.CancelOnDisconnect,
			Link: v.Session, Dialect: v.Dialect, Rate: v.Rate, Fees: market.Fees(v.Fees.Fees), Calendar: days, Driver: v.Driver, Traits: v.Traits(),
			FeesInCoins: v.Fees.InCoins,
		}
		plan.addCosts(n.Instruments)
		if plan.FixedDay = v.Calendar != (config.Calendar{}); plan.FixedDay {
			var err error
			if plan.Calendar, err = calendarOf(config.Loss(v.Calendar)); err != nil {
				return err
			}
		} else if markets := Markets(n.WithStatedCalendars(), v.Name, nil); markets != nil {
			plan.Calendar = sessionDays(markets)
		}
		p.Venues = append(p.Venues, plan)
		for _, a := range v.Accounts {
			plan.Accounts = append(plan.Accounts, a.Account)
			p.addAccount(v, a, n.Inherited(a))
			p.Placement[a.Account] = append([]string{a.Home}, a.Standby...)
		}
	}
	return nil
}

func (p *Plan) addAccount(v config.Venue, a config.Account, inherited bool) {
	order := append([]string{a.Home}, a.Standby...)
	place := slices.Index(order, p.Node)
	// The owner of an account without standbys logs on whenever it starts, and obeys no deadline.
	automatic := len(order) > 1 && (v.Fence() == venues.FenceSession || v.Fence() == venues.FenceDeadline)
	if place < 0 {
		p.Risk.OtherDuties = append(p.Risk.OtherDuties, risk.Duty{Account: a.Account, OperatorFence: !automatic})
	} else if len(order) > 1 || inherited {
		p.Risk.Duties = append(p.Risk.Duties, risk.Duty{Account: a.Account, Before: order[:place], After: order[place+1:], OperatorFence: !automatic})
	}
	if place != 0 {
		p.Elsewhere = append(p.Elsewhere, a.Account)
	}
	if place >= 0 {
		p.Accounts = append(p.Accounts, AccountPlan{
			Account: a.Account, Venue: v.Name, Session: a.Sender, Target: a.Target, Addr: a.Addr, Copy: a.DropCopy, Baseline: baselineOf(a),
			Cash: v.CashOf(a), CashTakeover: uint64(max(0, a.CashTakeover)),
		})
	}
}

func baselineOf(a config.Account) map[string]market.Qty {
	if a.OpeningBalances == nil {
		return nil
	}
	out := map[string]market.Qty{}
	for _, b := range a.OpeningBalances {
		out[b.Asset] = b.Qty
	}
	return out
}
