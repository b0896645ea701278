package node_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// limitsView is the part of the list of limits that these tests look at.
type limitsView struct {
	Revision uint64
	Limits   []struct {
		Scope, Measure, Value, By, Reason string
		Charges                           []struct{ Scope, Granted, Posted, Free string }
	}
}

func (h *testNode) limits(scope string) (v limitsView) {
	h.t.Helper()
	status, body := get(h.t, h.Admin(), "/api/v1/limits?scope="+scope)
	if err := json.Unmarshal(body, &v); status != http.StatusOK || err != nil {
		h.t.Fatalf("%d %s: %v", status, body, err)
	}
	return v
}

// setLimit asks for another value, and wants an answer that holds some words.
func (h *testNode) setLimit(r control.LimitRequest, words ...string) {
	h.t.Helper()
	r.Reason = "a test"
	h.asks("unix:"+h.Socket(), "", "/api/v1/limits", r, words...)
}

// asks posts a request as whoever has the token, and wants an answer that holds some words.
func (h *testNode) asks(addr, token, path string, r any, words ...string) {
	h.t.Helper()
	client, err := control.Dial(addr, token)
	if err != nil {
		h.t.Fatal(err)
	}
	_, body, err := client.Post(h.t.Context(), path, control.NewKey(), r)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, w := range words {
		if !strings.Contains(string(body), w) {
			h.t.Errorf("%+v: %s, want %q in it", r, body, w)
		}
	}
}

// TestLimitChangeAppliesToNextOrder: a strategy that buys and sells all the time is stopped by a
// limit of 0, and goes on when that is raised again.
func TestLimitChangeAppliesToNextOrder(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var refused atomic.Bool
	h := open(t, shipped(), func(c *daemon.DemoConfig) {
		rings := c.Hooks.Order
		c.Hooks.Order = func(o node.OrderEvent) {
			if o.Event.Kind == orders.EventRefused && o.Event.Reason == orders.Reason(risk.CodeOrderQty) {
				refused.Store(true)
			}
			rings(o)
		}
	})
	h.trades()
	before := h.limits("A1/cross1/ACME")
	if len(before.Limits) == 0 || before.Limits[0].By != "seed" {
		t.Fatalf("the limits are %+v, want those of the file", before)
	}
	charged := 0
	for _, l := range before.Limits {
		charged += len(l.Charges)
	}
	if charged == 0 {
		t.Error("nothing is charged to any limit while a strategy trades")
	}
	row := control.LimitRequest{Scope: "A1/cross1/ACME", Measure: "max_order_qty", Value: "0"}
	row.DryRun = true
	h.setLimit(row, `"state":"dry_run"`)
	if now := h.limits(""); now.Revision != before.Revision {
		t.Errorf("revision %d after a dry run, want %d", now.Revision, before.Revision)
	}
	row.DryRun = false
	h.setLimit(row, `"state":"applied"`, `"new":"0"`)
	h.until("an order is refused for its quantity", refused.Load)
	h.setLimit(control.LimitRequest{Scope: "A1/cross1/ACME", Measure: "max_order_qty", Value: "100"}, `"direction":"loosen"`, `"old":"0"`)
	h.trades()

	firm := control.LimitRequest{Scope: "*/*/*", Measure: "max_gross", Value: "999999999999", Reason: "a test", DryRun: true}
	h.setLimit(firm, `"state":"dry_run"`, `"needed":2`)
	firm.DryRun = false
	h.setLimit(firm, `"state":"pending_approval"`, `"have":1`)
	h.setLimit(firm, `"exit":5`, "SAME_PERSON")
	h.asks("http://"+h.Admin(), "example-ann-not-for-production", "/api/v1/limits", firm, `"exit":5`, "SAME_PERSON") // who is at the socket, too
	h.asks("http://"+h.Admin(), secondPerson, "/api/v1/limits", firm, `"state":"applied"`, `"approval":null`)
	h.setLimit(control.LimitRequest{Scope: "A1/*/*", Measure: "max_goss", Value: "1"}, `"exit":2`, "max_goss")
	h.setLimit(control.LimitRequest{Scope: "A1/*/*", Measure: "max_gross", Value: "1", Expect: "1"}, `"exit":6`, "revision")
}

func TestMisspeltRequestsAreRejected(t *testing.T) {
	t.Parallel()
	h := open(t, shipped(), nil)
	h.trades()
	for scope, want := range map[string]string{"A9/*/ACME": `"exit":2`, "A1/cros1/ACME": `"exit":2`, "+/+/ACMF": `"exit":2`, "+/cross1/+": `"state":"applied"`} {
		h.setLimit(control.LimitRequest{Scope: scope, Measure: "max_order_qty", Value: "1"}, want)
	}
	for _, addr := range []string{"junk", ":7104", "n5:0", "n5:65536"} {
		h.asks("unix:"+h.Socket(), "", "/api/v1/cluster/members", control.MemberRequest{ID: "n5", Addr: addr, Reason: "a test"}, `"exit":2`, "want host:port")
	}
}

// secondPerson is the token of bob in the example file.
const secondPerson = "example-bob-not-for-production"

// TestFirmTripResetRequiresTwoOperators also checks that the first reset reports the missing
// approval.
func TestFirmTripResetRequiresTwoOperators(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	h := open(t, shipped(), nil)
	h.trades()
	h.asks("unix:"+h.Socket(), "", "/api/v1/trips", control.TripRequest{Scope: "*/*/*", Mode: "CLOSED", Reason: "a test", WaitMS: 10_000}, `"state":"CONFIRMED"`)
	reset := control.ResetRequest{Scope: "*/*/*", Reason: "a test"}
	h.asks("unix:"+h.Socket(), "", "/api/v1/resets", reset, `"cleared":[]`, `"needed":2`, `"have":1`)
	h.asks("unix:"+h.Socket(), "", "/api/v1/resets", reset, `"exit":5`, "SAME_PERSON")
	h.asks("http://"+h.Admin(), secondPerson, "/api/v1/resets", reset, `"cleared":["t-n1`, `"approval":null`)
	h.trades()
}
