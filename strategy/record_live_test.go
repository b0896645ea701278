package strategy

import (
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// idleNode is a World, an OrderRouter and a recording that keeps nothing. As a strategy, it reads
// the quote and the gate, and submits an order, on each quote.
type idleNode struct {
	OrderRouter
	s     *shell
	m     Message
	bytes int
}

func (n *idleNode) Append(frame []byte) bool                    { n.bytes += len(frame); return true }
func (*idleNode) BeforeFlush(func())                            {}
func (*idleNode) Close()                                        {}
func (*idleNode) Place(risk.Intent) error                       { return nil }
func (n *idleNode) Quote(market.Instrument) (feeds.Quote, bool) { return n.m.quote, true }

func (*idleNode) Gate(market.Instrument) Gate {
	return Gate{Scope: risk.Scope{Account: "A1", Strategy: "s"}, Mode: risk.Open, Since: time.Unix(1_800_000_000, 0)}
}

func (n *idleNode) OnQuote(c *Context, q feeds.Quote) error {
	_, _ = c.Quote(q.Instrument)
	c.Gate()
	return n.s.cfg.Desk.Place(risk.Intent{Cause: risk.Cause{1}, Account: "A1", Instrument: q.Instrument, Qty: q.Bid.Qty, Price: q.Bid.Price})
}

// quoteAndOrder returns a function that handles one quote.
func quoteAndOrder(tb testing.TB, recorded bool) (*idleNode, func()) {
	tb.Helper()
	InProduction(tb)
	i, now, n := market.MustListed("SIM", "ACME"), time.Unix(1_800_000_000, 0), &idleNode{}
	n.m = Message{kind: gotQuote, place: 1, quote: feeds.Quote{
		Instrument: i, State: feeds.Live, Bid: feeds.Level{Price: 50e9, Qty: 1e11}, Ask: feeds.Level{Price: 51e9, Qty: 1e11}, Last: 50e9,
		Event: market.StampOf(now), Recv: market.StampOf(now), Mono: 1e12,
	}}
	s := NewShell(Config{Contracts: []market.Contract{{Instrument: i}}, Desk: n, World: n, Recorder: n}, n, WhyFirst, nil).(*shell)
	n.s, s.run.Now, s.run.Log = s, now, slog.Default()
	s.run.Startup.Advance(run.PhaseAnnouncing)
	receive := s.receive
	if recorded {
		s.startRecording(now)
		receive = s.recorder.receive
	}
	return n, func() {
		n.m.quote.Seq++
		if err := receive(&n.m); err != nil {
			tb.Fatal(err)
		}
	}
}

func TestRecordingAQuoteAndAnOrderDoesNotAllocate(t *testing.T) {
	n, handle := quoteAndOrder(t, true)
	if allocs := testing.AllocsPerRun(100, handle); allocs != 0 || n.bytes < 100*100 {
		t.Errorf("%v allocations for each quote and %d bytes in all, want 0 and at least 10,000", allocs, n.bytes)
	}
}

func TestNothingIsEncodedUntilAnOrderHasLeftTheStrategy(t *testing.T) {
	n, handle := quoteAndOrder(t, true)
	before := n.bytes
	if handle(); n.bytes != before {
		t.Errorf("%d bytes were encoded on the strategy's goroutine, want none", n.bytes-before)
	}
	if n.s.recorder.drain(); n.bytes < before+100 {
		t.Errorf("a flush found %d bytes, want the whole event", n.bytes-before)
	}
}

func BenchmarkRecording(b *testing.B) {
	for name, recorded := range map[string]bool{"off": false, "on": true} {
		b.Run(name, func(b *testing.B) {
			n, handle := quoteAndOrder(b, recorded)
			for b.Loop() {
				handle()
			}
			b.ReportMetric(float64(n.bytes)/float64(b.N), "bytes/op")
		})
	}
}
