package strategy

// Desk is the former name of OrderRouter.
//
// Deprecated: Use OrderRouter.
type Desk = OrderRouter

// Ear is the former name of EventAcker.
//
// Deprecated: Use EventAcker.
type Ear = EventAcker
