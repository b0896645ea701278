package backtest

import (
	"fmt"

	"github.com/failshut/failshut/market"
)

// invalidError is a market.ErrInvalid whose text is written for users of the command.
type invalidError string

func invalidf(format string, args ...any) error { return invalidError(fmt.Sprintf(format, args...)) }

// Error returns the text without a prefix.
func (e invalidError) Error() string { return string(e) }

// Unwrap returns market.ErrInvalid.
func (invalidError) Unwrap() error { return market.ErrInvalid }
