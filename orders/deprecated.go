package orders

// Desk is the former name of [Manager].
//
// Deprecated: Use [Manager].
type Desk = Manager

// Parts is the former name of [Deps].
//
// Deprecated: Use [Deps].
type Parts = Deps
