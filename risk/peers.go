package risk

import (
	"fmt"
	"strings"
)

// Hear activates and saves a kill switch that another node sent directly, and reports whether it is
// new. It ignores one that the replicated log shows as already reset. After [ErrInvalid] nothing is
// activated; after [ErrTripNotKept] the kill switch is active but not saved to disk.
func (e *Engine) Hear(l Latch) (fresh bool, err error) {
	if err := l.Scope.validate(false); err != nil {
		return false, err
	}
	if !goodTripID(l.ID) || l.Mode == Open || !l.Mode.Valid() {
		return false, fmt.Errorf("%w: kill switch activation has ID %q and mode %s, want a valid ID and a mode other than OPEN", ErrInvalid, clip(l.ID), l.Mode)
	}
	l.By, l.Reason, l.Origin = clip(l.By), clip(l.Reason), clip(l.Origin)
	if known, reset := e.machine.trip(l.ID); known || reset {
		return false, nil
	}
	for _, own := range e.Latches() {
		if own.ID == l.ID {
			return false, nil
		}
	}
	write := e.files.claim(l)
	e.latch(l)
	if err = write(); err != nil {
		err = fmt.Errorf("%w: %s: %w", ErrTripNotKept, l.ID, err)
	}
	_ = e.post(Tripped{ID: l.ID}) // if this fails, the holder finds the latch at its next renewal
	return true, err
}

// Committed reports whether the kill switch activation with the given ID is in this node's copy of
// the replicated risk state. If so, every node will apply it before its next lease renewal takes
// effect.
func (e *Engine) Committed(id string) bool {
	known, _ := e.machine.trip(id)
	return known
}

// Speaker returns the node that an encoded command claims to come from. The leader compares it with
// the authenticated peer before proposing a forwarded command. It fails if cmd is malformed, or if
// it is a registration or lease renewal on behalf of a different node.
func Speaker(cmd []byte) (string, error) {
	h, c, err := decodeCommand(cmd)
	if err != nil {
		return "", err
	}
	speaker, _, _ := strings.Cut(h.actor, "/") // see operatorAt
	named := speaker
	switch c := c.(type) {
	case *hello:
		named = c.node
	case *syncUp:
		named = c.node
	}
	if named != speaker {
		return "", fmt.Errorf("%w: %s command for node %q was sent by a different node, %q", ErrInvalid, c.kind(), named, h.actor)
	}
	return named, nil
}

// Owned returns the accounts that the given node is assigned to trade, according to the local copy
// of the replicated risk state. An evicted node keeps an account until a standby takes it over.
func (e *Engine) Owned(node string) (accounts []string) {
	m := e.machine
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, name := range sortedAccounts(m.ledger.accounts) {
		if a := m.ledger.accounts[name]; a.owner == node {
			accounts = append(accounts, name)
		}
	}
	return accounts
}
