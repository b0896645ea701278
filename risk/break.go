package risk

// Break reports a reconciliation break: it restricts the account to mode m because its executions
// disagree with the venue's drop copy. Pass ReduceOnly while the drop copy shows an extra
// execution, Closed if the mismatch persists, and Open once they agree. It does not activate a kill
// switch, so no operator reset is needed, and any stricter mode still applies.
func (g *Gate) Break(m Mode) { g.breaks.Store(uint32(m.Severity())) }

// breakMode returns the mode set by Break.
func (g *Gate) breakMode() Mode { return Open - Mode(g.breaks.Load()) }
