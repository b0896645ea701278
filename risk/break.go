package risk

// Break restricts the account to mode m because its executions disagree with the venue's drop copy
// (a reconciliation break). Pass ReduceOnly while the drop copy shows an extra execution, Closed if
// the mismatch persists, and Open once they agree.
//
// Break does not activate a kill switch, so no operator reset is needed. A stricter mode set for
// another reason still applies.
func (g *Gate) Break(m Mode) { g.breaks.Store(uint32(m.Severity())) }

// breakMode returns the mode set by Break.
func (g *Gate) breakMode() Mode { return Open - Mode(g.breaks.Load()) }
