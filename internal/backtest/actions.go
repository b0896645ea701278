package backtest

import (
	"context"
	"errors"
	"fmt"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// ActionObserver is an Observer that also follows splits and dividends. Its methods are called
// before the fills and the mark of the ex-date. The fraction of a share that a split leaves is
// closed by a Fill.
type ActionObserver interface {
	// Action is called once for each action, whether or not there is a position.
	Action(contract int, a market.CorporateAction)
	// Entitled reports the position of a strategy after an action, and its dividend in the contract's
	// currency, which is negative for a short position.
	Entitled(contract int, strategy string, position market.Qty, dividend market.Notional)
}

// readActions sets Reader.Actions. The format must have been detected.
func (src *Source) readActions(ctx context.Context) (err error) {
	switch {
	case src.Format != "" && (len(src.Actions) > 0 || src.Reader.Adjusted):
		return invalidf("--actions and --adjusted apply to files of bars, trades or quotes, and the files are a %s recording", src.Format)
	case src.Format != "" && src.Reader.PriceBasis+src.Reader.DividendBasis != "":
		return invalidf("--price-basis and --dividend-basis apply to files of bars, trades or quotes, and the files are a %s recording", src.Format)
	case len(src.Actions) > 0:
		src.Reader.Actions, err = history.ReadActions(ctx, src.Actions, src.Reader)
	}
	return err
}

// maxFlushes bounds how often an action waits for a strategy that answers each report with a request.
const maxFlushes = 1000

// actionPlayer applies the splits, dividends and delistings of history files. An action is played one nanosecond
// before the first row with the new price. Until then everything is in the old units, including the
// orders that a timer sends on the ex-date.
type actionPlayer struct {
	pending []*history.Action // in order of time
	flushes int               // turns that pending[0] has waited
}

// actionDue reports whether an action comes before the next row, or after the last.
func (h *historyChannel) actionDue() bool {
	return len(h.actions.pending) > 0 && (h.row == nil || h.actions.pending[0].Time <= h.row.Time)
}

// dividendInBar reports whether the next action lies inside the bars that have been matched and not yet
// shown. It is paid before their closes, which are without it, count as equity or history.
func (h *historyChannel) dividendInBar() bool {
	p := h.actions.pending
	return len(p) > 0 && h.shown == 0 && p[0].Time == h.bars[0].End+1 && p[0].Status != actionDelisting
}

// playAction applies the next action once the node is idle and no request is on its way.
func (h *historyChannel) playAction(now market.Timestamp, mono int64) {
	p := &h.actions
	next := p.pending[0]
	s := &h.series[next.Series]
	if s.venue.Flush(now) || p.flushes == 0 {
		if p.flushes++; p.flushes > maxFlushes {
			h.failAction(next, errors.New("a strategy does not stop sending requests"))
		}
		return
	}
	p.pending, p.flushes = p.pending[1:], 0
	if next.Status == actionDelisting {
		h.delist(s)
		return
	}
	a, f := next.CorporateAction, h.run.follower
	a.Instrument = s.instrument
	last, price := s.quote.Last, max(1, a.Price(a.Close))
	if h.setPrice(s, s.quote.Pos, price, now, mono); last == 0 {
		s.quote.Last = 0
	}
	if f.cash != nil {
		f.cash.mark(s.contract, price)
	}
	observer, _ := f.observer.(ActionObserver)
	if next.Start < h.from {
		observer = nil
	} else if observer != nil {
		observer.Action(s.contract, a)
	}
	err := h.run.node.ApplyAction(a, h.run.plan.Contracts[s.contract], func(account market.Account, held []orders.Entitlement, err error) {
		if err == nil {
			err = h.settleAction(s, a, account, held, observer)
		}
		if err != nil {
			h.failAction(next, err)
		}
	})
	if err != nil {
		h.failAction(next, err)
	}
}

// settleAction pays the dividends of one account, and restates its position and orders at the venue.
func (h *historyChannel) settleAction(s *series, a market.CorporateAction, account market.Account, held []orders.Entitlement, o ActionObserver) error {
	var change market.Qty
	for _, e := range held {
		change += e.After - e.Fraction - e.Before
		dividend, err := h.run.plan.Contracts[s.contract].Worth(a.Dividend, e.Before, false)
		if err != nil {
			return err
		}
		if err := h.run.credit(e.Strategy, s.contract, dividend); err != nil {
			return err
		}
		h.payForRemainder(s, e.Fraction, s.quote.Bid.Price)
		if o != nil {
			o.Entitled(s.contract, e.Strategy, e.After, dividend)
		}
	}
	s.venue.Restate(h.run.now(), account, a, change)
	return nil
}

// payForRemainder books the sale of qty in the cash account, because its fill does not come from the venue.
func (h *historyChannel) payForRemainder(s *series, qty market.Qty, price market.Price) {
	if cash := h.run.follower.cash; cash != nil && qty != 0 {
		cash.Pay(sim.Purchase{Instrument: s.instrument, Side: market.Sell, Qty: qty, Price: price}, market.Notional{})
	}
}

func (h *historyChannel) failAction(a *history.Action, err error) {
	h.ended, h.failed = true, fmt.Errorf("apply %s: %w", describeAction(a), err)
}
