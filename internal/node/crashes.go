package node

import (
	"fmt"
	"hash/fnv"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

type Zombie struct {
	Epoch uint64 `json:"epoch"`
	Cause string `json:"cause"`
	Since string `json:"since"`
}

// wrecks is what the tree's snapshot does not keep of those that ended: the stack of the last panic, and why and when one was left.
type wrecks struct {
	mu     sync.Mutex
	stacks map[string]string
	left   map[supervision.Incarnation]Zombie
}

func (w *wrecks) panicked(path string, stack []byte) {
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

func (w *wrecks) leave(id supervision.Incarnation, cause supervision.Reason, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left == nil {
		w.left = map[supervision.Incarnation]Zombie{}
	}
	w.left[id] = Zombie{id.Epoch, string(cause), market.StampOf(at).String()}
}

func (w *wrecks) late(id supervision.Incarnation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.left, id)
}

// StackHash returns the hash of the stack of an actor's last panic.
func (n *Node) StackHash(path string) (hash string, ok bool) {
	n.wrecks.mu.Lock()
	defer n.wrecks.mu.Unlock()
	hash, ok = n.wrecks.stacks[path]
	return hash, ok
}

// Zombie returns why and when an incarnation was abandoned.
func (n *Node) Zombie(id supervision.Incarnation) Zombie {
	n.wrecks.mu.Lock()
	defer n.wrecks.mu.Unlock()
	z := n.wrecks.left[id]
	z.Epoch = id.Epoch
	return z
}
