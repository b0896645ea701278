package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Checkpoint pacing. The writer waits for durability after every partsAtOnce parts, which bounds
// how much checkpoint data can be queued ahead of an order's record.
const (
	checkpointEvery = time.Second
	retireEvery     = time.Minute
	partsAtOnce     = 8
	durableEvery    = time.Millisecond // poll interval for the durable watermark

	// historyPolls is how often the writer asks the trade history for a due checkpoint's state, before
	// it replays the journal itself.
	historyPolls = 3
)

// errGivenUp means that the journal failed while a checkpoint was being written.
var errGivenUp = errors.New("the journal is not writable")

// checkpointer writes journal checkpoints and deletes expired segments. It runs concurrently with
// the committer and the order managers and never blocks them.
type checkpointer struct {
	n       *Node
	log     *journal.Log
	failed  journal.LSN // target of the last failed checkpoint; only a later one is tried
	polls   int         // of the trade history, since the last checkpoint
	whole   journal.LSN // end of the completed segments at the last retention check
	retired int64       // monotonic time of that check
}

// run polls for due checkpoints until ctx ends. Failures are logged and retried later: a missing
// checkpoint only makes the next start slower.
func (a *checkpointer) run(ctx context.Context, out actors.Outside) error {
	for {
		if err := out.Until(ctx, out.Now().Add(checkpointEvery)); err != nil {
			return err
		}
		covers, due := a.log.Due()
		if due && covers > a.failed {
			a.checkpoint(ctx, out, covers)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		a.retire(out, covers)
	}
}

// checkpoint writes the state at covers, unless the trade history may still provide it.
func (a *checkpointer) checkpoint(ctx context.Context, out actors.Outside, covers journal.LSN) {
	var (
		parts iter.Seq2[[]byte, error]
		err   error
	)
	if a.n.history != nil {
		a.polls++
		parts = a.n.history.TakeCheckpoint(covers)
		if parts == nil && a.polls < historyPolls {
			return
		}
	}
	a.polls = 0
	began, replayed := out.Now(), parts == nil
	if replayed {
		parts, err = a.replay(ctx, out, covers)
	}
	if err == nil {
		err = a.write(ctx, out, covers, parts)
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		a.failed = covers
		a.n.log.Error("journal checkpoint failed", "event", "checkpoint", "covers", covers, "err", err)
	default:
		c := a.log.Checkpoint()
		a.n.log.Info("wrote a journal checkpoint", "event", "checkpoint", "covers", c.Covers, "parts", c.Parts, "bytes", c.Size,
			"took", out.Now().Sub(began), "replayed", replayed)
	}
}

// replay reads the journal up to covers and returns the parts of the resulting state.
func (a *checkpointer) replay(ctx context.Context, out actors.Outside, covers journal.LSN) (iter.Seq2[[]byte, error], error) {
	state := orders.NewCheckpoint(a.n.optionsOf)
	for r, err := range a.log.Replay() {
		out.Beat()
		if err != nil {
			return nil, err
		}
		if err := state.Fold(r); err != nil {
			return nil, err
		}
		if ctx.Err() != nil || state.At() >= covers {
			break
		}
	}
	if state.At() != covers {
		return nil, fmt.Errorf("the journal was read up to record %d, but the checkpoint must end at record %d", state.At(), covers)
	}
	return state.Parts(journal.MaxPart), nil
}

func (a *checkpointer) write(ctx context.Context, out actors.Outside, covers journal.LSN, parts iter.Seq2[[]byte, error]) error {
	w, err := a.log.BeginCheckpoint(covers)
	if err != nil {
		return err
	}
	n := 0
	for part, err := range parts {
		if err != nil {
			return err
		}
		n++
		if err := a.append(ctx, out, n%partsAtOnce == 0, func() (journal.LSN, error) { return w.Part(part) }); err != nil {
			return err
		}
	}
	return a.append(ctx, out, true, w.Close)
}

// append adds one checkpoint record, retrying while the queue is full. If wait is set, it returns
// once the record is durable.
func (a *checkpointer) append(ctx context.Context, out actors.Outside, wait bool, do func() (journal.LSN, error)) error {
	lsn, err := do()
	for errors.Is(err, journal.ErrFull) {
		if err := out.Until(ctx, out.Now().Add(durableEvery)); err != nil {
			return err
		}
		lsn, err = do()
	}
	for err == nil && wait && a.log.Watermark() < lsn {
		if a.log.State() != journal.OK {
			return errGivenUp
		}
		err = out.Until(ctx, out.Now().Add(durableEvery))
	}
	return err
}

// retire deletes segments older than journal.keep. It checks whenever a segment has been completed,
// and otherwise once a minute.
func (a *checkpointer) retire(out actors.Outside, whole journal.LSN) {
	now := out.Instant()
	if whole == a.whole && now-a.retired < int64(retireEvery) {
		return
	}
	a.whole, a.retired = whole, now
	gone, err := a.log.Retire(out.Now().UnixNano(), a.n.plan.Journal.Keep)
	if gone > 0 {
		a.n.log.Info("deleted expired journal segments", "event", "retire", "segments", gone, "keep", a.n.plan.Journal.Keep)
	}
	if err != nil {
		a.n.log.Error("failed to delete expired journal segments", "event", "retire", "err", err)
	}
}

// optionsOf returns the options for replaying an account's records, whether or not this node owns
// the account.
func (n *Node) optionsOf(a market.Account) orders.Options {
	o, policy := n.plan.VenueOf(a).Rules.Requests, n.plan.Orders
	o.Account, o.AbsentNeeded, o.AbsentSpacing, o.BlockUnknown = a, policy.AbsentNeeded, policy.AbsentSpacing, blockUnknown(policy.BlockUnknown)
	o.Lot = n.lotOf
	return o
}

// lotOf returns an instrument's lot size, or 0 if it is not listed.
func (n *Node) lotOf(i market.Instrument) market.Qty {
	c, _ := n.Catalogue().Contract(i)
	return c.Lot
}
