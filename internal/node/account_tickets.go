package node

import (
	"fmt"

	"github.com/failshut/failshut/market"
)

// OppositeTickets returns a warning if the account's FIX broker keeps long and short trades in one
// instrument open, or else "". replies counts the broker's answers to position requests.
func (a *Account) OppositeTickets() (warning string, replies uint64) {
	e := a.fixEngine(wireChild)
	if e == nil {
		return "", 0
	}
	instruments, replies := e.OppositeTickets()
	if len(instruments) == 0 {
		return "", replies
	}
	var symbols []market.Symbol
	for _, i := range instruments {
		symbols = append(symbols, i.Symbol())
	}
	return fmt.Sprintf("account %s: the broker has both long and short tickets open in %q, as on a hedging account; "+
		"the node sees only their sum, so close them at the broker, and use a netting account", a.ID(), symbols), replies
}
