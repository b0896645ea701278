package node_test

import (
	"testing"

	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
)

// TestNodeTradesOverFIXAndReconnects has one house over the wire, for a FIX engine knows all
// sessions of the process. Its positions are held against the exchange's ledger at the end, as
// those of every house.
func TestNodeTradesOverFIXAndReconnects(t *testing.T) {
	tier.Long(t)
	p := newPatient(t, "venues/A1/fix", nil, func(c *daemon.DemoConfig) { c.Node.Node.Venues[0].Kind = "fix" })
	p.trades()
	mark := p.mark()
	e, ok := p.Node().Tree().Snapshot().Find(p.who)
	if !ok || !e.Ready {
		t.Fatalf("%s is %+v, want it ready", p.who, e)
	}
	if err := p.Node().System().StopActor("venues/A1/fix", 0); err != nil {
		t.Fatal(err)
	}
	p.again(mark, e.Epoch+1)
	p.judge()
}
