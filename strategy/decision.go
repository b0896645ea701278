package strategy

import (
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/userstate"
)

// Decision is the idempotency key of an order request. It is derived from the event being handled
// and the request's index within the handler. Handling the same event again, for example after a
// crash, produces the same Decision and so places no second order. The zero value identifies no
// request.
type Decision struct{ cause risk.Cause }

// DecisionOf converts an order's idempotency key from its journal form back to a [Decision]. It is
// the inverse of [Decision.Cause].
func DecisionOf(cause risk.Cause) Decision { return Decision{cause: cause} }

// Cause returns the key in the form that the order manager and journal use.
func (d Decision) Cause() risk.Cause { return d.cause }

// Zero reports whether d is the zero Decision.
func (d Decision) Zero() bool { return orderkey.IsZero(d.cause) }

// String returns the key as hexadecimal digits.
func (d Decision) String() string { return hex.EncodeToString(d.cause[:]) }

// MarshalText returns the String form, or no text for the zero Decision. A Decision stays valid across
// restarts, so it can be part of a strategy's saved state, also as a map key.
func (d Decision) MarshalText() ([]byte, error) {
	if d.Zero() {
		return nil, nil
	}
	return hex.AppendEncode(nil, d.cause[:]), nil
}

// UnmarshalText parses the result of MarshalText or String. On error, d is unchanged.
func (d *Decision) UnmarshalText(text []byte) error {
	key, err := hex.AppendDecode(nil, text)
	if err != nil || len(key) != 0 && len(key) != len(d.cause) {
		return fmt.Errorf("parse strategy.Decision %.80q: want %d hexadecimal digits", text, 2*len(d.cause))
	}
	*d = Decision{}
	copy(d.cause[:], key)
	return nil
}

// UnmarshalJSON parses a string as UnmarshalText does. It reads {}, which older versions wrote for
// every Decision, as the zero Decision.
func (d *Decision) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var text string
	if json.Unmarshal(data, &text) != nil && userstate.DecodeWhole(data, &struct{}{}) != nil {
		return fmt.Errorf("parse strategy.Decision %.80q: want a string", data)
	}
	return d.UnmarshalText([]byte(text))
}
