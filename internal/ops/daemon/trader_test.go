package daemon_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// traderKeys follows the broker's keys in the node file. It has the limits of docs/venues/alpaca.md,
// and defaults for everything else.
const traderKeys = `instruments: [INSTRUMENTS]
strategies: [{use: manual}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}
`

// n1 is the only member of a trader's cluster.
const n1 = "n1"

var (
	stock = nodetest.Stock
	coin  = nodetest.Coin
)

// trader is a single node with an account at a broker.
type trader struct {
	*nodetest.Cluster
	*nodetest.Broker
	t      *testing.T
	text   string         // the node file
	defs   []strategy.Def // strategies besides manual
	manual nodetest.Manual

	settings config.Settings // stands for the file in a stopped node's data directory
}

// withStocks runs test at Alpaca, with the given number of instruments and pairs of old and new text
// for the node file. The node has not been started.
func withStocks(t *testing.T, count int, test func(*trader), edits ...string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newStockTrader(t, count, edits...)) })
}

// withCoins is withStocks for Binance Spot.
func withCoins(t *testing.T, count int, test func(*trader), edits ...string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newCoinTrader(t, count, edits...)) })
}

func newStockTrader(t *testing.T, count int, edits ...string) *trader {
	return newTrader(t, nodetest.NewAlpaca(t, count, 1), edits)
}

func newCoinTrader(t *testing.T, count int, edits ...string) *trader {
	return newTrader(t, nodetest.NewBinance(t, count), edits)
}

// newTrader replaces HOST and INSTRUMENTS in the node file after the edits, which may contain them.
func newTrader(t *testing.T, b *nodetest.Broker, edits []string) *trader {
	r := &trader{Broker: b, t: t, manual: nodetest.NewManual()}
	edited := strings.NewReplacer(edits...).Replace(b.Keys(n1) + traderKeys)
	r.text = strings.NewReplacer("HOST", b.Network(n1).Addr().String(), "INSTRUMENTS", b.Instruments("")).Replace(edited)
	r.Cluster = nodetest.New(t, nodetest.Setup{
		Members: []string{n1},
		Venues:  []nodetest.Venue{b},
		File:    func(string) string { return r.text },
		Defs:    func(*nodetest.Process) []strategy.Def { return r.strategies() },
	})
	t.Cleanup(r.logVenueOnFailure)
	return r
}

func (r *trader) strategies() []strategy.Def {
	return append([]strategy.Def{r.manual.Def()}, r.defs...)
}

func (r *trader) logVenueOnFailure() {
	if !r.t.Failed() {
		return
	}
	r.t.Log("venue time", r.Exchange.Now())
	listings := r.Exchange.Listings()
	for _, l := range listings[:min(4, len(listings))] {
		r.t.Log(l.Contract.Instrument.Symbol(), r.Holding(l.Contract.Instrument))
	}
}

func (r *trader) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// node returns nil while the node is down.
func (r *trader) node() *nodetest.Process { return r.Process(n1) }

// start starts the node and waits until its account is open.
func (r *trader) start() {
	r.t.Helper()
	r.Start(n1)
	r.Until("an open account", time.Minute, r.isOpen)
	r.Pass(2 * time.Second) // for the first quotes
}

func (r *trader) load(text string) (*config.File, strategy.Defs) {
	r.t.Helper()
	return r.ReadFile(text, r.strategies())
}

// do runs f in a handler of the strategy.
func (r *trader) do(f func(*strategy.Context)) {
	r.t.Helper()
	r.manual.Do(r.Cluster, f)
}

func (r *trader) account() (s orders.AccountStatus) {
	if owned := r.node().OwnedAccounts(); len(owned) > 0 {
		s = owned[0].Status()
	}
	return s
}

func (r *trader) mode() risk.Mode {
	mode, _ := r.node().Risk.Mode("A1", r.node().Now())
	return mode
}

func (r *trader) isOpen() bool {
	return r.mode() == risk.Open && r.account().Session == "open"
}

// expect waits until Holding returns want.
func (r *trader) expect(i market.Instrument, within time.Duration, want string) {
	r.t.Helper()
	r.Until(fmt.Sprintf("%s at the venue: %s", i.Symbol(), want), within, func() bool { return r.Holding(i) == want })
}

// expectHealthy checks that the account needs no operator and that Alpaca has refused no order.
func (r *trader) expectHealthy() {
	r.t.Helper()
	s, latches := r.account(), r.node().Risk.Latches()
	if !r.isOpen() || s.Unknown > 0 || len(s.Differing)+len(s.PositionCheck.Mismatches)+len(latches) > 0 {
		r.t.Fatalf("mode %s, kill switches %+v, account %+v; want it open with nothing to resolve", r.mode(), latches, s)
	}
	if r.Alpaca == nil {
		return
	}
	for _, q := range r.Alpaca.Requests() {
		if q.Method == http.MethodPost && q.Err != "" {
			r.t.Fatalf("the venue refused an order at %s: %s", q.Time, q.Err)
		}
	}
}

// flatten closes every position as an operator would, and fails the test unless that succeeds.
func (r *trader) flatten() {
	r.t.Helper()
	answer, _, err := r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{
		Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 30_000,
	})
	r.must(err)
	text, err := json.Marshal(answer)
	r.must(err)
	if !bytes.Contains(text, []byte(`"flat":true`)) {
		r.t.Fatalf("flatten answered %s", text)
	}
}
