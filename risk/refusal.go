package risk

import "errors"

// Code identifies why an order was refused or trading is restricted. The values are stable and
// appear in metrics and the decision log.
type Code string

// Refusal codes and restriction reasons. See docs/reference/controls.md.
const (
	CodeShut              Code = "SHUT"
	CodeNoPermission      Code = "NO_PERMISSION"
	CodePermitExpired     Code = "PERMIT_EXPIRED"
	CodeNotEntitled       Code = "NOT_ENTITLED"
	CodeRestricted        Code = "RESTRICTED"
	CodeInvalid           Code = "INVALID"
	CodeUnknownInstrument Code = "UNKNOWN_INSTRUMENT"
	CodeTick              Code = "TICK"
	CodeLot               Code = "LOT"
	CodePhase             Code = "PHASE"
	CodeStalePrice        Code = "STALE_PRICE"
	CodeOrderQty          Code = "ORDER_QTY"
	CodeSoftQty           Code = "SOFT_QTY"
	CodeOrderNotional     Code = "ORDER_NOTIONAL"
	CodeMarketNoCollar    Code = "MARKET_NO_COLLAR"
	CodeCollar            Code = "COLLAR"
	CodeStopReached       Code = "STOP_REACHED"
	CodeDuplicateID       Code = "DUPLICATE_ID"
	CodeDuplicateOrder    Code = "DUPLICATE_ORDER"
	CodeSelfTrade         Code = "SELF_TRADE"
	CodeRate              Code = "RATE"
	CodeOrderToTrade      Code = "OTR"
	CodeRepeatExecution   Code = "REPEAT_EXEC"
	CodeRepeatReject      Code = "REPEAT_REJECT"
	CodeNoLocate          Code = "NO_LOCATE"
	CodeOverParent        Code = "OVER_PARENT"
	CodeConcentration     Code = "CONCENTRATION"
	CodeDailyLoss         Code = "DAILY_LOSS"
	CodeDrawdown          Code = "DRAWDOWN"
	CodeReduceOnly        Code = "REDUCE_ONLY"
	CodeOpenOrders        Code = "OPEN_ORDERS"
	CodeLiveValue         Code = "LIVE_VALUE"
	CodeLongLimit         Code = "LONG_LIMIT"
	CodeShortLimit        Code = "SHORT_LIMIT"
	CodeNotionalLimit     Code = "NOTIONAL_LIMIT"
	CodeGrossLimit        Code = "GROSS_LIMIT"
	CodeCredit            Code = "CREDIT"
	CodeNoCapacity        Code = "NO_CAPACITY"
	CodeUnknownOrders     Code = "UNKNOWN_ORDERS"
	CodeNoLimit           Code = "NO_LIMIT"
	CodeOverflow          Code = "OVERFLOW"

	CodeNoAccount        Code = "NO_ACCOUNT"
	CodeTermOpening      Code = "TERM_OPENING"
	CodeHolderSilent     Code = "HOLDER_SILENT"
	CodeOrphaned         Code = "ORPHANED"
	CodeReconciling      Code = "RECONCILING"
	CodeDifference       Code = "DIFFERENCE"
	CodeDigest           Code = "DIGEST"
	CodeNeedsOperator    Code = "NEEDS_OPERATOR"
	CodeTripped          Code = "TRIPPED"
	CodeJournalUnknown   Code = "JOURNAL_UNKNOWN"
	CodeJournalDead      Code = "JOURNAL_DEAD"
	CodeJournalCorrupt   Code = "JOURNAL_CORRUPT"
	CodeDiskFull         Code = "DISK_FULL"
	CodeDiskSlow         Code = "DISK_SLOW"
	CodeDiskStuck        Code = "DISK_STUCK"
	CodeSessionDown      Code = "SESSION_DOWN"
	CodeClockJump        Code = "CLOCK_JUMP"
	CodeBreach           Code = "BREACH"
	CodeEvidenceWaits    Code = "EVIDENCE_WAITS"
	CodeBreak            Code = "BREAK"
	CodeStopping         Code = "STOPPING"
	CodeStaleIncarnation Code = "STALE_INCARNATION"
)

// Errors from checks and permits, for use with errors.Is. Several codes may match the same error.
var (
	ErrShut         = errors.New("pre-trade risk gate is closed")
	ErrNoPermission = errors.New("no valid trading lease")
	ErrNotEntitled  = errors.New("not entitled to trade this instrument")
	ErrInvalid      = errors.New("invalid")
	ErrInstrument   = errors.New("order is not valid for the instrument")
	ErrStalePrice   = errors.New("no up-to-date market price")
	ErrOverLimit    = errors.New("risk limit exceeded")
	ErrNoLimit      = errors.New("a required risk limit is not set")
	ErrNoCapacity   = errors.New("this node's share of a cluster-wide risk limit is used up")
	ErrDuplicate    = errors.New("duplicate order")
	ErrUnknown      = errors.New("too many orders in an unknown state")
	ErrOverflow     = errors.New("number out of range")

	ErrNoPermit      = errors.New("order has not passed the pre-trade risk check")
	ErrPermitExpired = errors.New("the order's pre-trade risk approval has expired")
	ErrPermitUsed    = errors.New("the order's pre-trade risk approval was already used")
)

// Refusal is the error returned when an order fails a control. errors.Is matches it against the
// sentinel error for its Code.
type Refusal struct {
	Code  Code
	Why   Code   // for CodeShut, why the gate is closed
	Scope Scope  // scope of the limit or mode; zero if the order itself is invalid
	Value string // the offending value
	Limit string // the allowed value or range
}

// Error formats the refusal on one line.
func (r Refusal) Error() string {
	s := string(r.Code)
	if r.Why != "" {
		s += " (" + string(r.Why) + ")"
	}
	if r.Scope != (Scope{}) {
		s += " in " + r.Scope.String()
	}
	if r.Value != "" {
		s += ": got " + r.Value
	}
	if r.Limit != "" {
		s += ", limit " + r.Limit
	}
	return s
}

// Is reports whether target is the sentinel that r.Code belongs to.
func (r Refusal) Is(target error) bool { return r.Code.sentinel() == target }

func (c Code) sentinel() error {
	switch c {
	case CodeShut, CodeReduceOnly:
		return ErrShut
	case CodeNoPermission, CodePermitExpired:
		return ErrNoPermission
	case CodeNotEntitled, CodeRestricted:
		return ErrNotEntitled
	case CodeUnknownInstrument, CodeTick, CodeLot, CodePhase:
		return ErrInstrument
	case CodeStalePrice:
		return ErrStalePrice
	case CodeNoLimit:
		return ErrNoLimit
	case CodeNoCapacity:
		return ErrNoCapacity
	case CodeDuplicateID, CodeDuplicateOrder:
		return ErrDuplicate
	case CodeUnknownOrders:
		return ErrUnknown
	case CodeOverflow:
		return ErrOverflow
	case CodeOrderQty, CodeSoftQty, CodeOrderNotional, CodeMarketNoCollar, CodeCollar, CodeOpenOrders, CodeLiveValue,
		CodeLongLimit, CodeShortLimit, CodeNotionalLimit, CodeGrossLimit, CodeCredit, CodeSelfTrade, CodeRate, CodeOrderToTrade,
		CodeNoLocate, CodeOverParent, CodeConcentration, CodeStopReached:
		return ErrOverLimit
	default:
		return ErrInvalid
	}
}
