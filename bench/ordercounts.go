package bench

import "sync"

// OrderCounts holds the outcomes of the orders that a run of [DeskPath] offered. Each order is
// counted once.
type OrderCounts struct {
	Sent     int            `json:"sent"`     // reached the venue session
	Refusals map[string]int `json:"refusals"` // the others, by the reason that a strategy would get
}

func (c *OrderCounts) refused() (n int) {
	for _, count := range c.Refusals {
		n += count
	}
	return n
}

// refusedPercent returns the share of the offered orders that were refused. c may be nil.
func (c *OrderCounts) refusedPercent() float64 {
	if c == nil || len(c.Refusals) == 0 {
		return 0
	}
	return 100 * float64(c.refused()) / float64(c.Sent+c.refused())
}

// orderTally collects OrderCounts. It is safe for concurrent use.
type orderTally struct {
	mu     sync.Mutex
	counts OrderCounts
}

func (t *orderTally) send() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Sent++
}

func (t *orderTally) refuse(reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Refusals[reason]++
}

func (t *orderTally) total() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts.Sent + t.counts.refused()
}

// take returns the counts and resets them. Call it once before the other methods.
func (t *orderTally) take() OrderCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := t.counts
	t.counts = OrderCounts{Refusals: map[string]int{}}
	return counts
}
