// Package library adapts an actor library that can spawn an actor and send to it to [load.Driver].
package library

import (
	"context"
	"runtime"
	"sync"

	"github.com/failshut/failshut/bench/load"
)

// PairCapacity is the capacity of the mailboxes of a pair, which hold one message at most. It is
// small, because a library that cycles through a large ring would pay for cache misses.
const PairCapacity = 16

// Engine is a running actor library.
type Engine interface {
	// Spawn starts an actor. send returns false if the library reports that it refused the message.
	Spawn(handle func(load.Message)) (send func(load.Message) bool, err error)
	Stop()
}

// Library adapts an actor library to load.Driver.
type Library struct {
	Called string
	Of     string // version
	Has    load.Traits
	Start  func(ctx context.Context, capacity int) (Engine, error)
}

// Name implements load.Driver.
func (l Library) Name() string { return l.Called }

// Version implements load.Driver.
func (l Library) Version() string { return l.Of }

// Traits implements load.Driver.
func (l Library) Traits() load.Traits { return l.Has }

type receiver struct {
	engine Engine
	send   func(load.Message) bool
}

// Open starts one actor.
func (l Library) Open(ctx context.Context, s load.Setup) (load.Receiver, error) {
	e, err := l.Start(ctx, s.Capacity)
	if err != nil {
		return nil, err
	}
	send, err := e.Spawn(s.Handle)
	if err != nil {
		e.Stop()
		return nil, err
	}
	return &receiver{e, send}, nil
}

func (r *receiver) Senders(n int, f func(int, load.Sender)) error {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i, r) })
	}
	all.Wait()
	return nil
}

// Dropped returns 0, because none of the libraries reports drops.
func (r *receiver) Dropped() uint64 { return 0 }

func (r *receiver) Close() error {
	r.engine.Stop()
	return nil
}

func (r *receiver) Offer(m load.Message) bool { return r.send(m) }

// Send retries until the message is accepted.
func (r *receiver) Send(m load.Message) error {
	for !r.send(m) {
		runtime.Gosched()
	}
	return nil
}

type pair struct {
	engine Engine
	first  func(load.Message) bool
}

// Pair starts two actors that pass a message back and forth.
func (l Library) Pair(ctx context.Context, turn func(load.Message) bool) (load.Pair, error) {
	e, err := l.Start(ctx, PairCapacity)
	if err != nil {
		return nil, err
	}
	p := &pair{engine: e}
	var second func(load.Message) bool
	play := func(to *func(load.Message) bool) func(load.Message) {
		return func(m load.Message) {
			if turn(m) {
				m.Seq++
				(*to)(m)
			}
		}
	}
	if p.first, err = e.Spawn(play(&second)); err == nil {
		second, err = e.Spawn(play(&p.first))
	}
	if err != nil {
		e.Stop()
		return nil, err
	}
	return p, nil
}

func (p *pair) Kick(m load.Message) error {
	p.first(m)
	return nil
}

func (p *pair) Close() error {
	p.engine.Stop()
	return nil
}
