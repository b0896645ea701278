// Package itchtest generates random but consistent ITCH 5.0 messages for tests, along with the
// books that they should produce. The same seed gives the same bytes. For a simulated exchange, see
// venues/sim.
package itchtest

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/market"
)

// Start is the time of the first message of a Flow.
var Start = market.StampOf(time.Date(2026, 1, 5, 9, 30, 0, 0, time.UTC))

const cent = market.Price(10_000_000)

// Day returns a full trading day of ITCH messages from f: the opening messages, n random ones, and
// the End of Messages event.
func Day(f *Flow, n int) ([][]byte, error) {
	msgs := f.Open()
	for range n {
		m, _, err := f.Step()
		if err != nil {
			return nil, err
		}
		msgs = append(msgs, m)
	}
	return append(msgs, itch.AppendSystem(nil, itch.Head{Time: f.now}, itch.EndOfMessages)), nil
}

// File encodes msgs as a BinaryFILE. Pass an empty last message to mark the end of the session.
func File(msgs ...[]byte) []byte {
	var b []byte
	for _, m := range msgs {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(m))), m...)
	}
	return b
}

// resting is one order of the model.
type resting struct {
	ref    uint64
	symbol int
	side   market.Side
	price  market.Price
	qty    market.Qty
}

// model is a simple reference book that stores every order and sums the levels on demand.
type model map[uint64]resting

func (m model) levels(symbol int) (bids, asks []feeds.Level) {
	sums := map[market.Side]map[market.Price]market.Qty{market.Buy: {}, market.Sell: {}}
	for _, o := range m {
		if o.symbol == symbol {
			sums[o.side][o.price] += o.qty
		}
	}
	for _, p := range slices.Sorted(maps.Keys(sums[market.Sell])) {
		asks = append(asks, feeds.Level{Price: p, Qty: sums[market.Sell][p]})
	}
	for _, p := range slices.Sorted(maps.Keys(sums[market.Buy])) {
		bids = append(bids, feeds.Level{Price: p, Qty: sums[market.Buy][p]})
	}
	slices.Reverse(bids)
	return bids, asks
}

// Flow generates a deterministic stream of consistent order and trade messages.
type Flow struct {
	Symbols []market.Symbol // the locate code is the index plus 1
	Apart   bool            // never lock or cross the book
	Keep    bool            // track all orders, as Levels and Orders require
	Every   time.Duration   // time between messages

	rnd       *rand.Rand
	now       market.Timestamp
	maxOrders int
	live      []resting
	next      uint64
	match     uint64
	orders    model
}

// NewFlow returns a Flow with the given number of symbols and at most about maxOrders live orders.
func NewFlow(seed uint64, symbols, maxOrders int) *Flow {
	f := &Flow{rnd: rand.New(rand.NewPCG(seed, 50)), now: Start, maxOrders: maxOrders, next: 1, orders: model{}}
	for i := range symbols {
		f.Symbols = append(f.Symbols, market.Symbol(fmt.Sprintf("S%d", i+1)))
	}
	return f
}

// Orders returns the number of resting orders. It requires the [Flow.Keep] field to be set.
func (f *Flow) Orders() int { return len(f.orders) }

// Levels sums up the orders of a symbol by price, best first. It requires the [Flow.Keep] field to
// be set.
func (f *Flow) Levels(symbol int) (bids, asks []feeds.Level) { return f.orders.levels(symbol) }

func (f *Flow) head(symbol int) itch.Head { return itch.Head{Locate: uint16(symbol + 1), Time: f.now} }

// Open returns the first ITCH messages of the day: the start-of-day event and the stock directory.
func (f *Flow) Open() [][]byte {
	msgs := [][]byte{itch.AppendSystem(nil, itch.Head{Time: f.now}, itch.StartOfMessages)}
	for i, s := range f.Symbols {
		b, _ := itch.AppendDirectory(nil, f.head(i), s, 100)
		msgs = append(msgs, b)
	}
	return msgs
}

// Step returns the next message and the index of its symbol. An error indicates a bug in this
// package.
func (f *Flow) Step() (msg []byte, symbol int, err error) {
	f.now += market.Timestamp(f.Every)
	switch r := f.rnd.IntN(100); {
	case len(f.live) == 0 || r < 45 && len(f.live) < f.maxOrders:
		return f.add()
	case r < 60:
		return f.execute()
	case r < 70:
		return f.cancel()
	case r < 80:
		return f.replace()
	case r < 83:
		o := f.randomOrder(f.rnd.IntN(len(f.Symbols)))
		msg, err = itch.AppendTrade(nil, f.head(o.symbol), f.wire(o), f.match)
		return msg, o.symbol, err
	default:
		i := f.pick()
		o := f.live[i]
		f.drop(i)
		return itch.AppendDelete(nil, f.head(o.symbol), o.ref), o.symbol, nil
	}
}

func (f *Flow) wire(o resting) itch.Order {
	return itch.Order{Ref: o.ref, Side: o.side, Qty: o.qty, Price: o.price, Symbol: f.Symbols[o.symbol]}
}

// randomOrder returns a new order. Most are near the mid price; a few are far away or cross it.
func (f *Flow) randomOrder(symbol int) resting {
	o := resting{ref: f.next, symbol: symbol, side: market.Buy, qty: market.Qty(1+f.rnd.IntN(500)) * market.Unit}
	f.next += 1 + f.rnd.Uint64N(3)
	if f.rnd.IntN(2) == 0 {
		o.side = market.Sell
	}
	away := market.Price(f.rnd.IntN(20)) - 1
	if f.rnd.IntN(10) == 0 {
		away = market.Price(f.rnd.IntN(5000))
	}
	if f.Apart {
		away += 2
	}
	o.price = 10_000*cent - market.Price(o.side.Sign())*away*cent
	return o
}

func (f *Flow) add() ([]byte, int, error) {
	o := f.randomOrder(f.rnd.IntN(len(f.Symbols)))
	f.put(o)
	msg, err := itch.AppendAdd(nil, f.head(o.symbol), f.wire(o))
	if f.rnd.IntN(10) == 0 {
		msg = append(msg, "NSDQ"...)
		msg[0] = 'F'
	}
	return msg, o.symbol, err
}

func (f *Flow) put(o resting) {
	f.live = append(f.live, o)
	if f.Keep {
		f.orders[o.ref] = o
	}
}

// pick returns the index of a random order, favouring recent ones as real markets do.
func (f *Flow) pick() int {
	n := len(f.live)
	if f.rnd.IntN(3) > 0 {
		return n - 1 - f.rnd.IntN(min(n, 64))
	}
	return f.rnd.IntN(n)
}

func (f *Flow) drop(i int) {
	delete(f.orders, f.live[i].ref)
	f.live[i] = f.live[len(f.live)-1]
	f.live = f.live[:len(f.live)-1]
}

// take removes some or all shares of order i.
func (f *Flow) take(i int, all bool) (resting, market.Qty) {
	o := f.live[i]
	n := int(o.qty / market.Unit)
	q := market.Qty(1+f.rnd.IntN(n)) * market.Unit
	if all && f.rnd.IntN(2) == 0 {
		q = o.qty
	}
	if q == o.qty {
		f.drop(i)
		return o, q
	}
	f.live[i].qty -= q
	if f.Keep {
		f.orders[o.ref] = f.live[i]
	}
	return o, q
}

func (f *Flow) execute() (msg []byte, symbol int, err error) {
	o, q := f.take(f.pick(), true)
	f.match++
	if f.rnd.IntN(5) == 0 {
		msg, err = itch.AppendExecutedAt(nil, f.head(o.symbol), o.ref, q, f.match, o.price+cent)
		return msg, o.symbol, err
	}
	msg, err = itch.AppendExecuted(nil, f.head(o.symbol), o.ref, q, f.match)
	return msg, o.symbol, err
}

func (f *Flow) cancel() ([]byte, int, error) {
	o, q := f.take(f.pick(), false)
	msg, err := itch.AppendCancel(nil, f.head(o.symbol), o.ref, q)
	return msg, o.symbol, err
}

func (f *Flow) replace() ([]byte, int, error) {
	i := f.pick()
	old := f.live[i]
	f.drop(i)
	o := f.randomOrder(old.symbol)
	if o.side != old.side {
		o.side, o.price = old.side, 20_000*cent-o.price
	}
	f.put(o)
	msg, err := itch.AppendReplace(nil, f.head(o.symbol), old.ref, f.wire(o))
	return msg, o.symbol, err
}
