package orders

import (
	"fmt"

	"github.com/failshut/failshut/market"
)

// ProtectionsIn describes the protections of an account.
func ProtectionsIn(c *Checkpoint, a market.Account) string {
	return fmt.Sprint(c.accounts[a].m.protections)
}
