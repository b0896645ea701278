package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// maxListedBalances keeps the advice for a mismatch short enough for a page.
const maxListedBalances = 20

// MismatchAdvice returns the step that ends the mismatch p of the check c at a venue with balances. That
// step changes no position, so no strategy trades because of it. The result is "" at any other venue, and
// for a mismatch from before a restart, which may have had other opening balances.
func (a *Account) MismatchAdvice(c orders.PositionCheck, p orders.PositionMismatch) string {
	connector, ok := a.connector.(*sessionConnector)
	if !ok || c.At == 0 || !a.isSpot() {
		return ""
	}
	return transferAdvice(a.ID(), connector.session.OpeningBalances(), c.Mismatches, p.Instrument)
}

// transferAdvice is MismatchAdvice for the mismatch in i, which is one of all. It modifies opening.
func transferAdvice(
	account market.Account, opening map[market.Instrument]venues.Holding, all []orders.PositionMismatch, i market.Instrument,
) string {
	if _, known := opening[i]; !known {
		return ""
	}
	for _, p := range all {
		if h, known := opening[p.Instrument]; known {
			h.Qty += p.Venue - p.Own
			opening[p.Instrument] = h
		}
	}
	own := opening[i]
	if own.Qty < 0 {
		return advice.For(advice.Overdrawn, "", advice.Args{"qty": (-own.Qty).String(), "asset": own.Asset})
	}
	// The setting replaces all recorded balances, so the advice has the whole list.
	var list []string
	for other, h := range opening {
		if h.Qty > 0 || other == i {
			list = append(list, fmt.Sprintf("{asset: %s, qty: %s}", h.Asset, h.Qty))
		}
	}
	slices.Sort(list)
	value := "[" + strings.Join(list, ", ") + "]"
	if len(list) > maxListedBalances {
		value = fmt.Sprintf("a list of all your own coins, with {asset: %s, qty: %s},", own.Asset, own.Qty)
	}
	return advice.For(advice.Transfer, "", advice.Args{"asset": own.Asset, "account": string(account), "balances": value})
}
