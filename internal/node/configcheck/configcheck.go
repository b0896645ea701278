// Package configcheck compares the configurations of a cluster's members. Each member registers a
// summary of its configuration in the replicated log, and the majority of the voters decides.
package configcheck

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Result is one comparison of the members' configurations. It is immutable.
type Result struct {
	builds  map[string]string
	members []cluster.Peer

	*additions
	Differing map[string][]string // by node: the keys that keep it from trading
	Decided   bool                // a majority of the voters has registered
	ForRisk   *risk.Additions     // what the risk engine of this node enforces
	Warnings  []string
}

// Compare compares the members' registrations, as the node of the plan sees them.
func Compare(p *nodeplan.Plan, members []cluster.Peer, builds map[string]string) *Result {
	vote := newConfigVote(members, builds)
	c := &Result{builds: builds, members: members, additions: vote.compareLists(builds), Differing: map[string][]string{}, Decided: vote.decided()}
	c.ForRisk = c.enforcedBy(p.Node)
	for _, id := range slices.Sorted(maps.Keys(vote.fingerprints)) {
		keys := append(slices.DeleteFunc(vote.differences(id), func(key string) bool { return c.compared[key] }), c.conflicts[id]...)
		for _, d := range p.Risk.Duties {
			if c.lacksDeadline(vote, id, d.Account, slices.Concat(d.Before, []string{p.Node}, d.After)) {
				keys = append(keys, config.DeadlineKey(d.Account))
			}
		}
		switch slices.Sort(keys); {
		case len(keys) > 0:
			c.Differing[id] = slices.Compact(keys)
			c.Warnings = append(c.Warnings, fmt.Sprintf(
				"node %s cannot trade: its configuration differs from the cluster's in %s", id, strings.Join(c.Differing[id], ", ")))
		case len(vote.fingerprints[id]) == 0:
			c.Warnings = append(c.Warnings, fmt.Sprintf("node %s runs an older release: its configuration is not compared", id))
		default:
			c.Warnings = append(c.Warnings, c.describe(id)...)
		}
	}
	return c
}

// Covers reports whether c, which may be nil, is the comparison of these registrations.
func (c *Result) Covers(members []cluster.Peer, builds map[string]string) bool {
	return c != nil && maps.Equal(c.builds, builds) && slices.Equal(c.members, members)
}

// WhyUnfit returns why a node's configuration keeps it from taking an account over from owner, or "".
// c may be nil.
func (c *Result) WhyUnfit(node, owner string, a market.Account) string {
	if c == nil {
		return ""
	}
	if keys := c.Differing[node]; len(keys) > 0 {
		return fmt.Sprintf("the configuration of node %s differs from the cluster's in %s", node, strings.Join(keys, ", "))
	}
	return c.lacks(node, owner, a)
}

// Differs reports whether a node's configuration keeps it from trading. c may be nil.
func (c *Result) Differs(node string) bool { return c != nil && len(c.Differing[node]) > 0 }

// Registered reports whether node is a member that has registered. c may be nil.
func (c *Result) Registered(node string) bool {
	return c != nil && c.builds[node] != "" && slices.ContainsFunc(c.members, func(m cluster.Peer) bool { return m.ID == node })
}

// Replaces reports whether a node's own entry in cluster.peers replaces old, and makes it a voter.
func (c *Result) Replaces(node, old string) (replaces, voter bool) {
	o := c.outlines[node]
	return o != nil && slices.Contains(o.Replaces, old), o != nil && o.Voter
}

// DeadlineDiffers reports whether a member has a deadline fence for an account that node does not share.
func (c *Result) DeadlineDiffers(node string, a market.Account) bool {
	key := config.DeadlineKey(a)
	return slices.ContainsFunc(c.members, func(m cluster.Peer) bool {
		theirs := fingerprintOf(c.builds[m.ID]).Get(key)
		return theirs != "" && theirs != fingerprintOf(c.builds[node]).Get(key)
	})
}

// lacksDeadline reports whether node expects a deadline fence that another node may not obey. A majority
// is not enough: the other node could be the account's owner, and paused. order is the account's failover
// order, and the check's builds may include nodes that are no longer members.
func (c *Result) lacksDeadline(v configVote, node string, a market.Account, order []string) bool {
	key := config.DeadlineKey(a)
	own := v.fingerprints[node].Get(key)
	if own == "" || !slices.Contains(order, node) {
		return false
	}
	for other, build := range c.builds {
		mayTrade := slices.Contains(order, other) && !c.excludes(other, a) || v.fingerprints[other].Has(config.FenceKey(a))
		if mayTrade && fingerprintOf(build).Get(key) != own {
			return true
		}
	}
	return false
}

// configVote compares the fingerprints of a cluster's members. A stopped node counts with the
// fingerprint of its latest start, so a failure does not change the outcome.
type configVote struct {
	fingerprints map[string]url.Values // of the members that have registered
	voters       []string              // the voters among them
	absent       int                   // voters that have never registered
}

func newConfigVote(members []cluster.Peer, builds map[string]string) configVote {
	v := configVote{fingerprints: map[string]url.Values{}}
	for _, m := range members {
		build, registered := builds[m.ID]
		if registered {
			v.fingerprints[m.ID] = fingerprintOf(build)
		}
		switch {
		case m.Role != cluster.Voter:
		case registered:
			v.voters = append(v.voters, m.ID)
		default:
			v.absent++
		}
	}
	return v
}

// decided reports whether a majority of the voters has registered.
func (v configVote) decided() bool { return len(v.voters) > v.absent }

// differences returns the keys in which a voter contradicts node and node has no majority. A voter
// whose fingerprint lacks a key abstains.
func (v configVote) differences(node string) (keys []string) {
	own := v.fingerprints[node]
	for key := range own {
		same, other := 0, 0
		for _, voter := range v.voters {
			switch v.fingerprints[voter].Get(key) {
			case "":
			case own.Get(key):
				same++
			default:
				other++
			}
		}
		if other > 0 && same <= other+v.absent {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
