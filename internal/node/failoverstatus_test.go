package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
)

// The venue has one share. If the Raft log has two, the position without a strategy only offsets one of
// them, and needs no stop.
func TestStatusExplainsATakeoverWithoutACopy(t *testing.T) {
	t.Run("the Raft log has a share less", func(t *testing.T) { checkTakeoverStatus(t, "-1", true) })
	t.Run("the Raft log has a share more", func(t *testing.T) { checkTakeoverStatus(t, "1", false) })
}

// checkTakeoverStatus adjusts the position of s1 by qty before a takeover without a copy. unassigned says
// whether the share at the venue then belongs to no strategy.
func checkTakeoverStatus(t *testing.T, qty string, unassigned bool) {
	repeated := func(w *fleet) {
		w.set = append(w.set, "venues[0].accounts[0].standby=[n2, n3, n2]") // behaves like [n2, n3]
	}
	tradingAtHome(t, repeated, func(t *testing.T, w *fleet) {
		n1, n2 := w.node("n1"), w.node("n2")
		if got := n1.status().Accounts[0].Standbys; len(got) != 2 || strings.Contains(n2.warningText(), "does not respond") {
			t.Errorf("standbys are %v, and n2 warns %q; want two, and no silent owner", got, n2.warningText())
		}
		w.Link.DropCopies("n2/A1", "n3/A1")
		w.unlistAllBut("A1")
		_, err := n1.AdjustPosition(t.Context(), control.AdjustRequest{
			ID: "X", Account: "A1", Symbol: "ACME", Strategy: "s1", Qty: qty, Price: "100", Reason: "a test", Who: "ann",
		})
		mustSucceed(t, err)
		<-time.After(2 * time.Second)
		w.Kill("n1")
		wantContains(t, n2.warningText(),
			"account A1: its owner n1 does not respond, and no standby has taken over yet; according to its Raft log, this node has no current copy",
			"account A2: its owner n1 does not respond, and no standby has taken over yet; according to its Raft log, this node has a current copy")
		w.until("the reason why A1 is blocked", func() bool {
			_, _, err := n2.Gatez(new("A1/*/*"))
			return strings.Contains(fmt.Sprint(err), "it belongs to node n1, and is blocked by HOLDER_SILENT")
		})

		w.until("the warnings of the takeover", func() bool { return strings.Count(n2.warningText(), "a takeover without a current copy") >= 2 })
		got := n2.warningText()
		wantContains(t, got, "ACME that belong to no strategy after a takeover", "has no stop-loss", "takeover.md")
		if strings.Contains(got, "ACME that belongs to no strategy has no stop-loss") != unassigned {
			t.Errorf("want a missing stop for the position without a strategy: %t; got:\n%s", unassigned, got)
		}
		if strings.Contains(got, "journal") || strings.Contains(got, "its owner n1") {
			t.Errorf("warnings blame the journal or the old owner:\n%s", got)
		}
		list, _, err := n2.Orders(control.OrdersQuery{Account: "A1"})
		mustSucceed(t, err)
		rows := list.Orders
		for i, row := range rows { // the oldest is the strategy's own
			if want := i < len(rows)-1; row.Synthetic != want || len(rows) < 2 {
				t.Errorf("order %d of %d is %s, want synthetic=%t", i, len(rows), jsonOf(t, row), want)
			}
		}
	})
}

func TestErrorsNameTheOwnerOrAnUnknownAccount(t *testing.T) {
	tradingAtHome(t, nil, func(t *testing.T, w *fleet) {
		n2 := w.node("n2")
		_, _, err := n2.Orders(control.OrdersQuery{Account: "A2"})
		wantContains(t, fmt.Sprint(err), `account "A2" is not owned by this node; it belongs to node n1`)
		_, _, errOrders := n2.Orders(control.OrdersQuery{Account: "A9"})
		_, errTrip := n2.Trip(control.TripRequest{Scope: "A9/*/*"})
		_, _, errMove := n2.Move(t.Context(), control.MoveRequest{Account: "A9", To: "n1"})
		for _, err := range []error{errOrders, errTrip, errMove} {
			wantContains(t, fmt.Sprint(err), `no account "A9" is configured`)
		}

		_, err = w.setParams("n2", "{qtyy: 1}")
		wantContains(t, fmt.Sprint(err), `invalid parameters: unknown key "qtyy"`, `; did you mean "qty"?`)
		result, err := w.setParams("n2", "{qty: 2}")
		mustSucceed(t, err)
		wantContains(t, result, `"saved_state":"kept"`)
	})
}
