package strategy

import (
	"bytes"
	"errors"
	"reflect"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/timers"
	"github.com/failshut/failshut/strategy/internal/userstate"
)

// This file rebuilds the unsaved fields of a strategy whose Saved state was restored, such as its indicators.
//
// Before the rest of the start's replay, the handlers receive the bars, session timers and corporate
// actions that earlier runs have handled. It is a warm-up without any effect, after which State is put back.
// A strategy with its own Restore is left out, because the runtime cannot tell which fields that sets.

// rebuildKey exists from the first call of a rebuild until it has succeeded, so it also marks a hang.
const rebuildKey = commit.Bars + "rebuilding"

var errRebuildChangedState = errors.New("the replay of past bars has changed the result of Snapshot")

// planRebuild follows Restore.
func (s *shell) planRebuild() {
	_, saved := s.user.(embedsSaved)
	switch {
	case !saved || !warmsBesideSaved(&s.run) || !s.bars.Wanted() || userTypes.DeclaresRestore(reflect.TypeOf(s.user).Elem()):
	case s.failedRebuilds() >= maxFailedRebuilds:
		s.run.Startup.SetRebuild(run.RebuildFailed)
		s.run.Log.Warn("past bars are not replayed, because that has crashed the strategy; fields outside State start empty",
			"event", "warmup")
	default:
		s.run.Startup.SetRebuild(run.RebuildDue)
	}
}

// maxFailedRebuilds allows for one crash whose cause was not the rebuild.
const maxFailedRebuilds = 2

// failedRebuilds returns how many rebuilds in a row have crashed the strategy. It is the length of
// their entry.
func (s *shell) failedRebuilds() int {
	if s.why != WhyCrash {
		return 0
	}
	return len(s.run.Stored.Get(rebuildKey))
}

// replayBatch delivers a batch of the data before the start, and reports whether there is more. The
// rebuild precedes the first one.
func (s *shell) replayBatch(start market.Timestamp) (more bool, err error) {
	s.bars.BeginCounting()
	if s.run.Startup.RebuildState() == run.RebuildDue {
		if err := s.rebuild(); err != nil {
			return false, err
		}
	}
	return s.replay(start, warmupBatch)
}

// rebuild runs within one message, so that no real event meets the changed State.
func (s *shell) rebuild() error {
	defer s.run.Startup.SetRebuild(run.RebuildDone)
	defer s.bars.EndHandled()
	first, last := s.bars.BeginHandled()
	if first == run.Never {
		return nil
	}
	before, _, err := s.takeSnapshot()
	if err != nil {
		return err
	}
	before = bytes.Clone(before)
	s.cfg.Commits.Put([]commit.Entry{{Key: rebuildKey, Value: make([]byte, s.failedRebuilds()+1)}})
	undo := s.user.(embedsSaved).checkpoint()
	if err := s.repeatHandled(s.timers.HandledSessions(first, last), undo); err != nil {
		return err
	}
	after, _, err := s.takeSnapshot()
	if err != nil {
		return err
	}
	if !bytes.Equal(before, after) {
		return errRebuildChangedState
	}
	undo(true)
	s.cfg.Commits.Put([]commit.Entry{{Key: rebuildKey}})
	return nil
}

// repeatHandled calls the handlers, and then puts State back. It does so after a panic too, for OnStop.
func (s *shell) repeatHandled(sessions []timers.SessionTimer, undo userstate.Undo) error {
	s.flush()
	defer s.exec.ReplaceEvents(s.exec.TakeEvents()) // those about real orders wait for the real State
	defer s.run.Startup.ReplayAt(s.run.Startup.ReplayTime())
	defer s.run.EnterSource(s.run.EnterSource(run.SourceWarmup))
	defer undo(false)
	s.run.Startup.SetRebuild(run.RebuildRunning)
	s.muteHandles(goroutine.ID())
	defer s.muteHandles(0)
	for {
		var err error
		switch bar := s.bars.NextHandled(); {
		case len(sessions) > 0 && sessions[0].Due < bar:
			err = s.timers.RepeatSession(&sessions[0])
			sessions = sessions[1:]
		case bar != run.Never:
			err = s.bars.DeliverHandled(s.repeatBar, s.repeatBars)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (s *shell) repeatBar(b feeds.Bar) error {
	return s.handleRoot(func(c *Context) error { return s.on.bar.OnBar(c, b) })
}

func (s *shell) repeatBars(step []feeds.Bar) error {
	return s.handleRoot(func(c *Context) error { return s.on.bars.OnBars(c, step) })
}

// muteHandles makes the effects that need no Context ignore a goroutine, or none for the ID 0.
func (s *shell) muteHandles(id uintptr) {
	s.async.MuteInboxes(id)
	if s.cfg.Meters != nil {
		s.cfg.Meters.mute(s.cfg.Name, id)
	}
}
