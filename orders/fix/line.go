package fix

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// line binds the session to one run of the order manager.
type line struct {
	e         *Engine
	callbacks orders.SessionCallbacks
	next      atomic.Uint64 // first sequence number not yet delivered
	anchor    atomic.Uint64 // of the numbering that next belongs to
	broken    atomic.Bool   // delivery failed, and is suspended until the next logon
	fresh     atomic.Bool   // the next logon must start from next
}

var _ orders.Line = (*line)(nil)

// Dial returns the handle through which an order manager uses this FIX session. Use it as
// [orders.AccountConfig.Dial]. Handles returned earlier stop receiving messages.
func (e *Engine) Dial(callbacks orders.SessionCallbacks) (orders.Line, error) {
	l := &line{e: e, callbacks: callbacks}
	l.next.Store(max(1, callbacks.NextIn(e.Session())))
	if !e.cfg.NoResend {
		l.anchor.Store(max(1, callbacks.NextIn(e.Session()+anchorCursor)) - 1)
	}
	l.fresh.Store(true)
	e.deliverMu.Lock()
	defer e.deliverMu.Unlock()
	e.resetForTakeover(callbacks.Takeover)
	e.line.Store(l)
	return l, nil
}

// renumber follows a sequence reset.
func (l *line) renumber() {
	l.next.Store(1)
	l.anchor.Store(0)
}

// Connect starts a logon. The outcome is delivered as orders.Link messages.
func (l *line) Connect() error {
	if err := l.fenced(); err != nil {
		return err
	}
	if !l.e.InHours() {
		return fmt.Errorf("%w: session %s", ErrHours, l.e.Session())
	}
	l.e.pollReset()
	if why := l.e.halted.Load(); why != nil {
		return fmt.Errorf("%w: session %s: %s; %s", ErrSequence, l.e.Session(), *why, resetRemedy)
	}
	life := l.e.life.Load()
	if life == nil {
		return fmt.Errorf("%w: %s has not been started", ErrLinkDown, l.e.Session())
	}
	l.e.unwanted.Store(false)
	life.bridge.connect()
	return nil
}

// Disconnect closes the connection without a Logout.
func (l *line) Disconnect(string) error {
	l.e.cut()
	return nil
}

func (l *line) fenced() error {
	if l.callbacks.Fence == nil {
		return nil
	}
	return l.callbacks.Fence()
}

// Place implements orders.Gateway.
func (l *line) Place(p risk.Permit, n orders.New) error {
	if err := l.submit(&p, newRequest(&n)); err != nil {
		return fmt.Errorf("order %s: %w", n.ID, err)
	}
	return nil
}

// Replace implements orders.Gateway.
func (l *line) Replace(p risk.Permit, r orders.Replace) error {
	if err := l.submit(&p, orderRequest{msgType: fix44.MsgOrderCancelReplaceRequest, Replace: r}); err != nil {
		return fmt.Errorf("replace %s: %w", r.ID, err)
	}
	return nil
}

// submit writes an order or replace to the socket if nothing is ahead of it, and otherwise queues it.
func (l *line) submit(p *risk.Permit, r orderRequest) error {
	if r.TIF == market.AtClose && l.e.cfg.Version == quickfix.BeginStringFIX42 {
		return fmt.Errorf("%w: FIX.4.2 has no orders at the close; they need FIX.4.4", ErrUnsupported)
	}
	logon := l.e.logon.Load()
	now, err := l.permitted(p)
	if err != nil {
		return err
	}
	if sent, err := l.e.sendDirect(&r, p, logon, now); sent || err != nil {
		return err
	}
	m, err := r.message(market.Timestamp(now.Wall))
	if err != nil {
		return err
	}
	return l.e.queue(item{message: m, permit: new(*p), since: now.Mono}, r.ID)
}

// permitted checks that the session can send an order and that p is valid. It does not spend p.
func (l *line) permitted(p *risk.Permit) (risk.Reading, error) {
	if l.e.logon.Load()&1 == 0 {
		return risk.Reading{}, ErrLinkDown
	}
	if !l.e.pollHours() {
		return risk.Reading{}, ErrHours
	}
	if l.e.waits.Load() != 0 {
		return risk.Reading{}, ErrReplay
	}
	if err := l.fenced(); err != nil {
		return risk.Reading{}, err
	}
	now := l.e.cfg.Now()
	return now, p.Test(now)
}

// Cancel implements orders.Gateway. A request that is still queued is withdrawn instead.
func (l *line) Cancel(c orders.Cancel) error {
	if l.e.queued.withdraw(c.Orig) {
		return orders.ErrWithdrawn
	}
	return l.urgently(encodeCancel(&c, market.Timestamp(l.e.cfg.Now().Wall)), string(c.ID))
}

// MassCancel implements orders.Gateway. FIX cannot limit a mass cancel to a strategy.
func (l *line) MassCancel(s orders.Scope) error {
	if s.Strategy != "" {
		return fmt.Errorf("mass cancel of strategy %s: %w", s.Strategy, ErrUnsupported)
	}
	if l.e.cfg.Version == quickfix.BeginStringFIX42 {
		return fmt.Errorf("mass cancel in %s: %w", l.e.cfg.Version, ErrUnsupported)
	}
	id := l.e.massID("Q")
	return l.urgently(encodeMassCancel(s, id, market.Timestamp(l.e.cfg.Now().Wall)), id)
}

// Ask implements orders.Gateway.
func (l *line) Ask(q orders.Question) error {
	if (q.Mass || q.Positions) && l.e.cfg.Version == quickfix.BeginStringFIX42 {
		return fmt.Errorf("request all open orders or positions in %s: %w", l.e.cfg.Version, ErrUnsupported)
	}
	id := l.e.massID("S")
	if q.Mass {
		l.e.decoder.latestList.Store(&id)
	}
	if q.Positions {
		l.e.decoder.latest.Store(&positionRequest{id, string(q.Account)})
	}
	return l.urgently(encodeQuestion(&q, id, market.Timestamp(l.e.cfg.Now().Wall)), id)
}

// massID returns an ID for a mass cancel, status or position request. It need not be unique across
// restarts.
func (e *Engine) massID(kind string) string {
	out, _ := e.store.counters()
	return kind + strconv.Itoa(out) + "-" + strconv.FormatUint(e.masses.Add(1), 10)
}

func (l *line) urgently(m *quickfix.Message, id string) error {
	if err := l.fenced(); err != nil {
		return err
	}
	return l.e.put(l.e.urgent, item{message: m}, id)
}

// put queues a message without blocking.
func (e *Engine) put(lane chan item, i item, id string) error {
	i.logon = e.logon.Load()
	if i.logon&1 == 0 {
		return fmt.Errorf("%s: %w", id, ErrLinkDown)
	}
	e.renameSymbol(i.message)
	if !e.offer(lane, i) {
		return fmt.Errorf("%s: %w: %d", id, ErrFull, cap(lane))
	}
	return nil
}

// offer adds i to lane and reports whether there was room.
func (e *Engine) offer(lane chan item, i item) bool {
	e.direct.queued.Add(1)
	select {
	case lane <- i:
		return true
	default:
		e.direct.queued.Add(-1)
		return false
	}
}

// queue adds an order or replace to the low-priority queue.
func (e *Engine) queue(i item, id market.ClOrdID) error {
	i.id = id
	e.queued.add(id)
	err := e.put(e.usual, i, string(id))
	if err != nil {
		e.queued.remove(id)
	}
	return err
}

// Send passes queued messages to quickfixgo until ctx is done. Cancels and status requests go
// first. It drops messages that were queued before the current logon, and orders that have expired
// or whose risk approval is no longer valid. A dropped order is reported as [orders.Unsent]. While
// Send is running and has nothing to do, orders skip the queue.
func (l *Life) Send(ctx context.Context) error {
	ctx, release := l.e.linger(ctx)
	defer release()
	l.e.direct.senders.Add(1)
	defer l.e.direct.senders.Add(-1)
	var next item
	for l.e.awaitWindow(ctx, next) {
		select {
		case next = <-l.e.urgent:
		default:
			select {
			case <-ctx.Done():
				return nil
			case next = <-l.e.urgent:
			case next = <-l.e.usual:
			}
		}
		if err := l.e.send(next); err != nil {
			l.e.dropped.Add(1)
			l.e.cfg.Log.Debug("queued FIX message dropped", "event", "fix", "session", l.e.Session(), "err", err)
			next = item{}
		}
	}
	return nil
}

func (e *Engine) send(i item) error {
	defer e.direct.queued.Add(-1)
	if i.permit != nil && e.queued.remove(i.id) {
		return fmt.Errorf("%s: %w", i.id, orders.ErrWithdrawn) // Cancel has reported that
	}
	if err := e.authorize(i.logon, i.since, i.permit); err != nil {
		if i.permit != nil {
			e.notify(orders.Unsent{ID: i.id, Reason: orders.ReasonUnsent})
		}
		return err
	}
	return quickfix.SendToTarget(i.message, e.id)
}

// authorize runs the final checks on a message that was submitted during logon at the monotonic time
// since, and spends its permit, if it has one. After an error, the message must not be sent.
func (e *Engine) authorize(logon uint64, since int64, permit *risk.Permit) error {
	if logon != e.logon.Load() {
		return ErrLinkDown
	}
	if permit == nil {
		return nil
	}
	now := e.cfg.Now()
	_, resetting := e.resetter.pending()
	switch age := now.Mono - since; {
	case !e.InHours():
		return ErrHours
	case age > int64(e.cfg.MaxAge):
		return fmt.Errorf("%w: order expired after waiting %d ns to be sent", ErrFull, age)
	case resetting:
		return ErrLinkDown
	}
	return permit.Spend(now) // the gate may have closed in the meantime
}

// Dropped returns the number of queued messages that were never sent.
func (e *Engine) Dropped() uint64 { return e.dropped.Load() }
