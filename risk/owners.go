package risk

// giveUp ends the incarnation of a node that has been silent for long. It frees nothing (I3): the node may only sleep, and have orders at the venue. It may come back with the same
// life, and says hello anew for it.
func (l *ledger) giveUp(c *orphan) code {
	n := l.nodes[c.node]
	switch {
	case n == nil || c.inc == 0 || n.inc != c.inc:
		return resStaleIncarnation
	case n.seq != c.seq:
		return resNotReady // it has spoken since
	}
	l.orphanAllOf(c.node)
	n.inc = 0
	l.moved++
	return resOK
}

// adopt gives an account that nobody trades to another node. What the owner of before had is orphan, and stays so until the adopter has taken the session and reconciled; it starts
// CANCEL_ONLY. The owner of before finds its account taken when it comes back.
func (l *ledger) adopt(c *adopt) code {
	a, n := l.accounts[c.account], l.nodes[c.node]
	switch {
	case a == nil || n == nil || c.inc == 0 || n.inc != c.inc:
		return resStaleIncarnation
	case a.owner != c.expected:
		return resNotOwner
	case a.inc != 0:
		return resNotReady // its owner lives, and has to be given up first
	}
	l.own(c.account, a, c.node, n)
	a.taken = l.index
	l.moved++
	return resOK
}
