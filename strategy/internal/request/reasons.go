package request

// The kinds of a Event, as in strategy.OrderEvent.
const (
	KindHeld      = "held"
	KindLapsed    = "lapsed"
	KindRepeated  = "repeated"
	KindRefused   = "refused"
	KindRemainder = "remainder"
)

// The reasons of a refusal. Package strategy documents them, and its tests compare the two lists.
const (
	ReasonFull          = "FULL"
	ReasonSuspended     = "SUSPENDED"
	ReasonNotReady      = "NOT_READY"
	ReasonStopping      = "STOPPING"
	ReasonFenced        = "FENCED"
	ReasonFlood         = "FLOOD"
	ReasonBadIntent     = "BAD_INTENT"
	ReasonNotMine       = "NOT_MINE"
	ReasonMixed         = "MIXED"
	ReasonNoMemory      = "NO_MEMORY"
	ReasonFirstLeg      = "FIRST_LEG"
	ReasonWarmingUp     = "WARMING_UP"
	ReasonCash          = "CASH"
	ReasonUnknownEquity = "UNKNOWN_EQUITY"
	ReasonNoEquity      = "NO_EQUITY"
	ReasonUnknownPrice  = "UNKNOWN_PRICE"
)

// HeldSales is the reason of a purchase that waits for the proceeds of sales.
const HeldSales = "sales"

// ReasonBadProtect refuses a level of Protect.
const ReasonBadProtect = ReasonBadIntent + ":Protect"

// Reasons for which a request waits.
const (
	HeldBook    = "book" // the book cannot price its order
	HeldGate    = "gate"
	HeldUnknown = "unknown" // an UNKNOWN order could change the position
	HeldMixed   = "mixed"   // another goal already has an order on the same side
	HeldClosing = "closing" // another order is being cancelled
)

// Reasons for which a request waits or ends, besides the codes of refusals.
const (
	HeldClosed    = "closed"
	HeldAuction   = "auction"
	HeldHalted    = "halted"
	HeldQuiet     = "quiet"    // the quote is too old to trade on
	HeldPrice     = "price"    // the market is beyond the entry's bound
	HeldWorking   = "working"  // its order, or an earlier entry, is open
	HeldUnfilled  = "unfilled" // its order ended before it had filled
	HeldRejected  = "rejected"
	EndedLate     = "late"
	EndedAdjusted = "adjusted"
	EndedByOrder  = "order"

	// The strategy chose these ends, so they alert no operator.
	EndedCancelled = "cancelled"
	EndedExpired   = "expired"
	EndedRepeated  = "repeated"
)

// Reasons for which an order ends that has waited.
const (
	EndedGap      = "gap"      // the market has opened beyond its stop-loss or take-profit
	EndedFlat     = "flat"     // no position is left for it to reduce
	EndedReplaced = "replaced" // by a later handler's target, or by its order if that is a repeat or this an entry
)

// HeldExited is why a target lapses when it would undo the fill of a stop or a take-profit.
const HeldExited = "exited"

// HeldQueued is the hold reason of a target in the queue. It is not reported.
const HeldQueued = "queued"

// HeldPair is the reason of an entry that waits for the other side of its pair, or ends with it.
const HeldPair = "pair"
