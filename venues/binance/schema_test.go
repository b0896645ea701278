package binance

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/wire/binanceapi"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/binance/binancetest"
)

// field says what a field of a reply is used for, what follows if it refuses an order, or why it is irrelevant.
type field struct {
	used    bool
	refuses bool // it can refuse an order, and is left to the venue
	why     string
}

func usedFor(what string) field        { return field{used: true, why: what} }
func leftToVenue(follows string) field { return field{refuses: true, why: follows} }
func irrelevant(why string) field      { return field{why: why} }

var (
	unusedFeature = irrelevant("the adapter sends no such order or request")
	precision     = irrelevant("tick and lot are at least as coarse, and amounts are parsed as they come")
	feeRate       = irrelevant("each fill states its fee")
	averagePeriod = irrelevant("Binance computes the average, and avgPrice returns it")
	marketValue   = irrelevant("both bounds are listed for all orders, since a market order usually gets a limit")
	priceBound    = leftToVenue("an entry is rejected; a stop is retried, pages and blocks additions")
	feedBudget    = usedFor("the request weight of the feeds")
	bandBound     = usedFor("Listing.Band")
)

// The tables list every field in Binance's documentation of these replies (web-socket-api.md and
// filters.md). A path names a filter by its type, and the elements of any other list by the list. A path
// that is not used includes all below it.
var (
	accountFields = map[string]field{
		"uid":             usedFor("AccountInfo.ID"),
		"canTrade":        usedFor("AccountInfo.Restrictions"),
		"permissions":     usedFor("Listing.Forbidden"),
		"balances.asset":  usedFor("Holding.Asset"),
		"balances.free":   usedFor("Holding.Qty"),
		"balances.locked": usedFor("Holding.Qty"),

		"commissionRates.maker": usedFor("the value of a fee in BNB"),
		"commissionRates.taker": usedFor("the value of a fee in BNB"),

		"makerCommission":            feeRate,
		"takerCommission":            feeRate,
		"buyerCommission":            feeRate,
		"sellerCommission":           feeRate,
		"commissionRates.buyer":      feeRate,
		"commissionRates.seller":     feeRate,
		"canWithdraw":                irrelevant("the adapter moves no funds"),
		"canDeposit":                 irrelevant("the adapter moves no funds"),
		"brokered":                   irrelevant("no documented rule for orders depends on it"),
		"requireSelfTradePrevention": irrelevant("orders use self-trade prevention wherever a symbol allows it"),
		"preventSor":                 unusedFeature,
		"updateTime":                 irrelevant("fills are read again before each comparison of the balances"),
		"accountType":                irrelevant("the Spot API has one type; permissions says what it may trade"),
	}

	orderCountFields = map[string]field{
		"rateLimitType": usedFor("which requests the limit counts"),
		"interval":      usedFor("Limit.Per"),
		"intervalNum":   usedFor("Limit.Per"),
		"limit":         usedFor("Limit.Max and Limit.Reserve"),
		"count":         usedFor("Limiter.Report and Limiter.Observe"),
	}

	myFiltersFields = map[string]field{
		"assetFilters.MAX_ASSET.asset": usedFor("whether the limit is a quantity or a value"),
		"assetFilters.MAX_ASSET.limit": usedFor("Listing.MaxNotional and MaxStopQty, after a rejection"),

		"exchangeFilters": irrelevant("read from exchangeInfo"),
		"symbolFilters":   irrelevant("read from exchangeInfo"),
	}

	exchangeInfoFields = map[string]field{
		"timezone":   irrelevant("always UTC"),
		"serverTime": irrelevant("the clock is read with a request of its own, whose round trip is short"),
		"sors":       unusedFeature,

		// Responses repeat the limits on weight and orders with their counts, Traits declares that on
		// connections, and the weight runs out before RAW_REQUESTS does.
		"rateLimits.rateLimitType": feedBudget,
		"rateLimits.interval":      feedBudget,
		"rateLimits.intervalNum":   feedBudget,
		"rateLimits.limit":         feedBudget,

		"exchangeFilters.EXCHANGE_MAX_NUM_ORDERS.maxNumOrders":          usedFor("Listing.MaxAccountOrders and MaxStops"),
		"exchangeFilters.EXCHANGE_MAX_NUM_ALGO_ORDERS.maxNumAlgoOrders": usedFor("Listing.MaxStops"),
		"exchangeFilters.EXCHANGE_MAX_NUM_ICEBERG_ORDERS":               unusedFeature,
		"exchangeFilters.EXCHANGE_MAX_NUM_ORDER_LISTS":                  unusedFeature,

		"symbols.symbol":                          usedFor("Listing.Instrument"),
		"symbols.status":                          usedFor("Listing.Halted"),
		"symbols.baseAsset":                       usedFor("Listing.Base"),
		"symbols.quoteAsset":                      usedFor("Listing.Currency"),
		"symbols.orderTypes":                      usedFor("Listing.NoMarket, NoStopMarket, NoStopLimit and NoPostOnly"),
		"symbols.isSpotTradingAllowed":            usedFor("Listing.Forbidden"),
		"symbols.permissionSets":                  usedFor("Listing.Forbidden"),
		"symbols.defaultSelfTradePreventionMode":  usedFor("the mode of each order"),
		"symbols.allowedSelfTradePreventionModes": usedFor("the mode of each order"),

		"symbols.baseAssetPrecision":         precision,
		"symbols.quotePrecision":             precision,
		"symbols.quoteAssetPrecision":        precision,
		"symbols.baseCommissionPrecision":    precision,
		"symbols.quoteCommissionPrecision":   precision,
		"symbols.icebergAllowed":             unusedFeature,
		"symbols.ocoAllowed":                 unusedFeature,
		"symbols.otoAllowed":                 unusedFeature,
		"symbols.opoAllowed":                 unusedFeature,
		"symbols.quoteOrderQtyMarketAllowed": unusedFeature,
		"symbols.allowTrailingStop":          unusedFeature,
		"symbols.cancelReplaceAllowed":       unusedFeature,
		"symbols.amendAllowed":               unusedFeature,
		"symbols.pegInstructionsAllowed":     unusedFeature,
		"symbols.isMarginTradingAllowed":     unusedFeature,
		"symbols.permissions":                irrelevant("empty; permissionSets has replaced it"),

		"symbols.filters.PRICE_FILTER.tickSize":                   usedFor("Listing.Tick"),
		"symbols.filters.LOT_SIZE.minQty":                         usedFor("Listing.MinQty"),
		"symbols.filters.LOT_SIZE.maxQty":                         usedFor("Listing.MaxQty"),
		"symbols.filters.LOT_SIZE.stepSize":                       usedFor("Listing.Lot"),
		"symbols.filters.MARKET_LOT_SIZE.minQty":                  usedFor("Listing.MinQty"),
		"symbols.filters.MARKET_LOT_SIZE.maxQty":                  usedFor("Listing.MaxStopQty"),
		"symbols.filters.MARKET_LOT_SIZE.stepSize":                usedFor("Listing.Lot"),
		"symbols.filters.MIN_NOTIONAL.minNotional":                usedFor("Listing.MinNotional"),
		"symbols.filters.NOTIONAL.minNotional":                    usedFor("Listing.MinNotional"),
		"symbols.filters.NOTIONAL.maxNotional":                    usedFor("Listing.MaxNotional"),
		"symbols.filters.MAX_NUM_ORDERS.maxNumOrders":             usedFor("Listing.MaxOrders and MaxStops"),
		"symbols.filters.MAX_NUM_ALGO_ORDERS.maxNumAlgoOrders":    usedFor("Listing.MaxStops"),
		"symbols.filters.PERCENT_PRICE.multiplierUp":              bandBound,
		"symbols.filters.PERCENT_PRICE.multiplierDown":            bandBound,
		"symbols.filters.PERCENT_PRICE_BY_SIDE.bidMultiplierUp":   bandBound,
		"symbols.filters.PERCENT_PRICE_BY_SIDE.bidMultiplierDown": bandBound,
		"symbols.filters.PERCENT_PRICE_BY_SIDE.askMultiplierUp":   bandBound,
		"symbols.filters.PERCENT_PRICE_BY_SIDE.askMultiplierDown": bandBound,

		"symbols.filters.PRICE_FILTER.minPrice":              priceBound,
		"symbols.filters.PRICE_FILTER.maxPrice":              priceBound,
		"symbols.filters.MAX_POSITION":                       leftToVenue("an entry is rejected; no sale is, so no stop or exit"),
		"symbols.filters.PERCENT_PRICE.avgPriceMins":         averagePeriod,
		"symbols.filters.PERCENT_PRICE_BY_SIDE.avgPriceMins": averagePeriod,
		"symbols.filters.MIN_NOTIONAL.avgPriceMins":          averagePeriod,
		"symbols.filters.NOTIONAL.avgPriceMins":              averagePeriod,
		"symbols.filters.MIN_NOTIONAL.applyToMarket":         marketValue,
		"symbols.filters.NOTIONAL.applyMinToMarket":          marketValue,
		"symbols.filters.NOTIONAL.applyMaxToMarket":          marketValue,
		"symbols.filters.ICEBERG_PARTS":                      unusedFeature,
		"symbols.filters.MAX_NUM_ICEBERG_ORDERS":             unusedFeature,
		"symbols.filters.TRAILING_DELTA":                     unusedFeature,
		"symbols.filters.MAX_NUM_ORDER_AMENDS":               unusedFeature,
		"symbols.filters.MAX_NUM_ORDER_LISTS":                unusedFeature,
	}
)

// walk calls visit with each member below v that holds no further members, and its path.
func walk(v any, prefix string, visit func(path string, in map[string]any, key string)) (hasMembers bool) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			hasMembers = walk(element, prefix, visit) || hasMembers
		}
	case map[string]any:
		if kind, ok := v["filterType"].(string); ok {
			prefix += kind + "."
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "filterType" && !walk(v[key], prefix+key+".", visit) {
				visit(prefix+key, v, key)
			}
		}
		return true
	}
	return hasMembers
}

// checkFields compares table with a reply of the mock. A field counts as decoded if a wrong type in it changes what
// decode returns.
func checkFields(t *testing.T, table map[string]field, decode func([]byte) []any, reply []byte) {
	t.Helper()
	seen := map[string]bool{}
	var tree any
	d := json.NewDecoder(bytes.NewReader(reply))
	d.UseNumber()
	must(0, d.Decode(&tree))
	want := decode(reply)
	walk(tree, "", func(path string, in map[string]any, key string) {
		value := in[key]
		in[key] = map[string]any{}
		decoded := !reflect.DeepEqual(decode(must(json.Marshal(tree))), want)
		in[key], seen[path] = value, true
		if f, listed := lookUp(table, path); !listed || f.used != decoded {
			t.Errorf("%s: listed %t, used %t (%s), but decoded %t", path, listed, f.used, f.why, decoded)
		}
	})
	for path, f := range table {
		if f.used && !seen[path] {
			t.Errorf("%s is used for %s, but the mock omits it", path, f.why)
		}
	}
}

func lookUp(table map[string]field, path string) (field, bool) {
	for prefix, f := range table {
		if prefix == path || !f.used && strings.HasPrefix(path, prefix+".") {
			return f, true
		}
	}
	return field{}, false
}

func results(v any, err error) []any { return []any{v, err == nil} }

func TestEveryFieldIsAccountedFor(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		f.rules.SetAccount(binancetest.AccountRules{MaxOrders: 1000, MaxStops: 200, MaxAsset: map[string]market.Notional{"BTC": amount("1")}})
		f.rules.SetSymbol("ETHUSDT", binancetest.SymbolRules{OldFilters: true, MaxPosition: qty("10")})
		c := f.logon().(*conn)
		ask := func(method string, p params) []byte { return must(c.call(f.ctx(), method, p)) }
		signed := c.stamped(nil, f.env.Now())
		checkFields(t, accountFields, func(b []byte) []any {
			return slices.Concat(results(testDecoder.account(b)), results(testDecoder.balances(b)), results(testDecoder.permissions(b)),
				results(testDecoder.commission(b), nil))
		}, ask("account.status", signed))
		checkFields(t, orderCountFields, func(b []byte) []any {
			return results(testDecoder.orderCounts(b))
		}, ask("account.rateLimits.orders", signed))
		checkFields(t, exchangeInfoFields, func(b []byte) []any {
			return results(testDecoder.listings(b))
		}, ask("exchangeInfo", nil))
		checkFields(t, myFiltersFields, func(b []byte) []any {
			return results(testDecoder.assetLimits(b))
		}, ask("myFilters", c.stamped(params{"symbol": "BTCUSDT"}, f.env.Now())))
	})
}

func TestManualNamesTheFieldsLeftToTheVenue(t *testing.T) {
	page := string(must(os.ReadFile("../../docs/venues/binance.md")))
	for _, table := range []map[string]field{accountFields, orderCountFields, myFiltersFields, exchangeInfoFields} {
		for path, f := range table {
			if name := path[strings.LastIndex(path, ".")+1:]; f.refuses && !strings.Contains(page, "`"+name+"`") {
				t.Errorf("the manual does not name %s, although %s", name, f.why)
			}
		}
	}
}

// The mock could omit a field that the decoder has and the table lacks.
func TestDecodedFieldsAreListedAsUsed(t *testing.T) {
	for _, kind := range []reflect.Type{reflect.TypeFor[binanceapi.Symbol](), reflect.TypeFor[binanceapi.Filter]()} {
		for _, f := range reflect.VisibleFields(kind) {
			name, listed := f.Tag.Get("json"), false
			for path, use := range exchangeInfoFields {
				listed = listed || use.used && slices.Contains(strings.Split(path, "."), name)
			}
			if !listed && name != "filterType" {
				t.Errorf("%s.%s decodes %q, which is not listed as used", kind, f.Name, name)
			}
		}
	}
}

func TestRecordedExchangeInfoHasOnlyListedFields(t *testing.T) {
	var tree any
	must(0, json.Unmarshal(recorded(t, "binance_spot_exchange_info.json"), &tree))
	walk(tree, "", func(path string, in map[string]any, key string) {
		if _, listed := lookUp(exchangeInfoFields, path); !listed && !reflect.DeepEqual(in[key], []any{}) {
			t.Errorf("%s is not listed", path)
		}
	})
}
