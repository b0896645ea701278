package backtest

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// historyChannel is a market data channel that plays bars, trades and quotes, each when it became
// known. The node is idle before each row, so nothing is conflated or dropped.
//
// Bars that end together are played in two steps. First the venues match against all of them and
// the gates get their closes. Once the fills and any outside messages have arrived, the strategies
// get the bars.
type historyChannel struct {
	data        *Data
	instruments []market.Instrument // by Row.Series
	rows        rowReader
	progress    progress

	run     *runner
	alarm   *actors.Alarm
	origin  market.Timestamp // the time at instant 0
	page    *feeds.Page
	readers *feeds.Fanout
	quotes  bool     // a strategy subscribes to quotes
	depths  bool     // a strategy subscribes to depth updates
	series  []series // by Row.Series
	traded  cyclemap.Map[market.Instrument, *series]
	from    market.Timestamp // earlier rows are warm-up
	until   market.Timestamp // 0 for no limit

	row     *history.Row // read, and not played yet; nil if there is none
	readErr error
	seq     uint64
	bars    []closedBar // ended together
	shown   int         // bars that the strategies have been sent
	dates   *dateOrder  // nil unless daily bars of several time zones are played
	budgets *budgets    // those of the cash account; may be nil
	actions actionPlayer
	playing bool
	ended   bool
	failed  error

	barsOnly bool       // the data is bars, and the only strategy takes nothing else from it
	lone     bool       // those are of one series, and need only the venue and the observer
	runner   *barRunner // nil unless its last message was handled without a failure
	inRun    bool       // a barRunner is playing the current turn
	handed   *feeds.Bar // the bar that it must deliver; may be nil
}

// series is the state of one symbol at one venue.
type series struct {
	instrument market.Instrument // zero if the symbol is not played
	contract   int
	venue      *sim.PaperFeed
	zone       *time.Location // of its dates
	timed      bool           // it has a calendar, so its daily bars span their sessions
	unquoted   bool           // it has only bars or trades, whose price stands in for a quote
	quote      feeds.Quote    // the latest
	unwritten  bool           // quote is not on the Board yet
	marked     market.Price   // the last trade or middle of a quote, unless unquoted
	book       [2]feeds.Level
	sentTo     *barRunner // historyChannel.runner when a bar last passed the inlet
}

type closedBar struct {
	feeds.Bar
	series *series
}

func (h *historyChannel) connect(r *runner, n *node.Node, strategies []feeds.Subscriber) (_ supervision.Child, err error) {
	h.run, h.page = r, n.Board.Page(nil)
	h.from, h.until = r.result.Start, r.settings.Until
	for _, s := range strategies {
		h.quotes, h.depths = h.quotes || s.Kinds&feeds.Quotes != 0, h.depths || s.Kinds&feeds.Depths != 0
	}
	h.barsOnly = h.data.Kind == history.Bars && len(r.plan.Strategies) == 1 && !r.plan.Strategies[0].NoFeeds &&
		len(strategies) == 1 && strategies[0].Kinds == feeds.Trades && r.events == nil && !h.data.unbatched
	if cash := r.follower.cash; cash != nil && splitsCash(r.plan) {
		h.budgets = &budgets{owners: map[market.ClOrdID]*budget{}}
		cash.budgets = h.budgets
	}
	venues := map[market.Venue]*sim.PaperFeed{}
	for name, v := range r.venues {
		venues[name] = v.HistoryFeed()
	}
	for n, y := range h.data.summary.Symbols {
		s, i := series{unquoted: y.Kind == history.Bars || y.Kind == history.Trades}, h.instruments[n]
		if at, traded := r.follower.index[i]; traded {
			s.instrument, s.contract, s.venue = i, at, venues[i.Venue()]
			s.zone, s.timed = y.Zone, r.plan.Calendars[i] != nil
			if !r.settings.IgnoreVolume {
				s.venue.LimitToVolume(i, func(end market.Timestamp) bool { return h.data.summary.HasTradedVolume(n, end) })
			}
		}
		h.series = append(h.series, s)
	}
	for n := range h.series {
		*h.traded.Of(h.series[n].instrument) = &h.series[n]
	}
	h.dates = newDateOrder(h.data, h.series)
	h.lone = h.barsOnly && len(h.series) == 1 && r.settings.Charts == nil && r.plan.Calendars == nil &&
		!r.poller.watchesLoss() && r.toSend.len() == 0 && len(h.actions.pending) == 0
	h.readers, err = feeds.NewFanout(strategies...)
	return channelSupervisor(h, 1024), err
}

func (h *historyChannel) started() bool { return h.playing }

func (h *historyChannel) done() bool { return h.ended }

func (h *historyChannel) err() error { return h.failed }

// Starting creates the alarm that plays the rows. A timer message per row would cost a tenth more.
func (h *historyChannel) Starting(c *actors.Context[turn]) (err error) {
	h.origin = market.StampOf(c.Now()) - market.Timestamp(c.Instant())
	h.alarm, err = c.System().NewAlarm(h.play)
	return err
}

// Stopping ends the playing.
func (h *historyChannel) Stopping(*actors.Context[turn], actors.Reason) error {
	h.alarm.Stop()
	return nil
}

// Receive starts the playing, or shows the market to a strategy.
func (h *historyChannel) Receive(c *actors.Context[turn], m turn) error {
	if now := market.StampOf(c.Now()); m.show != nil {
		h.show(m.show, now, c.Instant())
	} else {
		if h.run.origin < h.data.Start { // the node started on an earlier trading day
			h.run.poller.expect(int64(h.data.Start))
		}
		h.alarm.Set(time.Duration(h.data.Start - now))
	}
	return nil
}

// play plays what is due and schedules the next turn.
func (h *historyChannel) play() {
	if h.inRun && h.shown > 0 && h.shown+1 < len(h.bars) && h.run.messages == nil { // most bars of a portfolio
		h.handed = &h.bars[h.shown].Bar
		h.shown++
		h.alarm.Set(0)
		return
	}
	returned := false
	defer func() {
		if !returned {
			h.failOnPanic(recover())
		}
	}()
	if h.inRun && h.isLoneBarDue() {
		h.playLoneBar()
	} else {
		h.playNext()
	}
	returned = true
}

func (h *historyChannel) playNext() {
	mono := h.run.sys.Mono()
	now := h.origin + market.Timestamp(mono)
	switch {
	case !h.playing:
		h.playing = true
		h.show(h.page, now, mono)
		h.show(h.readers, now, mono)
	case h.shown < len(h.bars) && h.dividendInBar():
		h.playAction(now, mono)
	case h.shown < len(h.bars):
		if !h.run.messages.due() {
			h.showBar()
		}
	case h.actionDue():
		h.playAction(now, mono)
	case h.row == nil:
		h.ended = true
		if !errors.Is(h.readErr, io.EOF) {
			h.failed = h.readErr
		}
		return
	case h.row.Kind == history.Bars:
		h.closeBars(mono)
	default:
		h.playTick(mono)
	}
	h.alarm.Set(h.untilNext(now))
}

// failOnPanic ends the run with an error if a file reader, which may be a user's, panics.
func (h *historyChannel) failOnPanic(p any) {
	if p != nil {
		h.ended, h.failed = true, fmt.Errorf("play the data: panic: %v\n%s", p, debug.Stack())
	}
}

// untilNext returns the time until the next turn. With 0, that turn comes once the node is idle.
func (h *historyChannel) untilNext(now market.Timestamp) time.Duration {
	if h.shown < len(h.bars) || !h.peek() || h.row.Time <= now {
		return 0
	}
	if p := h.run.poller; p.watchesLoss() {
		p.expect(int64(h.row.Time))
	}
	if h.actionDue() {
		return time.Duration(h.row.Time - now - 1)
	}
	return time.Duration(h.row.Time - now)
}

// peek reads up to the next row that is to be played, and reports whether there is one.
func (h *historyChannel) peek() bool { return h.row != nil || h.read() }

func (h *historyChannel) read() bool {
	for h.row == nil && h.readErr == nil {
		row, err := h.rows.Next()
		h.progress.step()
		switch {
		case err != nil:
			h.readErr = err
		case row.Series >= len(h.series):
			h.readErr = fmt.Errorf("the files changed during the backtest: symbol %s was not in them at the start", row.Symbol)
		case h.until != 0 && startOf(row) >= h.until:
			if row.Time-h.until >= 2*market.Timestamp(h.data.longest) { // no longer bar can still begin before until
				h.readErr = io.EOF
			}
		case h.series[row.Series].instrument.Valid():
			h.row = row
		}
	}
	return h.row != nil
}

func startOf(row *history.Row) market.Timestamp {
	if row.Kind == history.Bars {
		return row.Start
	}
	return row.Time
}

// take consumes the current row. It stays valid until the next peek.
func (h *historyChannel) take() (*history.Row, *series, feeds.Pos) {
	row := h.row
	h.row = nil
	h.seq++
	if start := startOf(row); start >= h.from {
		result := &h.run.result
		if result.Rows++; result.Rows == 1 {
			result.Start = start
		}
		result.End = row.Time
		if h.run.plan.Calendars != nil {
			h.countOutside(row)
		}
	}
	return row, &h.series[row.Series], feeds.Pos{Epoch: 1, Seq: h.seq}
}

// closeBars gives the venue and the gates all bars that end with the current row.
func (h *historyChannel) closeBars(mono int64) {
	h.bars, h.shown = h.bars[:0], 0
	wait := h.run.tally.working()
	if wait && h.budgets != nil {
		h.budgets.read()
	}
	h.takeBars(h.row.Time, mono)
	h.matchBars(wait)
}

// takeBars adds the rows that are bars with the given end to h.bars.
func (h *historyChannel) takeBars(end market.Timestamp, mono int64) {
	for h.peek() && h.row.Time == end && h.row.Kind == history.Bars {
		row, s, pos := h.take()
		n := len(h.bars)
		if n == cap(h.bars) {
			h.bars = slices.Grow(h.bars, 1)
		}
		h.bars = h.bars[:n+1]
		b := &h.bars[n] // filled in place, which saves three copies
		b.series, b.Pos, b.Instrument, b.Start, b.End, b.Mono = s, pos, s.instrument, row.Start, end, mono
		b.Open, b.High, b.Low, b.Close, b.Volume = row.Open, row.High, row.Low, row.Close, row.Qty
		h.run.follower.barStart[s.contract] = b.Start
		h.setPrice(s, pos, b.Close, end, mono)
	}
}

// matchBars gives h.bars to the venues. wait is true if those may have orders.
func (h *historyChannel) matchBars(wait bool) {
	if h.dates != nil {
		h.dates.follow(h.bars, wait)
	}
	if p := h.run.messages; p != nil {
		p.endOpens(h.bars)
	}
	if wait {
		h.run.follower.cash.fund(h.bars)
	}
	for i := range h.bars {
		h.bars[i].series.venue.Bar(h.bars[i].Bar)
	}
	if p := h.run.poller; p.watchesLoss() {
		p.tick()
	} else if !wait && !h.run.messages.due() && !h.dividendInBar() {
		h.showBar()
	}
}

// showBar sends the strategies the next bar. The first call also marks all bars that ended with it.
func (h *historyChannel) showBar() {
	if h.shown == 0 {
		h.markBars()
	}
	b := &h.bars[h.shown]
	h.shown++
	if h.inRun {
		h.handed = &b.Bar
		return
	}
	// The inlet notes which instruments have had data, so each incarnation's first bar of one takes that way.
	if h.runner != nil && b.series.sentTo == h.runner && h.runner.send(&b.Bar) {
		return
	}
	b.series.sentTo = h.runner
	h.sendQuote(b.series)
	h.readers.Bar(b.Bar)
}

func (h *historyChannel) markBars() {
	charts := h.run.settings.Charts
	for i := range h.bars {
		b := &h.bars[i]
		if charts != nil && b.Start >= h.from {
			charts.Bar(b.series.contract, &b.Bar)
		}
		h.mark(b.series, b.Start, b.End, b.Close)
	}
}

func (h *historyChannel) mark(s *series, start, at market.Timestamp, price market.Price) {
	if start >= h.from {
		h.run.follower.mark(at, s.contract, price)
	} else if cash := h.run.follower.cash; cash != nil {
		cash.mark(s.contract, price)
	}
}

// playTick plays one trade or quote.
func (h *historyChannel) playTick(mono int64) {
	row, s, pos := h.take()
	if row.Kind == history.Quotes {
		h.playQuote(row, s, pos, mono)
	} else {
		h.playTrade(row, s, pos, mono)
	}
	if p := h.run.poller; p.watchesLoss() {
		h.page.Proven(mono) // as on a live feed, each message confirms all prices
		p.changed()
	}
}

func (h *historyChannel) playTrade(row *history.Row, s *series, pos feeds.Pos, mono int64) {
	t := feeds.Trade{
		Pos: pos, Instrument: s.instrument, State: feeds.Live, Price: row.Price, Qty: row.Qty, Aggressor: row.Aggressor,
		Event: row.Time, Recv: row.Time, Mono: mono,
	}
	s.venue.Trade(t)
	h.mark(s, row.Time, row.Time, row.Price)
	if s.unquoted {
		h.setPrice(s, pos, row.Price, row.Time, mono)
		h.sendQuote(s)
	} else {
		s.quote.Last, s.marked = row.Price, row.Price
		h.page.Trade(t)
	}
	h.readers.Trade(t)
}

func (h *historyChannel) playQuote(row *history.Row, s *series, pos feeds.Pos, mono int64) {
	s.quote = feeds.Quote{
		Pos: pos, Instrument: s.instrument, State: feeds.Live, Bid: levelOf(row.Bid, row.BidQty), Ask: levelOf(row.Ask, row.AskQty),
		Last: s.quote.Last, Event: row.Time, Recv: row.Time, Mono: mono,
	}
	s.venue.Quote(s.quote)
	h.page.Quote(s.quote)
	if row.Bid != 0 && row.Ask != 0 {
		s.marked = middle(row.Bid, row.Ask)
		h.mark(s, row.Time, row.Time, s.marked)
	}
	h.sendQuote(s)
}

// levelOf returns one side of a quote. A side without a size fills any quantity.
func levelOf(price market.Price, qty market.Qty) feeds.Level {
	switch {
	case price == 0:
		return feeds.Level{}
	case qty == 0:
		qty = feeds.SaturatedQty
	}
	return feeds.Level{Price: price, Qty: qty}
}

// setPrice publishes the price of a bar or trade as a quote without a spread.
func (h *historyChannel) setPrice(s *series, pos feeds.Pos, price market.Price, at market.Timestamp, mono int64) {
	q, level := &s.quote, levelOf(price, 0)
	q.Pos, q.Instrument, q.State, q.Bid, q.Ask, q.Last = pos, s.instrument, feeds.Live, level, level, price
	q.Event, q.Recv, q.Mono = at, at, mono
	s.unwritten = true
}

// quote is called before each read of the Board, because setPrice does not write to it. On bars it
// returns the stored quote, which replaces the read. On other data the Board also tracks when a
// quote was last confirmed, so quote writes to it and returns nil.
func (h *historyChannel) quote(i market.Instrument) *feeds.Quote {
	if s := h.seriesOf(i); s != nil && s.unwritten {
		if h.data.Kind == history.Bars && s.quote.Last != 0 && !h.data.unbatched {
			return &s.quote
		}
		h.page.Quote(s.quote)
		s.unwritten = false
	}
	return nil
}

// seriesOf returns the series of i, or nil. Most reads are for the bar that was shown last.
func (h *historyChannel) seriesOf(i market.Instrument) *series {
	if n := h.shown - 1; n >= 0 && h.bars[n].Instrument == i {
		return h.bars[n].series
	}
	if at := h.traded.Get(i); at != nil {
		return *at
	}
	return nil
}

func (h *historyChannel) sendQuote(s *series) {
	if h.depths {
		sendBook(h.readers, &s.quote, s.book)
		s.book = [2]feeds.Level{s.quote.Bid, s.quote.Ask}
	}
	if h.quotes {
		h.readers.Quote(s.quote)
	}
}

// sendBook sends the depth updates that turn a book of the bid and ask in old into that of q.
func sendBook(to feeds.Sink, q *feeds.Quote, old [2]feeds.Level) {
	batch := make([]feeds.Depth, 0, 4)
	add := func(side market.Side, price market.Price, qty market.Qty) {
		batch = append(batch, feeds.Depth{
			Pos: q.Pos, Instrument: q.Instrument, State: feeds.Live, Side: side, Price: price, Qty: qty, Event: q.Event, Recv: q.Recv, Mono: q.Mono,
		})
	}
	for n, l := range [2]feeds.Level{q.Bid, q.Ask} {
		side := [2]market.Side{market.Buy, market.Sell}[n]
		if old[n].Qty > 0 && old[n].Price != l.Price {
			add(side, old[n].Price, 0)
		}
		if l.Qty > 0 {
			add(side, l.Price, l.Qty)
		}
	}
	for n, d := range batch {
		d.Complete = n == len(batch)-1
		to.Depth(d)
	}
}

// show tells a subscriber that the feed is live, and sends it the latest quotes. The prices of bars
// and trades are not repeated.
func (h *historyChannel) show(to feeds.Sink, now market.Timestamp, mono int64) {
	h.seq++
	to.State(feeds.StateChange{Pos: feeds.Pos{Epoch: 1, Seq: h.seq}, State: feeds.Live, Reset: true, Why: "history", Recv: now, Mono: mono})
	for i := range h.series {
		if s := &h.series[i]; !s.unquoted && s.quote.State == feeds.Live {
			sendBook(to, &s.quote, [2]feeds.Level{})
			to.Quote(s.quote)
		}
	}
}
