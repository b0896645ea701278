package orders

import (
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
)

// AttributionsIn returns the attributions of an account's orders, as they are and after packing them.
func AttributionsIn(c *Checkpoint, a market.Account) (plain, packed []attribution.Order) {
	all := c.accounts[a].m.orders
	for _, o := range all {
		plain = append(plain, o.attribution)
	}
	for _, o := range new(pageReader).read(newPage(all)) {
		packed = append(packed, o.attribution)
	}
	return plain, packed
}
