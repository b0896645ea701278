package simtest

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// partSize is small so that even a short run produces checkpoints with many parts.
const partSize = 500

// checkpointing is a checkpoint in progress. Each simulation step writes one record of it.
type checkpointing struct {
	w      *journal.CheckpointWriter
	parts  [][]byte
	closed bool
}

// checkpoint starts a checkpoint, appends its next record or, once it is durable, retires the
// segments that it covers. The process can crash before each record and after the last.
func (l *incarnation) checkpoint() bool {
	if l.crashedAt != 0 {
		return false
	}
	defer func() {
		r := recover()
		e, ok := r.(crashPanic)
		switch {
		case ok:
			l.crashedAt = e.hook
		case r != nil:
			panic(r)
		}
	}()
	if err := l.checkpointed(); err != nil {
		l.w.broken = errors.Join(l.w.broken, fmt.Errorf("checkpoint: %w", err))
		return false
	}
	return true
}

func (l *incarnation) checkpointed() error {
	if l.log.State() != journal.OK || l.log.Queued() > 1000 {
		return nil
	}
	c := l.making
	if c == nil {
		return l.beginCheckpoint()
	}
	l.hook(orders.CrashCheckpoint)
	switch {
	case len(c.parts) > 0:
		_, err := c.w.Part(c.parts[0])
		c.parts = c.parts[1:]
		return err
	case !c.closed:
		c.closed = true
		_, err := c.w.Close()
		return err
	}
	l.making = nil
	if l.log.Queued() > 0 {
		return nil
	}
	l.w.checkpoints++
	_, err := l.log.Retire(l.w.now.Wall, 0)
	return err
}

// beginCheckpoint builds a checkpoint by replaying the durable part of the journal.
func (l *incarnation) beginCheckpoint() error {
	covers := l.log.Watermark()
	if covers <= l.log.Checkpoint().Covers || l.log.Queued() > 0 {
		return nil
	}
	state := orders.NewCheckpoint(func(market.Account) orders.Options { return orders.Options{} })
	for r, err := range l.log.Replay() {
		if err == nil {
			err = state.Fold(r)
		}
		if err != nil {
			return err
		}
		if state.At() == covers {
			break
		}
	}
	c := &checkpointing{}
	for part, err := range state.Parts(partSize) {
		if err != nil {
			return err
		}
		c.parts = append(c.parts, bytes.Clone(part))
	}
	var err error
	c.w, err = l.log.BeginCheckpoint(covers)
	l.making = c
	return err
}
