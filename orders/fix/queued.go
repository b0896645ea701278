package fix

import (
	"sync"

	"github.com/failshut/failshut/market"
)

// queued tracks orders and replaces in the send queue. Without it, a cancel could overtake its
// order and be rejected, and the order would then go live.
type queued struct {
	mu  sync.Mutex
	ids map[market.ClOrdID]bool // true if withdrawn
}

func (q *queued) add(id market.ClOrdID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ids == nil {
		q.ids = map[market.ClOrdID]bool{}
	}
	q.ids[id] = false
}

// withdraw prevents a queued request from being sent, and reports whether it was queued.
func (q *queued) withdraw(id market.ClOrdID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	_, waits := q.ids[id]
	if waits {
		q.ids[id] = true
	}
	return waits
}

// remove deletes id and reports whether it had been withdrawn.
func (q *queued) remove(id market.ClOrdID) (withdrawn bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	withdrawn = q.ids[id]
	delete(q.ids, id)
	return withdrawn
}
