package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market"
)

// Unstated is a setting that decides what a node trades, and that the file leaves open. It is not among
// File.Mistakes, because a node that may hold a position must start without it.
type Unstated struct {
	ValidationError          // its Suggestion names the line to add
	Strategies      []string // the names of those that it concerns
}

// Unstated returns such settings of a valid node file. lacksBars reports whether a strategy reads
// bars of a length that nothing gives.
func (f *File) Unstated(lacksBars func(strategy string) bool) []Unstated {
	u := unstatedList{file: f}
	u.checkStrategies(lacksBars)
	u.checkReceivers()
	u.checkFIX()
	return u.found
}

// UnstatedFIX returns those that concern FIX sessions.
func (f *File) UnstatedFIX() []Unstated {
	u := unstatedList{file: f}
	u.checkFIX()
	return u.found
}

// MistakesOf returns the errors of unstated settings, in file order.
func MistakesOf(all []Unstated) (out Mistakes) {
	for _, u := range all {
		out = append(out, u.ValidationError)
	}
	out.sort()
	return out
}

type unstatedList struct {
	file  *File
	found []Unstated
}

func (u *unstatedList) add(key, message, remedy string, strategies []string) {
	d := &decoder{lines: u.file.source.lines}
	d.add(u.file.source.at(key), key, message, remedy)
	u.found = append(u.found, Unstated{d.errs[0], strategies})
}

// strategiesAt returns the names of the strategies that have an instrument at one of the venues.
func (n *Node) strategiesAt(venues ...market.Venue) (names []string) {
	selectors := map[Selector]bool{}
	for _, l := range n.Instruments {
		if slices.Contains(venues, l.Venue) {
			selectors[Selector(l.Symbol)] = true
			selectors[Selector(l.name())] = true
		}
	}
	for _, s := range n.Strategies {
		if slices.ContainsFunc(s.Instruments, func(x Selector) bool { return selectors[x] }) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (u *unstatedList) checkStrategies(lacksBars func(strategy string) bool) {
	n := u.file.Node
	var withRealPrices []market.Venue
	for _, v := range n.Venues {
		if v.Kind != registry.Sim {
			withRealPrices = append(withRealPrices, v.Name)
		}
	}
	onRealPrices := setOf(n.strategiesAt(withRealPrices...))
	lister := map[market.Account]string{}
	for _, s := range n.Strategies {
		for _, a := range s.AllAccounts() {
			if !s.unlisted {
				lister[a] = s.Name
			}
		}
	}
	for i, s := range n.Strategies {
		path := fmt.Sprintf("strategies[%d]", i)
		if onRealPrices[s.Name] && lacksBars(s.Name) {
			u.add(path+".bars", fmt.Sprintf("strategy %s reads bars, and does not state their length", s.Name),
				fmt.Sprintf("add `bars: 1m` to %s, or the length that you have tested", path), []string{s.Name})
		}
		accounts := s.AllAccounts()
		if at := slices.IndexFunc(accounts, func(a market.Account) bool { return lister[a] != "" }); s.unlisted && at >= 0 {
			u.add(path+".instruments",
				fmt.Sprintf("strategy %s has no list of instruments, so it also trades those of strategy %s", s.Name, lister[accounts[at]]),
				fmt.Sprintf("add `instruments: %s` to %s, or those that it should trade", listText(s.Instruments), path), []string{s.Name})
		}
	}
}

// listText writes the start of a list as YAML.
func listText(all []Selector) string {
	const shown = 12
	var items []string
	for _, x := range all[:min(len(all), shown)] {
		items = append(items, Quote(string(x)))
	}
	if len(all) > shown {
		items = append(items, "...")
	}
	return "[" + strings.Join(items, ", ") + "]"
}

func (u *unstatedList) checkReceivers() {
	n := u.file.Node
	if len(n.Notify) > 0 || u.file.source.given("notify") {
		return
	}
	for i, v := range n.Venues {
		if v.Live && !v.simulated() {
			u.add(fmt.Sprintf("venues[%d].live", i), fmt.Sprintf("venue %s is live, and the file names nobody to page", v.Name),
				"add a receiver under `notify`, or `notify: []` if Prometheus pages you", n.strategiesAt(v.Name))
		}
	}
}

const tlsChoices = "`tls: {mode: server}` to %s, or `tls: {mode: none}` if the link is private"

func (u *unstatedList) checkFIX() {
	n := u.file.Node
	for i, v := range n.Venues {
		remote := slices.DeleteFunc(slices.Clone(v.Accounts), func(a Account) bool { return fixsession.IsLoopback(a.Addr) })
		if v.Kind != registry.FIX || len(remote) == 0 {
			continue
		}
		path, concerned := fmt.Sprintf("venues[%d]", i), n.strategiesAt(v.Name)
		if !u.file.source.given(path + ".live") {
			u.add(path+".live", fmt.Sprintf("FIX venue %s is on another host, and does not state whether it trades real money", v.Name),
				fmt.Sprintf("add `live: false` to %s, or `live: true`, which needs a new data directory if the account has traded", path),
				concerned)
		}
		if v.Session.TLS.Mode == "" {
			u.add(path+".session.tls", fmt.Sprintf("FIX venue %s is on another host, and does not state whether it uses TLS", v.Name),
				fmt.Sprintf("add "+tlsChoices, path+".session"), concerned)
		}
		if v.Session.Fence == "" && slices.ContainsFunc(remote, func(a Account) bool { return len(a.Standby) > 0 }) {
			u.add(path+".session.fence", fmt.Sprintf("FIX venue %s has standbys, and does not state what stops the previous owner", v.Name),
				fmt.Sprintf("add `fence: session` to %s.session if the broker allows only one session, or else `fence: operator`", path),
				concerned)
		}
	}
	for i, f := range n.Feeds {
		if f.Format != registry.FIX || !f.Driver.Profile().Production { // its profile says whether it is on another host
			continue
		}
		if _, stated := f.Options.entry("tls"); !stated {
			path := fmt.Sprintf("feeds[%d].options", i)
			u.add(path+".tls", fmt.Sprintf("FIX feed %s is on another host, and does not state whether it uses TLS", f.Name),
				fmt.Sprintf("add "+tlsChoices, path), n.strategiesAt(f.Venue))
		}
	}
}
