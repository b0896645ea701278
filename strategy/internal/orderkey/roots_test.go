package orderkey

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Journals hold these keys, so their encoding must not change.
func TestReportRootKeepsItsEncoding(t *testing.T) {
	for _, id := range []string{"", "A-1 ~", `a"b`, `a\b`, "é\x00\x7f\xff", string(make([]byte, 300))} {
		e := orders.Event{Evidence: 1, Order: market.ClOrdID(id), Request: "R", Exec: id}
		e.Cause[3] = 9
		want := sha256.Sum256(fmt.Appendf(e.Cause[:], "%q %q %q", e.Order, e.Request, e.Exec))
		if got := ReportRoot(1, &e, 1); !bytes.Equal(got[10:], want[:11]) {
			t.Errorf("ID %q: root is %x, want it to end with %x", id, got, want[:11])
		}
	}
}
