package fixbroker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/venuecheck"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
)

// wantCheck runs `venue check` and compares its steps, as "CHECK RESULT", and their details.
func (r *rig) wantCheck(order *venuecheck.Order, want, detail string) {
	r.t.Helper()
	file, _ := r.load()
	file.Node.Journal.Segment = 1 << 20
	report, err := venuecheck.Run(r.t.Context(), file, venuecheck.Options{Data: r.path("data"), Order: order})
	r.must(err)
	var got []string
	for _, s := range report.Checks {
		got = append(got, s.Check+" "+s.Result)
	}
	if text := fmt.Sprint(report); strings.Join(got, ", ") != want || !strings.Contains(text, detail) || strings.Contains(text, password) {
		r.t.Fatalf("report %s, want %s with %q", text, want, detail)
	}
}

// The exchange rejects a sequence number that was used before, whether by a check or by the node.
func TestVenueCheckKeepsSequenceNumbers(t *testing.T) {
	r := newRig(t, "live: true", "live: false")
	x := openExchange(r)
	r.wantCheck(nil, "data directory failed", "cluster init")
	r.initialized()
	r.write("password", "wrong-horse")
	r.wantCheck(nil, "connection ok, credentials failed", "invalid username or password")
	r.write("password", password)
	for range 2 {
		r.wantCheck(&venuecheck.Order{Symbol: "ACME", Price: 99e9}, "connection ok, credentials ok, clock ok, place ok, cancel ok", "buy 1 ACME at 99")
		x.sent++
		r.start()
		r.wantCheck(nil, "data directory failed", "stop the node first")
		x.take()
		x.awaitAgreement()
		r.stop()
	}
}

// The scripted broker fills every order, and its clock stands still.
func TestVenueCheckUsesBrokerKeys(t *testing.T) {
	r := newRig(t, "live: true", "live: false")
	r.initialized()
	r.wantCheck(&venuecheck.Order{Symbol: "ACME", Price: 99e9}, "connection ok, credentials ok, clock warning, place ok, cancel warning", "with TLS")
	r.wantLast(r.orders, "D", fix44test.Message{55: "ACME.N", 21: "1", 38: "1", 44: "99"})
	r.edit("ca: broker-ca.pem", "server_name: other.test, ca: broker-ca.pem")
	r.wantCheck(nil, "connection failed", "other.test")
}

func TestVenueCheckNamesALowSequenceNumber(t *testing.T) {
	r := newRig(t)
	r.initialized()
	r.orders.Do(func() {
		r.orders.NoReset = true
		r.orders.Expected = 5000
	})
	r.wantCheck(nil, "connection ok, sequence numbers failed", "failshut session reset")
}
