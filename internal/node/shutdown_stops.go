package node

import (
	"fmt"
	"strings"

	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/market"
)

// reportStops logs the positions that a shutdown leaves without a stop, and the stops that it leaves
// without a node.
func (a *Account) reportStops() {
	if !a.n.shutdownKeepsStops() {
		return
	}
	log := a.n.log.With("event", "stop", "account", a.ID())
	if lost := a.Status().Unprotected; len(lost) > 0 {
		log.Error("the node is stopping while positions have no stop order",
			"positions", len(lost), "instrument", lost[0].Instrument.String(), "why", lost[0].Why)
	}
	switch stops := strings.Join(a.openStops(), "; "); {
	case stops == "" || !a.granted():
	case a.venue.CancelOnDisconnect:
		log.Warn("the venue cancels the protective stops on disconnect; the next start places them again", "stops", stops)
	default:
		next := advice.For(advice.StopsLeft, "", advice.Args{"account": string(a.ID())})
		log.Warn("the shutdown leaves protective stops at the venue", "stops", stops, "next", next)
		a.stopsLeft.Store(new(advice.Attach(fmt.Sprintf("account %s: %s", a.ID(), stops), next)))
	}
}

// StopsLeft describes the stops that the shutdown has left at the venues, in one text for each account.
func (n *Node) StopsLeft() (texts []string) {
	for _, a := range n.all {
		if text := a.stopsLeft.Load(); text != nil {
			texts = append(texts, *text)
		}
	}
	return texts
}

// openStops describes the strategies' stop orders that the venue has.
func (a *Account) openStops() (texts []string) {
	b := a.Blotter()
	if b == nil {
		return nil
	}
	for o := range b.OpenOrders() {
		if o.Type == market.Stop && o.Strategy != "" && o.Leaves > 0 {
			texts = append(texts, fmt.Sprintf("%s %s %s stop %s (%s, order %s)",
				o.Side, o.Leaves, o.Instrument.Symbol(), o.Trigger, o.Strategy, o.ID))
		}
	}
	return texts
}
