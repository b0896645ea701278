package sim

import (
	"fmt"
	"slices"
)

// OrdStatus is the order status in a report (FIX tag 39). The zero value is invalid.
type OrdStatus uint8

// Order statuses, each with its abbreviation in the exchange's audit log.
const (
	StatusNew        OrdStatus = iota + 1 // NEW
	StatusPartial                         // PF
	StatusFilled                          // F
	StatusCancelled                       // CXL
	StatusRejected                        // REJ
	StatusExpired                         // EXP
	StatusSuspended                       // SUS
	StatusPendingNew                      // PN
)

var statusWords = []string{
	StatusNew: "NEW", StatusPartial: "PF", StatusFilled: "F", StatusCancelled: "CXL", StatusRejected: "REJ", StatusExpired: "EXP",
	StatusSuspended: "SUS", StatusPendingNew: "PN",
}

// Open reports whether an order of this status can still be executed.
func (s OrdStatus) Open() bool {
	return s == StatusNew || s == StatusPartial || s == StatusSuspended || s == StatusPendingNew
}

// String returns the abbreviation used in the exchange's audit log.
func (s OrdStatus) String() string { return wordOf(statusWords, s, "OrdStatus") }

// MarshalText returns the abbreviation, or an error for an invalid status.
func (s OrdStatus) MarshalText() ([]byte, error) { return marshalToken(statusWords, s, "order status") }

// UnmarshalText parses an abbreviation returned by String.
func (s *OrdStatus) UnmarshalText(b []byte) error {
	return unmarshalToken(statusWords, s, b, "order status")
}

// ExecType is the event that a report describes (FIX tag 150). The zero value is invalid.
type ExecType uint8

// Execution types, each with its abbreviation in the exchange's audit log.
const (
	ExecNew        ExecType = iota + 1 // NEW
	ExecTrade                          // T
	ExecCancelled                      // CXL
	ExecRejected                       // REJ
	ExecExpired                        // EXP
	ExecReplaced                       // RPL
	ExecStatus                         // STS: response to a status request
	ExecRestated                       // RST: unsolicited change to the order
	ExecCorrect                        // TX: trade correction
	ExecBust                           // TC: trade cancellation
	ExecSuspended                      // SUS
	ExecPendingNew                     // PN
)

var execWords = []string{
	ExecNew: "NEW", ExecTrade: "T", ExecCancelled: "CXL", ExecRejected: "REJ", ExecExpired: "EXP",
	ExecReplaced: "RPL", ExecStatus: "STS", ExecRestated: "RST", ExecCorrect: "TX", ExecBust: "TC", ExecSuspended: "SUS",
	ExecPendingNew: "PN",
}

// String returns the abbreviation used in the exchange's audit log.
func (t ExecType) String() string { return wordOf(execWords, t, "ExecType") }

// MarshalText returns the abbreviation, or an error for an invalid type.
func (t ExecType) MarshalText() ([]byte, error) { return marshalToken(execWords, t, "execution type") }

// UnmarshalText parses an abbreviation returned by String.
func (t *ExecType) UnmarshalText(b []byte) error {
	return unmarshalToken(execWords, t, b, "execution type")
}

func wordOf[E ~uint8](words []string, e E, name string) string {
	if int(e) < len(words) && words[e] != "" {
		return words[e]
	}
	return fmt.Sprintf("%s(%d)", name, e)
}

func marshalToken[E ~uint8](words []string, e E, name string) ([]byte, error) {
	if int(e) < len(words) && words[e] != "" {
		return []byte(words[e]), nil
	}
	return nil, fmt.Errorf("%s %d: want one of %v", name, e, words[1:])
}

func unmarshalToken[E ~uint8](words []string, e *E, b []byte, name string) error {
	if i := slices.Index(words, string(b)); i >= 0 && len(b) > 0 {
		*e = E(i)
		return nil
	}
	return fmt.Errorf("%s %q: want one of %v", name, b, words[1:])
}
