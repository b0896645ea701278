package strategy

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/handlers"
)

// handlerSet holds the event handlers of one run. A field is nil if the strategy lacks that handler.
// They are the strategy's methods, or those of its adapter; see package protostrategy.
type handlerSet struct {
	start     StartHandler
	quote     QuoteHandler
	book      BookHandler
	trade     TradeHandler
	bar       BarHandler
	bars      BarsHandler
	feedState FeedStateHandler
	status    TradingStatusHandler
	action    CorporateActionHandler
	fill      FillHandler
	order     OrderHandler
	timer     TimerHandler
	gate      GateHandler
	signal    SignalHandler
	stop      StopHandler
	adapter   faulter
}

// faulter is an adapter whose misuse fails the next handler call to end, even that of a callback.
type faulter interface{ TakeFault() error }

func handlersOf(user any) handlerSet {
	all := handlers.Of(user)
	set := handlerSet{
		start:     handlers.Get[StartHandler](all),
		quote:     handlers.Get[QuoteHandler](all),
		book:      handlers.Get[BookHandler](all),
		trade:     handlers.Get[TradeHandler](all),
		bar:       handlers.Get[BarHandler](all),
		bars:      handlers.Get[BarsHandler](all),
		feedState: handlers.Get[FeedStateHandler](all),
		status:    handlers.Get[TradingStatusHandler](all),
		action:    handlers.Get[CorporateActionHandler](all),
		fill:      handlers.Get[FillHandler](all),
		order:     handlers.Get[OrderHandler](all),
		timer:     handlers.Get[TimerHandler](all),
		gate:      handlers.Get[GateHandler](all),
		signal:    handlers.Get[SignalHandler](all),
		stop:      handlers.Get[StopHandler](all),
	}
	if all.Adapter != nil {
		set.adapter = handlers.Get[faulter](all)
	}
	return set
}

// needs returns the kinds of market data that have a handler.
func (h *handlerSet) needs() Needs {
	return Needs{
		Quotes: h.quote != nil, Depths: h.book != nil, Trades: h.trade != nil, States: h.feedState != nil,
		Statuses: h.status != nil, Bars: h.bar != nil || h.bars != nil,
	}
}

// result returns the error of a handler call that returned err.
func (h *handlerSet) result(err error) error {
	if h.adapter == nil {
		return err
	}
	return cmp.Or(h.adapter.TakeFault(), err)
}
