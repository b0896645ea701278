package feeds

import "github.com/failshut/failshut/market"

// Bar summarises the trades of one instrument from Start until End. The bar is delivered at End,
// when all its prices are known.
type Bar struct {
	Pos
	Instrument             market.Instrument
	Start, End             market.Timestamp
	Open, High, Low, Close market.Price
	Volume                 market.Qty // SaturatedQty if the true volume is too large for Qty
	Mono                   int64      // monotonic time of delivery, in nanoseconds
	// Partial is set if the bar may be missing trades. Either the data began after Start, or the
	// feed was out of sync for part of the interval.
	Partial bool
}

func (Bar) feedEvent() {}

// BarSink is implemented by a [Sink] that also receives bars. A feed of bars sends bars instead of
// trades, so each bar goes to the sinks that subscribed to [Trades].
type BarSink interface {
	Bar(Bar)
}

// SendBar passes b to the given sink if that sink implements [BarSink]. A Sink that wraps another
// Sink must call SendBar to forward bars.
func SendBar(to Sink, b Bar) {
	if s, ok := to.(BarSink); ok {
		s.Bar(b)
	}
}

// Bar passes b to each subscriber that implements [BarSink] and has subscribed to the trades of b's
// instrument.
func (f *Fanout) Bar(b Bar) {
	for _, s := range f.route(b.Instrument).trades {
		if to, ok := s.Sink.(BarSink); ok && f.enter(s) {
			to.Bar(b)
			f.leave()
		}
	}
}
