package backtesting

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// Action adjusts the last price of a contract, and buy and hold.
func (o *observer) Action(contract int, a market.CorporateAction) {
	ratio := 1.0
	if a.IsSplit() {
		ratio = float64(a.NewShares) / float64(a.OldShares)
	}
	o.tracker.Adjust(contract, ratio, a.Dividend, a.Close)
}

// Entitled books the dividend and the new position of a strategy.
func (o *observer) Entitled(contract int, strategy string, position market.Qty, dividend market.Notional) {
	if dividend.IsZero() {
		o.tracker.Split(contract, strategy, position, market.Notional{})
	} else {
		o.tracker.Dividend(contract, strategy, dividend)
	}
}

// action is a split or a dividend in the JSON output.
type action struct {
	Symbol   market.Symbol        `json:"symbol"`
	ExDate   string               `json:"ex_date"`
	Split    string               `json:"split,omitempty"`
	Dividend market.Price         `json:"dividend,omitzero"`
	Status   history.ActionStatus `json:"status"`
	Note     string               `json:"note,omitempty"`
	Doubt    string               `json:"doubt,omitempty"`
	Source   string               `json:"source"`
}

// actionsOf lists the actions in the period of the data.
func actionsOf(all []*history.Action) []action {
	out := make([]action, 0, len(all))
	for _, a := range all {
		if a.Time == 0 || a.Status == history.ActionBeforeData {
			continue
		}
		row := action{Symbol: a.Symbol, ExDate: a.Date.Format(time.DateOnly), Dividend: a.Dividend, Status: a.Status, Note: a.Note, Doubt: a.Doubt, Source: a.Place}
		if a.IsSplit() {
			row.Split = fmt.Sprintf("%d:%d", a.NewShares, a.OldShares)
		}
		out = append(out, row)
	}
	return out
}
