package strategy

// The kinds of a localEvent, as in strategy.OrderEvent.
const (
	kindHeld      = "held"
	kindLapsed    = "lapsed"
	kindRepeated  = "repeated"
	kindRefused   = "refused"
	kindRemainder = "remainder"
)

// The reasons of a refusal. Package strategy documents them, and its tests compare the two lists.
const (
	reasonFull          = "FULL"
	reasonSuspended     = "SUSPENDED"
	reasonNotReady      = "NOT_READY"
	reasonStopping      = "STOPPING"
	reasonFenced        = "FENCED"
	reasonFlood         = "FLOOD"
	reasonBadIntent     = "BAD_INTENT"
	reasonNotMine       = "NOT_MINE"
	reasonMixed         = "MIXED"
	reasonNoMemory      = "NO_MEMORY"
	reasonFirstLeg      = "FIRST_LEG"
	reasonWarmingUp     = "WARMING_UP"
	reasonCash          = "CASH"
	reasonUnknownEquity = "UNKNOWN_EQUITY"
	reasonNoEquity      = "NO_EQUITY"
	reasonUnknownPrice  = "UNKNOWN_PRICE"
)
