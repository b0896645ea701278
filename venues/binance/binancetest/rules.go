package binancetest

import (
	"cmp"
	"slices"
	"sync"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

// SymbolRules holds the rules of one symbol that a [venuetest.Listing] lacks. A zero field selects the
// default, or disables a bound that has none.
type SymbolRules struct {
	Status         string     // default "TRADING"; any other closes the market
	OrderTypes     []string   // default: LIMIT, LIMIT_MAKER, MARKET, STOP_LOSS and STOP_LOSS_LIMIT
	NoSpot         bool       // isSpotTradingAllowed is false
	PermissionSets [][]string // the account needs one permission of each set; default [[SPOT]]
	SelfTradeModes []string   // the allowed modes, of which the first is the default; default [EXPIRE_MAKER]

	MinPrice, MaxPrice      market.Price    // PRICE_FILTER; the minimum defaults to one tick
	MaxNotional             market.Notional // NOTIONAL; it does not apply to market orders
	MinMarketQty, MarketLot market.Qty      // MARKET_LOT_SIZE; see also Config.MaxMarketQty
	MaxPosition             market.Qty      // MAX_POSITION: the balance and all open purchases
	MaxOrders               int             // MAX_NUM_ORDERS; default 200
	MaxStops                int             // MAX_NUM_ALGO_ORDERS; default 5

	// OldFilters lists MIN_NOTIONAL in place of NOTIONAL, and the default band as PERCENT_PRICE.
	OldFilters bool
	// BandBindsStops applies the price band to stop prices too. Binance documents it only for limits.
	BandBindsStops bool
}

// AccountRules holds the rules that apply across symbols. A zero field selects the default, or
// disables a bound that has none.
type AccountRules struct {
	Permissions []string // default [SPOT]
	CannotTrade bool     // canTrade is false, and all orders are rejected
	MaxOrders   int      // EXCHANGE_MAX_NUM_ORDERS
	MaxStops    int      // EXCHANGE_MAX_NUM_ALGO_ORDERS
	DailyOrders int      // unfilled orders per UTC day; default 160,000

	// Commission is the maker and taker rate that the account reports; default "0.00100000". The fees of
	// fills are set at the Exchange.
	Commission string

	// ReadOnlyKey takes the permission to trade from the key, as is Binance's default. Orders, test orders
	// and cancels get the error -2015, which revokes a session that has logged on. canTrade stays true.
	ReadOnlyKey bool

	// MaxAsset holds MAX_ASSET by asset: the largest quantity of an order if that is the symbol's base
	// asset, and the largest value if it is the quote asset. Only myFilters reports it.
	MaxAsset map[string]market.Notional
}

// Rules holds the rules by which a mock rejects orders. A test may change them while the mock runs, and
// open orders then stay as they are. It is safe for concurrent use.
type Rules struct {
	x     *venuetest.Exchange
	owner ownerActivity

	mu       sync.Mutex
	symbols  map[market.Symbol]SymbolRules
	account  AccountRules
	unfilled dailyCount
}

// NewRules returns the default rules for a mock of the account at x. Pass them in [Config].
func NewRules(x *venuetest.Exchange) *Rules {
	return &Rules{x: x, symbols: map[market.Symbol]SymbolRules{}}
}

// SetSymbol replaces the rules of a symbol. The caller must not modify their slices afterwards.
func (r *Rules) SetSymbol(symbol market.Symbol, rules SymbolRules) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.symbols[symbol] = rules
}

// SetAccount replaces the rules of the account. The caller must not modify their slices or map afterwards.
func (r *Rules) SetAccount(rules AccountRules) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.account = rules
}

// UnfilledOrders returns the count of the current UTC day. Each new order raises it by one, and each
// order's first fill lowers it by one.
func (r *Rules) UnfilledOrders() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unfilled.follow(r.x)
	return r.unfilled.count
}

// SetUnfilledOrders sets the count of the current UTC day, as other programs on the account would.
func (r *Rules) SetUnfilledOrders(count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unfilled.follow(r.x)
	r.unfilled.count = max(0, count)
}

// ofSymbol returns the rules of l with their defaults.
func (r *Rules) ofSymbol(l venuetest.Listing) SymbolRules {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.symbols[l.Contract.Instrument.Symbol()]
	s.Status = cmp.Or(s.Status, statusTrading)
	s.OrderTypes = orDefault(s.OrderTypes, "LIMIT", "LIMIT_MAKER", "MARKET", "STOP_LOSS", "STOP_LOSS_LIMIT")
	s.PermissionSets = orDefault(s.PermissionSets, []string{"SPOT"})
	s.SelfTradeModes = orDefault(s.SelfTradeModes, selfTradeMode)
	s.MinPrice = cmp.Or(s.MinPrice, l.Contract.Tick)
	s.MaxOrders = cmp.Or(s.MaxOrders, 200)
	s.MaxStops = cmp.Or(s.MaxStops, 5)
	return s
}

// ofAccount returns the rules of the account with their defaults.
func (r *Rules) ofAccount() AccountRules {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.account
	a.Permissions = orDefault(a.Permissions, "SPOT")
	a.DailyOrders = cmp.Or(a.DailyOrders, 160_000)
	return a
}

func orDefault[T any](list []T, defaults ...T) []T {
	if len(list) == 0 {
		return defaults
	}
	return list
}

func (a AccountRules) mayTrade(s SymbolRules) bool {
	for _, set := range s.PermissionSets {
		if !slices.ContainsFunc(a.Permissions, func(p string) bool { return slices.Contains(set, p) }) {
			return false
		}
	}
	return true
}
