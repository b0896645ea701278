package node

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// OrderManager returns the order manager of an account.
func (n *Node) OrderManager(a market.Account) *orders.Account { return n.AccountOf(a).Account }
