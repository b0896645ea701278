package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// stopWatcher is a Gate that allows for unreported fills of stops, like *risk.Gate.
type stopWatcher interface {
	WatchStops(now risk.Reading, stops []risk.OpenStop, heard bool) (ask market.ClOrdID)
}

// watchStops calls WatchStops if g has it, and otherwise Watch.
func watchStops(g Gate, now risk.Reading, stops []risk.OpenStop, heard bool) (ask market.ClOrdID) {
	if w, ok := g.(stopWatcher); ok {
		return w.WatchStops(now, stops, heard)
	}
	g.Watch(now)
	return ""
}

// watchLoss checks the loss limits, unless an order may have closed a position during an outage. That
// position would show a false loss or drawdown peak, and no order is sent meanwhile anyway.
func (d *Manager) watchLoss() {
	d.unwatched = d.m.session != sessionOpen && slices.ContainsFunc(d.m.sweep(), func(o *order) bool {
		return o.uncertain() && d.reducible(o.exitKey()) > 0
	})
	if d.unwatched {
		return
	}
	ask := watchStops(d.p.Gate, d.now, d.openStops(), d.heard)
	d.heard = false
	if o := d.m.ids.get(ask); o != nil {
		d.askAboutStop(o)
	}
}

// openStops returns the protective stops that the venue has accepted. A backtest loses no fills.
func (d *Manager) openStops() (out []risk.OpenStop) {
	if d.discards() {
		return nil
	}
	stops := d.protective()
	for _, o := range d.m.sweep() {
		if stops[o] && o.Type == market.Stop && !o.foreign && o.w != wSent && o.leaves() > 0 {
			out = append(out, risk.OpenStop{
				ID: o.ID, Strategy: o.Strategy, Instrument: o.Instrument, Side: o.Side, Qty: o.leaves(), StopPrice: o.stopPrice(false),
			})
		}
	}
	return out
}

// askAboutStop requests the status of o, unless a request is outstanding.
func (d *Manager) askAboutStop(o *order) {
	of := Ref{ID: o.ID, OrderID: o.oid}
	outstanding := slices.ContainsFunc(d.asked, func(q asked) bool { return q.of == of && !d.m.heardSince(of, q.since) })
	if d.m.session == sessionOpen && !outstanding && !o.closed() && !o.uncertain() && d.questions.ready(d.now.Mono) {
		d.m.Asked(of, d.now.Mono-1) // as in silence
		d.silent(of)
	}
}

// fromVenue reports whether in shows that the venue's messages reach the node.
func fromVenue(in Inbound) bool {
	switch v := in.(type) {
	case Link, Unsent, Missed, Cursor, PositionsUnavailable:
		return false
	case Answer:
		return v.kind == found || v.kind == absent
	default:
		return true
	}
}
