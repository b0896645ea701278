package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/testdata/26824195/opener"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// The reports of an opener that has bought four shares, before and after the open.
var (
	saleWaits  = opener.Report{Sales: 1, Shares: 4, Working: 1}
	saleFilled = opener.Report{Sales: 1, Shares: 1}
)

// openerReplied reports whether want is the reply to `strategy send`.
func openerReplied(got ran, want opener.Report) bool {
	var sent struct{ Reply opener.Report }
	return got.code == 0 && json.Unmarshal([]byte(got.stdout), &sent) == nil && sent.Reply == want
}

// sessionsFile returns a calendar with a session for each pair of an open and a close. The sessions
// get consecutive dates, however short they are.
func sessionsFile(sessions ...[2]time.Time) string {
	var text strings.Builder
	text.WriteString("date,open,close\n")
	for n, s := range sessions {
		date := sessions[0][0].UTC().AddDate(0, 0, n).Format(time.DateOnly)
		fmt.Fprintf(&text, "%s,%s,%s\n", date, s[0].UTC().Format(time.RFC3339), s[1].UTC().Format(time.RFC3339))
	}
	return text.String()
}

// The strategy never sells twice, so the sale must come from the journal.
func TestReleasedOrderWaitsForTheOpen(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, release := range since(fifthRelease) {
		t.Run(filepath.Base(release), func(t *testing.T) { testReleasedOpening(t, release) })
	}
}

func testReleasedOpening(t *testing.T, release string) {
	r := unpackRelease(t, release, "opening.tar.gz")
	runUntil := func(open time.Time, what string, want opener.Report) {
		r.save("sessions.csv", sessionsFile([2]time.Time{open, open.Add(6 * time.Hour)}))
		r.runKeeper("gate: OPEN")
		r.await(what, func() bool { return openerReplied(r.admin("strategy", "send", "opener1", "report", "{}"), want) })
	}
	r.openVenue()
	runUntil(time.Now().Add(6*time.Hour), "the sale waits", saleWaits)
	r.await("the status shows the sale", func() bool {
		return strings.Contains(r.admin("status").stdout, `"waiting":[{"strategy":"opener1","symbol":"BOLT"`)
	})
	r.kill(r.node)

	runUntil(time.Now().Add(-time.Minute), "the sale has filled", saleFilled)
	r.await("the last order is a filled sale of 3", func() bool { // the list can follow the strategy's fill
		last := selectFields(t, []byte(r.admin("orders", "--limit", "1").stdout), "orders", []string{"side", "qty", "cum"})
		return last == "sell 3 3 \n"
	})
	r.judge()
}

// restoreAlpaca gives x the orders that the release's mock had, and returns the requests for them and
// for the lost order.
func (r restoreRun) restoreAlpaca(x *venuetest.Exchange) (entry, lost, replacement venuetest.OrderRequest) {
	r.t.Helper()
	var received []venuetest.OrderRequest
	if err := json.Unmarshal([]byte(readText(r.t, r.path("received.json"))), &received); err != nil || len(received) != 3 {
		r.t.Fatalf("received.json has %d requests, want 3: %v", len(received), err)
	}
	var released struct{ At time.Time }
	if err := json.Unmarshal([]byte(readText(r.t, r.path("orders.json"))), &released); err != nil {
		r.t.Fatal(err)
	}
	age := time.Since(released.At)
	x.StepClock(-age)
	defer x.StepClock(age)
	entry, lost, replacement = received[0], received[1], received[2]
	for _, request := range []venuetest.OrderRequest{entry, replacement} {
		if _, err := x.Place(request); err != nil {
			r.t.Fatal(err)
		}
	}
	return entry, lost, replacement
}

// The release replaced a lost stop under a new ID. If the lost one were sent again, both could fill
// and leave the account short.
func TestReleasedAbandonedOrderIsNotSentAgain(t *testing.T) {
	tier.Long(t)
	x := newAlpacaExchange(t)
	mock := alpacatest.New(x)
	server := httptest.NewUnstartedServer(mock)
	server.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
	t.Cleanup(server.Close)
	r := unpackRelease(t, fifthRelease, "lost.tar.gz", "127.0.0.1:7301", server.Listener.Addr().String())
	server.Start() // only once the test runs in parallel, because a sequential one looks for leaked goroutines
	entry, lost, replacement := r.restoreAlpaca(x)
	r.runKeeper("gate: OPEN")

	// An order counts as lost after two seconds of denials. The later ones leave the node time to act.
	r.await("the venue has denied the order for five seconds", func() bool {
		others := func(q alpacatest.Request) bool { return !strings.HasSuffix(q.Err, "not found for "+lost.ClientID) }
		denials := slices.DeleteFunc(mock.Requests(), others)
		return len(x.Received()) > 2 || len(denials) > 0 && denials[len(denials)-1].Time.Sub(denials[0].Time) >= 5*time.Second
	})
	fields := []string{"id", "side", "type", "qty", "cum", "held", "status"}
	got := selectFields(t, []byte(r.admin("orders").stdout), "orders", fields)
	want := fmt.Sprintf("%s sell stop 3 0 3 NEW \n%s sell stop 3 0 3 UNKNOWN \n%s buy limit 3 3 0 F \n",
		replacement.ClientID, lost.ClientID, entry.ClientID)
	if got != want {
		t.Errorf("orders:\n%swant:\n%s", got, want)
	}
	if held := r.positions()["BOLT"]; held != 3*market.Unit {
		t.Errorf("the node holds %s, want 3", held)
	}

	r.kill(r.node)
	if sent := x.Received()[2:]; len(sent) > 0 {
		t.Errorf("the node sent %+v, want no order", sent)
	}
	if open, err := x.OpenOrders(""); err != nil || len(open) != 1 || open[0].ClientID != replacement.ClientID {
		t.Errorf("the venue has the open orders %+v, %v; want only the replacement %s", open, err, replacement.ClientID)
	}
}
