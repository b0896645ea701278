package goroutine

import (
	"context"
	"runtime/pprof"
	"sync/atomic"
)

// Labels are the pprof labels that a goroutine has while it runs a strategy's code. The zero
// value leaves the goroutine's labels unchanged.
type Labels struct{ set context.Context }

// LabelsOf returns the labels that ctx carries.
func LabelsOf(ctx context.Context) Labels { return Labels{ctx} }

// Apply labels the current goroutine.
func (l Labels) Apply() {
	if l.set != nil {
		pprof.SetGoroutineLabels(l.set)
	}
}

// Remove removes all labels from the current goroutine.
func (l Labels) Remove() {
	if l.set != nil {
		pprof.SetGoroutineLabels(context.Background())
	}
}

// Mark holds the ID of a goroutine whose calls are muted or relayed, or 0.
type Mark struct{ id atomic.Uintptr }

// Set marks the goroutine with the given ID. 0 removes the mark.
func (m *Mark) Set(id uintptr) { m.id.Store(id) }

// MatchesCaller reports whether the current goroutine is the marked one.
func (m *Mark) MatchesCaller() bool {
	id := m.id.Load()
	return id != 0 && id == ID()
}
