package node

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// ClosedScopes is what the owner of an account hears when it asks what is held CLOSED.
func (n *Node) ClosedScopes(a market.Account) []risk.Scope { return n.AccountOf(a).closed(n.Now()) }

// Live is how many orders of an account are not closed.
func (n *Node) Live(a market.Account) int { return n.AccountOf(a).Status().Live }

// Stands is how an account stood at its owner's last look.
func (n *Node) Stands(a market.Account) orders.AccountStatus { return n.AccountOf(a).Status() }

// Place asks the owner of an account for an order.
func (n *Node) Place(a market.Account, p orders.Place) error { return n.AccountOf(a).Tell(p) }

// Bounded is the log as risk sees it.
func Bounded(log risk.Log, within time.Duration) risk.Log { return proposer{log, within} }

// BothTold is bothTold.
var BothTold = combineEvents

// Prices reads a board as the gates of a node do.
func Prices(b *feeds.Board) risk.Prices { return prices{&Node{Board: b}} }

// CertificateEnds is what a status says of a certificate with so many days left.
var CertificateEnds = certExpiryWarnings

// OrderManager returns the order manager of an account.
func (n *Node) OrderManager(a market.Account) *orders.Account { return n.AccountOf(a).Account }

// AccountChildren returns the names of the first account's children, in start order.
func (n *Node) AccountChildren() (names []string) {
	for _, c := range n.accountChildren()[0].Sub.Children {
		names = append(names, c.Name)
	}
	return names
}

// TellFirstAccount sends m to the order manager of the node's first account.
func (n *Node) TellFirstAccount(m orders.Message) error { return n.all[0].Tell(m) }

// LastScheduledReset evaluates the reset schedule that the node's FIX sessions use.
func (n *Node) LastScheduledReset(wall int64) int64 { return n.plan.Venues[0].FIX.Schedule(wall) }

var HeartbeatObstacle = heartbeatObstacle
