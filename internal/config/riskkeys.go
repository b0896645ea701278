package config

import (
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/goccy/go-yaml/ast"

	"github.com/failshut/failshut/market"
)

// Risk configures pre-trade controls, limits and failover.
type Risk struct {
	Preset Preset `yaml:"preset" opt:"" change:"unjudged"`

	Permission Permission `yaml:"permission" opt:"" change:"unjudged"`
	Opening    Opening    `yaml:"opening" opt:"" change:"process"`
	// Whether trading resumes automatically after a leader change or waits for an operator.
	Reopen string `yaml:"reopen" one:"auto|operator" change:"unjudged"`
	// Whether a new cluster waits for an operator before trading. `auto` causes a warning
	// unless the venue is simulated.
	FirstOpen string `yaml:"first_open" opt:"" one:"operator|auto" change:"initial"`

	Escrow    Escrow    `yaml:"escrow" opt:"" change:"process"`
	NearLimit NearLimit `yaml:"near_limit" opt:"" change:"orders"`
	Trip      TripKeys  `yaml:"trip" opt:"" change:"process"`
	Controls  Controls  `yaml:"controls"`
	// The limits of a new cluster. A later start applies those that were lowered; raise one with
	// `failshut limits set`. `config check` reports required limits that no row sets.
	Limits []LimitRow `yaml:"limits" change:"unjudged"`
}

// Permission configures the trading lease, which a node must hold to send new orders.
type Permission struct {
	// Lease duration, measured from when the renewal was sent.
	TTL time.Duration `yaml:"ttl" above:"0s"`
	// Renewal interval. It must be less than half of `ttl`.
	Renew time.Duration `yaml:"renew" above:"0s"`
	// Time from losing the lease until the gate closes and open orders are cancelled.
	CancelAfter time.Duration `yaml:"cancel_after" min:"0s"`
}

// Opening sets the timeouts for failover and for resuming trading after a leader election.
type Opening struct {
	// A node that does not renew its lease this soon after an election is evicted.
	Collect time.Duration `yaml:"collect" above:"0s"`
	// Between elections, a node that is silent for this long is evicted. If it has a standby in sync,
	// it is evicted after at most 1.5 times `permission.ttl`.
	OrphanAfter time.Duration `yaml:"orphan_after" above:"0s"`
	// Delay before a standby takes over an evicted node's accounts. One that is in sync waits at most
	// `permission.ttl`.
	AdoptAfter time.Duration `yaml:"adopt_after" above:"0s"`
	// Time without progress after which reopening or failover is reported as stuck.
	StuckAfter time.Duration `yaml:"stuck_after" above:"0s"`
}

// Escrow controls risk capacity: the share of a firm-wide limit that an account reserves in
// advance.
type Escrow struct {
	// Interval between batches of capacity requests.
	Batch time.Duration `yaml:"batch" opt:"" above:"0s"`
	// Minimum interval between capacity requests.
	Urgent time.Duration `yaml:"urgent" above:"0s"`
	// Trading time that one capacity request should cover.
	AskFor time.Duration `yaml:"ask_for" opt:"" above:"0s"`
	// Minimum headroom to request, as a share of the limit.
	AskMinBps int `yaml:"ask_min_bps" min:"1" max:"10000"`
	// Maximum headroom to request, as a share of the limit.
	AskMaxBps int `yaml:"ask_max_bps" min:"1" max:"10000"`
	// Unreserved share of a limit below which capacity counts as scarce.
	LowFreeBps int `yaml:"low_free_bps" opt:"" min:"0" max:"10000"`
	// Excess capacity is returned after being unused for this long.
	ReturnAfter time.Duration `yaml:"return_after" above:"0s"`
}

// NearLimit configures the queue of orders that wait for more risk capacity.
type NearLimit struct {
	// Maximum number of waiting orders per account.
	Queue int `yaml:"queue" min:"1"`
	// Maximum wait before an order is rejected with NO_CAPACITY.
	Wait time.Duration `yaml:"wait" above:"0s"`
	// Order size, as a share of the limit, from which an order counts as large.
	FromBps int `yaml:"from_bps" opt:"" min:"0" max:"10000"`
}

// TripKeys configures how kill switch trips reach other nodes.
type TripKeys struct {
	// Interval at which a trip is resent to a node that has not acknowledged it.
	Resend time.Duration `yaml:"resend" above:"0s"`
}

// Controls holds the settings of the pre-trade controls that cannot change at run time.
type Controls struct {
	// Trading permissions. Every account needs exactly one entry.
	Entitlements []Entitlement `yaml:"entitlements" change:"compared"`
	// Symbols that must not be traded. The list may be empty.
	Restricted []market.Symbol `yaml:"restricted" change:"unjudged"`

	Phases Phases      `yaml:"phases" change:"unjudged"`
	Price  PriceSource `yaml:"price" change:"unjudged"`
	// With `collar`, a market order is sent as a limit order inside the price collar: at most 2% past
	// the quote if it adds risk. With `deny`, it is rejected.
	MarketOrders string `yaml:"market_orders" one:"collar|deny" change:"unjudged"`
	// The price collar also applies to the reference price at the start of this window.
	CollarWindow time.Duration `yaml:"collar_window" above:"0s" change:"orders"`
	// Window for the `max_duplicates` limit.
	DuplicateWindow time.Duration `yaml:"duplicate_window" above:"0s" change:"orders"`
	// Which order is cancelled when a new order would match one of the account's own.
	SelfTrade string `yaml:"self_trade" opt:"" one:"cancel_new|cancel_old|cancel_both" change:"orders"`
	// Include `venue` to enforce `venues[].rate.orders`. Account and strategy rates always apply.
	// Omitting a scope causes a warning.
	RateScopes []string `yaml:"rate_scopes" one:"account|strategy|venue" change:"orders"`
	// Window for the `max_order_to_trade` limit.
	OrderToTradeWindow time.Duration `yaml:"order_to_trade_window" above:"0s" change:"orders"`
	// Window for the `max_repeat_executions` and `max_repeat_rejects` limits.
	RepeatWindow time.Duration `yaml:"repeat_window" above:"0s" change:"orders"`
	// Gross exposure above which `max_concentration_bps` applies. Without a threshold, the first
	// order would always be 100% concentrated.
	ConcentrationFrom market.Notional `yaml:"concentration_from" min:"0" change:"orders"`

	ShortSale ShortSale `yaml:"short_sale"`
	Loss      Loss      `yaml:"loss" change:"unjudged"`
	Break     Break     `yaml:"break" change:"unjudged"`
	// Must be empty: controls cannot run in observe-only mode.
	Observe []string `yaml:"observe" change:"process"`
	// Currency of all money limits. It is required if instruments use several currencies.
	//
	// omitzero keeps the controls hash of a file without this key unchanged.
	Currency Currency `json:",omitzero" yaml:"currency" opt:"" change:"unjudged"`
}

// Entitlement lists the strategies and traders that may use an account, and what they may trade.
type Entitlement struct {
	// Account that the entry applies to.
	Account market.Account `yaml:"account"`
	// Names of the strategies that may trade the account.
	Strategies []string `yaml:"strategies"`
	// Names of the admin tokens that may submit manual orders.
	Traders []string `yaml:"traders"`
	// Venues on which the account may trade.
	Venues []market.Venue `yaml:"venues"`
	// Symbols that the account may trade.
	Instruments []market.Symbol `yaml:"instruments"`
}

// Phases lists the order types allowed in each trading phase. An omitted phase allows none.
type Phases struct {
	// Order types allowed before the market opens.
	PreOpen []string `yaml:"pre_open" opt:"" one:"limit|market|stop"`
	// Order types allowed during an auction or a quoting-only period.
	Auction []string `yaml:"auction" opt:"" one:"limit|market|stop"`
	// Order types allowed in continuous trading, or if the feed reports no phase.
	Continuous []string `yaml:"continuous" opt:"" one:"limit|market|stop"`
	// Order types allowed during a halt or pause.
	Halt []string `yaml:"halt" opt:"" one:"limit|market|stop"`
	// Order types allowed while the market is closed.
	Closed []string `yaml:"closed" opt:"" one:"limit|market|stop"`
}

// PriceSource selects the reference price against which orders are checked.
type PriceSource struct {
	// Whether to use the bid-ask midpoint or the last trade.
	Reference string `yaml:"reference" one:"mid|last"`
	// Orders are rejected with STALE_PRICE if market data is older than this.
	MaxAge time.Duration `yaml:"max_age" above:"0s"`
}

// ShortSale configures the short sale control.
type ShortSale struct {
	// Allows short sales covered by a locate and marks them as short. If false, all short sales are
	// rejected.
	Marking bool `yaml:"marking" change:"unjudged"`
	// Quantities available to borrow.
	Locates []Locate `yaml:"locates" change:"orders"`
}

// Locate is a quantity that an account may sell short.
type Locate struct {
	// Account that may sell short.
	Account market.Account `yaml:"account"`
	// Symbol that may be sold short.
	Symbol market.Symbol `yaml:"symbol"`
	// Maximum short position.
	Qty market.Qty `yaml:"qty" above:"0"`
}

// Loss defines the trading day for the daily loss and drawdown limits. If an instrument has a
// `calendar`, a preset sets `day_starts: close`.
type Loss struct {
	// Start of the trading day, as HH:MM, or `close` for the last close of the instruments' calendars.
	DayStarts string `yaml:"day_starts"`
	// IANA time zone of `day_starts`, such as `America/New_York`. It is required with HH:MM.
	Zone string `yaml:"zone" opt:""`
}

// Break configures the response to a mismatch between an account's executions and its drop copy.
type Break struct {
	// The account's gate closes if a mismatch lasts this long.
	CloseAfter time.Duration `yaml:"close_after" above:"0s"`
}

// Count is a whole number of at least 0, with or without quotes.
type Count int64

func (c *Count) decodeNode(d *decoder, n ast.Node, path string) {
	s, _ := scalarText(n)
	x, err := strconv.ParseInt(plainNumber(s), 10, 64)
	if err != nil || x < 0 {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %q, want a whole number of at least 0", path, s), "")
		return
	}
	*c = Count(x)
}

// LimitRow sets limits for one scope. A nil field means that this row does not set that limit.
type LimitRow struct {
	// `account/strategy/instrument`. Each part is a name, `*` for the total over all, or `+` for
	// each separately.
	Scope string `yaml:"scope"`
	// Maximum value of long positions if all open buys fill.
	MaxLongNotional *market.Notional `yaml:"max_long_notional" opt:"" min:"0"`
	// Maximum value of short positions if all open sells fill.
	MaxShortNotional *market.Notional `yaml:"max_short_notional" opt:"" min:"0"`
	// Maximum worst-case long plus short value.
	MaxGross *market.Notional `yaml:"max_gross" opt:"" min:"0"`
	// Maximum long position in an instrument if all open buys fill.
	MaxLongQty *market.Qty `yaml:"max_long_qty" opt:"" min:"0"`
	// Maximum short position in an instrument if all open sells fill.
	MaxShortQty *market.Qty `yaml:"max_short_qty" opt:"" min:"0"`
	// Maximum share of one instrument in an account's gross exposure.
	MaxConcentrationBps *Count `yaml:"max_concentration_bps" opt:""`
	// Credit limit on an account's worst-case gross exposure.
	Credit *market.Notional `yaml:"credit" opt:"" min:"0"`
	// Maximum number of open orders in an account.
	MaxOpenOrders *Count `yaml:"max_open_orders" opt:""`
	// Maximum total value of an account's open orders.
	MaxLiveNotional *market.Notional `yaml:"max_live_notional" opt:"" min:"0"`
	// Sustained new orders per second.
	SubmitRate *Count `yaml:"submit_rate" opt:""`
	// Maximum new orders in a burst.
	SubmitBurst *Count `yaml:"submit_burst" opt:""`
	// Sustained replace requests per second.
	ModifyRate *Count `yaml:"modify_rate" opt:""`
	// Maximum replace requests in a burst.
	ModifyBurst *Count `yaml:"modify_burst" opt:""`
	// Maximum order messages, including cancels, per trade in `order_to_trade_window`.
	MaxOrderToTrade *Count `yaml:"max_order_to_trade" opt:""`
	// More orders than this that open or enlarge a position in `repeat_window` restrict a strategy to
	// reducing its positions, until reset.
	MaxRepeatExecutions *Count `yaml:"max_repeat_executions" opt:""`
	// More rejects than this in `repeat_window` restrict a strategy to reducing its positions, until
	// reset.
	MaxRepeatRejects *Count `yaml:"max_repeat_rejects" opt:""`
	// New orders are rejected while an instrument has more UNKNOWN orders than this. It is 0 if no
	// row sets it.
	MaxUnknownOrders *Count `yaml:"max_unknown_orders" opt:""`
	// Daily loss above which an account may only reduce positions, until reset.
	DailyLossReduce *market.Notional `yaml:"daily_loss_reduce" opt:"" min:"0"`
	// Daily loss above which an account's resting entries are cancelled too, until reset. Stops and
	// exits stay.
	DailyLossClose *market.Notional `yaml:"daily_loss_close" opt:"" min:"0"`
	// Like `daily_loss_reduce`, measured from the day's peak PnL.
	DrawdownReduce *market.Notional `yaml:"drawdown_reduce" opt:"" min:"0"`
	// Like `daily_loss_close`, measured from the day's peak PnL.
	DrawdownClose *market.Notional `yaml:"drawdown_close" opt:"" min:"0"`
	// Maximum quantity of one order. Protective stops are exempt.
	MaxOrderQty *market.Qty `yaml:"max_order_qty" opt:"" min:"0"`
	// Quantity above which an order needs explicit confirmation. It is unlimited if no row sets it.
	SoftOrderQty *market.Qty `yaml:"soft_order_qty" opt:"" min:"0"`
	// Maximum worst-case value of one order. Protective stops are exempt.
	MaxOrderNotional *market.Notional `yaml:"max_order_notional" opt:"" min:"0"`
	// Price collar: maximum distance of an order's price from the reference price.
	CollarBps *Count `yaml:"collar_bps" opt:""`
	// Price collar in ticks. An order must pass both collars.
	CollarTicks *Count `yaml:"collar_ticks" opt:""`
	// Maximum orders in `duplicate_window` with the same strategy, instrument, side, quantity and
	// price.
	MaxDuplicates *Count `yaml:"max_duplicates" opt:""`
}

// Each calls visit with the key and decimal value of every limit that the row sets.
func (r LimitRow) Each(visit func(measure, decimal string)) {
	v := reflect.ValueOf(r)
	for _, f := range fieldsOf(v.Type()) {
		p := v.FieldByIndex(f.index)
		if p.Kind() != reflect.Pointer || p.IsNil() {
			continue
		}
		visit(f.key, fmt.Sprint(p.Elem().Interface()))
	}
}

func defaultRisk() Risk {
	return Risk{
		Permission: Permission{TTL: 500 * time.Millisecond, Renew: 100 * time.Millisecond, CancelAfter: 5 * time.Second},
		Opening: Opening{
			Collect: 300 * time.Millisecond, OrphanAfter: 3 * time.Second,
			AdoptAfter: 5 * time.Second, StuckAfter: 10 * time.Second,
		},
		FirstOpen: "operator",
		Escrow: Escrow{
			Batch: 100 * time.Millisecond, Urgent: 5 * time.Millisecond, AskFor: 2 * time.Second,
			AskMinBps: 100, AskMaxBps: 2500, LowFreeBps: 1000, ReturnAfter: 5 * time.Second,
		},
		NearLimit: NearLimit{Queue: 64, Wait: 250 * time.Millisecond, FromBps: 500},
		Trip:      TripKeys{Resend: 100 * time.Millisecond},
		Controls:  Controls{SelfTrade: "cancel_new"},
	}
}
