// Package children declares what a node or test provides for a strategy's child actors.
package children

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

// Supervisor is the name of the children's supervisor, which is a sibling of the strategy's actor.
const Supervisor = "children"

// Around runs in place of a child's handling of one message, which is handle. Tests use it to
// inject faults.
type Around = func(sys *actors.System, child actors.Name, handle func() error) error

// Host serves one run of a strategy.
type Host struct {
	// Parent is the run to which the children belong.
	Parent *supervision.StartContext
	// Span, if not nil, begins a span below parent, or may begin a trace if parent is not sampled.
	// The caller calls end once.
	Span func(parent actors.Trace, name, child string) (_ actors.Trace, end func(error))
	// Around may be nil.
	Around Around
}
