package risk

import "github.com/failshut/failshut/market"

// duplicateKey holds the fields that must match for two orders to be duplicates.
type duplicateKey struct {
	leaf  int32
	side  market.Side
	qty   market.Qty
	price market.Price
}

// duplicateKeyOf compares orders without a limit price by their stop price.
func duplicateKeyOf(l *leaf, in *Intent) duplicateKey {
	price := in.Price
	if price == 0 {
		price = in.StopPrice
	}
	return duplicateKey{l.at, in.Side, in.Qty, price}
}

// duplicateDetector counts identical orders in a sliding window, in constant time on average. It is
// a ring buffer of the orders in the window. Hash chains, which run from newest to oldest, link
// only the newest order of each key, and that order holds the key's count.
//
// It allocates only to double the ring, when the window holds more orders than ever before.
type duplicateDetector struct {
	ring   []recentOrder
	heads  []uint64 // sequence number of the newest entry in each chain; below first if empty
	most   int      // largest size of the ring
	latest int64    // the highest time of any entry
	first  uint64   // sequence number of the oldest entry
	next   uint64   // next sequence number, starting at 1
}

type recentOrder struct {
	duplicateKey
	before uint64 // sequence number of the next entry in the chain
	at     int64
	count  int64 // of the entries with this key; 0 if one of them is newer
}

// The ring grows to duplicateGrowth times its first size, and to at most maxRecentOrders.
const (
	duplicateGrowth = 32
	maxRecentOrders = 1 << 20
)

func newDuplicateDetector(n int) duplicateDetector {
	size := 1
	for size < n {
		size *= 2
	}
	return duplicateDetector{
		ring: make([]recentOrder, size), heads: make([]uint64, size), most: min(duplicateGrowth*size, maxRecentOrders), first: 1, next: 1,
	}
}

func (t *duplicateDetector) place(n uint64) *recentOrder { return &t.ring[n&uint64(len(t.ring)-1)] }

func (t *duplicateDetector) head(w duplicateKey) *uint64 {
	const k = 0x9E3779B97F4A7C15
	h := (uint64(w.price)*k ^ uint64(w.qty)) * k
	h = (h ^ h>>32 ^ uint64(w.leaf)<<1 ^ uint64(w.side)) * k
	return &t.heads[h>>32&uint64(len(t.heads)-1)]
}

// newest returns the newest entry with key w and the link that leads to it, or nil.
func (t *duplicateDetector) newest(w duplicateKey) (e *recentOrder, link *uint64) {
	if t.first == t.next {
		return nil, nil // saves a cache miss when orders are infrequent
	}
	for link = t.head(w); *link >= t.first; link = &e.before {
		if e = t.place(*link); e.duplicateKey == w {
			return e, link
		}
	}
	return nil, nil
}

// expire removes the orders before the given time.
func (t *duplicateDetector) expire(since int64) {
	if t.latest < since {
		t.first = t.next
	}
	for ; t.first < t.next && t.place(t.first).at < since; t.first++ {
		if oldest := t.place(t.first); oldest.count == 0 {
			e, _ := t.newest(oldest.duplicateKey)
			e.count--
		}
	}
}

// count returns the number of matching orders since the given time, stopping at most.
func (t *duplicateDetector) count(w duplicateKey, since int64, most int64) int64 {
	t.expire(since)
	if e, _ := t.newest(w); e != nil {
		return min(e.count, most)
	}
	return 0
}

// full reports whether adding an order would overwrite one that is still in the window.
func (t *duplicateDetector) full(since int64) bool {
	t.expire(since)
	return t.next-t.first == uint64(t.most)
}

// add records an order. The detector must not be full.
func (t *duplicateDetector) add(w duplicateKey, now int64) {
	if t.next-t.first == uint64(len(t.ring)) {
		t.grow()
	}
	count := int64(1)
	if e, link := t.newest(w); e != nil {
		count += e.count
		*link, e.count = e.before, 0
	}
	head := t.head(w)
	*t.place(t.next) = recentOrder{w, *head, now, count}
	*head = t.next
	t.next++
	t.latest = max(t.latest, now)
}

// grow doubles the ring and the number of chains.
func (t *duplicateDetector) grow() {
	old := *t
	t.ring, t.heads = make([]recentOrder, 2*len(old.ring)), make([]uint64, 2*len(old.ring))
	for n := t.first; n < t.next; n++ {
		e := t.place(n)
		if *e = *old.place(n); e.count > 0 {
			head := t.head(e.duplicateKey)
			e.before, *head = *head, n
		}
	}
}

// checkDuplicate refuses an order that exceeds max_duplicates, which usually indicates a runaway
// loop. It also refuses while the detector is full.
func (g *Gate) checkDuplicate(r *rule, l *leaf, w duplicateKey, now int64) error {
	since := now - int64(g.engine.cfg.Controls.DuplicateWindow)
	if n := g.activity.duplicates.count(w, since, r.same); n+1 > r.same {
		return Refusal{Code: CodeDuplicateOrder, Scope: l.scope(leafScope), Value: text(n + 1), Limit: text(r.same)}
	}
	if g.activity.duplicates.full(since) {
		size := int64(g.activity.duplicates.most)
		return Refusal{Code: CodeDuplicateOrder, Scope: l.scope(accountScope), Value: text(size + 1), Limit: text(size)}
	}
	return nil
}
