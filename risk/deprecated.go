package risk

// Parts is the former name of [Deps].
//
// Deprecated: Use [Deps].
type Parts = Deps

// NewDesk is the former name of [NewEngine].
//
// Deprecated: Use [NewEngine].
func NewDesk(cfg Config, p Deps) (*Engine, error) { return NewEngine(cfg, p) }
