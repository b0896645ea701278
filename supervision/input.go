package supervision

import "time"

// At holds the nondeterministic arguments of [State.Decide]: the current time and a random number,
// uniform in [0,1).
type At struct {
	Now  time.Time
	Draw float64
}

// Input is an event for State.Decide. Only this package implements it. In inputs about a child,
// Path is relative to the root and Epoch identifies one run of that child. An input about an
// earlier run is ignored.
type Input interface{ input() }

type (
	// Boot is the input that makes a supervisor start its configured children for the first time.
	Boot struct{}
	// Begun reports that a child supervisor has begun to start its own children.
	Begun struct {
		Path  string
		Epoch uint64
	}
	// Started is the input that tells a supervisor that a child has started. For a worker, its
	// Start function returned nil; for a nested supervisor, all its children are ready.
	Started struct {
		Path  string
		Epoch uint64
	}
	// Ready reports that a child called StartContext.Ready.
	Ready struct {
		Path     string
		Epoch    uint64
		Evidence Evidence
	}
	// Ignored reports that a child's Start function returned ErrIgnore.
	Ignored struct {
		Path  string
		Epoch uint64
	}
	// Failed reports that a child failed to start. If a descendant caused the failure, Deepest is
	// its path and Why is its reason.
	Failed struct {
		Path    string
		Epoch   uint64
		Reason  Reason
		Deepest string
		Why     Reason
	}
	// Exited reports that a child has exited completely.
	Exited struct {
		Path   string
		Epoch  uint64
		Reason Reason
	}
	// Ending is the input that tells a supervisor that one of a child's goroutines (its actor or a
	// worker function) has exited while others are still running. The supervisor stops the others,
	// and an [Exited] input follows.
	Ending struct {
		Path   string
		Epoch  uint64
		Reason Reason
	}
	// Hung reports that a child exceeded its Watchdog timeout or did not exit when killed.
	Hung struct {
		Path  string
		Epoch uint64
	}
	// Fired reports that a timer has expired.
	Fired struct{ Timer Timer }
	// Granted is the input that tells a supervisor that the tree-wide restart rate limit ([Budget])
	// now allows a child to restart.
	Granted struct{ Path string }
	// Call is the input that asks a supervisor to add, stop, restart or delete a child. The
	// supervisor replies with a [DoReply] action that carries the same Tag.
	Call struct {
		Verb  Verb
		Name  string
		Child Child // used only by StartChild
		Tag   uint64

		order uint64 // sequence number, in order of arrival
	}
	// Stop makes the supervisor stop its children in reverse order and exit.
	Stop struct{}
	// Crash is the input that reports a failure of the supervisor itself. The supervisor stops its
	// children and exits with the reason [Crashed].
	Crash struct{}
	// Freeze is the input that stops a supervisor from restarting its children, because the tree is
	// shutting down. Child exits are still recorded.
	Freeze struct{}
)

func (Boot) input()    {}
func (Begun) input()   {}
func (Started) input() {}
func (Ready) input()   {}
func (Ignored) input() {}
func (Failed) input()  {}
func (Exited) input()  {}
func (Ending) input()  {}
func (Hung) input()    {}
func (Fired) input()   {}
func (Granted) input() {}
func (Call) input()    {}
func (Stop) input()    {}
func (Crash) input()   {}
func (Freeze) input()  {}

// Verb is the operation that a Call requests. The zero value is invalid.
type Verb uint8

// The operations on a supervisor's children. The unexported ones apply to the whole tree.
const (
	StartChild Verb = iota + 1
	TerminateChild
	RestartChild
	DeleteChild
	startTree
	stopTree
)

var verbNames = [...]string{"", "start_child", "terminate_child", "restart_child", "delete_child", "start", "stop"}

// String returns the name of v, such as "start_child", or "invalid".
func (v Verb) String() string { return nameOf(verbNames[:], int(v)) }

// TimerKind identifies the purpose of a timer.
type TimerKind uint8

// The timers of a supervisor, and those of a tree.
const (
	startTimer  TimerKind = iota + 1 // StartTimeout of a child
	stopTimer                        // Shutdown timeout of a child, or of all SimpleOneForOne instances
	waitTimer                        // restart backoff
	rootTimer                        // the root's own StartTimeout or Shutdown
	budgetTimer                      // frees a restart budget slot
	phaseTimer                       // timeout of a shutdown phase
)

// Timer identifies a timer that a supervisor requested with a [DoArm] action. Values are never
// reused.
type Timer struct {
	Sup   string // path of the supervisor that armed it
	Epoch uint64 // epoch of that supervisor
	Path  string // path of the child, or of the supervisor if the timer covers all children
	Kind  TimerKind
	N     uint64
}

// Do is the kind of an Action. The zero value is invalid.
type Do uint8

// The kinds of Action. The comments refer to the Action's fields.
const (
	DoStart   Do = iota + 1 // start Child with the given Path and Epoch
	DoOpen                  // Start has returned: begin delivering messages
	DoReady                 // the child is ready: allow external side effects
	DoStop                  // ask the child to stop
	DoKill                  // fence the child immediately, then report Exited (Killed) or Hung
	DoAbandon               // fence the child and stop waiting for it, because of Reason
	DoArm                   // start Timer, to fire after Delay
	DoDisarm                // cancel Timer
	DoReply                 // send Answer to the caller identified by Tag
	DoEmit                  // add Line to the trace
	DoClaim                 // request a restart budget slot for Path
	DoUnclaim               // withdraw the DoClaim request for Path
	DoUp                    // the supervisor has finished starting
	DoDone                  // the supervisor has exited with Reason
	DoTrip                  // the root is exiting with Reason: run the shutdown phases, then send it Stop
	doPhase                 // run the shutdown phase named Path
	doHalt                  // the tree has exited with code Line.N
)

// Action is a side effect requested by State.Decide. The caller must perform actions in order.
type Action struct {
	Do     Do
	Path   string
	Epoch  uint64
	Child  *Child
	Timer  Timer
	Delay  time.Duration
	Reason Reason
	Line   Decision
	Tag    uint64
	Answer Answer
	failed Failed // set with DoDone if the supervisor failed during startup
}
