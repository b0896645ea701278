// Package flatten cancels the orders in a scope and closes its positions.
//
// The work is done in rounds. Each reads current positions and sends at most one order per account
// and instrument, so an interrupted flatten can be run again. The gate, not this package, guarantees
// that a strategy's position only shrinks.
package flatten

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// retryAfter is the pause between orders that changed nothing, and between cancels.
const retryAfter = 500 * time.Millisecond

// KeyPrefix begins the idempotency key of an order that flattens a position. The keys of strategies
// start with a small number. It is journalled and must not change.
const KeyPrefix = "\xF1FLT"

// Owns reports whether an idempotency key is that of a flatten order.
func Owns(c risk.Cause) bool { return string(c[:len(KeyPrefix)]) == KeyPrefix }

// Config configures a Closer. All fields are required.
type Config struct {
	Scope        risk.Scope
	Exemption    *risk.Exemption
	MarketOrders bool // the gate accepts market orders

	Now      func() risk.Reading
	NextKey  func() risk.Cause // returns a new key that starts with KeyPrefix
	Contract func(market.Instrument) (market.Contract, bool)
	Quote    func(market.Instrument) (bid, ask market.Price) // 0 for an empty side
}

// Account is one account at the start of a round.
type Account struct {
	ID      market.Account
	Blotter *orders.Blotter
	Status  orders.AccountStatus
	Doubt   *Left // why its positions cannot be relied on; nil if they can
	Abort   *Left // why nothing may be cancelled or placed any more; nil to go on

	TIFs          []market.TIF // those that its venue offers; empty means all
	EmulatesIOC   bool         // its order manager cancels an IOC order that is no longer marketable
	Balances      bool         // its venue has balances, and locks the coins of each open sale
	MinOrderValue func(market.Instrument) market.Notional
	ChangedTerms  func(market.Instrument) (market.Contract, bool)
	ExitObstacle  func(market.Instrument) error
	Tell          func(orders.Message) error // sends to its order manager
}

// SessionDoubt returns why the state of its venue session puts an account's positions in doubt, or nil.
func SessionDoubt(s orders.AccountStatus) *Left {
	row := &Left{Account: s.Account, Retry: true}
	switch {
	case s.Session == "down":
		row.Code, row.Why = string(risk.CodeSessionDown), "the venue is disconnected"
	case s.Session != "open" || !s.ListWhole || s.Heir || s.Reserved > 0:
		row.Code, row.Why = string(risk.CodeReconciling), "orders and positions are being compared with the venue's"
	default:
		return nil
	}
	return row
}

// Refusal says why the gate, the order manager or the venue refused an order.
type Refusal struct {
	Cause      risk.Cause
	Account    market.Account
	Instrument market.Instrument
	Code, Text string
}

// GateRefusal returns the code and text of a gate's refusal, or false if err is not one.
func GateRefusal(err error) (code, text string, ok bool) {
	no, ok := errors.AsType[risk.Refusal](err)
	switch {
	case !ok:
		return "", "", false
	case no.Code == risk.CodeShut:
		return string(no.Why), no.Error(), true
	}
	return string(no.Code), no.Error(), true
}

// RefusalOf returns the Refusal that an event of a flatten order reports, or false if it reports none.
func RefusalOf(account market.Account, e *orders.Event) (Refusal, bool) {
	r := Refusal{Cause: e.Cause, Account: account, Instrument: e.Instrument}
	switch e.Kind {
	case orders.EventRefused, orders.EventUnsent:
		r.Code, r.Text = "NOT_SENT", "the order manager did not send the order: "+string(e.Reason)
	case orders.EventRejected:
		r.Code, r.Text = "REJECTED", "the venue rejected the order: "+string(e.Reason)
	default:
	}
	return r, r.Code != ""
}

// Closer is one flatten in progress. Only Refused may be called concurrently with its other methods.
type Closer struct {
	cfg       Config
	cancelled map[cancelKey]int64 // monotonic time before which not to cancel an order
	lifted    map[market.ClOrdID]liftedOrder

	mu       sync.Mutex // guards attempts, which order managers write too
	attempts map[holding]*attempt
}

type cancelKey struct {
	account market.Account
	order   orders.Ref
}

// holding identifies an account's position at its venue.
type holding struct {
	account    market.Account
	instrument market.Instrument
}

// attempt is the latest order for a holding.
type attempt struct {
	cause   risk.Cause
	at      int64      // monotonic
	from    market.Qty // the scope's position before the order
	reach   int        // see nextReach
	taken   bool       // the order manager has begun to check it
	expired bool       // its round is over, so it must not be checked any more
	refusal *Refusal
}

// New returns a Closer that has done nothing yet.
func New(cfg Config) *Closer {
	return &Closer{cfg: cfg, cancelled: map[cancelKey]int64{}, lifted: map[market.ClOrdID]liftedOrder{}, attempts: map[holding]*attempt{}}
}

// Round returns what is left in an account and, if act is set, cancels and places orders. After all
// accounts, the caller waits for AllTaken and calls EndRound.
func (c *Closer) Round(a *Account, act bool) (left []Left) {
	if a.Doubt != nil {
		left = append(left, *a.Doubt)
	}
	exposures := exposuresOf(a, c.cfg.Scope)
	for _, h := range exposures {
		left = append(left, h.rows(c.step(a, h, act))...)
	}
	if a.Doubt == nil {
		left = append(left, breaksOf(a.Status, c.cfg.Scope, exposures)...)
	}
	return left
}

// AllTaken reports whether the order managers have begun to check all orders of this round.
func (c *Closer) AllTaken() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.attempts {
		if !t.taken && !t.expired {
			return false
		}
	}
	return true
}

// EndRound withdraws the orders that no order manager has taken yet.
func (c *Closer) EndRound() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.attempts {
		t.expired = true
	}
}

// Refused takes the refusal of an order. It does not block. Only the first for each order counts.
func (c *Closer) Refused(r Refusal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.attempts[holding{r.Account, r.Instrument}]; t != nil && t.cause == r.Cause && t.refusal == nil {
		t.refusal = &r
	}
}

// step takes the next action for one instrument, and returns why it is not flat yet.
func (c *Closer) step(a *Account, h *exposure, act bool) Left {
	if a.Abort != nil {
		return *a.Abort
	}
	obstacle := c.obstacle(a, h)
	for _, r := range h.open {
		if act && (obstacle == nil || !h.protects(r)) { // a position that cannot be closed keeps its stops
			c.cancel(a, r)
			c.noteLifted(h, r)
		}
	}
	switch {
	case obstacle != nil:
		return *obstacle
	case len(h.open) > 0 || h.closing:
		return Left{Code: "OPEN_ORDERS", Why: "the venue has not reported the end of every order", Retry: true}
	case len(h.positions) == 0 && len(h.abandoned) > 0:
		return unknownOrder
	case h.closable() == 0 && overlap(h.inScope, h.atVenue) != 0:
		return Left{Code: "OFFSET", Why: "open orders outside the scope could close the account's position, so another order could reverse it"}
	case h.closable() == 0:
		return Left{Code: "OFFSET", Why: "other strategies hold the opposite, so an order would increase the account's position", Netted: h.inScope == 0}
	}
	return c.close(a, h, act)
}

var unknownOrder = Left{
	Code: string(risk.CodeUnknownOrders), Why: "the state of an order is unknown; see failshut orders --unknown", Retry: true,
}

// obstacle returns why no order could close h even if its open orders were cancelled, or nil.
func (c *Closer) obstacle(a *Account, h *exposure) *Left {
	switch {
	case a.Doubt != nil:
		return a.Doubt
	case a.disputes(h):
		return &Left{Code: string(risk.CodeBreak), Why: "the position differs from the venue's; see failshut status"}
	case slices.ContainsFunc(h.open, func(r *orders.OrderRow) bool { return slices.Contains(a.Status.UnassignedStops, r.ID) }):
		return &Left{Code: "UNASSIGNED_STOP", Why: "a stop has no strategy, so it could not be placed again; assign or cancel it, see failshut status"}
	case slices.ContainsFunc(h.open, func(r *orders.OrderRow) bool { return r.Status == orders.StatusUnknown }):
		return new(unknownOrder)
	}
	for _, r := range h.open {
		if !h.protects(r) { // without a stop to lose, the order itself finds out
			continue
		}
		if code, text, refused := GateRefusal(c.cfg.Exemption.Obstacle(a.ID, r.Strategy, h.instrument, c.cfg.Now())); refused {
			return new(leftAfter(code, text))
		}
		if err := a.ExitObstacle(h.instrument); err != nil {
			return new(leftAfter("NOT_SENT", err.Error()))
		}
		if k, changed := a.ChangedTerms(h.instrument); changed && h.inScope != 0 && max(h.inScope, -h.inScope) < max(k.Lot, k.MinQty) {
			return new(belowLot)
		}
	}
	return nil
}

// disputes reports whether a position mismatch keeps every position of h from being reduced. An open
// flatten order may be what takes up the room.
func (a *Account) disputes(h *exposure) bool {
	mismatch := slices.ContainsFunc(a.Status.PositionCheck.Mismatches, func(m orders.PositionMismatch) bool { return m.Instrument == h.instrument })
	return mismatch && !h.closing && !slices.ContainsFunc(h.positions, a.mayReduce)
}

func (a *Account) mayReduce(p *orders.PositionRow) bool {
	most, limited := a.Status.Closable(p.Strategy, p.Instrument)
	return most > 0 || !limited
}

// cancel cancels an open order. A flatten order gets time to execute first.
func (c *Closer) cancel(a *Account, r *orders.OrderRow) {
	key, now := cancelKey{a.ID, orders.Ref{ID: r.ID}}, c.cfg.Now().Mono
	if r.ID == "" {
		key.order.OrderID = r.OrderID
	}
	due, seen := c.cancelled[key]
	if now < due {
		return
	}
	c.cancelled[key] = now + int64(retryAfter)
	if seen && !a.EmulatesIOC || !Owns(r.Cause) {
		_ = a.Tell(orders.CancelOrder{ID: r.ID, OrderID: r.OrderID, Lift: true}) // a later round repeats it
	}
}

// close sends the next order for h if one is due, and returns why the previous ones were not enough.
func (c *Closer) close(a *Account, h *exposure, act bool) Left {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, now := c.attempts[h.holding], c.cfg.Now().Mono
	reach := c.nextReach(last, h.inScope)
	in, obstacle := c.order(a, h, reach)
	if obstacle != nil {
		return *obstacle
	}
	row := Left{Code: "NOT_FILLED", Why: "the time ran out before the position was closed", Retry: true}
	if last != nil {
		if last.refusal != nil {
			row = leftAfter(last.refusal.Code, last.refusal.Text)
		}
		act = act && row.Retry && (last.from != h.inScope || now-last.at >= int64(retryAfter))
	}
	if !act {
		return row
	}
	t := &attempt{cause: c.cfg.NextKey(), at: now, from: h.inScope, reach: reach}
	c.attempts[h.holding], in.Cause = t, t.cause
	if err := a.Tell(orders.Place{Intent: in, Alive: func() error { return c.take(t) }}); err != nil {
		t.expired, t.refusal = true, &Refusal{Code: "UNAVAILABLE", Text: "the order manager is unavailable: " + err.Error()}
	}
	return row
}

// finalRefusals are those that waiting does not resolve.
var finalRefusals = []risk.Code{risk.CodeTripped, risk.CodeRestricted, risk.CodeLot, risk.CodeNoLimit, risk.CodeUnknownInstrument}

func leftAfter(code, text string) Left {
	return Left{Code: code, Why: text, Retry: !slices.Contains(finalRefusals, risk.Code(code))}
}

var errRoundOver = errors.New("the order was sized from positions that may be out of date")

// take lets the order manager check an order once, during the round that sized it.
func (c *Closer) take(t *attempt) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.taken || t.expired {
		return errRoundOver
	}
	t.taken = true
	return nil
}
