package node

import (
	"fmt"
	"hash/fnv"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// Zombie describes an actor incarnation that did not stop and was abandoned.
type Zombie struct {
	Epoch uint64 `json:"epoch"`
	Cause string `json:"cause"`
	Since string `json:"since"`
}

// crashRecords holds details that the tree snapshot omits: the stack hash of each actor's last
// panic, and why and when incarnations were abandoned.
type crashRecords struct {
	mu     sync.Mutex
	stacks map[string]string
	left   map[supervision.Incarnation]Zombie
}

func (w *crashRecords) panicked(path string, stack []byte) {
	if len(stack) == 0 {
		return
	}
	h := fnv.New64a()
	_, _ = h.Write(stack)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stacks == nil {
		w.stacks = map[string]string{}
	}
	w.stacks[path] = fmt.Sprintf("%016x", h.Sum64())
}

func (w *crashRecords) abandoned(id supervision.Incarnation, cause supervision.Reason, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left == nil {
		w.left = map[supervision.Incarnation]Zombie{}
	}
	w.left[id] = Zombie{id.Epoch, string(cause), market.StampOf(at).String()}
}

func (w *crashRecords) late(id supervision.Incarnation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.left, id)
}

// StackHash returns the hash of the stack of an actor's last panic.
func (n *Node) StackHash(path string) (hash string, ok bool) {
	n.crashes.mu.Lock()
	defer n.crashes.mu.Unlock()
	hash, ok = n.crashes.stacks[path]
	return hash, ok
}

// Zombie returns why and when an incarnation was abandoned.
func (n *Node) Zombie(id supervision.Incarnation) Zombie {
	n.crashes.mu.Lock()
	defer n.crashes.mu.Unlock()
	z := n.crashes.left[id]
	z.Epoch = id.Epoch
	return z
}
