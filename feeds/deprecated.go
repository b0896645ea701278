package feeds

// Seat is the former name of BookState.
//
// Deprecated: Use [BookState].
type Seat = BookState

// NewDesk is the former name of NewBookSet.
//
// Deprecated: Use [NewBookSet].
func NewDesk(cfg Config, state State, exact bool) BookSet { return NewBookSet(cfg, state, exact) }
