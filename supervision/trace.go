package supervision

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Reason describes why a child exited or failed to start. It is a single word, or "shutdown:"
// followed by a word.
type Reason string

// The reasons that this package reports.
const (
	Normal      Reason = "normal"
	ShutdownEnd Reason = "shutdown"
	Crashed     Reason = "crash"
	Killed      Reason = "killed"
	Intensity   Reason = "intensity"
	StartFailed Reason = "start_failed"
	TimedOut    Reason = "timeout"
	NotReady    Reason = "not_ready"
	HungEnd     Reason = "hung"
	Panicked    Reason = "panic"
)

// Orderly reports whether r is a clean exit: "normal", "shutdown" or "shutdown:WORD". A Transient
// child is not restarted after a clean exit.
func (r Reason) Orderly() bool {
	return r == Normal || r == ShutdownEnd || strings.HasPrefix(string(r), "shutdown:")
}

// Kind is the type of a [Decision] in the supervision trace, such as the start of a child.
type Kind uint8

// The types of entry in the supervision trace.
const (
	LineStart Kind = iota + 1
	LineStarted
	LineReady
	LineRefuse
	LineIgnore
	LineFailed
	LineExit
	LineStop
	LineKill
	LineAbandon
	LineLate
	LineRestart
	LineBackoff
	LineHold
	LineAutoShutdown
	LineEscalate
	LinePhase
	LinePhaseOK
	LinePhaseFailed
	LineUnstopped
	LineHalt
	LineReply
)

var kindNames = [...]string{
	"", "start", "started", "ready", "refuse", "ignore", "failed", "exit", "stop", "kill", "abandon", "late",
	"restart", "backoff", "hold", "auto_shutdown", "escalate", "phase", "phase_ok", "phase_failed", "unstopped", "halt", "reply",
}

// String returns the keyword that starts a supervision trace line of this kind.
func (k Kind) String() string { return nameOf(kindNames[:], int(k)) }

// Incarnation identifies one run of a child. Each restart has the same Path and a higher Epoch.
type Incarnation struct {
	Path  string
	Epoch uint64
}

// Decision is one entry in the log of supervisor activity, such as the start or exit of a child.
type Decision struct {
	Kind   Kind
	Sup    string        // deciding supervisor, for LineRestart, LineAutoShutdown and LineEscalate
	Path   string        // affected child, supervisor or shutdown phase
	Epoch  uint64        // epoch of Path, if applicable
	Reason Reason        // exit reason, cause of abandonment or rejected evidence
	N, M   int           // restart N of M allowed; for LineHalt, N is the exit code
	Delay  time.Duration // set for LineBackoff
	Verb   Verb          // set for LineReply
	Answer Answer        // set for LineReply
	Left   []Incarnation // children still running, for LineUnstopped
}

// Answer is a supervisor's reply to a request such as [Tree.StartChild]. Use Err to convert it to
// an error.
type Answer struct {
	OK      bool
	Ignored bool   // the Start function returned ErrIgnore
	Epoch   uint64 // epoch of the child that was started or was already running
	Word    string // error code, such as "not_found"
	At      string // for start_failed, the relative path of the child at fault; for bad_spec, its name
	Detail  string // for start_failed, the reason; for bad_spec, the invalid field

	cause *failure // for start_failed, if known
}

// String formats the decision as one line of the supervision log, with full child paths.
func (d Decision) String() string { return d.text(func(path string) string { return path }) }

// Short formats the decision as one line of the supervision log, with only the last element of each
// child path.
//
// Deprecated: Use [Decision.String], which keeps the whole path.
func (d Decision) Short() string {
	return d.text(func(path string) string { return path[strings.LastIndexByte(path, '/')+1:] })
}

func (d Decision) text(name func(string) string) string {
	id := func(path string, epoch uint64) string { return name(path) + "#" + strconv.FormatUint(epoch, 10) }
	w := []string{d.Kind.String()}
	switch d.Kind {
	case LineStart, LineStarted, LineReady, LineIgnore, LineStop, LineKill, LineLate:
		w = append(w, id(d.Path, d.Epoch))
	case LineRefuse, LineFailed, LineExit, LineAbandon:
		w = append(w, id(d.Path, d.Epoch), string(d.Reason))
	case LineRestart:
		w = append(w, name(d.Sup), name(d.Path), strconv.Itoa(d.N)+"/"+strconv.Itoa(d.M))
	case LineBackoff:
		w = append(w, name(d.Path), d.Delay.String())
	case LineHold, LinePhase, LinePhaseOK:
		w = append(w, name(d.Path))
	case LinePhaseFailed:
		w = append(w, d.Path, string(d.Reason))
	case LineAutoShutdown:
		w = append(w, name(d.Sup), name(d.Path))
	case LineEscalate:
		w = append(w, name(d.Sup), string(d.Reason))
		if d.Path != "" {
			w = append(w, name(d.Path))
		}
	case LineUnstopped:
		for _, z := range d.Left {
			w = append(w, id(z.Path, z.Epoch))
		}
	case LineHalt:
		w = append(w, strconv.Itoa(d.N))
	case LineReply:
		w = append(w, d.Verb.String(), name(d.Path))
		w = append(w, d.Answer.words(id, d.Path)...)
	}
	return strings.Join(w, " ")
}

func (a Answer) words(id func(string, uint64) string, path string) []string {
	var w []string
	switch {
	case a.OK && a.Ignored:
		return []string{"ok", "ignored"}
	case a.OK && a.Epoch > 0:
		return []string{"ok", id(path, a.Epoch)}
	case a.OK:
		return []string{"ok"}
	case a.Epoch > 0:
		w = []string{"error", a.Word, id(path, a.Epoch)}
	default:
		w = []string{"error", a.Word, a.At, a.Detail}
	}
	return slices.DeleteFunc(w, func(s string) bool { return s == "" })
}
