package nodetest

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// QuoteEvery is the time between two quotes of an instrument of an Exchange. Each quote is 99.99 to
// 100.01, whatever the order book holds. An isolated member still gets quotes.
const QuoteEvery = 200 * time.Millisecond

// SetAuction makes the quotes report an auction, or continuous trading. It does not affect matching.
func (x *Exchange) SetAuction(auction bool) { x.inAuction.Store(auction) }

// ShiftQuotes adds an amount to the reference price in all quotes. It does not affect matching.
func (x *Exchange) ShiftQuotes(by market.Price) { x.shift.Store(int64(by)) }

// addFeed makes env publish the quotes as the feed with this index in the plan.
func (x *Exchange) addFeed(p *Process, index uint8, env *node.Env) {
	others := env.Feeds
	env.Feeds = func(n *node.Node, subscribers node.Subscribers) ([]supervision.Child, error) {
		readers, err := subscribers(index)
		if err != nil {
			return nil, err
		}
		all, err := feeds.NewFanout(readers...)
		if err != nil {
			return nil, err
		}
		go repeat(p.alive.Done(), QuoteEvery, x.publisher(n, all))
		if others == nil {
			return nil, nil
		}
		return others(n, subscribers)
	}
}

// publisher returns a function that sends one quote of each listing to a node's board and to next.
func (x *Exchange) publisher(n *node.Node, next feeds.Sink) func() {
	page := n.Board.Page(next)
	at := feeds.Pos{Epoch: 1}
	return func() {
		stamp, mono := stampNow(), n.System().Mono()
		if at.Seq == 0 {
			page.State(feeds.StateChange{Pos: at, State: feeds.Live, Reset: true, Recv: stamp, Mono: mono})
		}
		status := market.StatusTrading
		if x.inAuction.Load() {
			status = market.StatusAuction
		}
		for _, l := range x.listings {
			at.Seq++
			mid := l.Reference + market.Price(x.shift.Load())
			page.Quote(feeds.Quote{
				Instrument: l.Contract.Instrument, Pos: at, State: feeds.Live, Status: status,
				Bid:   feeds.Level{Price: mid - l.Contract.Tick, Qty: market.Unit},
				Ask:   feeds.Level{Price: mid + l.Contract.Tick, Qty: market.Unit},
				Event: stamp, Recv: stamp, Mono: mono,
			})
		}
		page.Proven(mono)
	}
}
