package risk

// awaitsBaseline reports whether an account that has never traded still lacks a stored start of its
// loss day, and starts that write. The account must not open before then: after a crash, fills
// without a stored day latch it REDUCE_ONLY.
func (h *Holder) awaitsBaseline(g *Gate) bool {
	r, d := &g.pnl, h.engine
	if !r.untraded.Load() || r.kept.Load() != nil {
		return false
	}
	if h.now.Mono >= r.baselineDue.Load() {
		r.baselineDue.Store(h.now.Mono + int64(baselineRetry))
		g.writeDay(dayMark{Account: g.account, Begun: d.cfg.Controls.begun(h.now.Wall), Valuation: d.valuation}, dayPositions{})
	}
	return r.kept.Load() == nil
}
