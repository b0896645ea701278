package risk

import "fmt"

// Mode determines which orders may be sent. The zero value is Closed.
type Mode uint8

// The modes, strictest first. Cancels are allowed in all of them.
const (
	Closed     Mode = iota // no new orders; live orders are cancelled
	CancelOnly             // no new orders; live orders remain
	ReduceOnly             // only orders that reduce the position, counting other live orders
	Open                   // any order that passes the controls
)

var modeNames = [...]string{Closed: "CLOSED", CancelOnly: "CANCEL_ONLY", ReduceOnly: "REDUCE_ONLY", Open: "OPEN"}

// Valid reports whether m is one of the four modes.
func (m Mode) Valid() bool { return m <= Open }

// String returns the mode's name, such as "REDUCE_ONLY". An invalid mode is "CLOSED".
func (m Mode) String() string {
	if !m.Valid() {
		return modeNames[Closed]
	}
	return modeNames[m]
}

// Severity orders modes by how much they forbid: Open is 0, Closed is 3. An unknown value is as severe as Closed.
func (m Mode) Severity() int {
	if !m.Valid() {
		return int(Open)
	}
	return int(Open - m)
}

// Merge returns the stricter of the two modes.
func (m Mode) Merge(o Mode) Mode {
	if m.Severity() >= o.Severity() {
		return m
	}
	return o
}

// MarshalText returns the mode's name.
func (m Mode) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText parses a mode's name, like ParseMode.
func (m *Mode) UnmarshalText(b []byte) error {
	got, err := ParseMode(string(b))
	if err != nil {
		return err
	}
	*m = got
	return nil
}

// ParseMode parses OPEN, REDUCE_ONLY, CANCEL_ONLY or CLOSED. It is case-sensitive.
func ParseMode(s string) (Mode, error) {
	for m, name := range modeNames {
		if s == name {
			return Mode(m), nil
		}
	}
	return Closed, fmt.Errorf("%w: mode %q, want OPEN, REDUCE_ONLY, CANCEL_ONLY or CLOSED", ErrInvalid, s)
}
