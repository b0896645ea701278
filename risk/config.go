package risk

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// Policy selects whether trading opens automatically or waits for an operator.
type Policy uint8

// Values of risk.reopen and risk.first_open. The default is to wait for an operator.
const (
	PolicyOperator Policy = iota
	PolicyAuto
)

// String returns "auto" or "operator".
func (p Policy) String() string {
	if p == PolicyAuto {
		return "auto"
	}
	return "operator"
}

// Entitlement lists the strategies and traders that may trade a set of instruments for an account.
type Entitlement struct {
	Account     market.Account
	Strategies  []string
	Traders     []string // users who may place manual orders
	Instruments []market.Instrument
}

type entitledLeaf struct {
	strategy   string
	instrument market.Instrument
}

func (e Entitlement) leaves() iter.Seq[entitledLeaf] {
	return func(yield func(entitledLeaf) bool) {
		for _, s := range slices.Concat(e.Strategies, e.Traders) {
			for _, i := range e.Instruments {
				if !yield(entitledLeaf{s, i}) {
					return
				}
			}
		}
	}
}

// Controls holds the pre-trade settings other than numeric limits. They must be the same on every
// node.
type Controls struct {
	Entitlements   []Entitlement
	Restricted     []market.Instrument // instruments that may not be traded; may be empty but not nil
	Types          []market.OrderType  // order types allowed in continuous trading
	Reference      Reference           // the price that collars are centered on
	MaxAge         time.Duration       // maximum time since the feed last confirmed a price
	MarketAtCollar bool                // convert market orders to limit orders at the collar instead of refusing them

	CollarWindow       time.Duration          // orders must also be inside the collar as it was at the start of this window
	DuplicateWindow    time.Duration          // window for max_duplicates
	OrderToTradeWindow time.Duration          // window for max_order_to_trade
	RepeatWindow       time.Duration          // window for max_repeat_executions and max_repeat_rejects
	ConcentrationFrom  market.Notional        // gross exposure above which the concentration limit applies
	Locates            []Locate               // short sales without a locate are refused
	Day                func(wall int64) int64 // maps a time to the start of its trading day, in Unix nanoseconds; nil uses UTC days

	// Phases lists the order types allowed outside continuous trading. A missing status allows none.
	Phases map[market.TradingStatus][]market.OrderType
	// Currencies converts every amount of money into the currency of the limits.
	Currencies Currencies
	// VenueRate is the most orders and replaces that all accounts of this node may send in any one
	// second. 0 means that the venue has no such limit.
	VenueRate int
	// VenueRates gives the listed venues a limit of their own in place of VenueRate.
	VenueRates map[market.Venue]int
	// VenueExitRates is how many more orders may go to a venue in any one second if they can only
	// reduce a position.
	VenueExitRates map[market.Venue]int
	// MarketUnpriced is for backtests on history files, where the next price can be any distance
	// from the last. If it is set, market orders and orders with Intent.Marketable pass the usual
	// checks but are sent without a limit price. A stop-market order is then accepted even if the
	// market has reached its stop price.
	MarketUnpriced bool
	// MarketBps is how far past the opposite quote, in basis points, a market order that adds risk is
	// priced, if that is inside the collar. An exit gets this price only after one at the edge of the collar
	// has filled nothing, and an order at the close never does. 0 prices every market order at the edge.
	MarketBps int64
}

// Locate is the maximum quantity of an instrument that an account may be short.
type Locate struct {
	Account    market.Account
	Instrument market.Instrument
	Qty        market.Qty
}

// begun returns the start of the trading day that contains wall.
func (c *Controls) begun(wall int64) int64 {
	if c.Day == nil {
		return wall - (wall%civilDay+civilDay)%civilDay
	}
	return c.Day(wall)
}

type locateKey struct {
	account    market.Account
	instrument market.Instrument
}

// located returns the total of the locates of each account and instrument.
func (c *Controls) located() map[locateKey]market.Qty {
	most := make(map[locateKey]market.Qty, len(c.Locates))
	for _, l := range c.Locates {
		most[locateKey{l.Account, l.Instrument}] += l.Qty
	}
	return most
}

// PermissionConfig configures the trading lease, which limits how long a node may trade without
// contact with the cluster.
type PermissionConfig struct {
	TTL         time.Duration // lease duration, measured from when the renewal was sent
	Renew       time.Duration // renewal interval; must be less than half of TTL
	CancelAfter time.Duration // time spent in CANCEL_ONLY after losing the lease, before CLOSED; may be 0
}

// OpeningConfig holds the timeouts for failover and for reopening after a leader election.
type OpeningConfig struct {
	Collect     time.Duration // a node that does not renew this soon after an election is evicted
	OrphanAfter time.Duration // at other times, a node that is silent for this long is evicted
	AdoptAfter  time.Duration // delay before a standby takes over an evicted node's accounts
	StuckAfter  time.Duration // time without progress before Events.Stuck is called
}

// EscrowConfig controls how much of a firm-wide limit an account reserves in advance, so that its
// orders can be checked without contacting the cluster.
type EscrowConfig struct {
	Urgent      time.Duration // minimum interval between capacity requests
	AskMinBps   int64         // minimum headroom to request, in basis points of the limit
	AskMaxBps   int64         // maximum headroom to request, in basis points of the limit
	ReturnAfter time.Duration // excess capacity is returned after being unused for this long
}

// Config configures an Engine. Start from DefaultConfig and set Node, Controls and Limits.
type Config struct {
	Node        string
	Permission  PermissionConfig
	Opening     OpeningConfig
	Escrow      EscrowConfig
	Reopen      Policy
	FirstOpen   Policy
	ClockStep   time.Duration // clock jump that suspends trading; 0 disables detection and is for virtual time only
	Controls    Controls
	Duties      []Duty  // failover order of the accounts that other nodes can also trade
	OtherDuties []Duty  // the remaining accounts, without their order, so that this node can accept a FenceRequest
	Limits      []Limit // the limits of a new cluster; see also Deps.LimitsRecord
	MaxOrders   int     // live and finished orders tracked per gate; 64 to 1<<20
}

// DefaultConfig returns the default timeouts and sizes. The caller must set Node, Controls and
// Limits.
func DefaultConfig() Config {
	return Config{
		Permission: PermissionConfig{TTL: 500 * time.Millisecond, Renew: 100 * time.Millisecond, CancelAfter: 5 * time.Second},
		Opening:    OpeningConfig{Collect: 300 * time.Millisecond, OrphanAfter: 3 * time.Second, AdoptAfter: 5 * time.Second, StuckAfter: 10 * time.Second},
		Escrow:     EscrowConfig{Urgent: 5 * time.Millisecond, AskMinBps: 100, AskMaxBps: 2500, ReturnAfter: 5 * time.Second},
		ClockStep:  50 * time.Millisecond,
		MaxOrders:  8192,
	}
}

// Validate returns all configuration errors, joined. A missing limit is not an error here, because
// the gate refuses orders that need it; use MissingLimits to find them.
func (c Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrInvalid}, args...)...))
	}
	if c.Node == "" {
		bad("node is empty, want a name for this cluster node")
	}
	if c.Permission.TTL <= 0 {
		bad("permission.ttl = %v, want above 0 (the duration of the trading lease)", c.Permission.TTL)
	}
	if c.Permission.Renew <= 0 || c.Permission.Renew >= c.Permission.TTL/2 {
		bad("permission.renew = %v, want above 0 and below half of ttl = %v (the trading lease's renewal interval and duration)", c.Permission.Renew, c.Permission.TTL)
	}
	if c.Permission.CancelAfter < 0 {
		bad("permission.cancel_after = %v, want 0 or more (the delay between losing the trading lease and cancelling open orders)", c.Permission.CancelAfter)
	}
	if c.Opening.Collect <= 0 {
		bad("opening.collect = %v, want above 0 (the time that nodes have to renew their trading leases after an election)", c.Opening.Collect)
	}
	if c.Opening.OrphanAfter <= 0 {
		bad("opening.orphan_after = %v, want above 0 (how long a node may be silent before it is evicted)", c.Opening.OrphanAfter)
	}
	if c.Opening.AdoptAfter <= 0 {
		bad("opening.adopt_after = %v, want above 0 (the delay before a standby takes over an evicted node's accounts)", c.Opening.AdoptAfter)
	}
	if c.Opening.StuckAfter <= 0 {
		bad("opening.stuck_after = %v, want above 0 (the time without progress before reopening or failover is reported as stuck)", c.Opening.StuckAfter)
	}
	if c.Escrow.Urgent <= 0 {
		bad("escrow.urgent = %v, want above 0 (the minimum interval between a node's requests for a share of a risk limit)", c.Escrow.Urgent)
	}
	if c.Escrow.AskMinBps < 1 || c.Escrow.AskMaxBps < c.Escrow.AskMinBps || c.Escrow.AskMaxBps > 10_000 {
		bad("escrow.ask_min_bps = %d, ask_max_bps = %d, want 1 to 10000 with min <= max (the share of a risk limit that a node requests as headroom)", c.Escrow.AskMinBps, c.Escrow.AskMaxBps)
	}
	if c.Escrow.ReturnAfter <= 0 {
		bad("escrow.return_after = %v, want above 0 (how long a node keeps an unused share of a risk limit)", c.Escrow.ReturnAfter)
	}
	if c.ClockStep < 0 {
		bad("clock.step = %v, want 0 or more (the size of clock jump that suspends trading)", c.ClockStep)
	}
	if c.Controls.VenueRate < 0 {
		bad("controls.venue_rate = %d, want 0 or more orders per second", c.Controls.VenueRate)
	}
	for venue, rate := range c.Controls.VenueRates {
		if rate < 0 {
			bad("controls.venue_rates[%s] = %d, want 0 or more orders per second", venue, rate)
		}
	}
	if c.MaxOrders < 64 || c.MaxOrders > 1<<20 {
		bad("max orders = %d, want 64 to 1048576 tracked orders per account", c.MaxOrders)
	}
	errs = append(errs, c.Controls.validate()...)
	seen := map[row]bool{}
	for _, l := range c.Limits {
		if err := l.Validate(); err != nil {
			errs = append(errs, err)
		}
		if k := (row{l.Scope, l.Measure}); seen[k] {
			bad("limit %s %s is set more than once", l.Scope, l.Measure)
		} else {
			seen[k] = true
		}
	}
	return errors.Join(errs...)
}

func (c Controls) validate() (errs []error) {
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrInvalid}, args...)...))
	}
	if c.MarketBps < 0 {
		bad("Controls.MarketBps is %d, want at least 0", c.MarketBps)
	}
	if c.Entitlements == nil {
		bad("controls.entitlements is required; use an empty list if the node does not trade")
	}
	for n, e := range c.Entitlements {
		if !e.Account.Valid() {
			bad("controls.entitlements[%d]: account %q, want a name", n, e.Account)
		}
		for _, s := range slices.Concat(e.Strategies, e.Traders) {
			if err := (Scope{"a", s, All}).validate(false); err != nil || s == All {
				bad("controls.entitlements[%d]: strategy or trader %q, want a name", n, s)
			}
		}
		for _, i := range e.Instruments {
			if !i.Valid() {
				bad("controls.entitlements[%d]: an instrument is not valid", n)
			}
		}
	}
	if c.Restricted == nil {
		bad("controls.restricted is required; use an empty list to restrict nothing")
	}
	if len(c.Types) == 0 {
		bad("controls.phases allows no order type in continuous trading; list at least one, such as limit")
	}
	for _, t := range c.Types {
		if !t.Valid() {
			bad("controls.phases: order type %v, want limit, market or stop", t)
		}
	}
	if c.Reference != ReferenceMid && c.Reference != ReferenceLast {
		bad("controls.price.reference = %v, want mid or last as the reference for price collars", c.Reference)
	}
	for _, d := range []struct {
		name string
		v    time.Duration
	}{
		{"price.max_age", c.MaxAge},
		{"collar_window", c.CollarWindow},
		{"duplicate_window", c.DuplicateWindow},
		{"order_to_trade_window", c.OrderToTradeWindow},
		{"repeat_window", c.RepeatWindow},
	} {
		if d.v <= 0 {
			bad("controls.%s = %v, want above 0", d.name, d.v)
		}
	}
	if c.ConcentrationFrom.Sign() < 0 {
		bad("controls.concentration_from = %s, want 0 or more (the gross exposure above which the concentration limit applies)", c.ConcentrationFrom)
	}
	for n, l := range c.Locates {
		if l.Qty <= 0 || !l.Instrument.Valid() {
			bad("controls.short_sale.locates[%d]: %s of %s, want a positive quantity and a valid instrument", n, l.Qty, l.Instrument)
		}
	}
	return errs
}

// Currencies names the currency of all money limits and gives fixed conversion rates into it. The
// zero value is valid when all contracts have the same currency.
type Currencies struct {
	Base  string
	Rates map[string]market.Factor // units of Base for one unit of the key
}

// Convert returns a copy of the contract k whose notional values are in the base currency. It
// scales the contract multiplier and leaves prices as quoted. It fails if the exchange rate is
// missing or the scaled multiplier cannot be represented exactly.
func (c Currencies) Convert(k market.Contract) (market.Contract, error) {
	if k.Currency == c.Base {
		return k, nil
	}
	rate := c.Rates[k.Currency]
	if !rate.Valid() {
		return k, fmt.Errorf("no conversion rate from %s to %s", k.Currency, c.Base)
	}
	down, errDown := market.Worth(market.Price(rate), market.Unit, k.Multiplier, false)
	up, errUp := market.Worth(market.Price(rate), market.Unit, k.Multiplier, true)
	if first(errDown, errUp) != nil || down != up || amount(narrow(up)) != up {
		return k, fmt.Errorf("contract multiplier %s times the %s exchange rate %s is too large or has more than 9 decimals",
			k.Multiplier, k.Currency, rate)
	}
	k.Currency, k.Multiplier = c.Base, market.Factor(narrow(up))
	return k, nil
}

// convertAll converts a whole catalogue. The gates see only the result, so every amount that they
// compute is in the base currency.
func (c Currencies) convertAll(catalogue *market.Catalogue) (*market.Catalogue, error) {
	var converted []market.Contract
	for _, k := range catalogue.All() {
		if c.Base == "" {
			c = Currencies{Base: k.Currency}
		}
		k, err := c.Convert(k)
		if err != nil {
			return nil, fmt.Errorf("%w: controls.currency: %s: %w", ErrInvalid, k.Instrument, err)
		}
		converted = append(converted, k)
	}
	return market.NewCatalogue(converted)
}

// Duty gives this node's place in the failover order of an account that several nodes can trade.
type Duty struct {
	Account market.Account
	// Before lists the nodes with priority over this one: the account's home node, then earlier
	// standbys. It is empty on the home node.
	Before []string
	// After lists the remaining standbys. Only a [Move] uses it.
	After []string
	// OperatorFence must be set if the venue allows several sessions per account, so that a logon
	// does not disconnect the previous node. A failover then needs a [FenceRequest]. Leave it
	// unset if the venue session has a deadline fence.
	OperatorFence bool
	// With lists the other accounts that change their owner together with this one. Each needs a Duty
	// that lists the rest and is otherwise equal.
	With []market.Account
}

// shared returns an account's failover order, or nil if only this node can trade it.
func (c *Config) shared(a market.Account) *Duty {
	if i := slices.IndexFunc(c.Duties, func(d Duty) bool { return d.Account == a }); i >= 0 {
		return &c.Duties[i]
	}
	return nil
}

// anyDuty is like shared, but includes the accounts that only other nodes can trade.
func (c *Config) anyDuty(a market.Account) *Duty {
	if i := slices.IndexFunc(c.OtherDuties, func(d Duty) bool { return d.Account == a }); i >= 0 && c.shared(a) == nil {
		return &c.OtherDuties[i]
	}
	return c.shared(a)
}

// home reports whether this is the account's home node.
func (c *Config) home(a market.Account) bool {
	d := c.shared(a)
	return d == nil || len(d.Before) == 0
}

func (c *Config) movingTogether(l *ledger, name market.Account) []market.Account {
	out := []market.Account{name}
	if d, a := c.anyDuty(name), l.accounts[string(name)]; d != nil && a != nil {
		for _, other := range d.With {
			if b := l.accounts[string(other)]; b != nil && b.owner == a.owner && b.inc == a.inc {
				out = append(out, other)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// checkTogether checks that the accounts which move together agree on that, and on how they fail over.
func (c *Config) checkTogether() error {
	for _, d := range c.Duties {
		for _, name := range d.With {
			o := c.shared(name)
			if o == nil || !slices.Equal(o.Before, d.Before) || o.OperatorFence != d.OperatorFence || len(o.With) != len(d.With) ||
				!slices.Contains(o.With, d.Account) {
				return fmt.Errorf("%w: account %s moves with %s, so their duties must name each other and be otherwise equal", ErrInvalid, d.Account, name)
			}
		}
	}
	return nil
}
