package node_test

import (
	"bytes"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Whoever trips is told CONFIRMED when the venue has said something since, and not because nothing is heard of it.
func TestTripStaysPendingWhileVenueIsSilent(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	sent, once := make(chan struct{}), sync.Once{}
	h := open(t, strategy.Define("cross", func() *resting { return &resting{} }), func(c *daemon.DemoConfig) {
		c.Venue.Exchange.Faults = append(c.Venue.Exchange.Faults, config.Fault{
			ID: "reads-nothing", Kind: "stuck", On: config.FaultOn{Session: "A1", Msg: "D"}, When: config.FaultWhen{Nth: 1}, With: config.FaultWith{Delay: 5 * time.Second},
		})
		c.Hooks.Sent = func(a market.Account, _ orders.New) {
			if a == "A1" {
				once.Do(func() { close(sent) })
			}
		}
	})
	select {
	case <-sent:
	case <-time.After(waitLimit):
		t.Fatal("no order was sent")
	}
	client, err := control.Dial("unix:"+h.Socket(), "")
	if err != nil {
		t.Fatal(err)
	}
	status, body, err := client.Post(t.Context(), "/api/v1/trips", control.NewKey(), control.TripRequest{
		Scope: "A1/*/*", Mode: risk.CancelOnly.String(), Reason: "test", WaitMS: 500,
	})
	if err != nil || status != http.StatusMultiStatus || !bytes.Contains(body, []byte(`"state":"PENDING"`)) {
		t.Fatalf("with a silent venue the trip answers %d %s %v, want 207 and PENDING", status, body, err)
	}
	if a := h.trip("A1/*/*", risk.CancelOnly); a.State != "CONFIRMED" {
		t.Errorf("once the venue speaks again a trip is %s, want CONFIRMED", a.State)
	}
}
