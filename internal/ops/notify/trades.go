package notify

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/supervision"
)

const (
	tradesChildName = "notify-trades"
	// tradesEvery is how often a node looks for new fills, and so bounds its writes to the Raft log.
	tradesEvery = 5 * time.Second
	// tradesRetry is the least time before a message about trades is tried again.
	tradesRetry = time.Minute
)

// outbox is one kind of message about trades, for one receiver. Its state is a replicated record.
type outbox interface {
	key() string
	// collect brings the record up to date. Every node calls it.
	collect(ctx context.Context, now time.Time) error
	// claim takes the content that is due out of the record, and completes m with it. It returns nil
	// if nothing is due.
	claim(ctx context.Context, m message) (*message, error)
	// confirm records the delivery of a claimed message.
	confirm(ctx context.Context, id string) error
}

// tradeSender delivers the messages about trades to one receiver. Only its own worker uses it.
type tradeSender struct {
	alerts   *sender   // of the same receiver, for its chat and its counters
	receiver *Receiver // not that of alerts, whose requests must not wait for these
	outboxes []outbox  // by priority

	held      *heldMessage // nil if there is none
	notBefore resilience.Instant
	failing   bool // the last step had an error, which was logged
}

// heldMessage is a message that has been claimed and not yet confirmed.
type heldMessage struct {
	*message
	from     outbox
	finished bool // it only needs to be confirmed
}

// addTrades creates the senders of the receivers that have opted in. now is the start of the node.
func (n *notifier) addTrades(source tradeSource, now time.Time) error {
	for _, c := range n.senders {
		cfg := c.receiver.cfg
		t := &tradeSender{alerts: c}
		if cfg.DailySummary {
			t.outboxes = append(t.outboxes, &summaryOutbox{store: n.shared, receiver: cfg.Name, source: source})
		}
		if cfg.Fills {
			t.outboxes = append(t.outboxes, &fillsOutbox{store: n.shared, receiver: cfg.Name, source: source, started: now})
		}
		if len(t.outboxes) == 0 {
			continue
		}
		var err error
		if t.receiver, err = NewReceiver(cfg); err != nil {
			return err
		}
		n.trades = append(n.trades, t)
	}
	return nil
}

// outboxKeys returns the keys of the records that this node's receivers use.
func (n *notifier) outboxKeys() (keys []string) {
	for _, t := range n.trades {
		for _, o := range t.outboxes {
			keys = append(keys, o.key())
		}
	}
	return keys
}

// tradesChild is apart from the child that sends alerts, so that its failure does not restart that.
func (n *notifier) tradesChild() supervision.Child {
	return supervision.DefaultChild(tradesChildName, func(_ context.Context, b *supervision.StartContext) error {
		for _, t := range n.trades {
			b.Run(repeatEvery(tradesEvery, func(ctx context.Context, out actors.Outside) {
				n.stepTrades(ctx, t, out, b.Log())
			}))
		}
		return nil
	})
}

// stepTrades collects this node's fills for a receiver, and makes at most one attempt to deliver.
func (n *notifier) stepTrades(ctx context.Context, t *tradeSender, clock clock, log *slog.Logger) {
	// A record that no report names would be deleted; see dropUnusedOutboxes.
	if !n.shared.store.Current() || !slices.Equal(n.shared.reports()[n.node].Outboxes, n.outboxKeys()) {
		return
	}
	log = log.With("event", "notify", "receiver", t.receiver.cfg.Name)
	var failure error
	for _, o := range t.outboxes {
		if err := o.collect(ctx, clock.Now()); err != nil {
			failure = err
		}
	}
	if err := t.deliver(ctx, clock, log, n.deliversTo(t.receiver.cfg.Name), n.tradeMessage); err != nil {
		failure = err
	}
	if failure != nil && !t.failing && ctx.Err() == nil {
		log.Warn("cannot queue notifications about trades; retrying", "err", failure)
	}
	t.failing = failure != nil
}

// deliver returns the errors of the records, and logs those of the receiver.
func (t *tradeSender) deliver(
	ctx context.Context, clock clock, log *slog.Logger, inCharge bool, blank func(time.Time) message,
) error {
	if err := t.confirm(ctx); err != nil {
		return err
	}
	if !inCharge {
		t.held = nil // the next claim counts it as missed
		return nil
	}
	if now := resilience.Instant(clock.Instant()); now < t.notBefore || !t.alerts.chat.isQuiet(now) {
		return nil
	}
	if err := t.claim(ctx, blank(clock.Now())); err != nil || t.held == nil {
		return err
	}
	if t.alerts.chat.admitTrades(resilience.Instant(clock.Instant())) { // an alert may have come meanwhile
		t.attempt(ctx, clock, log.With("id", t.held.ID))
	}
	return t.confirm(ctx)
}

// claim takes the next message, unless one is held.
func (t *tradeSender) claim(ctx context.Context, blank message) error {
	for _, o := range t.outboxes {
		if t.held != nil {
			break
		}
		m, err := o.claim(ctx, blank)
		if err != nil {
			return err
		}
		if m != nil {
			t.held = &heldMessage{message: m, from: o}
		}
	}
	return nil
}

func (t *tradeSender) attempt(ctx context.Context, clock clock, log *slog.Logger) {
	o := t.receiver.send(ctx, t.held.message, clock.Now())
	if o.err != nil && ctx.Err() != nil {
		return
	}
	t.alerts.count(o)
	switch {
	case o.err == nil:
		log.Debug("delivered a notification about trades")
		t.held.finished = true
	case o.rejected:
		log.Error("the receiver rejected a notification about trades, which is dropped", "err", o.err)
		if t.held.isNotice() {
			t.held.finished = true // another notice would be rejected too, without end
		} else {
			t.held = nil
		}
	default:
		log.Warn("cannot deliver a notification about trades; retrying", "err", o.err)
		t.notBefore = resilience.Instant(clock.Instant()).Add(max(tradesRetry, o.hint.After))
	}
}

// confirm releases the held message if it is finished.
func (t *tradeSender) confirm(ctx context.Context) error {
	if t.held == nil || !t.held.finished {
		return nil
	}
	if err := t.held.from.confirm(ctx, t.held.ID); err != nil {
		return err
	}
	t.held = nil
	return nil
}
