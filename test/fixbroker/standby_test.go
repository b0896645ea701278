package fixbroker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/timeouts"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// withStandby returns the home and the standby of an account at one broker, neither of them started.
// The standby is the only voter, so it outlives the home.
func withStandby(t *testing.T, habits func(*fix44test.Broker), edits ...string) (home, standby *scripted) {
	home = withHabits(t, habits, edits...)
	standby = &scripted{rig: anotherRig(t, slices.Concat(edits, quickRecovery)...)}
	standby.edit(standby.ordersAddr, home.ordersAddr, "sender: "+standby.sender+",", "sender: "+home.sender+",")
	standby.write("broker-ca.pem", standby.read(standby.path("broker-ca.pem"))+home.read(home.path("broker-ca.pem")))
	standby.orders = home.orders
	addrs := [2]string{fmt.Sprint("127.0.0.1:", ports.Reserve(t)), fmt.Sprint("127.0.0.1:", ports.Reserve(t))}
	for i, s := range []*scripted{home, standby} {
		s.edit("target: BROKER}]", "target: BROKER, home: n1, standby: [n2]}]", "node: {data: data}", fmt.Sprintf(`node: {id: n%d, data: data}
journal: {group: "%[1]d0"}
cluster: {name: test, listen: %q, tls: {mode: none}, peers: [{id: n1, addr: %q, role: nonvoter}, {id: n2, addr: %q, role: voter}]}`,
			i+1, addrs[i], addrs[0], addrs[1]))
	}
	return home, standby
}

// moveTo moves the account once the other node is in sync, and waits until that node trades.
func (s *scripted) moveTo(other *scripted) {
	s.t.Helper()
	to := other.Node().Plan().Node
	s.until("the move to "+to, func() bool {
		if slices.Contains(s.Node().Risk.Standbys("A1", nil).InSync, to) {
			_, _, _ = s.admin().Move(s.t.Context(), control.MoveRequest{Account: "A1", To: to, Reason: "test", By: "ann"})
		}
		return other.Node().Risk.Here("A1")
	})
	other.until("an open gate", other.Node().Up)
}

func TestStandbyContinuesAtFIX42BrokerWithoutResets(t *testing.T) {
	home, standby := withStandby(t, func(b *fix44test.Broker) { b.NoReset, b.NoPositions = true, true }, fix42...)
	standby.open()
	home.start()
	home.target(10)
	stop := home.protect()
	home.moveTo(standby)
	standby.awaitShares(10, 0)
	standby.lift(acme, 100_100_000_000)

	// As if an owner in between had used numbers that it never passed on.
	home.orders.Do(func() { home.orders.Expected += 5_000_000 })
	standby.moveTo(home)
	home.awaitShares(11, 0)
	home.awaitLog("raising the outbound FIX sequence number")
	if sent := len(received(home.orders, "D")); sent != 3 || home.awaitWorking(1)[0] != stop || len(home.Node().Risk.Latches()) > 0 {
		t.Errorf("the broker received %d orders, kill switches %v; want 3, none, and the stop kept", sent, home.Node().Risk.Latches())
	}
	home.orders.Do(func() { home.orders.Fill(stop) })
	home.awaitShares(1, 0)
}

// The broker's numbers restart while no node is logged on, as if the copy had missed the owner's last reset.
func TestCopyThatPredatesASequenceResetContinues(t *testing.T) {
	home, standby := withStandby(t, func(b *fix44test.Broker) { b.NoResend = true })
	standby.open()
	home.start()
	home.target(10)
	stop, broker := home.protect(), home.orders
	broker.Do(func() {
		broker.Rewrite = func(text string) string {
			if strings.HasPrefix(text, "35=5|") {
				broker.Seq, broker.Rewrite = 0, nil
			}
			return text
		}
	})
	home.moveTo(standby)
	standby.awaitLog("another node has reset the FIX sequence numbers")
	broker.Do(func() { broker.Fill(stop) })
	standby.awaitShares(0, 0)
}

// After the reset, the broker fills the stop, and its numbers pass those of the copy. It reports no positions.
func TestCopyThatPredatesASequenceResetMissesNoFill(t *testing.T) {
	home, standby := withStandby(t, func(b *fix44test.Broker) { b.NoPositions = true })
	standby.open()
	home.start()
	home.target(10)
	stop, broker := home.protect(), home.orders
	broker.Do(func() {
		broker.Rewrite = func(text string) string {
			if last := broker.Seq; strings.HasPrefix(text, "35=A|") {
				broker.Seq, broker.Rewrite = 0, func(string) string { return "" }
				broker.Fill(stop)
				for broker.Seq < last {
					broker.Send("0", "")
				}
				broker.Rewrite = nil
			}
			return text
		}
	})
	home.moveTo(standby)
	standby.awaitShares(0, 0)
	standby.lift(acme, 100_100_000_000)
	standby.awaitShares(1, 0)

	// A copy with the current numbers needs one logon, and one message resent.
	logons, resends := len(received(broker, "A")), len(received(broker, "2"))
	standby.moveTo(home)
	home.awaitShares(1, 0)
	asked := received(broker, "2")[resends:]
	if n := len(received(broker, "A")) - logons; n != 1 || len(asked) == 0 || asked[len(asked)-1][7] != asked[len(asked)-1][16] {
		t.Errorf("%d logons and the resend requests %v, want one logon, and a request for one message", n, asked)
	}
}

// The home fails without a handover, and one of its two stops fills before the standby logs on.
func TestFailoverAtFIX42BrokerWithoutResetsOrPositions(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("needs a short lease, and so an idle machine; set FAILSHUT_SOAK=1")
	}
	home, standby := withStandby(t, func(b *fix44test.Broker) { b.NoReset, b.NoPositions = true, true }, fix42...)
	for _, s := range []*scripted{home, standby} {
		s.keepStops()
		s.change = func(p *nodeplan.Plan) { timeouts.Lift(p); p.Risk.Permission.TTL = 2 * time.Second }
	}
	standby.open()
	home.start()
	home.target(10)
	home.do(func(c *strategy.Context) {
		c.Sell(acme, 4*market.Unit, strategy.StopAt(98e9), strategy.TimeInForce(market.GTC))
		c.Sell(acme, 6*market.Unit, strategy.StopAt(97e9), strategy.TimeInForce(market.GTC))
	})
	stops := home.awaitWorking(2)
	home.until("the standby", func() bool { return len(home.Node().Risk.Standbys("A1", nil).InSync) == 1 })
	home.cutOff()
	standby.orders.Do(func() { standby.orders.Fill(stops[0]) })
	standby.until("an open gate", func() bool { return standby.Node().Risk.Here("A1") && standby.Node().Up() })
	standby.awaitShares(6, 0)
	var got strategy.Position
	standby.do(func(c *strategy.Context) { got = c.Position(acme) })
	paid := received(standby.orders, "D")[0][44] // the broker fills at the limit price
	if paid != "100.15" || got.Avg.String() != paid || got.Realised.String() != "-8.6" {
		t.Errorf("paid %s, position %+v; want 100.15, and 4 sold at 98", paid, got)
	}
	if standby.awaitWorking(1)[0] != stops[1] || len(standby.Node().Risk.Latches()) > 0 {
		t.Errorf("kill switches %v, want none, and the other stop kept", standby.Node().Risk.Latches())
	}
	standby.lift(acme, 100_100_000_000)
	resets := slices.ContainsFunc(received(standby.orders, "A"), func(m fix44test.Message) bool { return m[141] == "Y" })
	if sent, asked := len(received(standby.orders, "D")), len(received(standby.orders, "AN")); sent != 4 || asked > 0 || resets {
		t.Errorf("the broker received %d orders and %d position requests, asked for a reset: %t; want 4 orders only", sent, asked, resets)
	}
}
