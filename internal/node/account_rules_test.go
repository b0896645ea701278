package node_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/sim"
)

// lineDriver is a venues.LineDriver that trades on the scripted venue of a rig.
type lineDriver struct {
	Declares bool // limit orders only, and no post-only

	r *venueRig
}

func (*lineDriver) Validate() error { return nil }

func (d *lineDriver) Traits() venues.Traits {
	if !d.Declares {
		return venues.Traits{}
	}
	return venues.Traits{Types: []market.OrderType{market.Limit}, TIFs: []market.TIF{market.Day, market.GTC, market.IOC}}
}

func (d *lineDriver) Dialer(env venues.Env) (func(orders.SessionCallbacks) (orders.Line, error), []supervision.Child, error) {
	started := false
	transport := supervision.DefaultChild("transport", func(_ context.Context, b *supervision.StartContext) error {
		started = true
		b.Run(func(ctx context.Context, out actors.Outside) error { return out.Until(ctx, out.Now().AddDate(1, 0, 0)) })
		return nil
	})
	dial := sim.Dial(sim.GatewayConfig{
		Port: &d.r.scriptedVenue, Session: sim.SessionID(env.Account), Venue: market.Venue(env.Venue), Now: func() risk.Reading { return d.r.node.Now() },
	})
	return func(c orders.SessionCallbacks) (orders.Line, error) {
		if !started {
			d.r.t.Error("the session started before the adapter's child")
		}
		return dial(c)
	}, []supervision.Child{transport}, nil
}

// lineAdapter returns the kind "line", which trades on r.
func lineAdapter(r *venueRig) venues.Adapter {
	return venues.Adapter{Name: "line", New: func() venues.Options { return &lineDriver{r: r} }}
}

// adaptersOf returns the built-in adapters and lineAdapter.
func adaptersOf(t *testing.T, r *venueRig) *registry.Registry {
	t.Helper()
	all, err := registry.New(append(builtin.Venues(), lineAdapter(r)), builtin.Feeds())
	mustSucceed(t, err)
	return all
}

// ofKind returns the overrides that give the base file's venue an adapter.
func ofKind(kind, options string, more ...string) []string {
	return append([]string{
		"venues[0]={name: SIM, kind: " + kind + ", accounts: [{account: A1, home: n1}]}",
		"venues[0].rate={orders: 50, cancels: 50, questions: 10, reserve_bps: 2000}",
		"venues[0].options={" + options + "}",
		"risk.controls.short_sale.locates=[]",
	}, more...)
}

const (
	alpacaOptions  = `key_id: "env:KEY", secret_key: "env:SECRET"`
	binanceOptions = `api_key: "env:KEY", private_key: "env:SECRET"`
)

func TestLineDriverTradesAndRecovers(t *testing.T) {
	r := newVenueRig(t, ofKind("line", "")...)
	r.run(2)
	r.buy("ACME", 5, 7)
	r.fill()
	r.run(0.2)
	r.disconnect()
	r.run(5)
	r.buy("BOLT", 1)
	if got := r.status(); r.seen.Qty != 5*market.Unit || got.Live != 2 || len(r.working) != 2 || len(r.refused) > 0 {
		t.Fatalf("position %v, %d live orders, %d at the venue, refused %q; want 5, 2, 2 and none", r.seen.Qty, got.Live, len(r.working), r.refused)
	}
	if got := r.node.Warnings(); slices.ContainsFunc(got, func(w string) bool { return strings.Contains(w, "A1") }) {
		t.Errorf("warnings %q, want none about the account", got)
	}
	r.must(r.sys.Stop(t.Context()))
	r.must(r.node.Close())

	r.seen = strategy.Position{}
	r.start(strategy.Define("script", func() *positionWatcher { return &positionWatcher{seen: &r.seen} }), ofKind("line", "")...)
	r.run(5)
	r.buy("ACME", 2)
	if r.seen.Qty != 5*market.Unit || r.mode() != risk.Open || r.received[sim.NewOrder] != 4 {
		t.Fatalf("after a restart: position %v, gate %v, %d orders sent; want 5, OPEN and 4", r.seen.Qty, r.mode(), r.received[sim.NewOrder])
	}
	r.node.TripFirm("ann", "test")
	r.run(2)
	if len(r.working) != 0 {
		t.Errorf("%d orders are open after the kill switch, want none", len(r.working))
	}
}

func TestLiveNodeRefusesWhatTheRulesExclude(t *testing.T) {
	for name, c := range map[string]struct {
		set   []string
		cause string // empty if the order is sent
	}{
		"declared by a LineDriver": {ofKind("line", "declares: true"), "no post-only orders"},
		"undeclared":               {ofKind("line", ""), ""},
		"min_value":                {[]string{"instruments[0].min_value=100.01"}, "below the venue's minimum of 100.01"},
		"exactly min_value":        {[]string{"instruments[0].min_value=100"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newVenueRig(t, c.set...)
			r.run(2)
			in := r.intent("ACME", 1)
			in.PostOnly = true
			r.tell(orders.Place{Intent: in})
			r.run(0.2)
			if c.cause == "" {
				scenario.Want(t, r.refused)
			} else {
				scenario.Want(t, r.refused, "gateway")
			}
			if sent := r.received[sim.NewOrder] == 1; sent != (c.cause == "") || !r.logged(c.cause) {
				t.Errorf("sent: %t; want the cause %q", sent, c.cause)
			}
		})
	}
}

// The reasons are those of a live node; see the tests of package daemon against each venue's mock.
func TestBacktestObeysVenueRules(t *testing.T) {
	tier.Long(t)
	place := func(side market.Side, qty market.Qty, options ...strategy.PlaceOption) scenario.Action {
		return func(c *strategy.Context, i market.Instrument) error {
			if side == market.Buy {
				c.Buy(i, qty, options...)
			} else {
				c.Sell(i, qty, options...)
			}
			return nil
		}
	}
	actions := map[string]scenario.Action{
		"post":     place(market.Buy, market.Unit, strategy.Limit(99*rigDollar), strategy.PostOnly()),
		"fraction": place(market.Buy, market.Unit/2, strategy.Limit(101*rigDollar), strategy.TimeInForce(market.FOK)),
		"stop":     place(market.Sell, market.Unit, strategy.StopAt(98*rigDollar)),
		"short":    place(market.Sell, market.Unit/2, strategy.Limit(101*rigDollar)),
		"close":    place(market.Buy, market.Unit, strategy.Limit(101*rigDollar), strategy.TimeInForce(market.AtClose)),
		"lower":    place(market.Sell, market.Unit, strategy.StopAt(97*rigDollar)),
	}
	const bought = "1 buy ACME 2 100.01 ioc"
	alpaca := func(more ...string) []string { return ofKind("alpaca", alpacaOptions, more...) }
	binance := func(more ...string) []string { return ofKind("binance-spot", binanceOptions, more...) }
	// The scenario starts at 15:00.
	closesAt := func(clock string) string {
		path := filepath.Join(t.TempDir(), "calendar.txt")
		mustSucceed(t, os.WriteFile(path, []byte("timezone UTC\nyears 2026-2026\nmon-fri 09:00-"+clock+"\n"), 0o600))
		return "instruments[0].calendar=" + path
	}
	fix42 := []string{"venues[0].dialect.version=FIX.4.2", "venues[0].dialect.mass_status=false", "venues[0].dialect.mass_cancel=false"}
	for name, c := range map[string]struct {
		set, steps []string
		want       string // an order event
		orders     uint64
	}{
		"alpaca post-only":      {alpaca(), []string{"1 post ACME"}, "unsent gateway", 0},
		"alpaca fractional FOK": {alpaca("instruments[0].lot=0.5", "instruments[0].min_qty=0.5"), []string{"1 fraction ACME"}, "unsent gateway", 0},
		"alpaca half short":     {append(alpaca()[:3], "instruments[0].lot=0.5", "instruments[0].min_qty=0.5"), []string{"1 short ACME"}, "refused LOT", 0},
		"alpaca wash trade":     {alpaca(), []string{bought, "2 stop ACME", "3 buy ACME 1 99 gtc"}, "refused WASH_TRADE", 2},
		"alpaca reversal":       {alpaca()[:3], []string{"1 buy ACME 1 99 gtc", "2 sell ACME 1 101 gtc"}, "refused REVERSAL", 1},
		"alpaca close in time":  {alpaca(closesAt("15:11")), []string{"1 close ACME"}, "accepted", 1},
		"alpaca close too late": {alpaca(closesAt("15:10")), []string{"1 close ACME"}, "unsent gateway", 0},
		"alpaca late day order": {alpaca(closesAt("15:10")), []string{"1 buy ACME 1 99 day"}, "accepted", 1},
		"FIX 4.4 close":         {[]string{closesAt("15:10")}, []string{"1 close ACME"}, "accepted", 1},
		"FIX 4.2 close":         {append(fix42, closesAt("15:11")), []string{"1 close ACME"}, "unsent gateway", 0},
		"binance post-only":     {binance(), []string{"1 post ACME"}, "accepted", 1},
		"binance day order":     {binance(), []string{"1 buy ACME 1 99 day"}, "refused UNSUPPORTED:TIF", 0},
		"line post-only":        {ofKind("line", "declares: true"), []string{"1 post ACME"}, "unsent gateway", 0},
		"fix with a drop copy":  {[]string{"venues[0].accounts[0].drop_copy=A1COPY"}, []string{"1 post ACME"}, "accepted", 1},
		"limit below min_value": {binance("instruments[0].min_value=100"), []string{"1 post ACME"}, "unsent gateway", 0},
		"max_stops":             {binance("instruments[0].max_stops=1"), []string{bought, "2 stop ACME", "3 lower ACME"}, "refused MAX_STOPS", 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := scenario.Scenario{Actions: actions, Adjust: func(cfg *backtest.ReplayConfig) {
				set := append([]string{
					"risk.controls.phases.continuous=[limit, market, stop]", "strategies[0].params.steps=[" + strings.Join(c.steps, ", ") + "]",
				}, c.set...)
				cfg.Config = config.ReadWith("node.yaml", scenario.NodeFile(t, set...), cfg.Defs, adaptersOf(t, nil))
				mustSucceed(t, cfg.Config.Err())
			}}.Run(t)
			if !slices.ContainsFunc(r.Events, func(e string) bool { return strings.HasPrefix(e, c.want) }) || r.Summary.Orders != c.orders {
				t.Errorf("events %q and %d accepted orders, want %q and %d", r.Events, r.Summary.Orders, c.want, c.orders)
			}
		})
	}
}
