package daemon_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// initVenue is a mock venue that lists one instrument at 100.
type initVenue struct {
	nodetest.Venue
	symbol  market.Symbol
	keys    string // replace venues in the file; empty for the simulated exchange
	move    func(market.Price)
	holding func() string // the position and the open orders, without their terms
}

var initVenues = map[string]func(*testing.T) initVenue{
	"simulated exchange": func(t *testing.T) initVenue {
		x := nodetest.NewExchange(t, "SIM", []market.Symbol{"SAA"}, sim.DefaultSession("A1"))
		return initVenue{Venue: x, symbol: "SAA", move: func(to market.Price) { x.ShiftQuotes(to - 100*dollar) }, holding: func() string {
			text := "holds " + x.Positions("A1")["SAA"].String()
			kept, err := ledger.Kept(x.Ledger())
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range ledger.Orders(kept) {
				if o.Account == "A1" && o.Leaves > 0 {
					text += fmt.Sprintf(", %s %s %s", o.Side, o.Leaves, o.Type)
				}
			}
			return text
		}}
	},
	"Alpaca":  func(t *testing.T) initVenue { return initBroker(t, nodetest.NewAlpaca(t, 1, 1), stock(0)) },
	"Binance": func(t *testing.T) initVenue { return initBroker(t, nodetest.NewBinance(t, 1), coin(0)) },
}

var (
	orderTerms = regexp.MustCompile(`gtc (\w+ \d+ \w+) [\d.]+`)
	venuesKey  = regexp.MustCompile(`(?m)^venues:.*\n( .*\n)+`)
)

func initBroker(t *testing.T, b *nodetest.Broker, i market.Instrument) initVenue {
	_, keys, _ := strings.Cut(b.Keys(n1), "\n")
	move := func(to market.Price) {
		if err := b.Move(i.Symbol(), to); err != nil {
			t.Fatal(err)
		}
	}
	return initVenue{b, i.Symbol(), keys, move, func() string { return orderTerms.ReplaceAllString(b.Holding(i), "$1") }}
}

// initFile returns the file of `failshut init`, changed only to name v.
func initFile(t *testing.T, v initVenue) string {
	node := scaffold.Node{Data: "data", Strategy: "manual", Symbols: []string{string(v.symbol)}, Token: scaffold.NewToken("console")}
	text, err := node.Text()
	if err != nil {
		t.Fatal(err)
	}
	if v.keys == "" {
		return string(text)
	}
	if strings.Contains(v.keys, "binance") {
		text = []byte(strings.Replace(string(text), "currency: USD", "currency: USDT", 1))
	}
	return venuesKey.ReplaceAllLiteralString(string(text), v.keys)
}

// Forty units fall from 100 to 24, which loses three times the file's daily limit of 1,000.
func TestFileOfInitKeepsStopAndExitThroughLossRebootAndBlockedLog(t *testing.T) {
	tier.Long(t)
	const protected = "holds 40, sell 40 stop"
	for name, open := range initVenues {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				<-time.After(2*24*time.Hour + 15*time.Hour) // from a Saturday's midnight to a Monday's session
				v := open(t)
				r := &trader{t: t, manual: nodetest.NewManual(), text: initFile(t, v)}
				r.Cluster = nodetest.New(t, nodetest.Setup{
					Members: oneNode, Venues: []nodetest.Venue{v.Venue},
					File: func(string) string { return r.text },
					Defs: func(*nodetest.Process) []strategy.Def { return r.strategies() },
				})
				expect := func(want string) {
					t.Helper()
					r.Pass(4 * soon)
					if got := v.holding(); got != want {
						t.Fatalf("the venue %s, want %s", got, want)
					}
				}
				r.queueLog().paused.Store(true)
				r.start()
				r.do(func(c *strategy.Context) { c.Target(c.Instruments()[0], 40*share, strategy.Protect(20*dollar)) })
				expect(protected)

				v.move(24 * dollar)
				expect(protected)
				r.expectOnlyExits("DAILY_LOSS")
				if !r.node().Risk.CancelsEntries("A1") {
					t.Fatalf("kill switches %+v, want the upper level", r.node().Risk.Latches())
				}

				r.Stop(n1)
				if v.keys == "" {
					expect("holds 40") // the simulated exchange cancels on disconnect
				} else {
					expect(protected)
				}
				r.Start(n1)
				expect(protected)
				if r.mode() != risk.ReduceOnly {
					t.Fatalf("mode %s after the reboot, want REDUCE_ONLY", r.mode())
				}

				r.do(func(c *strategy.Context) { c.Target(c.Instruments()[0], 0) })
				expect("holds 0")
			})
		})
	}
}
