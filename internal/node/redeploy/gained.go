package redeploy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// A strategy that gains an instrument may be meant to take the place of one that loses it. It would
// then buy the same position again. So it may not enter the instrument while any account has a position
// in it that a deploy has left behind. The manifest remembers the gain for that long.

// LeftBehind returns the instruments that the strategy holds, and that the file no longer gives it.
func (o *Outcome) LeftBehind() []market.Instrument {
	if o.Change == Removed {
		return o.instruments()
	}
	return o.Dropped
}

// blockGained sets Outcome.Blocked and Outcome.NewlyBlocked.
func (p *Plan) blockGained(held []Held, d Deployment) {
	left := map[market.Instrument]bool{}
	for n := range p.Strategies {
		maps.Copy(left, setOf(p.Strategies[n].LeftBehind()))
	}
	for n := range held {
		p.blockGainedIn(held[n].Account, cmp.Or(d.first, &held[n]), d, left)
	}
}

// blockGainedIn is blockGained for the strategies of account a, whose gains count from h. left has what
// the accounts of this node leave behind.
func (p *Plan) blockGainedIn(a market.Account, h *Held, d Deployment, left map[market.Instrument]bool) {
	others := d.Others.withRemoved(h.Manifest)
	losing, elsewhere := p.losingBeside(a, d, others), setOf(others.LeftBehind)
	for n := range p.Strategies {
		o := &p.Strategies[n]
		if o.Account != a {
			continue
		}
		// An account that has traded without a manifest is being upgraded, and must not pause for that.
		o.OthersUnknown = others.Unknown || others.Stale && h.Manifest != nil || others.Silent && !h.predatesManifests()
		if len(left)+len(elsewhere)+len(losing) == 0 && !o.OthersUnknown {
			continue
		}
		s, _ := d.Accounts[o.Account].Strategy(o.Strategy)
		old, _ := h.Manifest.Strategy(o.Strategy)
		had := setOf(old.Instruments)
		for _, i := range h.gained(s) {
			mayBeHeld := left[i] || elsewhere[i] || o.OthersUnknown
			if mayBeHeld || losing[i] {
				o.Blocked = append(o.Blocked, i)
			}
			if mayBeHeld && !had[i] {
				o.NewlyBlocked = append(o.NewlyBlocked, i)
			}
		}
		o.Awaits = d.Others.removedWith(o.Blocked, h.Manifest)
	}
}

// losingBeside returns what the file takes from the strategies of the accounts other than a, while
// an owner with the old file may still run them.
func (p *Plan) losingBeside(a market.Account, d Deployment, others Others) map[market.Instrument]bool {
	losing := setOf(others.Losing)
	for n := range p.Strategies {
		if o := &p.Strategies[n]; o.Account != a && d.hasStandby[o.Account] {
			maps.Copy(losing, setOf(o.Losing))
		}
	}
	return losing
}

// gained returns the instruments of s that it has not been free to enter in the account.
func (h *Held) gained(s Strategy) []market.Instrument {
	if h.Manifest == nil {
		// A crash can precede the first manifest, so only a position shows that s has been free to enter.
		held := setOf((&Outcome{Positions: h.tradable(s.Name)}).instruments())
		return slices.DeleteFunc(slices.Clone(s.Instruments), func(i market.Instrument) bool { return held[i] })
	}
	old, _ := h.Manifest.Strategy(s.Name)
	had, waiting := setOf(slices.Concat(old.Instruments, old.Dropped)), setOf(old.Blocked)
	for n := range h.Manifest.Strategies {
		if other := &h.Manifest.Strategies[n]; other.Removed && other.Name != s.Name && !slices.Contains(other.Beside, s.Name) {
			maps.Copy(waiting, setOf(other.Instruments))
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Instruments), func(i market.Instrument) bool { return had[i] && !waiting[i] })
}

// MayLeaveBehind returns the instruments that the strategies of an account have lost, whether or not
// they hold them. earlier has their instruments from the account's manifest.
func (d Deployment) MayLeaveBehind(a market.Account, earlier map[string][]market.Instrument) []market.Instrument {
	next := assignment{}
	for name := range earlier {
		s, _ := d.Accounts[a].Strategy(name)
		next[name] = s.Instruments
	}
	return assignment(earlier).without(next)
}

func setOf(instruments []market.Instrument) map[market.Instrument]bool {
	set := make(map[market.Instrument]bool, len(instruments))
	for _, i := range instruments {
		set[i] = true
	}
	return set
}
