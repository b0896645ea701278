package configcheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Instruments, strategies and accounts are compared item by item, so that a rolling restart can add
// one while everything else trades:
//
//   - An item with different settings on two nodes is a conflict, like any other key.
//   - A node does not trade an item until a majority of the voters has it.
//   - A node that lacks such an item does not take an account over from a node that has it.

// listItem is one item of config.Lists.
type listItem struct {
	key   string
	scope risk.Scope
}

// additions is the result of comparing the members' lists.
type additions struct {
	outlines  map[string]*outline   // by node, including former members; nil for an older release
	compared  map[string]bool       // the keys that were compared item by item
	conflicts map[string][]listItem // by node: its items whose settings are not in force
	held      map[string][]listItem // by node: its items that a majority lacks
	missing   map[string][]listItem // by node: the majority's items that it lacks
}

// compareLists compares the members' lists, unless one of them has registered none.
func (v configVote) compareLists(builds map[string]string) *additions {
	a := &additions{map[string]*outline{}, map[string]bool{}, map[string][]listItem{}, map[string][]listItem{}, map[string][]listItem{}}
	for id, build := range builds {
		a.outlines[id] = outlineOf(build)
	}
	members := slices.Sorted(maps.Keys(v.fingerprints))
	if slices.ContainsFunc(members, func(id string) bool { return a.outlines[id] == nil || a.outlines[id].Lists == nil }) {
		return a
	}
	for _, id := range members {
		for key := range a.outlines[id].Lists {
			a.compared[key] = true
		}
	}
	for key := range a.compared {
		having := slices.DeleteFunc(slices.Clone(members), func(id string) bool { return a.outlines[id].Lists[key] == nil })
		if slices.ContainsFunc(having, func(id string) bool { return v.fingerprints[id].Get(key) != v.fingerprints[having[0]].Get(key) }) {
			a.compare(v, key, having)
		}
	}
	return a
}

// compare votes on each item of one list. Members without that list abstain.
func (a *additions) compare(v configVote, key string, members []string) {
	agreed := map[risk.Scope]bool{}
	for _, id := range members {
		for k, own := range a.outlines[id].Lists[key].All {
			item := listItem{key, k}
			t := a.count(v, item)
			switch inForce := v.inForce(id, key, own, t); {
			case !inForce && t.contradicts(own):
				a.conflicts[id] = append(a.conflicts[id], item)
			case !inForce && t[unlisted] > 0:
				a.held[id] = append(a.held[id], item)
			default:
				agreed[k] = true
			}
		}
	}
	for k := range agreed {
		for _, id := range members {
			if item := (listItem{key, k}); !a.has(id, item) {
				a.missing[id] = append(a.missing[id], item)
			}
		}
	}
}

// unlisted stands in a tally for the settings of an item that a voter's list lacks.
const unlisted = "unlisted"

// count returns the voters' settings of an item.
func (a *additions) count(v configVote, item listItem) tally {
	t := tally{}
	for _, voter := range v.voters {
		list := a.outlines[voter].Lists[item.key]
		if settings, found := list.Get(item.scope); found {
			t[settings]++
		} else if list != nil {
			t[unlisted]++
		}
	}
	return t
}

func (a *additions) has(node string, item listItem) bool {
	if a.outlines[node] == nil {
		return false
	}
	_, found := a.outlines[node].Lists[item.key].Get(item.scope)
	return found
}

// excludes reports whether a node is known not to be the home or a standby of an account.
func (a *additions) excludes(node string, account market.Account) bool {
	if a.outlines[node] == nil {
		return false
	}
	_, listed := a.outlines[node].Accounts[account]
	return !listed
}

// lacks implements risk.Additions.Lacks.
func (a *additions) lacks(node, owner string, account market.Account) string {
	if a.excludes(node, account) {
		return fmt.Sprintf("the config file of node %s does not make it the home or a standby of account %s", node, account)
	}
	var needed []listItem
	for _, item := range a.missing[node] {
		if item.scope.Account == string(account) && a.has(owner, item) {
			needed = append(needed, item)
		}
	}
	if len(needed) == 0 {
		return ""
	}
	return fmt.Sprintf("the config file of node %s lacks %s", node, describeItems(needed))
}

// enforcedBy returns what the risk engine of a node enforces.
func (a *additions) enforcedBy(node string) *risk.Additions {
	out := &risk.Additions{Held: map[risk.Scope]bool{}, Lacks: a.lacks}
	for _, item := range a.held[node] {
		out.Held[item.scope] = true
	}
	return out
}

// describe says how a node's lists differ from the majority's.
func (a *additions) describe(node string) (out []string) {
	if items := a.held[node]; len(items) > 0 {
		out = append(out, fmt.Sprintf("node %s opens no positions for %s, which most voters' config files lack", node, describeItems(items)))
	}
	if items := a.missing[node]; len(items) > 0 {
		out = append(out, fmt.Sprintf("the config file of node %s lacks %s, which most voters have; "+
			"restart it with their file, or continue the rollout of its own", node, describeItems(items)))
	}
	return out
}

// describeItems names the first few instruments, strategies and accounts among items.
func describeItems(items []listItem) string {
	const most = 3
	has, names := map[risk.Scope]bool{}, map[string]bool{}
	for _, item := range items {
		has[item.scope] = true
	}
	for k := range has {
		switch {
		case has[risk.AccountScope(market.Account(k.Account))]:
			names["account "+k.Account] = true
		case has[risk.Scope{Account: k.Account, Strategy: k.Strategy, Instrument: risk.All}]:
			names["strategy "+k.Strategy] = true
		case has[risk.Scope{Account: risk.All, Strategy: risk.All, Instrument: k.Instrument}]:
			names[k.Instrument] = true
		default:
			names[k.Instrument+" in account "+k.Account] = true
		}
	}
	sorted := slices.Sorted(maps.Keys(names))
	if len(sorted) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(sorted[:most], ", "), len(sorted)-most)
	}
	return strings.Join(sorted, ", ")
}
