package tradelog

import (
	"iter"
	"sync/atomic"

	"github.com/failshut/failshut/internal/journal"
)

// frozen is the state of the history's replay at the end of a checkpoint that is due.
type frozen struct {
	covers journal.LSN
	parts  iter.Seq2[[]byte, error]
}

// handover passes frozen states from the history to the journal's checkpoint writer, which then need
// not replay the same records. Neither waits for the other.
type handover struct{ latest atomic.Pointer[frozen] }

// expect returns the last record of the checkpoint that is due, or 0. It drops the state of any other.
func (h *handover) expect(log *journal.Log) journal.LSN {
	covers, due := log.Due()
	if !due {
		covers = 0
	}
	if f := h.latest.Load(); f != nil && f.covers != covers {
		h.latest.CompareAndSwap(f, nil)
	}
	return covers
}

// offer freezes the state of d if that ends at covers. The writer gets it only if a replay would
// begin at the same checkpoint, because the two would otherwise pack closed orders at different times.
func (h *handover) offer(d *deriver, covers journal.LSN) {
	if covers == 0 || d.read != covers || d.base == covers {
		return
	}
	parts := d.source.Freeze()
	if d.base == d.log.Checkpoint().Covers {
		h.latest.Store(&frozen{covers, parts})
	}
	d.base = covers
}

// TakeCheckpoint returns the parts of the journal checkpoint that ends at covers, or nil if the
// history does not have them now. It returns them once, and never blocks.
func (s *Store) TakeCheckpoint(covers journal.LSN) iter.Seq2[[]byte, error] {
	f := s.checkpoints.latest.Load()
	if f == nil || f.covers != covers || !s.checkpoints.latest.CompareAndSwap(f, nil) {
		return nil
	}
	return f.parts
}
