package orders

import "sync/atomic"

// cancelBarrier keeps the orders of a commit from overtaking a cancel that was sent before them. Cancels
// come first in the mailbox, but the order manager takes commits from a queue beside it, during any
// message. A stop or an exit would then be refused because of the order that it is meant to replace.
//
// Only the order manager's actor may call its methods.
type cancelBarrier struct {
	sent    *atomic.Uint64 // cancels that the mailbox has accepted
	seen    uint64         // sent, at the end of the last message
	handled uint64         // that many have certainly been handled
	retry   func(strategy string)
}

// nextMessage takes a message without priority. The mailbox had no cancel when it gave that out.
func (b *cancelBarrier) nextMessage() { b.handled = b.seen }

func (b *cancelBarrier) endMessage() { b.seen = b.sent.Load() }

// postpones reports whether a cancel may be waiting. If so, it queues a Flush behind it. A nil barrier
// postpones nothing.
func (b *cancelBarrier) postpones(strategy string) bool {
	if b == nil || b.sent.Load() == b.handled {
		return false
	}
	b.retry(strategy)
	return true
}
