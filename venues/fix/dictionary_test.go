package fix_test

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// openExchange validates every message against FIX44.xml. This test adds the requests that no
// other test of the package sends.
func TestStatusAndMassCancelFollowFIX44(t *testing.T) {
	t.Parallel()
	n := openNode(t, openExchange(t, nil), nil)
	n.connect()
	const id = "0100000000000001"
	n.place(id, market.Buy, unit, 99*1_000_000_000)
	n.report(id, orders.ExecNew)
	for _, q := range []orders.Question{{ID: id, Instrument: acme, Side: market.Buy}, {ID: "0100000000000009"}} {
		if err := n.line.Ask(q); err != nil {
			t.Fatal(err)
		}
		if a, ok := n.hear().(orders.Answer); !ok || a.ID() != q.ID {
			t.Fatalf("received %+v, want an answer about %s", a, q.ID)
		}
	}
	if err := n.line.MassCancel(orders.Scope{Instrument: acme}); err != nil {
		t.Fatal(err)
	}
	if ack, ok := n.hear().(orders.MassCancelAck); !ok || !ack.Accepted {
		t.Fatalf("received %+v, want an accepted mass cancel", ack)
	}
	n.report(id, orders.ExecCanceled)
}
