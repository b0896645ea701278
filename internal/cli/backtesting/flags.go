package backtesting

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/failshut/failshut/market"
)

// DefaultCash is the starting equity if neither --cash nor a config file states one.
const DefaultCash = "100000"

// ParseCash parses the value of --cash. Empty text gives DefaultCash.
func ParseCash(text string) (market.Notional, error) {
	cash, err := market.ParseNotional(strings.ReplaceAll(cmp.Or(text, DefaultCash), "_", ""))
	if err != nil || cash.Sign() <= 0 {
		return cash, fmt.Errorf("--cash is %q, want a positive amount such as 25000", text)
	}
	return cash, nil
}
