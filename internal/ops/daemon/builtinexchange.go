package daemon

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// BuiltinExchange returns the exchange for the first venue of kind sim, for use without a venue file,
// or nil if there is no such venue. f must have passed Check. An error wraps nodeplan.ErrKind.
func BuiltinExchange(f *config.File) (first *config.File, err error) {
	for i, v := range slices.Backward(f.Node.Venues) {
		if v.Kind != kindSim {
			continue
		}
		if first, err = builtinExchange(f, i); err != nil {
			return nil, err
		}
	}
	return first, nil
}

func builtinExchange(f *config.File, venue int) (*config.File, error) {
	x, err := exchangeFor(f.Node, venue)
	if err == nil {
		err = checkListings(x)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the built-in exchange cannot simulate this node's instruments: %w", nodeplan.ErrKind, err)
	}
	return &config.File{Name: f.Name, Kind: config.KindVenue, Exchange: x}, nil
}

// checkListings checks that the exchange can match the instruments, and that its feed can encode them.
func checkListings(x *config.Exchange) error {
	engine, err := x.Sim(0)
	if err != nil {
		return err
	}
	feed := sim.DefaultFeed()
	feed.Session, feed.Answers.Messages = sim.FeedSession(0, 1), 1
	feed.Lines = []sim.FeedLine{{Name: "a", Address: netip.MustParseAddrPort("127.0.0.1:1")}} // never opened
	_, err = sim.NewFeed(engine.Listings, feed)
	return err
}

// exchangeFor returns the configuration of a simulated exchange that lists the instruments and serves
// the accounts of one venue. It is for use in the node's process and has no addresses.
func exchangeFor(n *config.Node, venue int) (*config.Exchange, error) {
	v, heartbeat := n.Venues[venue], time.Second
	if i := slices.IndexFunc(n.Feeds, func(f config.Feed) bool { return f.Venue == v.Name }); i >= 0 {
		heartbeat = n.Feeds[i].Heartbeat
	}
	listed := slices.DeleteFunc(slices.Clone(n.Instruments), func(l config.Listing) bool { return l.Venue != v.Name })
	x := &config.Exchange{
		Venue: config.ExchangeSelf{Name: v.Name, Seed: n.Node.Seed ^ int64(venue), Clock: "real"},
		Orders: config.ExchangeOrders{
			Dedupe: "none", SelfTrade: "cancel_new", MassStatus: true, MassCancel: true, MaxOpenPerAccount: 100_000,
			Types: []string{"limit", "market", "stop"}, TIFs: []string{"day", "gtc", "ioc", "fok", "post_only"},
		},
		Phases: []config.PhaseAt{{Phase: "continuous"}},
		Feed: config.ExchangeFeed{
			Session: "auto", Lines: []config.Line{{Name: "a"}, {Name: "b"}}, Heartbeat: heartbeat, Packet: 1400, Flush: time.Millisecond,
			Request: config.Rerequest{Messages: 100_000, PerClient: 100, Burst: 200}, Snapshot: config.SnapshotPort{PerClient: 1, Burst: 5},
		},
		Flow: config.Flow{
			Rate: min(100*max(1, len(listed)), 2000), Levels: 5, Qty: config.QtyRange{Min: market.Unit, Max: 200 * market.Unit},
			SpreadTicks: 2, DriftBpsPerMinute: 100, TradeShareBps: 3000, Participants: 8,
		},
	}
	cancel := "off"
	if v.Session.CancelOnDisconnect {
		cancel = "both"
	}
	for _, a := range v.Accounts {
		x.Sessions = append(x.Sessions, config.Target{Target: a.Sender, Account: a.Account, CancelOnDisconnect: cancel, Takeover: true, Reset: "takeover"})
		if a.DropCopy != "" {
			x.Sessions = append(x.Sessions, config.Target{Target: a.DropCopy, Account: a.Account, CancelOnDisconnect: "off", Reset: "takeover", DropCopy: true})
		}
	}
	const startTicks = 10_000 // 100.00 with a tick of one cent
	for _, l := range listed {
		if l.Tick > 10*market.Price(market.Unit) {
			return nil, fmt.Errorf("instrument %s: tick = %v, want at most 10", l.Symbol, l.Tick)
		}
		x.Instruments = append(x.Instruments, config.Quoted{
			Symbol: l.Symbol, Currency: l.Currency, Tick: l.Tick, Lot: l.Lot, Multiplier: l.Multiplier,
			MinQty: l.MinQty, MaxQty: l.MaxQty, Reference: startTicks * l.Tick,
		})
	}
	return x, nil
}

// isBuiltin reports whether x has no feed addresses, like an exchange generated from a node file.
func isBuiltin(x *config.Exchange) bool {
	f := x.Feed
	return f.Request.Listen == "" && f.Snapshot.Listen == "" && !slices.ContainsFunc(f.Lines, func(l config.Line) bool { return l.Group != "" })
}

// checkFeedAddresses returns an error if a feed of the node file has an address at which the venue's
// in-process exchange does not publish.
func checkFeedAddresses(f *config.File, venue market.Venue, exchange *config.File) error {
	x := exchange.Exchange.Feed
	differs := func(i int, key string, has, want any) error {
		return fmt.Errorf("%w: feeds[%d].%s is %v, but %s publishes on %v; make them equal, or omit the feed's addresses",
			nodeplan.ErrKind, i, key, has, exchange.Name, want)
	}
	for i, feed := range f.Node.Feeds {
		switch {
		case feed.Venue != venue:
		case len(feed.Lines) > 0 && !slices.Equal(lineAddresses(feed.Lines), lineAddresses(x.Lines)):
			return differs(i, "lines", lineAddresses(feed.Lines), lineAddresses(x.Lines))
		case !reaches(feed.Request, x.Request.Listen):
			return differs(i, "request", feed.Request, x.Request.Listen)
		case !reaches(feed.Snapshot, x.Snapshot.Listen):
			return differs(i, "snapshot", feed.Snapshot, x.Snapshot.Listen)
		}
	}
	return nil
}

// lineAddresses returns the sorted addresses of lines, each with its interface.
func lineAddresses(lines []config.Line) (out []string) {
	for _, l := range lines {
		if l.Interface != "" {
			l.Group += "/" + l.Interface
		}
		out = append(out, l.Group)
	}
	slices.Sort(out)
	return out
}

// reaches reports whether addr is omitted or is an address of the listener.
func reaches(addr, listener string) bool {
	to, _ := netip.ParseAddrPort(addr) // package config has checked both
	at, _ := netip.ParseAddrPort(listener)
	return addr == "" || to == at || at.Addr().IsUnspecified() && to.Port() == at.Port()
}

// WarnOfUnusedAddresses calls warn for each feed with addresses that the built-in exchange would not
// use. That exchange never publishes on them, because they may be those of a real feed.
func WarnOfUnusedAddresses(n *config.Node, warn func(key string, err error)) {
	for _, v := range n.Venues {
		if v.Kind == kindSim {
			warnOfUnusedAddresses(n, v.Name, warn)
		}
	}
}

func warnOfUnusedAddresses(n *config.Node, venue market.Venue, warn func(key string, err error)) {
	for i, f := range n.Feeds {
		if key := fmt.Sprintf("feeds[%d]", i); f.Venue == venue && (len(f.Lines) > 0 || f.Request != "" || f.Snapshot != "") {
			warn(key, fmt.Errorf("the addresses in %s apply only with run --venue, because the built-in exchange of kind sim uses free loopback ports", key))
		}
	}
}
