package backtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Trip is an activation of a kill switch. That of a loss limit ends with its trading day, as if an
// operator had reset it. Any other lasts to the end of the run.
type Trip struct {
	Time   market.Timestamp
	Scope  risk.Scope
	Mode   risk.Mode
	Reason string
}

// Loss returns the loss limit that tripped and its amounts, from a reason such as
// "DAILY_LOSS: 1300, limit 1000". The code is empty for any other kill switch.
func (t Trip) Loss() (limit risk.Code, amounts string) {
	code, amounts, _ := strings.Cut(t.Reason, ": ")
	if !slices.Contains([]risk.Code{risk.CodeDailyLoss, risk.CodeDrawdown}, risk.Code(code)) || !strings.Contains(amounts, ", limit ") {
		return "", ""
	}
	return risk.Code(code), amounts
}

// resetLossLimits clears the kill switches that loss limits set before the trading day that began at
// the given time.
func (r *runner) resetLossLimits(begun int64) {
	fail := func(err error) {
		if err != nil && r.broken == nil {
			r.broken = fmt.Errorf("reset a loss limit at %s: %w", r.now(), err)
		}
	}
	for _, l := range r.node.Risk.Latches() {
		if limit, _ := (Trip{Reason: l.Reason}).Loss(); limit == "" || r.plan.Risk.Controls.Day(int64(l.At)) >= begun {
			continue
		}
		r.poller.runFor(reconciling)
		request := risk.ResetRequest{Scope: l.Scope, IDs: []string{l.ID}, Reason: "a new trading day", By: "backtest"}
		fail(r.node.Risk.Tell(risk.Reset{Request: request, Done: func(result risk.ResetResult) { fail(result.Err) }}))
	}
}
