package node_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

func (v *liveVenue) ledgers(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(v.dir, pattern))
	v.must(err)
	return names
}

func TestVenueRecoversFromTrimmedLedger(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const small = "sync: false => sync: false, max_size: 4KiB"
	v := newLiveVenue(t)
	for run := 1; run <= 4; run++ {
		v.must(v.start(small))
		c := v.logon()
		for i := range 5 {
			c.ask("D", fmt.Sprintf("11=sell%d.%d|55=BOLT|54=2|38=1|40=1|", run, i), "|39=2|")
		}
		if got, want := c.ask("AN", "710=p|581=1|", "|35=AP|"), fmt.Sprintf("|705=%d|", 5*run); !strings.Contains(got, want) {
			t.Errorf("run %d: position report %s, want %s", run, got, want)
		}
		v.must(c.Close())
		if run%2 == 1 {
			v.kill() // the next run replays this one
		} else {
			v.stop()
		}
		if _, err := ledger.Open(v.ledgers("ledger.jsonl")[0]); !errors.Is(err, ledger.ErrTrimmed) {
			t.Errorf("run %d: reading the ledger: %v, want ErrTrimmed", run, err)
		}
	}
	v.must(v.start(small))
	if days := v.ledgers("ledger-*.jsonl"); len(days) != 1 {
		t.Errorf("earlier days %q, want only the last of two", days)
	}
}

func TestVenueRecordsNoResendForSessionMessages(t *testing.T) {
	t.Parallel()
	v := startVenue(t)
	c := v.logon()
	v.must(c.send("0", ""))
	c.ask("D", "11=buy|40=1|"+rawBuy, "|39=2|")
	v.must(c.send("0", ""))
	c.ask("5", "", "|35=5|")
	_, _ = io.Copy(io.Discard, c) // until the exchange has ended the session
	v.must(c.Close())
	c.Conn = v.dial(7001)
	c.in.Reset(c.Conn)
	c.ask("A", "98=0|108=300|", "|35=A|")
	v.must(c.Close())
	v.stop()
	truth, err := ledger.Open(v.ledgers("ledger.jsonl")[0])
	v.must(err)
	for _, l := range ledger.Of[*sim.LinkLine](truth) {
		if l.Event == "resend_request" || l.Event == "gap_fill" {
			t.Errorf("the ledger has %+v, but nothing was resent", l)
		}
	}
}

// The release wrote the data: a client sent a heartbeat, sold 4 BOLT, and the exchange was killed.
func TestVenueResumesDayOfLedgerFormat2(t *testing.T) {
	t.Parallel()
	v := newLiveVenue(t)
	v.must(os.CopyFS(v.dir, os.DirFS("testdata/venue-format2")))
	v.must(v.start("rate: 20, levels: 3 => rate: 1, levels: 1"))
	c := v.logon()
	defer func() { _ = c.Close() }()
	if got := c.ask("AN", "710=p|", "|35=AP|"); !strings.Contains(got, "|705=4|") {
		t.Errorf("position report %s, want 4 short", got)
	}
}

func TestDemoChecksPositionsOfTrimmedLedger(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	// Each trim syncs twice. With a smaller size, a busy disk makes the exchange fall behind its clock.
	h := open(t, shipped(), func(c *daemon.DemoConfig) { c.Venue.Exchange.Ledger.MaxSize = 64 << 10 })
	h.until("two fills", func() bool { return h.Fills() >= 2 })
	a := h.end()
	if !a.Trimmed || len(a.Differences) > 0 {
		t.Errorf("trimmed %v, differences %q", a.Trimmed, a.Differences)
	}
	for symbol, qty := range a.Positions {
		if a.Exchange[symbol] != qty {
			t.Errorf("%s: the exchange has %v, the node %v", symbol, a.Exchange[symbol], qty)
		}
	}
}
