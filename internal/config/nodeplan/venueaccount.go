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
		if senderSelectsAccount(v.Session) {
			i.ID = a.Sender
		}
	default:
		i.Kind = venueaccount.Simulated
	}
	if live {
		i.Environment = venueaccount.Live
	}
	return i
}

// senderSelectsAccount reports whether a FIX broker can tell the account only from the SenderCompID.
// Otherwise that is like an API key, which may change: orders name the account in tag 1, as the
// journal's records do, or the logon is signed with a key of the account.
func senderSelectsAccount(s config.Session) bool {
	return s.Sign.Method == "" && slices.ContainsFunc(s.Omit, func(o fixsession.Omission) bool {
		return slices.Contains(o.Messages, fix44.MsgNewOrderSingle) && slices.Contains(o.Tags, fix44.Account)
	})
}
