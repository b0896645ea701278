package sim

import "github.com/failshut/failshut/market"

// expire expires and reports the day orders in a symbol. Good-till-cancelled orders remain.
func (e *Engine) expire(i int) {
	for _, o := range e.openIn(i) {
		if o.tif == market.Day {
			e.expireOne(o)
		}
	}
}

func (h *exchangeState) expireOne(o *order) {
	if !o.status.Open() {
		return
	}
	h.finish(o, StatusExpired, "day")
	h.report(o, ExecExpired, nil)
}

// renew sends a restatement for each order that carries over into the new day.
func (e *Engine) renew(i int) {
	for _, o := range e.openIn(i) {
		if !o.status.Open() {
			continue
		}
		e.report(o, ExecRestated, func(r *Report) { r.Restate = RestateRenewal })
	}
}

// newDay ends the trading day and starts the next. Each symbol keeps its phase.
func (e *Engine) newDay() {
	e.restartNumbering()
	for i := range e.symbols {
		if p := e.symbols[i].phase; p != PhaseClosed {
			e.setPhase(i, PhaseClosed)
			e.setPhase(i, p)
		}
	}
}
