package nodeplan

import (
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market"
)

// VenueAccount returns what the config says about the identity of one of the node's accounts at its
// venue. An adapter learns the ID only at a logon.
func (p *Plan) VenueAccount(name market.Account) venueaccount.Identity {
	at := slices.IndexFunc(p.Accounts, func(a AccountPlan) bool { return a.Account == name })
	if at < 0 {
		return venueaccount.Identity{}
	}
	v, a := p.VenueOf(name), p.Accounts[at]
	return VenueAccountOf(
		config.Venue{Kind: v.Kind, Live: v.Live, Session: v.Link, Driver: v.Driver},
		config.Account{Sender: a.Session, Target: a.Target})
}

// VenueAccountOf is Plan.VenueAccount for the entries of a valid file.
func VenueAccountOf(v config.Venue, a config.Account) venueaccount.Identity {
	i := venueaccount.Identity{Kind: v.Kind, Environment: venueaccount.Test}
	live := false
	switch {
	case v.Driver != nil: // live: true is allowed on a test system, and changes no endpoint
		live = v.Driver.Traits().Production
	case v.Kind == registry.FIX:
		live = v.Live
		i.Kind += ":" + a.Target
		i.ID = fixAccountID(v.Session, a.Sender)
	default:
		i.Kind = venueaccount.Simulated
	}
	if live {
		i.Environment = venueaccount.Live
	}
	return i
}

// fixAccountID returns what selects the account at a FIX broker, or "" if that is tag 1, which the
// journal's records hold, or the key that signs the logon. The SenderCompID is the last resort:
// beside any of the others it is like an API key, which may change.
func fixAccountID(s config.Session, sender string) string {
	if !slices.ContainsFunc(s.Omit, func(o fixsession.Omission) bool {
		return slices.Contains(o.Messages, fix44.MsgNewOrderSingle) && slices.Contains(o.Tags, fix44.Account)
	}) {
		return ""
	}
	if id := accountParty(s.Groups); id != "" || s.Sign.Method != "" || s.Hook.Secret != "" {
		return id
	}
	return sender
}

// accountParty returns the PartyID of the account in the Parties group of new orders, or "".
func accountParty(groups []fixsession.Group) string {
	const customerAccount, positionAccount = "24", "38" // values of PartyRole
	for _, g := range groups {
		if g.Tag != fix44.NoPartyIDs || !slices.Contains(g.Messages, fix44.MsgNewOrderSingle) {
			continue
		}
		var id string
		for _, f := range g.Fields {
			switch {
			case f.Tag == fix44.PartyID:
				id = f.Value
			case f.Tag == fix44.PartyRole && (f.Value == customerAccount || f.Value == positionAccount):
				return id
			}
		}
	}
	return ""
}
