package node

import (
	"log/slog"
	"sync"

	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// identityJournal stores the identity of an account at its venue. *orders.Account implements it.
type identityJournal interface {
	VenueAccount() string
	RecordVenueAccount(string) error
}

// identityGuard keeps an account from logging on to another venue account than its journal's. The
// order manager then receives nothing from that account, and can send nothing to it.
//
// A flat journal is bound too. Its fill cursors, opening balances, execution IDs and PnL would all
// be wrong in another account. It is safe for concurrent use.
type identityGuard struct {
	journal identityJournal
	now     func() market.Timestamp
	log     *slog.Logger
	wrong   condition.Current

	mu     sync.Mutex
	actual venueaccount.Identity // from the config, with the ID that the venue last gave
}

// guardIdentity makes the logons that cfg allows depend on the account's identity.
func (a *Account) guardIdentity(cfg *orders.AccountConfig) {
	n := a.n
	a.identity = &identityGuard{
		journal: a,
		now:     func() market.Timestamp { return market.Timestamp(n.Now().Wall) },
		log:     n.log.With("event", "session", "account", a.plan.Account),
		actual:  n.plan.VenueAccount(a.plan.Account),
	}
	configured, allowed := a.identity.actual, cfg.MayLogOn
	cfg.MayLogOn = func() bool { return a.identity.check(configured) == nil && allowed() }
}

// check starts the condition and returns its cause if found is not the journal's account.
func (g *identityGuard) check(found venueaccount.Identity) error {
	err := venueaccount.Parse(g.journal.VenueAccount()).Check(found)
	if err == nil {
		return nil
	}
	if g.wrong.Get().IsZero() {
		g.log.Error("wrong venue account; no order, exit or cancel is sent until the right one is back", "err", err)
	}
	g.wrong.Set(condition.New(condition.WrongAccount, err.Error(), g.now()))
	return err
}

// verify checks the account of a logon, and is the value of venues.Config.VerifyAccount. Without an
// ID the venue's last answer stands, so that one failed request does not let a wrong key through.
//
// If the account is right, verify ends the condition and journals what the journal lacks of the
// identity. Only a logon does that, so a mistake in a new config binds nothing.
func (g *identityGuard) verify(id string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if id != "" && len(id) <= venueaccount.MaxID {
		g.actual.ID = id
	}
	if err := g.check(g.actual); err != nil {
		return err
	}
	g.wrong.Clear()
	if g.actual.AddsTo(venueaccount.Parse(g.journal.VenueAccount())) {
		if err := g.journal.RecordVenueAccount(g.actual.Encode()); err != nil {
			g.log.Warn("the venue account is not journalled until the next logon", "err", err)
		}
	}
	return nil
}
