package certify

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
)

// nodeGroup starts the client order IDs of the temporary node.
const nodeGroup = "CF"

// nodeText is the temporary node's file. The user's feed replaces the one here. The limits are not
// meant to bind: the run chooses the smallest size itself, in whatever currency.
const nodeText = `node: {data: data}
journal: {group: ` + nodeGroup + `, segment: 1MiB, floor: 16MiB}
venues: [{name: %q, kind: %q, accounts: [{account: %q}]}]
feeds: [{lines: [{name: a, group: "127.0.0.1:1"}], request: "127.0.0.1:1"}]
instruments: [{symbol: %q%s}]
strategies: [{use: ` + strategyName + `}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 1000000000, max_position_value: 1000000000, max_daily_loss: 1000000000, short_sales: %t}
  controls: {price: {max_age: 1m}}
`

// nodeFile returns the configuration of the temporary node. Of the user's file it has only the venue's
// options and rate, the feed and the instrument: no strategy, peer, listener or receiver of
// notifications.
func (t target) nodeFile(driver venues.Driver, listing venues.Listing, defs strategy.Defs) (*config.File, error) {
	adapters, err := registry.New([]venues.Adapter{{Name: t.venue.Kind, New: func() venues.Options { return driver }}}, nil)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf(nodeText, t.venue.Name, t.venue.Kind, t.account.Account, t.configured.Symbol, termsText(t.configured), t.traits.Short)
	f := config.ReadWith("the temporary node's file", []byte(text), defs, adapters)
	if err := f.Err(); err != nil {
		return nil, err
	}
	feed := t.feed
	feed.Name, feed.Instruments, feed.Record.Dir = f.Node.Feeds[0].Name, nil, ""
	f.Node.Feeds[0] = feed
	f.Node.Venues[0].Rate = t.venue.Rate
	instrument := &f.Node.Instruments[0]
	instrument.Calendar, instrument.Sessions = t.configured.Calendar, t.configured.Sessions
	if instrument.Incomplete() && listing.Currency != "" && listing.Tick > 0 && listing.Lot > 0 {
		f = f.WithContracts([]market.Contract{listing.Contract}) // otherwise the node asks the feed
	}
	return f, f.Err()
}

// termsText returns the terms that l sets, as the rest of a YAML mapping.
func termsText(l config.Listing) (text string) {
	if l.Currency != "" {
		text = fmt.Sprintf(", currency: %q", l.Currency)
	}
	for _, term := range []struct {
		key   string
		value fmt.Stringer
	}{{"tick", l.Tick}, {"lot", l.Lot}, {"multiplier", l.Multiplier}, {"min_qty", l.MinQty}, {"max_qty", l.MaxQty}, {"min_value", l.MinValue}} {
		if term.value.String() != "0" {
			text += fmt.Sprintf(", %s: %s", term.key, term.value)
		}
	}
	return text
}

// tolerateSlowMachine lifts the timeouts that guard against a slow disk, clock or process. A run
// tests the venue, and a busy laptop must not fail it.
func tolerateSlowMachine(p *nodeplan.Plan) {
	const long = time.Minute
	p.Risk.Permission.TTL, p.Risk.ClockStep = long, 0
	p.Orders.TTL, p.Orders.WriteStuck = long, long
	p.NearLimit.Wait = long / 2 // the wait for risk capacity counts against the order's TTL
	p.Supervision.Watchdogs, p.Disk = config.Timeouts{}, config.DiskWatch{}
	p.Supervision.Phases.Trip = long
	p.Supervision.Shutdown = config.Timeouts{
		Control: long, Journal: long, Cluster: long, Risk: long, Session: long, Orders: long, Reconciler: long, Feed: long, Strategy: long,
	}
}
