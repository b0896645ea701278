package nodeplan

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// FeedPlan is a live feed.
type FeedPlan struct {
	config.Feed
	Index   int    // in the config file's list of feeds
	Child   string // name of its supervisor: the venue's name, plus Index after the venue's first feed
	Symbols []market.Symbol
	Markets *calendar.Calendar // when any of Symbols trades; nil for always

	carries map[market.Symbol]bool // Symbols as a set
}

// Carries reports whether i comes from the feed.
func (f *FeedPlan) Carries(i market.Instrument) bool {
	return i.Venue() == f.Venue && f.carries[i.Symbol()]
}

// FeedsOnly returns the part of n's plan that its feeds need. If symbols is not empty, the feeds carry
// only those, and a feed that is left with none is omitted.
func FeedsOnly(n *config.Node, symbols []market.Symbol) (p *Plan, err error) {
	p = &Plan{Journal: n.Journal, Disk: n.Watchdog.Disk, Supervision: n.Supervision}
	if p.Contracts, err = n.Contracts(); err != nil {
		return nil, err
	}
	if p.addFeeds(n); len(symbols) == 0 {
		return p, nil
	}
	for i := range p.Feeds {
		f := &p.Feeds[i]
		f.Symbols = slices.DeleteFunc(f.Symbols, func(s market.Symbol) bool { return !slices.Contains(symbols, s) })
		if f.Driver == nil && len(f.Symbols) > 0 && len(f.Symbols) < len(f.carries) {
			return nil, fmt.Errorf("feed %s is an ITCH feed, which carries all its symbols; list all of them in --symbols, or none", f.Name)
		}
	}
	p.Feeds = slices.DeleteFunc(p.Feeds, func(f FeedPlan) bool { return len(f.Symbols) == 0 })
	return p, nil
}

// addFeeds adds the first feed of n, and each other one that carries an instrument.
func (p *Plan) addFeeds(n *config.Node) {
	for i, symbols := range n.FeedSymbols() {
		f := FeedPlan{Feed: n.Feeds[i], Index: i, Child: string(n.Feeds[i].Venue), Symbols: symbols, carries: map[market.Symbol]bool{}}
		for _, s := range symbols {
			f.carries[s] = true
		}
		f.Markets = Markets(n, f.Venue, f.carries)
		if slices.ContainsFunc(p.Feeds, func(earlier FeedPlan) bool { return earlier.Venue == f.Venue }) {
			f.Child += "-" + strconv.Itoa(i)
		}
		if i == 0 || len(symbols) > 0 {
			p.Feeds = append(p.Feeds, f)
		}
	}
}
