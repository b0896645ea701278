package node_test

import (
	"bytes"
	"log/slog"
	"sync"
	"testing"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// pages are what a log has been told. Safe for any number of goroutines.
type pages struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (p *pages) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(b)
}

// tells reports whether the words stand in it, one behind the other.
func (p *pages) tells(words ...string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	rest := p.text.Bytes()
	for _, w := range words {
		_, after, found := bytes.Cut(rest, []byte(w))
		if !found {
			return false
		}
		rest = after
	}
	return true
}

// TestDropCopyDetectsUnreportedFills: the venue loses every second report of the account. That
// holds it at REDUCE_ONLY until the venue was asked.
func TestDropCopyDetectsUnreportedFills(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	log := &pages{}
	h := open(t, shipped(), func(c *daemon.DemoConfig) {
		x := c.Venue.Exchange
		x.Sessions = append(x.Sessions, config.Target{Target: "A1-COPY", Account: "A1", CancelOnDisconnect: "off", Reset: "never", DropCopy: true})
		x.Faults = append(x.Faults, config.Fault{ID: "lost", Kind: string(sim.DropAfter), On: config.FaultOn{Session: "A1", Msg: "8"}, When: config.FaultWhen{P: market.Unit / 2}})
		for i := range c.Node.Node.Venues[0].Accounts {
			if a := &c.Node.Node.Venues[0].Accounts[i]; a.Account == "A1" {
				a.DropCopy = "A1-COPY"
			}
		}
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	})
	h.until("the difference, and its end", func() bool {
		return log.tells("event=break account=A1 code=REDUCE_ONLY", "event=break account=A1 code=OPEN")
	})
}
