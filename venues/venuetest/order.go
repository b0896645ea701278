package venuetest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// Reasons for which an Exchange rejects a request. The request has then had no effect.
var (
	ErrSymbol       = errors.New("unknown symbol")
	ErrQuantity     = errors.New("invalid quantity")
	ErrPrice        = errors.New("invalid price")
	ErrPriceBand    = errors.New("price outside the band")
	ErrWouldTake    = errors.New("post-only order would take liquidity")
	ErrFunds        = errors.New("insufficient balance")
	ErrDuplicate    = errors.New("duplicate client order ID")
	ErrDeadline     = errors.New("request arrived after its deadline")
	ErrUnknownOrder = errors.New("unknown order")
	ErrNotOpen      = errors.New("order is not open")
	ErrRejected     = errors.New("request rejected") // for any other reason
)

// OrderRequest is a new order.
type OrderRequest struct {
	ClientID  string // generated if empty
	Symbol    market.Symbol
	Side      market.Side
	Type      market.OrderType
	TIF       market.TIF
	Qty       market.Qty
	Price     market.Price // 0 for a market or stop-market order
	StopPrice market.Price
	PostOnly  bool
	Deadline  time.Time // on the venue's clock; zero means none
	Queued    bool      // the market is closed: a marketable order waits for [Exchange.ReleaseQueued]
}

// Order is the state of an order at one moment.
type Order struct {
	OrderRequest // ClientID is the current ID, which a cancel can change

	OrigClientID string // the ID with which the order was placed
	ID           int64  // counts from 1 in each symbol, so it repeats across symbols
	Serial       int64  // unique, and increasing across symbols
	// Status is StatusNew, StatusPartial, StatusFilled, StatusCancelled or StatusExpired. An order
	// that its time in force or self-trade prevention ended is expired.
	Status           sim.OrdStatus
	SelfTrade        bool            // self-trade prevention ended the order
	Cum              market.Qty      // executed quantity
	Value            market.Notional // executed value, in the quote currency
	Avg              market.Price
	Created, Updated time.Time // on the venue's clock

	engineID string
}

// Leaves returns the quantity that can still be executed.
func (o Order) Leaves() market.Qty {
	if !o.Status.Open() {
		return 0
	}
	return o.Qty - o.Cum
}

// Ref identifies an order by the first of Serial, ID and ClientID that is set.
type Ref struct {
	Serial   int64
	ID       int64
	ClientID string        // matches the newest order that has this ID now
	Symbol   market.Symbol // required with ID; optional otherwise
}

func (r Ref) matches(o Order) bool {
	switch {
	case r.Symbol != "" && r.Symbol != o.Symbol:
		return false
	case r.Serial != 0:
		return r.Serial == o.Serial
	case r.ID != 0:
		return r.ID == o.ID && r.Symbol != ""
	}
	return r.ClientID == o.ClientID
}

// Place enters a client's order and returns its state after matching. Subscribers get its events
// first. The error wraps one of the reasons for a rejection, or is an injected fault: see
// [ErrNoAnswer]. With the fault SlowAnswer, Place blocks for a second.
func (x *Exchange) Place(r OrderRequest) (Order, error) {
	x.mu.Lock()
	fails := x.resendsFail && slices.ContainsFunc(x.received, func(o OrderRequest) bool { return o.ClientID == r.ClientID })
	x.received = append(x.received, r)
	x.mu.Unlock()
	if fails {
		return Order{}, ErrInternal
	}
	return serve(x, OpPlace, func() (Order, error) {
		if x.delayNext && x.validate(r) == nil {
			x.delayNext, x.inEngine = false, append(x.inEngine, r)
			return Order{}, ErrNoAnswer
		}
		x.drainEngine(r.Symbol)
		return x.place(r)
	})
}

// PlaceManual enters an order as the account's owner would on the venue's website. Faults of
// requests do not apply.
func (x *Exchange) PlaceManual(r OrderRequest) (Order, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.place(r)
}

func (x *Exchange) place(r OrderRequest) (Order, error) {
	r.ClientID = cmp.Or(r.ClientID, string(x.newID()))
	if err := x.validate(r); err != nil {
		return Order{}, err
	}
	if x.mustWait(x.withinRange(r)) {
		return x.hold(r), nil
	}
	x.placing = &Order{OrderRequest: r, OrigClientID: r.ClientID}
	defer func() { x.placing = nil }()
	r = x.withinRange(r)
	err := x.submit(Account, sim.Request{
		Kind: sim.NewOrder, ClOrdID: market.ClOrdID(r.ClientID), Symbol: r.Symbol, Side: r.Side, Type: r.Type, TIF: r.TIF,
		Qty: r.Qty, Price: r.Price, StopPx: r.StopPrice, PostOnly: r.PostOnly,
	})
	if err != nil {
		return Order{}, err
	}
	return x.orders[len(x.orders)-1].latest(), nil
}

func (x *Exchange) validate(r OrderRequest) error {
	l, ok := x.Listing(r.Symbol)
	switch {
	case !r.Deadline.IsZero() && x.now().After(r.Deadline) && !x.ignoreDeadline:
		return ErrDeadline
	case !ok:
		return fmt.Errorf("%w %q", ErrSymbol, r.Symbol)
	case r.Price < 0 || r.Price%l.Contract.Tick != 0 || r.Type == market.Limit && r.Price == 0:
		return fmt.Errorf("%w %v, want a positive multiple of %v", ErrPrice, r.Price, l.Contract.Tick)
	case !l.Contract.OnLot(r.Qty):
		return fmt.Errorf("%w %v, want a multiple of %v", ErrQuantity, r.Qty, l.Contract.Lot)
	case !l.InBand(r, x.reference(l)):
		return fmt.Errorf("%w: %v", ErrPriceBand, r.Price)
	case x.isDuplicate(r.ClientID):
		return fmt.Errorf("%w %q", ErrDuplicate, r.ClientID)
	}
	if r.Qty > 0 && r.Qty <= l.Contract.MaxQty {
		return x.checkFunds(r)
	}
	return nil // the engine rejects the quantity
}

// IsDuplicate reports whether the exchange would now reject a client order ID with ErrDuplicate. A
// mock that has rules of its own can call it to apply them only to other orders.
func (x *Exchange) IsDuplicate(clientID string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.isDuplicate(clientID)
}

func (x *Exchange) isDuplicate(clientID string) bool {
	return slices.ContainsFunc(x.orders, func(h *history[Order]) bool {
		o := h.latest()
		return o.OrigClientID == clientID && (x.cfg.UniqueIDs || o.Status.Open())
	})
}

// Cancel cancels an open order and returns its final state. If newID is not empty, it becomes the
// order's ClientID. Cancel returns ErrUnknownOrder, ErrNotOpen or an injected fault.
func (x *Exchange) Cancel(ref Ref, newID string) (Order, error) {
	return serve(x, OpCancel, func() (Order, error) {
		x.drainEngine(ref.Symbol)
		h, o := x.find(ref, 0)
		switch {
		case h == nil:
			return Order{}, ErrUnknownOrder
		case !o.Status.Open():
			return o, ErrNotOpen
		}
		o.ClientID = cmp.Or(newID, o.ClientID)
		if x.byEngine[o.engineID] == nil { // the router has it
			o.Status = sim.StatusCancelled
			x.report(h, Event{Kind: Cancelled, Order: o})
			return h.latest(), nil
		}
		h.add(o)
		err := x.submit(Account, sim.Request{Kind: sim.CancelOrder, OrderID: o.engineID})
		return h.latest(), err
	})
}

// rejection returns the error that an engine's reply stands for, or nil.
func rejection(b sim.Body) error {
	switch b := b.(type) {
	case sim.Refused:
		return fmt.Errorf("%w: %w", ErrRejected, b.Err)
	case sim.SessionReject:
		return fmt.Errorf("%w: invalid %s", ErrRejected, b.Text)
	case sim.CancelReject:
		return fmt.Errorf("%w: %s", ErrNotOpen, b.Text)
	case sim.Report:
		switch {
		case b.Type != sim.ExecRejected:
			return nil
		case b.Reason == sim.OrderQuantity:
			return fmt.Errorf("%w: %s", ErrQuantity, b.Text)
		case strings.HasPrefix(b.Text, "post_only:"):
			return ErrWouldTake
		}
		return fmt.Errorf("%w: %s", ErrRejected, b.Text)
	}
	return nil
}

// apply updates the account from an engine's report and publishes the event.
func (x *Exchange) apply(r sim.Report) {
	var o Order
	h := x.byEngine[r.OrderID]
	switch {
	case h != nil:
		o = h.latest()
	case x.router.sending != nil:
		x.applyPart(r)
		return
	case r.Type == sim.ExecNew:
		x.lastOrder[r.Symbol]++
		o, h = *x.placing, &history[Order]{}
		o.ID, o.Serial, o.Created, o.engineID = x.lastOrder[r.Symbol], x.nextSerial(), x.now(), r.OrderID
		x.orders, x.byEngine[r.OrderID] = append(x.orders, h), h
	default:
		return // wiped
	}
	o.Status, o.Cum, o.Avg, o.Updated, o.SelfTrade = r.Status, r.Cum, r.AvgPx, x.now(), x.stopped[r.OrderID]
	e := Event{Kind: Accepted}
	switch {
	case r.Type == sim.ExecTrade:
		e.Kind, e.Fill = Traded, x.settle(&o, r)
	case r.Type == sim.ExecCancelled && r.Orig != "": // only a requested cancel has Orig
		e.Kind = Cancelled
	case !r.Status.Open():
		e.Kind, o.Status = Expired, sim.StatusExpired
	}
	h.add(o)
	e.Order = o
	x.publish(e)
}

func (x *Exchange) nextSerial() int64 {
	x.serial++
	return x.serial
}
