package binance

// The bookTicker stream reports the best bid and ask with the same update IDs as the depth stream,
// but the two are not ordered relative to each other. Books are therefore compared by ID, not by
// arrival. A depth event with final ID u is checked once a bookTicker above u arrives, against the
// latest bookTicker at or below u.

// topOfBook is the best bid and ask as of an update ID. An empty side is the zero level.
type topOfBook struct {
	id       uint64
	bid, ask level
}

func newTopOfBook(id uint64, bid, ask level) topOfBook {
	if bid.qty == 0 {
		bid = level{}
	}
	if ask.qty == 0 {
		ask = level{}
	}
	return topOfBook{id, bid, ask}
}

// verdict is the result of comparing a book with bookTicker after one depth event.
type verdict uint8

const (
	agrees verdict = iota + 1
	differs
	skipped // there is no bookTicker to compare with
)

// oracle cross-checks a book against the bookTicker stream. Each slice holds at most limit entries.
type oracle struct {
	tickers []topOfBook // sorted by ID
	pending []topOfBook // depth events not yet checked, sorted by ID
	limit   int
}

// addTicker inserts a bookTicker in ID order.
func (o *oracle) addTicker(t topOfBook) {
	if len(o.tickers) >= o.limit {
		o.tickers = append(o.tickers[:0], o.tickers[len(o.tickers)/2:]...)
	}
	i := len(o.tickers)
	o.tickers = append(o.tickers, t)
	for i > 0 && o.tickers[i-1].id > t.id {
		o.tickers[i] = o.tickers[i-1]
		i--
	}
	o.tickers[i] = t
}

// expect queues the top of the book after a depth event. If the queue is full, it drops the older
// half and returns the number dropped.
func (o *oracle) expect(t topOfBook) (gone int) {
	if len(o.pending) >= o.limit {
		gone = (len(o.pending) + 1) / 2
		o.pending = append(o.pending[:0], o.pending[gone:]...)
	}
	o.pending = append(o.pending, t)
	return gone
}

// next checks the oldest pending depth event. It returns false if none can be checked yet.
func (o *oracle) next() (verdict, bool) {
	n := len(o.tickers)
	if len(o.pending) == 0 || n == 0 || o.tickers[n-1].id <= o.pending[0].id {
		return 0, false
	}
	p := o.pending[0]
	o.pending = append(o.pending[:0], o.pending[1:]...)
	at := n - 1
	for at >= 0 && o.tickers[at].id > p.id {
		at--
	}
	if at < 0 {
		return skipped, true
	}
	if at > 0 { // older tickers are no longer needed
		o.tickers = append(o.tickers[:0], o.tickers[at:]...)
	}
	if o.tickers[0].bid == p.bid && o.tickers[0].ask == p.ask {
		return agrees, true
	}
	return differs, true
}

// forget drops the pending checks of an invalidated book and returns their number.
func (o *oracle) forget() int {
	n := len(o.pending)
	o.pending = o.pending[:0]
	return n
}
