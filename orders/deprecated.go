package orders

// Desk is the former name of [Manager].
//
// Deprecated: Use [Manager].
type Desk = Manager

// Ear is the former name of [SessionCallbacks].
//
// Deprecated: Use [SessionCallbacks].
type Ear = SessionCallbacks

// Parts is the former name of [Deps].
//
// Deprecated: Use [Deps].
type Parts = Deps
