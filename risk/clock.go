package risk

// Clocks holds simultaneous readings of the wall clock, the monotonic clock and the boot clock. The
// boot clock keeps running while the machine is suspended.
type Clocks struct {
	Reading
	Boot int64 // nanoseconds since boot; 0 if unavailable
}

// clockWatch detects clock jumps between lease renewals. If the clocks drift apart by more than
// Config.ClockStep, or a renewal is late by more than half the lease TTL, the lease's age is
// uncertain. The node is then CANCEL_ONLY until the next normal renewal.
type clockWatch struct {
	last   Clocks
	begun  bool
	jumped bool
}

// Tick is the timer message that triggers a renewal of the node's trading lease, its time-limited
// right to trade. Unlike [Renew], it carries clock readings, which are used to detect clock jumps.
type Tick struct{ Clocks }

func (Tick) riskMessage() {}

// observe compares a reading with the previous one and updates jumped.
func (w *clockWatch) observe(c Clocks, step, late int64) {
	last := w.last
	w.last = c
	if !w.begun || step == 0 {
		w.begun = true
		return
	}
	wall, mono, boot := c.Wall-last.Wall, c.Mono-last.Mono, c.Boot-last.Boot
	if c.Boot == 0 || last.Boot == 0 {
		boot = mono
	}
	apart := max(wall, mono, boot) - min(wall, mono, boot)
	w.jumped = apart > step || mono > late
}

// watch records when the lease was lost, and schedules a step for when the gates must close.
func (h *Holder) watch() {
	p := h.engine.permission.Load()
	if p.valid(h.now) && p.Term == h.engine.logTerm.Load() {
		h.lostAt = 0
		return
	}
	if h.lostAt == 0 {
		h.lostAt = h.now.Mono
		if p != nil && p.Until.Mono < h.now.Mono {
			h.lostAt = p.Until.Mono // the lease expired between steps
		}
		if h.lostAt == 0 {
			h.lostAt = 1
		}
	}
	if closes := h.lostAt + int64(h.engine.cfg.Permission.CancelAfter); closes > h.now.Mono {
		h.at(closes)
	}
}
