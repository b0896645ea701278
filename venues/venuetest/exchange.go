package venuetest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// Account is the name of the tested account in an Exchange's ledger.
const Account market.Account = "A1"

// The other participants: one rests the quotes, and one trades against resting orders.
const (
	maker market.Account = "MAKER"
	taker market.Account = "TAKER"
)

// quoteTicks is the distance of the opening quotes from Listing.Price.
const quoteTicks = 10

// Listing is one instrument of an Exchange.
type Listing struct {
	Contract market.Contract
	Base     string       // the asset that a buy receives, such as "BTC"; default: the symbol
	Price    market.Price // other participants quote 10 ticks below and above it; 0 leaves the book empty

	// Band bounds limit prices around [Exchange.Reference]. The mock must list it.
	Band venues.PriceBand
}

// FeeInReceived is the fee asset that stands for what the account receives: the base asset on a
// buy, and the quote currency on a sell.
const FeeInReceived = "received"

// Config configures an Exchange.
type Config struct {
	Listings []Listing                  // at least one, all of one venue
	Balances map[string]market.Notional // opening balances by asset
	Margin   bool                       // allow negative balances; otherwise orders must be funded

	Fees market.Fees
	// FeeAsset is "" for the quote currency, FeeInReceived, or the name of a third asset, one unit
	// of which is worth 100 of the quote currency.
	FeeAsset string

	SelfTrade sim.SelfTrade // default: cancel the resting order
	// UniqueIDs rejects every client order ID that was used before. By default only the ID of an
	// open order is rejected, so an order that is resent after a fill trades again. Set it
	// for an adapter that declares [venues.Traits.UniqueIDs].
	UniqueIDs bool
}

// Exchange is one account at the simulated exchange. It needs no cleanup and is safe for
// concurrent use. It reads the time from package time, so it also runs in a synctest bubble.
//
// A protocol mock calls Admit, Place, Cancel, Subscribe and the read methods for its clients. The
// remaining methods let a test trade as another participant and inject faults.
type Exchange struct {
	mu     sync.Mutex
	cfg    Config
	engine *sim.Engine
	lines  []sim.Line
	seq    map[market.Account]uint64 // last request number of each session
	ids    int                       // generated client order IDs
	quotes map[market.Symbol][]sim.Request

	listings   atomic.Pointer[[]Listing]          // read with and without mu
	references map[market.Symbol]market.Price     // those that SetReference has fixed
	ranges     map[market.Symbol]venues.PriceBand // see SetExecutionRange

	account
	router   router
	placing  *Order          // the order being entered, until the engine accepts it
	stopped  map[string]bool // engine orders that self-trade prevention cancelled
	received []OrderRequest
	serial   int64 // last Order.Serial, Fill.Serial or Event.Serial

	subscribers map[chan Event]func() bool // the function stops the context's cleanup
	faults
}

// account is the state that Wipe discards.
type account struct {
	orders    []*history[Order]
	byEngine  map[string]*history[Order]
	fills     []version[Fill]
	totals    map[string]market.Notional
	balances  history[[]Balance]
	lastOrder map[market.Symbol]int64
	lastTrade map[market.Symbol]int64
}

// NewExchange validates cfg and opens an exchange.
func NewExchange(cfg Config) (*Exchange, error) {
	if len(cfg.Listings) == 0 {
		return nil, fmt.Errorf("venuetest: %w: no listings, want at least one", market.ErrInvalid)
	}
	if err := cfg.Fees.Validate(); err != nil {
		return nil, fmt.Errorf("venuetest: %w", err)
	}
	cfg.Listings, cfg.Balances = slices.Clone(cfg.Listings), maps.Clone(cfg.Balances)
	sc := sim.DefaultConfig()
	sc.Venue, sc.MarkEvery, sc.Store = cfg.Listings[0].Contract.Instrument.Venue(), 0, 16
	sc.SelfTrade = cmp.Or(cfg.SelfTrade, sim.SelfTradeCancelOld)
	for i, l := range cfg.Listings {
		cfg.Listings[i].Base = cmp.Or(l.Base, string(l.Contract.Instrument.Symbol()))
		sc.Listings = append(sc.Listings, sim.Listing{Contract: l.Contract, Reference: l.Price})
	}
	for _, a := range []market.Account{Account, maker, taker} {
		sc.Sessions = append(sc.Sessions, sim.DefaultSession(a))
	}
	engine, err := sim.NewEngine(sc)
	if err != nil {
		return nil, fmt.Errorf("venuetest: %w", err)
	}
	x := &Exchange{
		cfg: cfg, engine: engine, seq: map[market.Account]uint64{}, quotes: map[market.Symbol][]sim.Request{},
		stopped: map[string]bool{}, subscribers: map[chan Event]func() bool{}, references: map[market.Symbol]market.Price{},
		ranges: map[market.Symbol]venues.PriceBand{}, router: router{last: map[market.Symbol]market.Price{}},
	}
	x.listings.Store(&cfg.Listings)
	x.openAccount()
	err = x.step(sim.Open{})
	for _, s := range sc.Sessions {
		x.seq[s.Account] = 1
		err = errors.Join(err, x.step(sim.Logon{Session: sim.Session{ID: s.ID, Seq: 1}}))
	}
	if err != nil {
		return nil, fmt.Errorf("venuetest: open the exchange: %w", err)
	}
	for _, l := range cfg.Listings {
		if l.Price == 0 {
			continue
		}
		c := l.Contract
		away := quoteTicks * c.Tick
		if err := x.Quote(c.Instrument.Symbol(), l.Price-away, l.Price+away, c.ToLot(min(c.MaxQty, 1e9*market.Unit))); err != nil {
			return nil, err
		}
	}
	return x, nil
}

func (x *Exchange) openAccount() {
	x.account = account{
		byEngine: map[string]*history[Order]{}, totals: map[string]market.Notional{},
		lastOrder: map[market.Symbol]int64{}, lastTrade: map[market.Symbol]int64{},
	}
	x.router.waiting = nil
	maps.Copy(x.totals, x.cfg.Balances)
	x.balances = history[[]Balance]{{value: x.currentBalances()}} // visible under any lag
}

// Listings returns the instruments, with Base filled in.
func (x *Exchange) Listings() []Listing { return slices.Clone(*x.listings.Load()) }

// Listing returns the instrument with the given symbol.
func (x *Exchange) Listing(sym market.Symbol) (Listing, bool) {
	for _, l := range *x.listings.Load() {
		if l.Contract.Instrument.Symbol() == sym {
			return l, true
		}
	}
	return Listing{}, false
}

// SetTerms changes the tick and the lot of a symbol to multiples of those in its Config. Open orders
// stay as they are.
func (x *Exchange) SetTerms(sym market.Symbol, tick market.Price, lot market.Qty) {
	x.mu.Lock()
	defer x.mu.Unlock()
	listings := x.Listings()
	for n := range listings {
		if c := &listings[n].Contract; c.Instrument.Symbol() == sym {
			c.Tick, c.Lot, c.MinQty = tick, lot, max(x.cfg.Listings[n].Contract.MinQty, lot)
		}
	}
	x.listings.Store(&listings)
}

// Now returns the venue's clock, which StepClock can move away from the local one.
func (x *Exchange) Now() time.Time {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.now()
}

func (x *Exchange) now() time.Time { return time.Now().Add(x.offset).UTC() }

// Ledger returns the exchange's record of every order and trade so far. Faults never affect it.
func (x *Exchange) Ledger() (*ledger.Ledger, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return ledger.Kept(x.lines)
}

// Received returns every request passed to Place, including those that were lost or rejected.
func (x *Exchange) Received() []OrderRequest {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.received)
}

// submit sends a request to the engine for a participant, and returns its rejection, if any.
func (x *Exchange) submit(a market.Account, r sim.Request) error {
	x.seq[a]++
	r.Seq = x.seq[a]
	if !r.ClOrdID.Valid() {
		r.ClOrdID = x.newID()
	}
	return x.step(sim.Received{Session: sim.SessionID(a), Request: r})
}

func (x *Exchange) newID() market.ClOrdID {
	x.ids++
	return market.ClOrdID("venuetest-" + strconv.Itoa(x.ids))
}

// step applies one input to the engine, updates the account from its reports and returns the
// input's rejection, if any.
func (x *Exchange) step(in sim.Input) error {
	var rejected error
	for _, out := range x.engine.Step(market.StampOf(time.Now()), in) {
		switch out := out.(type) {
		case sim.Line:
			x.lines = append(x.lines, out)
			if o, ok := out.(*sim.OrderLine); ok && o.Why == "self_trade" {
				x.stopped[o.OID] = true
			}
		case sim.Deliver:
			if r, ok := out.Reply.Body.(sim.Report); ok && r.Type == sim.ExecTrade {
				x.router.last[r.Symbol] = r.LastPx
			}
			if err := rejection(out.Reply.Body); err != nil {
				rejected = err
			} else if r, ok := out.Reply.Body.(sim.Report); ok && out.Session == sim.SessionID(Account) {
				x.apply(r)
			}
		}
	}
	return rejected
}

// Quote replaces the other participants' bid and ask in a symbol, each for qty. A price of 0 leaves
// that side empty. A quote that crosses an order of the account trades with it.
func (x *Exchange) Quote(sym market.Symbol, bid, ask market.Price, qty market.Qty) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	defer x.route()
	for _, q := range x.quotes[sym] {
		_ = x.submit(maker, sim.Request{Kind: sim.CancelOrder, Orig: q.ClOrdID}) // it may have been filled
	}
	x.quotes[sym] = nil
	for _, q := range []sim.Request{{Side: market.Buy, Price: bid}, {Side: market.Sell, Price: ask}} {
		if q.Price == 0 {
			continue
		}
		q.Kind, q.ClOrdID, q.Symbol, q.Type, q.TIF, q.Qty = sim.NewOrder, x.newID(), sym, market.Limit, market.GTC, qty
		if err := x.submit(maker, q); err != nil {
			return fmt.Errorf("venuetest: quote %s: %w", sym, err)
		}
		x.quotes[sym] = append(x.quotes[sym], q)
	}
	return nil
}

// Quotes returns the prices at which the other participants last quoted a symbol; 0 means none.
func (x *Exchange) Quotes(sym market.Symbol) (bid, ask market.Price) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.quoted(sym)
}

func (x *Exchange) quoted(sym market.Symbol) (bid, ask market.Price) {
	for _, q := range x.quotes[sym] {
		if q.Side == market.Buy {
			bid = q.Price
		} else {
			ask = q.Price
		}
	}
	return bid, ask
}

// Trade sends another participant's immediate-or-cancel order. It trades with the account's orders
// and the quotes in price-time priority.
func (x *Exchange) Trade(sym market.Symbol, side market.Side, qty market.Qty, limit market.Price) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	defer x.route()
	return x.submit(taker, sim.Request{
		Kind: sim.NewOrder, Symbol: sym, Side: side, Type: market.Limit, TIF: market.IOC, Qty: qty, Price: limit,
	})
}
