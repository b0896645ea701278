package node_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/telemetry/series"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

func newMeasuredBrokerNode(t *testing.T, b *fix44test.Broker) *brokerNode {
	t.Helper()
	n := newBrokerNode(t, b)
	handler, hooks := node.NewMetrics()
	n.cfg.Metrics, n.cfg.Hooks.Metrics = handler, hooks.Metrics
	return n
}

// metric scrapes the node and returns the sum of the matching series, and whether there are any.
func (n *brokerNode) metric(name string, labels ...string) (sum float64, found bool) {
	n.t.Helper()
	_, body := get(n.t, n.Admin(), "/metrics")
	all, err := series.Parse(bytes.NewReader(body))
	n.must(err)
	matching := all.Select("failshut_"+name, labels...)
	return matching.Sum("failshut_" + name), len(matching) > 0
}

func (n *brokerNode) awaitMetric(want float64, name string, labels ...string) {
	n.t.Helper()
	n.until(fmt.Sprint(name, labels, " = ", want), func() bool {
		got, found := n.metric(name, labels...)
		return found && got == want
	})
}

func (n *brokerNode) awaitPositive(name string, labels ...string) {
	n.t.Helper()
	n.until(fmt.Sprint(name, labels, " > 0"), func() bool {
		got, _ := n.metric(name, labels...)
		return got > 0
	})
}

func TestMetricsShowTradingOutageTripAndLeak(t *testing.T) {
	t.Parallel()
	b := &fix44test.Broker{}
	n := newMeasuredBrokerNode(t, b).start()
	n.buy()
	n.awaitMetric(1, "position", "instrument", market.MustListed("SIM", "ACME").String())
	n.awaitMetric(0.5, "limit_used_ratio", "measure", "max_long_qty", "scope", "A1/cross1/+")
	n.awaitMetric(1, "order_outcome_total")
	n.awaitMetric(1, "session_state", "state", "open")
	n.awaitPositive("gate_seconds_total", "mode", "OPEN")
	n.awaitPositive("feed_seconds_total", "state", "fresh")
	for _, name := range []string{
		"journal_sync_seconds_sum", "reconcile_seconds_count", "disk_free_bytes", "leader_term", "raft_leader",
	} {
		n.awaitPositive(name)
	}

	b.Do(b.Disconnect)
	n.awaitPositive("session_disconnects_total")
	n.awaitPositive("gate_closed_seconds_total")
	n.awaitMetric(1, "gate_mode", "mode", "OPEN")

	scope := risk.Scope{Account: "A1", Strategy: "cross1", Instrument: risk.All}
	_, err := n.Node().Risk.Trip(risk.TripRequest{Scope: scope, Mode: risk.Closed, By: "ann", Reason: "test"}, n.Node().Now())
	n.must(err)
	n.awaitMetric(1, "latches", "mode", "CLOSED")
	n.awaitMetric(0, "strategy_gate_mode", "mode", "OPEN")
	n.awaitMetric(1, "kill_seconds_count", "stage", "confirmed")

	n.awaitMetric(0, "risk_leak_total")
	b.Do(func() {
		b.Enter(&fix44test.Order{ClOrdID: "manual", OrderID: "77", Symbol: "ACME", Side: "1", Price: "100", Qty: 1})
	})
	n.awaitMetric(1, "risk_leak_total")
}

func TestMetricsShowElectionAndTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualMembers(t, nil, virtualVoters("venues[0].accounts[0].home=n2", "venues[0].accounts[0].standby=[n3]")...)
		value := func(m *member, name string) float64 {
			synctest.Wait()
			m.Monitor.Sample() // these nodes have no admin actors to do it
			s, err := m.Metrics().Snapshot()
			mustSucceed(t, err)
			return s.Sum("failshut_" + name)
		}
		want := func(m *member, name string, want float64) {
			t.Helper()
			if got := value(m, name); got != want {
				t.Errorf("%s = %v, want %v", name, got, want)
			}
		}
		home, standby := nodes[1], nodes[2]
		home.untilGate(risk.Open, "")
		want(home, "term_open_seconds_count", 0)

		home.raft.Elect("n1")
		home.until("the new term", func() bool { return home.Risk.Status().Term == 2 })
		home.untilGate(risk.Open, "")
		want(home, "term_open_seconds_count", 1)
		want(home, "gate_closures_total", 1)
		want(standby, "account_owned", 0)
		want(standby, "gate_seconds_total", 0)

		home.stop()
		standby.untilGate(risk.ReduceOnly, risk.CodeTripped) // these nodes exchange no copies
		standby.until("the reset", func() bool {
			_ = standby.Risk.Tell(risk.Reset{Request: risk.ResetRequest{Scope: risk.AccountScope("A1"), Reason: "checked", By: "ann", Who: "ann"}})
			return len(standby.Risk.Latches()) == 0
		})
		standby.untilGate(risk.Open, "")
		want(standby, "account_owned", 1)
		want(standby, "term_open_seconds_count", 0) // it waited for an operator
	})
}

func TestMetricsShowGapClosedVenueAndSilentGap(t *testing.T) {
	t.Parallel()
	n := newMeasuredBrokerNode(t, &fix44test.Broker{})
	addr := fmt.Sprint("127.0.0.1:", ports.Reserve(t))
	feed := &n.cfg.File.Node.Feeds[0]
	feed.Lines, feed.Hold.For, feed.Staleness.Heartbeats = []config.Line{{Name: "a", Group: addr}}, waitLimit, 1000
	n.start()
	conn, err := net.Dial("udp", addr)
	n.must(err)
	defer func() { n.must(conn.Close()) }()

	// send repeats a MoldUDP64 packet until a metric has the wanted value.
	send := func(seq uint64, messages [][]byte, want float64, name string, labels ...string) {
		t.Helper()
		packet := binary.BigEndian.AppendUint64([]byte("SESSION001"), seq)
		packet = binary.BigEndian.AppendUint16(packet, uint16(len(messages)))
		for _, m := range messages {
			packet = append(binary.BigEndian.AppendUint16(packet, uint16(len(m))), m...)
		}
		n.until(fmt.Sprint(name, " = ", want), func() bool {
			_, _ = conn.Write(packet) // refused until the feed listens
			got, found := n.metric(name, labels...)
			return found && got == want
		})
	}
	head := itch.Head{Locate: 1}
	directory, err := itch.AppendDirectory(nil, head, "ACME", 1)
	n.must(err)
	add := func(ref uint64) []byte {
		m, err := itch.AppendAdd(nil, head, itch.Order{Ref: ref, Side: market.Buy, Qty: 1e9, Symbol: "ACME", Price: 100e9})
		n.must(err)
		return m
	}

	send(1, [][]byte{directory, add(1)}, 1, "feed_state", "state", "live")
	send(4, [][]byte{itch.AppendDelete(nil, head, 2)}, 1, "feed_gaps_open")
	send(3, [][]byte{add(2)}, 1, "feed_gap_seconds_count")
	n.awaitMetric(0, "feed_silent_gap_total")
	send(5, [][]byte{itch.AppendSystem(nil, itch.Head{}, 'E')}, 0, "venue_open")
	send(6, [][]byte{itch.AppendDelete(nil, head, 99)}, 1, "feed_silent_gap_total")
}
