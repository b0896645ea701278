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
