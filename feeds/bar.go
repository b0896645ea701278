package feeds

import "github.com/failshut/failshut/market"

// Bar summarises the trades of one instrument from Start until End. It is delivered at End, when
// all its prices are known.
type Bar struct {
	Pos
	Instrument             market.Instrument
	Start, End             market.Timestamp
	Open, High, Low, Close market.Price
	Volume                 market.Qty // SaturatedQty if the true volume is too large for Qty
	Mono                   int64      // monotonic time of delivery, in nanoseconds
	// Partial is set if trades of the interval may be missing, because the data began during it or
	// the feed was not live throughout.
	Partial bool
}

func (Bar) feedEvent() {}

// BarSink is implemented by a Sink that also takes bars. A feed of bars sends them in place of
// trades, so they go to the subscribers of [Trades].
type BarSink interface {
	Bar(Bar)
}

// SendBar passes b to the sink if it is a BarSink. A Sink that wraps another must call it.
func SendBar(to Sink, b Bar) {
	if s, ok := to.(BarSink); ok {
		s.Bar(b)
	}
}

// Bar passes b to those subscribers of its instrument's trades that implement [BarSink].
func (f *Fanout) Bar(b Bar) {
	for _, s := range f.route(b.Instrument).trades {
		if f.enter(s) {
			SendBar(s.Sink, b)
			f.leave()
		}
	}
}
