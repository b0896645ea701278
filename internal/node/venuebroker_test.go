package node_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/orders"
)

// Seed 0 selects every behaviour. Forgetting finished orders can need an operator, so it is left
// to package simtest.
func TestNodeTradesOverFIXAtRandomBroker(t *testing.T) {
	t.Parallel()
	for seed := range soak.N[uint64](2, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 1))
			coin := func() bool { return seed == 0 || rng.IntN(2) == 0 }
			b := config.Broker{
				DailyExecIDs: coin(), DailyOrderIDs: coin(), ResetRequired: coin(), EmptyFields: coin(), DataFields: coin(),
				OddDecimals: coin(), UndefinedStatus: coin(), PositionRows: coin(), Day: time.Second,
			}
			if coin() {
				b.PendingNew, b.UnreadableEvery = 50*time.Millisecond, 2
			}
			h := open(t, shipped(), func(c *daemon.DemoConfig) {
				x, v := c.Venue.Exchange, &c.Node.Node.Venues[0]
				x.Broker, x.FIX.Sender = b, fmt.Sprint("BROKER", seed)
				v.Kind, v.Accounts[0].Target = "fix", x.FIX.Sender
				v.Session.Reset.OnLogon, v.Session.Heartbeat = b.ResetRequired, waitLimit
				c.Node.Node.Orders.PositionCheck = 200 * time.Millisecond
			})
			h.until("four fills and verified positions", func() bool {
				return h.Fills() >= 4 && h.Node().Stands("A1").PositionCheck.State == orders.PositionsVerified
			})
			if a := h.end(); len(a.Differences) > 0 {
				t.Errorf("%+v: the ledger differs: %q", b, a.Differences)
			}
		})
	}
}

func TestVenueRestartsSequenceNumbersEachDay(t *testing.T) {
	t.Parallel()
	v := startVenue(t, brokerKey("daily_sequence_reset: true"))
	c := v.logon()
	defer func() { _ = c.Close() }()
	c.ask("D", "11=buy|40=1|"+rawBuy, "|39=2|")

	control := v.dial(7091)
	defer func() { _ = control.Close() }()
	_, err := fmt.Fprintf(control,
		"POST /api/v1/days HTTP/1.0\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}", v.addr[7091])
	v.must(err)
	if _, err := c.in.ReadByte(); err == nil || os.IsTimeout(err) {
		t.Fatalf("read: %v, want a closed connection", err)
	}
	v.must(c.Close())

	c.Conn = v.dial(7001)
	c.in.Reset(c.Conn)
	if got := c.ask("A", "98=0|108=300|", "|35="); !strings.Contains(got, "|35=A|34=1|") {
		t.Errorf("answer %s, want a Logon with MsgSeqNum 1", got)
	}
}

// The release wrote the data: it sold 4 BOLT, split the symbol, which left positions unchanged in
// ledger format 1, and was killed.
func TestVenueResumesDayOfLedgerFormat1(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	v := newLiveVenue(t)
	v.must(os.CopyFS(v.dir, os.DirFS("testdata/venue-format1")))
	start := func() {
		v.must(v.start("rate: 20, levels: 3 => rate: 1, levels: 1", "faults: [] => faults: [{id: s, kind: split, when: {nth: 1}}]"))
	}
	start()
	v.stop()
	start()
	c := v.logon()
	defer func() { _ = c.Close() }()
	if got := c.ask("AN", "710=p|", "|35=AP|"); !strings.Contains(got, "|705=4|") {
		t.Errorf("position report %s, want 4 short", got)
	}
}
