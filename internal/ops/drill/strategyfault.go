package drill

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/strategy"
)

// strategyFault is a command to a node process. It replaces the previous one; the zero value
// removes it.
type strategyFault struct {
	ID    string
	Delay time.Duration // added to every message
	Panic bool          // once in each strategy

	// Children is injectKillChildren or injectHangChildren, to apply once to each strategy's
	// children.
	Children string

	Disk string // the ID of a fault that stalls the journal's disk instead

	Overload string // the ID of a fault that slows the probe instead

	Exit bool // makes the exit probe close its position, and leaves the previous command in force

	Log *string // the ID of a fault that blocks the log, or "" to end it; also leaves that command in force

	received time.Time // by the node
	affected sync.Map  // names of the strategies that the fault has reached
}

// firedMessage is what a node logs when a fault first reaches a strategy. The runner counts it.
func firedMessage(id string) string { return "drill fault " + id + " fired" }

// strategyFaults injects faults into the user's strategies in a node process.
type strategyFaults struct {
	log        *slog.Logger // for firedMessage; bypasses the queue, which could drop it
	current    atomic.Pointer[strategyFault]
	exitDue    atomic.Bool
	logBlocked atomic.Bool
}

// follow applies commands until the input ends.
func (s *strategyFaults) follow(commands *json.Decoder, nodeLog *slog.Logger) error {
	for {
		f := new(strategyFault)
		switch err := commands.Decode(f); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case f.Exit:
			s.exitDue.Store(true)
		case f.Log != nil:
			s.blockLog(*f.Log, nodeLog)
		default:
			f.received = time.Now()
			s.current.Store(f)
		}
	}
}

func (s *strategyFaults) wrap(name string, a actors.Actor[strategy.Message]) actors.Actor[strategy.Message] {
	own := strings.HasPrefix(name, canaryName) || strings.HasPrefix(name, probeName)
	if own || strings.HasPrefix(name, portfolio.Prefix) && !portfolio.UsesStops(name) {
		return a
	}
	return faultyStrategy{strategyActor: a.(strategyActor), name: name, faults: s}
}

// strategyActor is what strategy.NewShell returns.
type strategyActor interface {
	actors.Actor[strategy.Message]
	actors.Starter[strategy.Message]
	actors.Stopper[strategy.Message]
}

type faultyStrategy struct {
	strategyActor
	name   string
	faults *strategyFaults
}

// Receive applies the current fault before the strategy handles m. Only a panic reaches the
// portfolio's strategies, and that does not count as a firing.
func (s faultyStrategy) Receive(c *actors.Context[strategy.Message], m strategy.Message) error {
	users := !portfolio.UsesStops(s.name)
	if f := s.faults.current.Load(); f != nil && f.Children != "" {
		s.endChildren(c, f)
	} else if f != nil && f.ID != "" && (users || f.Panic) {
		if _, again := f.affected.LoadOrStore(s.name, true); !again {
			if users {
				s.faults.log.Warn(firedMessage(f.ID), "event", "drill", "strategy", s.name)
			}
			if f.Panic {
				panic("injected by a drill")
			}
		}
		// Like a busy handler, the delay ignores a request to stop.
		_ = harness.Pause(context.Background(), f.Delay)
	}
	return s.strategyActor.Receive(c, m)
}

// endChildren kills the strategy's children, or abandons them as their watchdog would after a hang.
// The fault fires only if the strategy has a child. If all are down, later messages retry for faultWait.
func (s faultyStrategy) endChildren(c *actors.Context[strategy.Message], f *strategyFault) {
	if _, again := f.affected.Load(s.name); again {
		return
	}
	sys := c.System()
	end, prefix := sys.Kill, path.Dir(string(c.Name()))+"/"+children.Supervisor+"/"
	if f.Children == injectHangChildren {
		end = sys.Hang
	}
	var found, ended int
	for _, b := range sys.Boxes() {
		if !strings.HasPrefix(string(b.Name), prefix) {
			continue
		}
		found++
		if end(b.Name, b.Epoch) == nil {
			ended++
			s.faults.log.Warn(firedMessage(f.ID), "event", "drill", "strategy", s.name, "child", path.Base(string(b.Name)))
		}
	}
	if found == 0 || ended > 0 || time.Since(f.received) >= faultWait {
		f.affected.Store(s.name, true)
	}
}
