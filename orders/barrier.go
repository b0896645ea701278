package orders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

// ErrUnsettled indicates that journal records written before a restart of the order manager have
// still not reached the disk. The account can only cancel orders until they do.
var ErrUnsettled = errors.New("orders: the journal disk is not responding")

// Timing of the wait for the disk when the order manager starts.
const (
	settleEvery  = time.Millisecond // poll interval
	settleWithin = time.Second      // timeout, short because cancels are waiting
)

// journalBarrier waits for earlier appends by appending a no-op record and waiting until that is
// durable.
type journalBarrier struct {
	log     Log
	account market.Account
	mark    journal.LSN // LSN of the no-op record; 0 until it is appended
}

// barrier returns what a starting manager must wait for. It reuses the completed barrier of a
// cancel-only predecessor, which wrote nothing after it.
func (a *Account) barrier(log Log) *journalBarrier {
	s := &journalBarrier{log: log, account: a.cfg.Parts.Options.Account}
	if seen := a.settled.Swap(nil); seen != nil && seen.log == log {
		s.mark = seen.mark
	}
	return s
}

// poll appends the no-op record if necessary, and reports whether the wait is over. A failed
// journal has nothing to wait for.
func (s *journalBarrier) poll(now int64) (over bool, err error) {
	if s.log.State() != journal.OK {
		return true, nil
	}
	if s.mark == 0 {
		k, body, err := encode(nil, s.account, now, Timeout{})
		if err != nil {
			return false, err
		}
		s.mark, _ = s.log.Append(k, recordVersion, body) // the next poll retries or sees the failure
	}
	return s.mark > 0 && s.log.Watermark() >= s.mark, nil
}

// wait polls until the barrier is durable. It returns ErrUnsettled after settleWithin.
func (s *journalBarrier) wait(ctx context.Context, out actors.Outside) error {
	for until := out.Now().Add(settleWithin); ; {
		over, err := s.poll(out.Instant())
		switch {
		case err != nil || over:
			return err
		case !out.Now().Before(until):
			return fmt.Errorf("%w: account %s waited %v", ErrUnsettled, s.account, settleWithin)
		}
		if err := out.Until(ctx, out.Now().Add(settleEvery)); err != nil {
			return fmt.Errorf("orders: waiting for the journal of %s: %w", s.account, err)
		}
	}
}
