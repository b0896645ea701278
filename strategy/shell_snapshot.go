package strategy

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy/internal/run"
)

// MaxSnapshot is the maximum snapshot size, 1 MiB. A larger snapshot is not saved.
const MaxSnapshot = 1 << 20

// SnapshotEvery is the interval between snapshots in a backtest, and with `continuity: false`.
const SnapshotEvery = time.Minute

// snapshotLoadTimeout is how long startup waits for the snapshot to be read from disk.
const snapshotLoadTimeout = int64(5 * time.Second)

// SnapshotHandler is implemented, together with RestoreHandler, by strategies that keep state across
// restarts; see [Saved]. Do not save positions or orders; they are recovered from the journal.
//
// The result of Snapshot is stored atomically with the orders of each handler, and otherwise within a
// second and after OnStop. Snapshot should be fast, because those orders wait for it. The returned slice
// is copied. An error crashes the strategy.
type SnapshotHandler interface{ Snapshot() ([]byte, error) }

// RestoreHandler loads the latest snapshot taken with the same strategy name, parameters and
// executable (but see [StateVersionHandler]). Restore is called at most once, before OnStart, and may
// retain the slice. The bars that the snapshot reflects are not delivered again, unless the method is
// that of [Saved].
//
// An error, panic or hang in Restore crashes the strategy. After an error, it restarts without the
// snapshot. A strategy that has a position and has lost its state may only reduce that position.
type RestoreHandler interface{ Restore(snapshot []byte) error }

// StateVersionHandler is implemented by strategies whose snapshots outlive a rebuild. A snapshot is
// then restored by any executable that returns the same version, and by no other. Change the version
// whenever the format or the meaning of the state changes.
type StateVersionHandler interface{ StateVersion() int }

// Memory stores and loads the state snapshots (see [SnapshotHandler]) of one run of a strategy. Its
// methods must not block.
type Memory interface {
	// Recall returns the snapshot to start from, or nil if there is none. Known is false while the
	// snapshot is still being read from disk.
	Recall() (snapshot []byte, known bool)
	// Refuse sets aside the snapshot that Recall returned, so that it is not restored again.
	Refuse(why string)
	// Keep saves a snapshot for the next start and takes ownership of the slice.
	Keep(snapshot []byte)
	// Close records a clean stop, so that no crash is attributed to the restored snapshot.
	Close()
}

type snapshotKey struct{}

// usesSnapshots reports whether the strategy implements Restore and has a snapshot store.
func (s *shell) usesSnapshots() bool {
	_, has := s.user.(RestoreHandler)
	return has && s.cfg.Memory != nil && !s.run.CommitsState()
}

// loadSnapshot returns the snapshot to start from. Known is false if the caller should retry later.
func (s *shell) loadSnapshot() (snapshot []byte, known bool) {
	if !s.usesSnapshots() {
		return nil, true
	}
	snapshot, known = s.cfg.Memory.Recall()
	if !known && s.run.Clock()-s.startedAt >= snapshotLoadTimeout {
		s.run.Log.Warn("strategy snapshot read timed out; starting without a snapshot", "event", "snapshot")
		return nil, true
	}
	return snapshot, known
}

// restore passes the snapshot to the strategy and reports whether there was one.
func (s *shell) restore(snapshot []byte) (bool, error) {
	if snapshot == nil {
		return false, nil
	}
	s.labels.Apply()
	defer s.labels.Remove()
	state, err := s.bars.RestoreHistory(snapshot)
	if err == nil {
		s.beginCall()
		err = s.user.(RestoreHandler).Restore(state)
	}
	if err != nil {
		if s.run.CommitsState() {
			s.cfg.Commits.Suspend("refused", true)
		} else {
			s.cfg.Memory.Refuse("refused")
		}
		return false, fmt.Errorf("restoring a strategy snapshot of %d bytes: %w", len(snapshot), err)
	}
	return true, nil
}

// savesAtCrash reports whether this is a backtest of a strategy with Saved. Periodic snapshots would
// encode its state and history at every bar.
func (s *shell) savesAtCrash() bool {
	_, saved := s.user.(embedsSaved)
	return saved && s.usesSnapshots() && keepsStateThroughCrash(&s.run)
}

func (s *shell) scheduleSnapshot() {
	s.snapshotIdle = false
	if _, has := s.user.(SnapshotHandler); has && s.usesSnapshots() && !s.savesAtCrash() {
		s.self.After(snapshotKey{}, SnapshotEvery, Message{kind: gotSnapshot})
	}
}

// onSnapshot takes a periodic snapshot. The next handler call schedules another, because only a
// handler changes the state, and an idle timer would fire all through the nights of a backtest.
func (s *shell) onSnapshot() error {
	if s.run.CommitsState() {
		s.commits.onTimer()
		return nil
	}
	s.snapshotIdle = true
	return s.saveSnapshot()
}

func (s *shell) saveSnapshot() error {
	s.run.Uncommitted.Need(run.CommitAfterOrders)
	if !s.run.SavesState || !s.usesSnapshots() || !s.run.Startup.Ready() || s.savesAtCrash() && !s.run.Stopping {
		return nil
	}
	snapshot, fits, err := s.takeSnapshot()
	if fits {
		s.cfg.Memory.Keep(s.bars.WithHistory(snapshot, MaxSnapshot))
	}
	return err
}

var errStateTooLarge = errors.New("the strategy's state is too large to save")

// takeSnapshot calls Snapshot, and reports whether the result can be saved.
func (s *shell) takeSnapshot() (snapshot []byte, fits bool, err error) {
	s.beat()
	began := s.run.Clock()
	s.labels.Apply()
	defer s.labels.Remove()
	snapshot, err = s.user.(SnapshotHandler).Snapshot()
	switch {
	case err != nil:
		return nil, false, fmt.Errorf("taking a snapshot of the strategy's state: %w", err)
	case len(snapshot) > MaxSnapshot:
		s.run.Log.Error(errStateTooLarge.Error(), "event", "snapshot", "bytes", len(snapshot), "want", MaxSnapshot)
		if f := s.cfg.Events.SnapshotSetAside; f != nil {
			f(s.cfg.Name, "too long")
		}
		return snapshot, false, nil
	}
	if f := s.cfg.Events.Snapshot; f != nil {
		f(s.cfg.Name, len(snapshot), time.Duration(s.run.Clock()-began))
	}
	return snapshot, true, nil
}

// lastSnapshot takes a final snapshot on a clean stop. After a crash the state may be inconsistent.
func (s *shell) lastSnapshot(r actors.Reason) error {
	if s.run.CommitsState() && !r.Abnormal() && !s.handling {
		return s.commits.stop()
	}
	if !s.usesSnapshots() || r.Abnormal() && !s.savesAtCrash() || !s.run.Startup.Attached() {
		return nil
	}
	defer s.cfg.Memory.Close()
	s.run.Stopping = true
	return s.saveSnapshot()
}
