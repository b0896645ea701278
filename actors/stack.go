package actors

import (
	"runtime"
	"slices"
	"sync"
)

// stackMax bounds the stack in an Exit, in bytes.
const stackMax = 64 << 10

// stacks pools full-size buffers. debug.Stack starts small and walks the stack again at each
// doubling, which would dominate the cost of a panic.
var stacks = sync.Pool{New: func() any { return new([stackMax]byte) }}

// stack returns the calling goroutine's stack trace, truncated to stackMax.
func stack() []byte {
	buf := stacks.Get().(*[stackMax]byte)
	defer stacks.Put(buf)
	return slices.Clone(buf[:runtime.Stack(buf[:], false)])
}
