package twin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/market"
)

// Cash is the equity of all accounts together.
const Cash = 100_000

const (
	legs        = 2 // symbols of a program
	secondVenue = "SECOND"
)

func (s Scenario) symbols() int { return legs * len(s.Programs) }

// Symbol returns the nth symbol.
func (s Scenario) Symbol(n int) market.Symbol {
	if s.Venue == Binance {
		return market.Symbol(fmt.Sprintf("SA%cUSDT", 'A'+n))
	}
	return market.Symbol(fmt.Sprintf("SA%c", 'A'+n))
}

// venues returns the name of each account's venue. The symbols alternate between them.
func (s Scenario) venues() []string {
	names := []string{map[Venue]string{Alpaca: "ALPACA", Binance: "BINANCE", FIX: "BROKER"}[s.Venue]}
	if s.Accounts {
		names = append(names, secondVenue)
	}
	return names
}

// hours returns the first session, and the time from one open to the next.
func (r *Run) hours() (opens, closes time.Time, period time.Duration) {
	return r.clock.Origin, r.clock.time(r.end(r.PerDay - 1)), r.clock.duration(r.start(r.PerDay))
}

// Keys returns the part of the config file that follows the venues and feeds.
func (r *Run) Keys() string {
	var text strings.Builder
	currency, calendar, bars, accounts := "USD", "", r.clock.duration(barLength).String(), "account: A1"
	if r.Venue == Binance {
		currency = "USDT"
	}
	if r.PerDay > 0 {
		opens, closes, period := r.hours()
		calendar = fmt.Sprintf(", calendar: %q", r.write("sessions.csv", shortdays.Calendar(opens, closes, period, r.Bars+2)))
	}
	if r.PerDay == 1 {
		bars = "1d"
	}
	if r.Accounts {
		accounts = "accounts: [A1, A2]"
	}
	text.WriteString("instruments:\n")
	for n := range r.symbols() {
		fmt.Fprintf(&text, "  - {symbol: %s, venue: %s, currency: %s, tick: %s, lot: 1, max_qty: 1000000, multiplier: 1%s}\n",
			r.Symbol(n), r.venues()[n%len(r.venues())], currency, Tick, calendar)
	}
	text.WriteString("strategies:\n")
	for n, p := range r.Programs {
		for _, name := range p.names() {
			fmt.Fprintf(&text, "  - {name: %s, use: %[1]s, %s, instruments: [%s, %s], bars: %s, allocation: 0.25}\n",
				name, accounts, r.Symbol(legs*n), r.Symbol(legs*n+1), bars)
		}
	}
	fmt.Fprintf(&text, `orders: {keep_stops: true}
supervision: {stop_after_deaths: false}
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
