package e2e_test

import (
	"context"
	"encoding/json"
	"net"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// newAlpacaExchange returns an exchange for the Alpaca mock, at which BOLT is at 50.
func newAlpacaExchange(t *testing.T) *venuetest.Exchange {
	t.Helper()
	x, err := venuetest.NewExchange(alpacatest.ExchangeConfig())
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// restoreResent gives x the entry that the release's mock had accepted at the second request. It returns
// the request for the stop, which that mock had lost each time. If arrived is set, x has the stop too.
func (r restoreRun) restoreResent(x *venuetest.Exchange, arrived bool) (stop venuetest.OrderRequest) {
	r.t.Helper()
	var received []venuetest.OrderRequest
	if err := json.Unmarshal([]byte(readText(r.t, r.path("received.json"))), &received); err != nil {
		r.t.Fatal(err)
	}
	if len(received) < 4 || received[0].ClientID != received[1].ClientID || received[2].ClientID != received[3].ClientID {
		r.t.Fatalf("received.json has %+v, want an entry and a stop, both sent again", received)
	}
	var released struct{ At time.Time }
	if err := json.Unmarshal([]byte(readText(r.t, r.path("orders.json"))), &released); err != nil {
		r.t.Fatal(err)
	}
	age := time.Since(released.At)
	x.StepClock(-age)
	defer x.StepClock(age)
	accepted := received[1:2]
	if arrived {
		accepted = received[1:3]
	}
	for _, request := range accepted {
		if _, err := x.Place(request); err != nil {
			r.t.Fatal(err)
		}
	}
	return received[2]
}

// awaitResentStop waits until guard1 has 3 shares, and the stop with the given ID is open.
func (g guardRig) awaitResentStop(id string) {
	g.t.Helper()
	g.await("the stop "+id+" is open", func() (bool, any) {
		all := g.orders("guard1")
		return slices.ContainsFunc(all, func(o api.Order) bool { return o.ID == id && o.Status == "NEW" }), g.admin("orders")
	})
	g.awaitShares("guard1", 3)
}

// expectOneEntryAndStop checks that the venue has a filled purchase of 3 and their stop at 40, and that it
// was never sent an order with a third ID.
func expectOneEntryAndStop(t *testing.T, x *venuetest.Exchange, stopID string) {
	t.Helper()
	all := x.State().Orders
	if len(all) != 2 {
		t.Fatalf("the venue has the orders %+v, want an entry and a stop", all)
	}
	entry, stop := all[0], all[1]
	if entry.Side != market.Buy || entry.Qty != 3*market.Unit || entry.Cum != entry.Qty {
		t.Errorf("the entry is %+v, want a filled purchase of 3", entry)
	}
	if stop.ClientID != stopID || !stop.Status.Open() || stop.Side != market.Sell || stop.Qty != 3*market.Unit || stop.StopPrice != 40e9 {
		t.Errorf("the stop is %+v, want %s, open, for 3 at 40", stop, stopID)
	}
	for _, request := range x.Received() {
		if request.ClientID != entry.ClientID && request.ClientID != stopID {
			t.Errorf("the venue was sent another order: %+v", request)
		}
	}
}

// The release was killed while it resent a stop. A stop under another ID could fill together with that one.
func TestReleasedResendContinuesUnderItsID(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	skipWithoutWorkers(t)
	for _, release := range since(sixthRelease) {
		testReleasedResend(t, release)
	}
}

func testReleasedResend(t *testing.T, release string) {
	for name, arrived := range map[string]bool{"every request was lost": false, "the last request arrived": true} {
		t.Run(filepath.Base(release)+" "+name, func(t *testing.T) {
			x := newAlpacaExchange(t)
			server := httptest.NewUnstartedServer(alpacatest.New(x))
			server.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
			t.Cleanup(server.Close)
			r := unpackRelease(t, release, "resent.tar.gz", "127.0.0.1:7301", server.Listener.Addr().String())
			server.Start() // only once the test runs in parallel, because a sequential one looks for leaked goroutines
			stop := r.restoreResent(x, arrived)
			r.runKeeper("gate: OPEN")
			r.guards().awaitResentStop(stop.ClientID)
			r.kill(r.node)
			expectOneEntryAndStop(t, x, stop.ClientID)
		})
	}
}
