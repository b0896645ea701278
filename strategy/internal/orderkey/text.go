package orderkey

import (
	"encoding/hex"

	"github.com/failshut/failshut/risk"
)

// Text returns a key as hexadecimal digits, as strategy.Decision prints it. Keys derive from this form, so it
// must not change.
func Text(key risk.Cause) string { return hex.EncodeToString(key[:]) }
