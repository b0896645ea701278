package supervision

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
)

// writer writes queued journal records in the background, so that the tree never waits for the
// disk. It is not supervised.
type writer struct {
	tree  *Tree
	life  *actors.Life
	m     *decisionLog
	queue recordPipe
}

// recordPipe is the reading end of an actors.Pipe.
type recordPipe interface {
	Next(ctx context.Context, out actors.Outside) (logRecord, error)
	Len() int
}

// newWriter creates the decision queue and its writer, if journaling is enabled.
func (t *Tree) newWriter() error {
	o := t.o.Journal
	if o.Dir == "" {
		return nil
	}
	queue, err := actors.NewPipe[logRecord](t.sys, cmp.Or(o.queue, queueMax))
	if err != nil {
		return err
	}
	life, err := t.sys.Begin(actors.StartOptions{Name: t.life.Name() + "+journal"})
	if err != nil {
		return err
	}
	t.actor.decisions = newDecisionLog(func(e logRecord) bool { return queue.Offer(e) == nil })
	t.writer = &writer{tree: t, life: life, m: t.actor.decisions, queue: queue}
	return nil
}

// open starts the writer. A failure disables the journal but does not stop the tree.
func (w *writer) open() {
	if w == nil {
		return
	}
	if err := w.life.Run("write", w.run); err != nil {
		w.dead(err)
		w.life.End(false)
	}
}

// stop asks the writer to flush its queue and exit.
func (w *writer) stop() {
	if w != nil {
		w.life.Stop()
	}
}

// is reports whether x is the writer's exit.
func (w *writer) is(x actors.Exit) bool { return w != nil && x.Name == w.life.Name() }

// ended handles the writer's exit. The writer is never restarted.
func (w *writer) ended(x actors.Exit) {
	if x.Reason.Abnormal() {
		w.dead(errors.Join(fmt.Errorf("%w: the supervision journal writer exited: %s", journal.ErrDead, x.Reason), x.Err))
	}
	w.m.off.Store(true)
	w.life.End(false)
}

// dead disables the journal and reports the first failure.
func (w *writer) dead(err error) {
	if w.m.off.Swap(true) {
		return
	}
	w.tree.log().Error("supervision journal failed; decisions are no longer recorded",
		"event", "tree_journal", "err", err)
	w.tree.post(w.tree.journalDead(err))
}

func (t *Tree) journalDead(err error) func() {
	return func() {
		if t.o.Events.JournalDead != nil {
			t.o.Events.JournalDead(err)
		}
	}
}

func (w *writer) run(ctx context.Context, out actors.Outside) error {
	o := w.tree.o.Journal
	disk := o.Disk
	if disk == nil {
		disk = journal.OS()
	}
	options := o.options()
	options.Wall = func() int64 { return out.Now().UnixNano() }
	log, recovery, err := journal.Open(disk, o.Dir, options)
	if log == nil {
		w.dead(err)
		return nil
	}
	if recovery.State == journal.OK {
		err = w.write(ctx, out, log)
	} else {
		err = recovery.Err
	}
	if err = errors.Join(err, log.Close()); err != nil {
		w.dead(err)
	}
	return nil
}

// write appends records until the tree has stopped and the queue is empty, or until a write fails.
func (w *writer) write(ctx context.Context, out actors.Outside, log *journal.Log) error {
	for {
		e, err := w.queue.Next(ctx, out)
		if err != nil {
			return nil // The tree has stopped.
		}
		for piece := range pieces(e.body) {
			if _, err := log.Append(e.kind, recordVersion, piece); err != nil {
				return err
			}
			if log.Queued() >= queueMax/2 {
				if _, err := log.Commit(); err != nil {
					return err
				}
			}
		}
		if w.queue.Len() > 0 && log.Queued() < commitMax {
			continue
		}
		if _, err := log.Commit(); err != nil {
			return err
		}
	}
}

// commitMax is the number of records that triggers a commit while more are queued.
const commitMax = 256
