package twin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/market"
)

// Cash is the equity of all accounts of the generated programs together.
const Cash = 100_000

const (
	legs        = 2 // symbols of a program
	secondVenue = "SECOND"
)

func (s Scenario) symbols() int { return legs*len(s.Programs) + s.portfolio().symbols }

func (s Scenario) cash() int64 {
	if s.isShipped() {
		return shippedCash
	}
	return Cash
}

func (s Scenario) lot() market.Qty {
	if s.isShipped() {
		return shippedTerms[s.Venue].lot
	}
	return market.Unit
}

// Symbol returns the nth symbol.
func (s Scenario) Symbol(n int) market.Symbol {
	if s.Venue == Binance {
		return nodetest.Coin(n).Symbol()
	}
	return nodetest.Stock(n).Symbol()
}

// venues returns the name of each account's venue. The symbols alternate between them.
func (s Scenario) venues() []string {
	names := []string{map[Venue]string{Alpaca: "ALPACA", Binance: "BINANCE", FIX: "BROKER", Cluster: "SIM"}[s.Venue]}
	if s.Accounts {
		names = append(names, secondVenue)
	}
	return names
}

// hours returns the first session, and the time from one open to the next.
func (r *Run) hours() (opens, closes time.Time, period time.Duration) {
	return r.clock.Origin, r.clock.time(r.end(r.PerDay - 1)), r.clock.duration(r.start(r.PerDay))
}

// instruments returns that config key. A run with nights gets a calendar with the given hours.
func (r *Run) instruments(opens, closes time.Time, period time.Duration) string {
	var text strings.Builder
	currency, calendar := "USD", ""
	if r.Venue == Binance {
		currency = "USDT"
	}
	if r.PerDay > 0 {
		const mostSessions = 30
		sessions := shortdays.Calendar(opens, closes, period, min(r.Bars+2, mostSessions))
		calendar = fmt.Sprintf(", calendar: %q", r.write("sessions.csv", sessions))
	}
	text.WriteString("instruments:\n")
	for n := range r.symbols() {
		fmt.Fprintf(&text, "  - {symbol: %s, venue: %s, currency: %s, tick: %s, lot: %s, max_qty: 1000000, multiplier: 1%s}\n",
			r.Symbol(n), r.venues()[n%len(r.venues())], currency, Tick, r.lot(), calendar)
	}
	return text.String()
}

// barsKey returns the value of a strategy's key bars.
func (r *Run) barsKey() string {
	if r.PerDay == 1 {
		return "1d"
	}
	return r.Duration(r.length()).String()
}

// Keys returns the part of the config file that follows the venues and feeds.
func (r *Run) Keys() string {
	if r.isShipped() {
		return r.instruments(r.hours()) + r.shippedStrategies(!r.NoContinuity)
	}
	return r.instruments(r.hours()) + r.generatedStrategies()
}

// shippedStrategies returns the keys that follow instruments.
func (r *Run) shippedStrategies(continuity bool) string {
	var text strings.Builder
	all := r.portfolio().strategies
	text.WriteString("strategies:\n")
	for _, s := range all {
		fmt.Fprintf(&text, "  - {name: %s, use: %s, account: A1, params: {%s}, bars: %s, allocation: %v, continuity: %t}\n",
			s.name(), s.use, s.params, r.barsKey(), 1/float64(len(all)), continuity)
	}
	return text.String() + ShippedKeys
}

// generatedStrategies returns the keys that follow instruments.
func (r *Run) generatedStrategies() string {
	var text strings.Builder
	accounts := "account: A1"
	if r.Accounts {
		accounts = "accounts: [A1, A2]"
	}
	text.WriteString("strategies:\n")
	for n, p := range r.Programs {
		for _, name := range p.names() {
			fmt.Fprintf(&text, "  - {name: %s, use: %[1]s, %s, instruments: [%s, %s], bars: %s, allocation: 0.25}\n",
				name, accounts, r.Symbol(legs*n), r.Symbol(legs*n+1), r.barsKey())
		}
	}
	fmt.Fprintf(&text, `supervision: {stop_after_deaths: false}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 20000, max_position_value: 50000, max_daily_loss: 10000, short_sales: %t}
`, r.sellsShort())
	return text.String()
}

// write saves a file of the run, and returns its path.
func (r *Run) write(name, text string) string {
	path := filepath.Join(r.folder, name)
	r.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}
