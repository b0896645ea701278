package fixbroker_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// scripted runs the conformance cases for which the simulated exchange has no fault. They use the
// rig's scripted broker, which fills every order at once.
type scripted struct {
	*rig
	tries int
}

func startScripted(t *testing.T, edits ...string) *scripted {
	s := &scripted{rig: newRig(t, append(edits, quickRecovery...)...)}
	s.start()
	return s
}

// try asks for one unit, and returns when the order has been refused or has ended.
func (s *scripted) try(i market.Instrument) (sent bool) {
	s.t.Helper()
	before := len(received(s.orders, "D"))
	s.tries++
	price := 100_100_000_000 + market.Price(s.tries%50)*1e7 // consecutive orders are not duplicates
	s.do(func(c *strategy.Context) { c.Buy(i, market.Unit, strategy.Limit(price)) })
	s.until("the end of the order", func() (none bool) {
		s.do(func(c *strategy.Context) { none = len(c.Working(i)) == 0 })
		return none
	})
	n := len(received(s.orders, "D")) - before
	if n > 1 {
		s.t.Fatalf("the broker received the order %d times", n)
	}
	return n == 1
}

// buy sends one order as soon as the node can trade, and waits for its end.
func (s *scripted) buy(i market.Instrument) {
	s.t.Helper()
	s.until("an order at the broker", func() bool { return s.Node().Up() && s.try(i) })
}

func (s *scripted) awaitPosition(symbol string, want market.Qty) {
	s.t.Helper()
	want *= market.Unit
	s.until("a position of "+want.String()+" "+symbol, func() bool { return s.Node().Positions()[symbol] == want })
}

var reportBody = regexp.MustCompile(`^35=8(\|.*\|52=[^|]*\|).*\|11=([^|]*)\|.*`)

// replaceReport turns an execution report into another message with the same sequence number. In
// body, ${2} is the ClOrdID.
func replaceReport(text, msgType, body string) string {
	return reportBody.ReplaceAllString(text, "35="+msgType+"${1}"+body)
}

func TestFillIsFoundAfterUnusableReports(t *testing.T) {
	s := startScripted(t)
	for n, c := range []struct {
		name      string
		ack, fill func(string) string
	}{
		// A BusinessMessageReject means that the order was not processed. This broker fills it anyway.
		{"FillAfterBusinessReject", func(m string) string { return replaceReport(m, "j", "372=D|379=${2}|380=4|") }, strings.Clone},
		{
			"UnrecognizedAnswer",
			strings.NewReplacer("|150=0|39=0|", "|150=Z|39=Z|").Replace,
			func(m string) string { return replaceReport(m, "0", "") },
		},
		{"UnknownEnum", strings.Clone, strings.NewReplacer("|150=F|39=2|", "|150=Z|39=Z|").Replace},
	} {
		t.Log(c.name)
		s.orders.Do(func() {
			s.orders.Rewrite = func(m string) string {
				switch {
				case strings.Contains(m, "|150=0|"):
					return c.ack(m)
				case strings.Contains(m, "|150=F|"):
					return c.fill(m)
				}
				return m
			}
		})
		s.buy(acme)
		s.awaitPosition("ACME", market.Qty(n+1))
	}
	s.until("an open gate", s.Node().Up)
}

func TestEqualExecIDsOnTwoSymbols(t *testing.T) {
	s := startScripted(t, "instruments: [", `instruments: [{symbol: BOLT, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}, `)
	for _, symbol := range []market.Symbol{"ACME", "BOLT"} {
		s.orders.Do(func() { s.orders.ExecID = 0 })
		s.buy(market.MustListed("BROKER", symbol))
	}
	s.awaitPosition("ACME", 1)
	s.awaitPosition("BOLT", 1)
	s.until("an open gate", s.Node().Up)
}

func TestPositionChangedAtBrokerStopsTrading(t *testing.T) {
	for name, change := range map[string]func(*fix44test.Broker){
		"Deposit":   func(b *fix44test.Broker) { b.Positions["ACME.N"] += 5 },
		"VenueWipe": func(b *fix44test.Broker) { clear(b.Positions); b.Forget = true },
	} {
		t.Run(name, func(t *testing.T) {
			s := startScripted(t)
			s.buy(acme)
			s.orders.Do(func() { change(s.orders); s.orders.Disconnect() })
			s.until("a position mismatch", func() bool {
				a := s.Node().Account("A1")
				return a.PositionCheck.State == orders.PositionsMismatch && a.Session == "open" && !s.Node().Up()
			})
			if s.try(acme) {
				t.Error("the node trades although its position differs from the broker's")
			}
			s.awaitPosition("ACME", 1)
		})
	}
}

// The second case is an order of the account's previous owner that arrives after reconciliation.
func TestForeignOrderStopsTradingWhileItWorks(t *testing.T) {
	late, err := orders.MakeID("20", 9, 1)
	if err != nil {
		t.Fatal(err)
	}
	for name, id := range map[string]string{"ManualOrder": "by-phone", "LateOrderOfAnotherNode": string(late)} {
		t.Run(name, func(t *testing.T) {
			s := startScripted(t)
			o := &fix44test.Order{ClOrdID: id, Symbol: "ACME.N", Side: "1", Price: "100", Qty: 3}
			s.orders.Do(func() { s.orders.Pending = true; s.orders.Enter(o); s.orders.Pending = false })
			s.until("a difference", func() bool { return len(s.Node().Account("A1").Differing) == 1 && !s.Node().Up() })
			if s.try(acme) {
				t.Error("the node sent an order beside a foreign one")
			}
			s.orders.Do(func() { o.OrderID = "F1"; s.orders.Enter(o) }) // fills it
			s.awaitPosition("ACME", 3)
		})
	}
}

func TestForeignOrderTripsAccountWithOperatorFence(t *testing.T) {
	late, err := orders.MakeID("20", 9, 1)
	if err != nil {
		t.Fatal(err)
	}
	for name, id := range map[string]string{"ManualOrder": "by-phone", "LateOrderOfAnotherNode": string(late)} {
		t.Run(name, func(t *testing.T) {
			s := startScripted(t, withSession("fence: operator")...)
			o := &fix44test.Order{ClOrdID: id, Symbol: "ACME.N", Side: "1", Price: "100", Qty: 3}
			s.orders.Do(func() { s.orders.Enter(o) })
			s.awaitPosition("ACME", 3)
			if trips := s.Node().Risk.Latches(); len(trips) == 0 || s.try(acme) {
				t.Errorf("active kill switches: %v, want one that stops the next order", trips)
			}
		})
	}
}

func TestFillOfWrittenOffOrderIsBooked(t *testing.T) {
	s := startScripted(t)
	s.orders.Do(func() { // the broker shows no sign of the next order
		s.orders.Forget = true
		s.orders.Rewrite = func(m string) string {
			clear(s.orders.Positions)
			if strings.Contains(m, "|150=I|") {
				return m
			}
			return replaceReport(m, "0", "")
		}
	})
	s.buy(acme)
	s.until("an open gate", s.Node().Up)
	s.awaitPosition("ACME", 0)
	held := received(s.orders, "D")[0]
	s.orders.Do(func() {
		s.orders.Rewrite = nil
		s.orders.Enter(&fix44test.Order{ClOrdID: held[11], OrderID: "L1", Symbol: held[55], Side: held[54], Price: held[44], Qty: 1})
	})
	s.awaitPosition("ACME", 1)
}
