package supervision

import (
	"math"
	"time"
)

// Strategy determines which children are restarted when one fails. The zero value is invalid.
type Strategy uint8

// The restart strategies, as in Erlang/OTP.
const (
	OneForOne       Strategy = iota + 1 // restart only the failed child
	RestForOne                          // restart the failed child and those after it
	OneForAll                           // restart all children
	SimpleOneForOne                     // like OneForOne, but StartChild creates all children from one template
	strategyEnd
)

var strategyNames = [...]string{"", "one_for_one", "rest_for_one", "one_for_all", "simple_one_for_one"}

// String returns the name of s, such as "one_for_one", or "invalid".
func (s Strategy) String() string { return nameOf(strategyNames[:], int(s)) }

func (s Strategy) valid() bool { return s > 0 && s < strategyEnd }
func (s Strategy) group() bool { return s == RestForOne || s == OneForAll }

// Restart determines whether a child is restarted after it exits. The zero value is invalid, so the
// choice must be explicit.
type Restart uint8

// The restart types, as in Erlang/OTP.
const (
	Permanent Restart = iota + 1 // always restarted
	Transient                    // restarted unless it exits cleanly (see Reason.Orderly)
	Temporary                    // never restarted, and removed when it exits
	restartEnd
)

var restartNames = [...]string{"", "permanent", "transient", "temporary"}

// String returns the name of r, such as "permanent", or "invalid".
func (r Restart) String() string { return nameOf(restartNames[:], int(r)) }

func (r Restart) valid() bool { return r > 0 && r < restartEnd }

// restartsAfter reports whether a child of this type is restarted after exiting with reason.
func (r Restart) restartsAfter(reason Reason) bool {
	return r == Permanent || (r == Transient && !reason.Orderly())
}

// AutoShutdown determines whether a supervisor shuts down when its Significant children exit on
// their own and are not restarted.
type AutoShutdown uint8

// The automatic shutdown modes.
const (
	NeverShutdown  AutoShutdown = iota // never shut down automatically (the default)
	AnySignificant                     // shut down when any significant child has exited
	AllSignificant                     // shut down when all significant children have exited
	autoShutdownEnd
)

var autoShutdownNames = [...]string{"never", "any_significant", "all_significant"}

// String returns the name of a, such as "any_significant", or "invalid".
func (a AutoShutdown) String() string { return nameOf(autoShutdownNames[:], int(a)) }

// Class is the role of a supervised child, such as market data feed or strategy. It determines
// which recovery step ([Evidence]) the child must complete before it counts as ready. It also sets
// the child's priority when restarts are rate-limited (see [Budget]). Start treats the zero value
// as Plain.
type Class uint8

// The child classes.
const (
	Plain         Class = iota + 1 // ready when started
	FeedClass                      // ready when Synced: snapshot and gap fill are done
	StrategyClass                  // ready when Rehydrated or Flat
	OrdersClass                    // ready when Reconciled with the venue
	RiskClass                      // ready when CaughtUp: the local snapshot and log are restored
	classEnd
)

var classNames = [...]string{"", "plain", "feed", "strategy", "orders", "risk"}

// String returns the name of c, such as "feed", or "invalid".
func (c Class) String() string { return nameOf(classNames[:], int(c)) }

func (c Class) valid() bool { return c > 0 && c < classEnd }

// Evidence names the recovery step, such as reconciling with the venue, that a supervised child has
// completed when it reports that it is ready.
type Evidence string

// The recovery steps that a child reports to [StartContext.Ready]. Every [Class] except [Plain]
// requires one.
const (
	Synced     Evidence = "synced"
	Rehydrated Evidence = "rehydrated"
	Flat       Evidence = "flat"
	Reconciled Evidence = "reconciled"
	CaughtUp   Evidence = "caught_up"
)

// Accepts reports whether completing the recovery step ev makes a child of class c ready. The
// [Plain] class accepts any value.
func (c Class) Accepts(ev Evidence) bool {
	switch c {
	case Plain:
		return true
	case FeedClass:
		return ev == Synced
	case StrategyClass:
		return ev == Rehydrated || ev == Flat
	case OrdersClass:
		return ev == Reconciled
	case RiskClass:
		return ev == CaughtUp
	case classEnd:
	}
	return false
}

// Special timeout values. Infinity disables a timeout. Brutal, used as Child.Shutdown, skips the
// graceful stop: the child is killed immediately and can cause no further side effects. Brutal is
// invalid for a supervisor, because its children would be left running.
const (
	Infinity time.Duration = math.MaxInt64
	Brutal   time.Duration = -1
)

// Backoff configures exponential restart backoff with full jitter. After the k-th consecutive
// failure or failed start, the delay is uniform in [0, min(Cap, Base·2^(k−1))). The count starts
// over once the child has stayed ready for the duration in the Reset field. The zero value means no
// delay.
type Backoff struct{ Base, Cap, Reset time.Duration }

func (b Backoff) valid() bool {
	return b == Backoff{} || (b.Base > 0 && b.Base <= b.Cap && b.Reset > 0)
}

// delay returns the wait before restart k, counted from 1, given a random draw in [0,1).
func (b Backoff) delay(k int, draw float64) time.Duration {
	bound := b.Base
	for i := 1; i < k && bound < b.Cap; i++ {
		bound *= 2
		if bound <= 0 { // overflow
			bound = b.Cap
		}
	}
	bound = min(bound, b.Cap)
	if d := draw * float64(bound); d < float64(bound) { // Otherwise the conversion could overflow.
		return time.Duration(d)
	}
	return bound
}

// Budget limits the restart rate of a whole tree. The Starts field is the number of restarts
// allowed in any period of length Within. Further restarts are queued, never dropped. RiskClass
// children and those of auxiliary subtrees (see [SubTree]) are exempt, and StrategyClass children
// wait behind all others. The zero value means no limit.
type Budget struct {
	Starts int
	Within time.Duration
}

func (b Budget) valid() bool { return b == Budget{} || (b.Starts > 0 && b.Within > 0) }

// Spec describes a supervisor and its children. DefaultSpec returns one with the OTP defaults.
type Spec struct {
	Name         string        // letters, digits, '_', '-' and '.'; used only for the root
	Strategy     Strategy      // SimpleOneForOne requires exactly one child, a worker template
	Intensity    int           // maximum number of restarts within Period; 0 or more
	Period       time.Duration // must be positive; a restart exactly one Period old still counts
	AutoShutdown AutoShutdown  // not allowed with SimpleOneForOne
	Budget       Budget        // allowed only on the root
	Children     []Child       // in start order; must not be modified after Start

	unread fields // fields that the test script parser could not parse
}

// DefaultSpec returns a OneForOne supervisor that allows one restart in five seconds, as in OTP.
func DefaultSpec(name string, children ...Child) Spec {
	return Spec{Name: name, Strategy: OneForOne, Intensity: 1, Period: 5 * time.Second, Children: children}
}

// Child describes a worker (set Start) or a nested supervisor (set Sub). Name and Restart are
// required.
type Child struct {
	Name         string        // unique among siblings; the last element of the child's path
	Start        StartFunc     // starts a worker; nil for a supervisor
	Restart      Restart       // whether to restart the child after it exits
	Significant  bool          // the child's exit can trigger AutoShutdown; not allowed with Permanent
	Shutdown     time.Duration // stop timeout, or Brutal; default 5 s (Infinity for a supervisor)
	StartTimeout time.Duration // time allowed to become ready; default 10 s (Infinity for a supervisor)
	Class        Class         // readiness requirement; default Plain
	Manual       bool          // a Plain child is not ready until it calls StartContext.Ready
	Backoff      Backoff       // delay before a restart
	Watchdog     time.Duration // time limit for handling one message; 0 means no limit
	// Recorder is the number of recent messages kept for crash reports: a power of two up to
	// 65,536, or actors.NoRecorder. The default is 64, or none for Temporary children, which may be
	// numerous. Passing actors.WithRecorder to Spawn overrides this field.
	Recorder int
	Sub      *Spec // nested supervisor; its Name is ignored
	// Drain lets the child's actor handle its queued messages whenever its supervisor stops it, within
	// the Shutdown timeout; see [actors.Life.StopAfterQueue]. Otherwise they are discarded.
	// DefaultChild sets it. A child does not drain if it has failed, is not yet ready, or is Brutal.
	Drain bool
	// Blameless, if set, is called when the actor of a worker has returned an error. True means that
	// something else has caused the exit, such as the restart of a dependency. The exit then has the
	// reason [RequestedEnd], and Events.Ended gets actors.ReasonShutdown with the error. A ready child
	// that is not Temporary restarts after a short pause, which spends nothing of the intensity, the
	// [Budget] or its Backoff. Blameless must not block or panic.
	Blameless func(err error) bool

	unread fields
}

// DefaultChild returns a worker that is always restarted, is ready as soon as it has started, and
// handles its queued messages before it stops. It has ten seconds to start and five to stop.
func DefaultChild(name string, start StartFunc) Child {
	return Child{
		Name: name, Start: start, Restart: Permanent, Class: Plain,
		StartTimeout: 10 * time.Second, Shutdown: 5 * time.Second, Drain: true,
	}
}

// SubTree returns a Permanent child supervisor with no start or stop timeout of its own.
//
// A supervisor's Class is Plain, with one exception. A Temporary one of StrategyClass holds the
// children of a sibling strategy. Such an auxiliary subtree stops after its siblings, and the
// restarts of its children are exempt from the [Budget].
func SubTree(name string, sub Spec) Child {
	return Child{Name: name, Restart: Permanent, Shutdown: Infinity, StartTimeout: Infinity, Class: Plain, Sub: &sub}
}

// noRecorder equals actors.NoRecorder. recorderMax is the largest valid Child.Recorder.
const (
	noRecorder  = -1
	recorderMax = 1 << 16
)

func validRecorder(n int) bool {
	return n == 0 || n == noRecorder || 0 < n && n <= recorderMax && n&(n-1) == 0
}

// auto reports whether the child is ready as soon as it has started.
func (c *Child) auto() bool { return c.Sub != nil || (c.Class == Plain && !c.Manual) }

// auxiliary reports whether the child is a subtree that serves a strategy; see [SubTree].
func (c *Child) auxiliary() bool {
	return c.Sub != nil && c.Class == StrategyClass && c.Restart == Temporary
}

// fields is a set of field names.
type fields map[string]bool

// nameOf returns names[i], or "invalid" if there is no such name.
func nameOf(names []string, i int) string {
	if i >= 0 && i < len(names) && names[i] != "" {
		return names[i]
	}
	return "invalid"
}

// Validate returns the error that Start would return for an invalid spec, without starting anything.
// The error wraps ErrBadSpec.
func (s Spec) Validate() error {
	if depthOK(&s, 0) {
		s = withDefaults(s)
	}
	if bad := checkTree(&s, Siblings); len(bad) > 0 {
		return specError(bad)
	}
	return nil
}
