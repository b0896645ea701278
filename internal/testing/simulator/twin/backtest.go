package twin

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// backtestKinds gives the backtest the rules of each venue. It connects to nothing.
var backtestKinds = map[Venue]string{
	Alpaca: `alpaca, options: {key_id: "file:none", secret_key: "file:none", rest_url: "http://127.0.0.1:1"}`,
	Binance: `binance-spot, options: {api_key: "file:none", private_key: "file:none", rest_url: "http://127.0.0.1:1",
      ws_url: "ws://127.0.0.1:1"}`,
	FIX:     "paper",
	Cluster: "paper",
}

// backtestRate is too high to be reached. If the rate limit refuses a stop, a live node retries
// it, but a backtest does not. The shipped strategies keep the venue's rate.
const backtestRate = "rate: {orders: 1000, cancels: 1000, questions: 1, reserve_bps: 2000}, "

const backtestFeed = `format: binance-spot, options: {stream_url: "ws://127.0.0.1:1", rest_url: "http://127.0.0.1:1"}`

// backtest fills r.want.
func (r *Run) backtest() {
	defs, err := strategy.Collect(r.defs(r.want, func() bool { return false })...)
	r.must(err)
	r.runBacktest(backtest.Source{Files: r.dataFiles(), Actions: r.actionFiles()}, defs, r.Keys(), nil)
}

// runBacktest runs a config file that ends with keys. observer may be nil.
func (r *Run) runBacktest(source backtest.Source, defs strategy.Defs, keys string, observer backtest.Observer) {
	rate := backtestRate
	if r.isShipped() {
		rate = ""
	}
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	r.must(err)
	var venues, feeds strings.Builder
	for n, name := range r.venues() {
		fmt.Fprintf(&venues, "  - {name: %s, accounts: [{account: A%d}], %skind: %s}\n", name, n+1, rate, backtestKinds[r.Venue])
		fmt.Fprintf(&feeds, "  - {name: feed%d, venue: %s, %s}\n", n, name, backtestFeed)
	}
	text := fmt.Sprintf("node: {data: data}\nvenues:\n%sfeeds:\n%s%s", &venues, &feeds, keys)
	file := config.ReadWith(filepath.Join(r.folder, "node.yaml"), []byte(text), defs, adapters)
	r.must(file.Err())

	cash, _ := market.NotionalOf(r.cash(), 0)
	result, err := backtest.Run(r.t.Context(), backtest.Config{
		Source: source,
		Defs:   defs, Config: file, Latency: sim.PaperLatency, Cash: cash, Observer: observer,
		IgnoreVolume: true, // the volumes of the bars do not limit the live venue either
	})
	r.must(err)
	if len(result.Failures)+len(result.Trips) > 0 {
		r.t.Fatalf("the backtest has the failures %v and the kill switches %v", result.Failures, result.Trips)
	}
}

// actionFiles writes the split, if there is one. Each session has a date of its own.
func (r *Run) actionFiles() []string {
	if !r.hasSplit() {
		return nil
	}
	date := r.clock.Origin.AddDate(0, 0, r.Split.Bar/r.PerDay).Format(time.DateOnly)
	return []string{r.write("actions.csv", fmt.Sprintf("ex_date,symbol,split\n%s,%s,%s\n", date, r.Symbol(r.Split.Symbol), r.Split.ratio()))}
}

// dataFiles writes the quotes and the trades. They go on for another bar, so that the last one is compared.
func (r *Run) dataFiles() []string {
	longer := r.Scenario
	longer.Bars++
	var quotes, trades strings.Builder
	for _, t := range longer.trades() {
		at := r.clock.time(t.at).Format(time.RFC3339Nano)
		for n, price := range t.prices {
			fmt.Fprintf(&quotes, "%s,%s,%s,%s\n", at, r.Symbol(n), price, price+Tick)
			fmt.Fprintf(&trades, "%s,%s,%s,100\n", at, r.Symbol(n), price)
		}
	}
	return []string{
		r.write("quotes.csv", "time,symbol,bid,ask\n"+quotes.String()),
		r.write("trades.csv", "time,symbol,price,size\n"+trades.String()),
	}
}
