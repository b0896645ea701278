// Package protoactor connects Failshut actors with those of protoactor-go:
//
//   - [Register] gives a Failshut actor a PID.
//   - [Child] runs a protoactor actor under a Failshut supervisor.
//   - [Mailbox] gives any protoactor actor a bounded mailbox.
//
// Sending to a PID returns no error. A message that is refused or dropped is therefore published as
// an [actor.DeadLetterEvent], which also fails its request with [actor.ErrDeadLetter].
package protoactor

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
)

// process is the entry in protoactor's registry for one run of an actor.
type process struct {
	system *actor.ActorSystem
	pid    *actor.PID
	post   func(to *actor.PID, message any)
	stop   func()
	fence  actors.Fence // if set, a successor may take the ID once it reports ErrFenced

	ended    atomic.Bool
	mu       sync.Mutex
	watchers []*actor.PID
}

// register adds p to the registry under id.
func (p *process) register(id string) error {
	registry := p.system.ProcessRegistry
	found, _ := registry.GetLocal(id)
	if old, ok := found.(*process); ok && old.abandoned() {
		old.end()
	}
	p.pid = p.system.NewLocalPID(id)
	if _, added := registry.Add(p, id); !added {
		return fmt.Errorf("protoactor: register %s: %w", id, actor.ErrNameExists)
	}
	return nil
}

func (p *process) abandoned() bool {
	return p.fence != actors.Fence{} && errors.Is(p.fence.Check(), actors.ErrFenced)
}

// end frees the ID and notifies the watchers. It is idempotent.
func (p *process) end() {
	p.mu.Lock()
	if p.ended.Load() {
		p.mu.Unlock()
		return
	}
	p.system.ProcessRegistry.Remove(p.pid)
	p.ended.Store(true)
	watchers := p.watchers
	p.watchers = nil
	p.mu.Unlock()
	for _, w := range watchers {
		sendSystem(p.system, w, &actor.Terminated{Who: p.pid})
	}
}

// successor returns the process that has the ID now, or the dead-letter process. A PID caches the
// process that it first resolved to, so an ended process must forward.
func (p *process) successor() actor.Process {
	next, _ := p.system.ProcessRegistry.GetLocal(p.pid.GetId())
	return next
}

// SendUserMessage implements actor.Process.
func (p *process) SendUserMessage(to *actor.PID, message any) {
	if p.ended.Load() {
		p.successor().SendUserMessage(to, message)
		return
	}
	p.post(to, message)
}

// SendSystemMessage implements actor.Process.
func (p *process) SendSystemMessage(to *actor.PID, message any) {
	p.mu.Lock()
	if p.ended.Load() {
		p.mu.Unlock()
		p.successor().SendSystemMessage(to, message)
		return
	}
	switch m := message.(type) {
	case *actor.Watch:
		if !slices.ContainsFunc(p.watchers, m.GetWatcher().Equal) {
			p.watchers = append(p.watchers, m.GetWatcher())
		}
		p.mu.Unlock()
	case *actor.Unwatch:
		p.watchers = slices.DeleteFunc(p.watchers, m.GetWatcher().Equal)
		p.mu.Unlock()
	case *actor.Stop:
		p.mu.Unlock()
		p.stop()
	default:
		p.mu.Unlock()
		p.system.DeadLetter.SendSystemMessage(to, message)
	}
}

// Stop implements actor.Process.
func (p *process) Stop(to *actor.PID) { p.SendSystemMessage(to, &actor.Stop{}) }

func sendSystem(system *actor.ActorSystem, to *actor.PID, message any) {
	process, _ := system.ProcessRegistry.Get(to)
	process.SendSystemMessage(to, message)
}

// deadLetter publishes a message that will not be handled, which fails its request.
func deadLetter(system *actor.ActorSystem, to *actor.PID, message any) {
	// A subscriber that forwards dead letters to a full mailbox would otherwise recurse for ever.
	if _, nested := actor.UnwrapEnvelopeMessage(message).(*actor.DeadLetterEvent); !nested {
		system.DeadLetter.SendUserMessage(to, message)
	}
}
