package orders

// ExecType is the type of an execution report (FIX tag 150). The zero value is invalid.
type ExecType uint8

// Types of execution reports.
const (
	ExecNew ExecType = iota + 1
	ExecDoneForDay
	ExecCanceled
	ExecReplaced
	ExecPendingCancel
	ExecStopped
	ExecRejected
	ExecSuspended
	ExecPendingNew
	ExecCalculated
	ExecExpired
	ExecRestated
	ExecPendingReplace
	ExecTrade
	ExecCorrect // a trade corrected
	ExecBust    // a trade cancelled
	ExecStatus  // reply to a status request
)

var execTokens = [...]string{
	"invalid", "NEW", "DFD", "CXL", "RPL", "PC", "STP", "REJ", "SUS", "PN", "CALC", "EXP", "RST", "PR", "T", "TX", "TC", "STS",
}

// String returns a short token, such as "T" for a trade, or "invalid".
func (t ExecType) String() string {
	if int(t) >= len(execTokens) {
		return execTokens[0]
	}
	return execTokens[t]
}

// ParseExecType is the inverse of ExecType.String.
func ParseExecType(s string) (ExecType, bool) {
	for i, tok := range execTokens[1:] {
		if tok == s {
			return ExecType(i + 1), true
		}
	}
	return 0, false
}

// pending reports whether t only acknowledges receipt of a request.
func (t ExecType) pending() bool {
	return t == ExecPendingNew || t == ExecPendingCancel || t == ExecPendingReplace
}

// Status is an order's status. StatusNew through StatusPendingReplace correspond to FIX tag 39; the
// others are local. The zero value is invalid.
type Status uint8

// States of an order.
const (
	StatusNew Status = iota + 1
	StatusPartFilled
	StatusFilled
	StatusDoneForDay
	StatusCanceled
	StatusPendingCancel
	StatusStopped
	StatusRejected
	StatusSuspended
	StatusPendingNew
	StatusCalculated
	StatusExpired
	StatusPendingReplace
	StatusUnknown // the order's state at the venue is uncertain
	StatusCreated // journalled, not yet sent
	StatusSent    // sent, not yet acknowledged
)

var statusTokens = [...]string{
	"invalid", "NEW", "PF", "F", "DFD", "CXL", "PC", "STP", "REJ", "SUS", "PN", "CALC", "EXP", "PR", "UNKNOWN", "CREATED", "SENT",
}

// String returns a short token, such as "PF" for partially filled, or "invalid".
func (s Status) String() string {
	if int(s) >= len(statusTokens) {
		return statusTokens[0]
	}
	return statusTokens[s]
}

// ParseStatus is the inverse of Status.String.
func ParseStatus(s string) (Status, bool) {
	for i, tok := range statusTokens[1:] {
		if tok == s {
			return Status(i + 1), true
		}
	}
	return 0, false
}

// reportedEnd reports whether s is cancelled, rejected or expired.
func (s Status) reportedEnd() bool {
	return s == StatusCanceled || s == StatusRejected || s == StatusExpired
}

// reportedOpen reports whether an order with venue status s can still execute.
func (s Status) reportedOpen() bool {
	return s.reportedVenue() && !s.reportedEnd() && s != StatusFilled && s != StatusDoneForDay
}

func (s Status) reportedVenue() bool { return s >= StatusNew && s <= StatusPendingReplace }
