package node_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/audit"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

// anyNode has, for each route, requests that must give the same result on every node. ORDER stands for an
// order of A1, and NODE for the node that gets the request.
var anyNode = []struct {
	route, request string
	status         int
	want           string
}{
	{"GET /api/v1/orders/{id}", "GET orders/ORDER", 200, `"history":[{`},
	{"GET /api/v1/orders/{id}", "GET orders/none", 404, "not found"},
	{"GET /api/v1/traces/{id}", "GET traces/ORDER", 409, "TRACING_OFF"},
	{"", "GET orders?firm=true", 200, `"strategy":"s2"`},
	{"", "GET orders?firm=true&limit=1", 200, `"next":"ORDER"`},
	{"", "GET orders?firm=true&limit=1&after=ORDER", 200, `"orders":[{"id":"2`},
	{"", "GET orders?firm=true&status=GONE", 400, "GONE"},
	{"", "GET orders?firm=maybe", 400, "want true or false"},
	{"", "GET orders?account=A9", 404, "is configured"},
	{"", "GET positions?firm=true&strategy=s2", 200, `"positions":[{"account":"A2","strategy":"s2","symbol":"BOLT"`},
	{"", "GET positions?account=A1", 200, `"symbol":"ACME"`},
	{"", "GET strategies?firm=true", 200, `"name":"s2","node":"n2","use":"roamer","accounts":["A2"],"status":"running"`},
	{"", "GET limits/usage?firm=true", 200, `"account":"A2"`},
	{"", "GET poison?firm=true", 200, `"items":[]`},
	{"", "GET gate?scope=A1/s1/ACME", 200, `"open":true`},
	{"", "GET gate", 200, `"open":true`},
	{"", "GET firm", 200, `"account":"A2","owner":"n2","state":"trading"`},
	{"POST /api/v1/orders/{id}/cancel", "POST orders/ORDER/cancel", 200, `"account":"A1","status":"F"`},
	{"POST /api/v1/orders/{id}/resolve", `POST orders/ORDER/resolve "as":"rejected"`, 409, `"code":"KNOWN"`},
	{"POST /api/v1/differences/{id}", `POST differences/1 "account":"A1"`, 409, "NO_DIFFERENCE"},
	{"POST /api/v1/resets", `POST resets "scope":"A1/*/*"`, 409, "no kill switch is active"},
	{"POST /api/v1/sessions/reset", `POST sessions/reset "account":"A1"`, 409, "NO_SESSION"},
	{"POST /api/v1/poison/{id}/release", "POST poison/event-1/release?account=A1", 404, "not found"},
	{"POST /api/v1/poison/{id}/discard", "POST poison/event-1/discard?account=A1", 404, "not found"},
	{"POST /api/v1/strategies/{id}/messages", `POST strategies/s1/messages "topic":"none"`, 400, "UNKNOWN_TOPIC"},
	{"POST /api/v1/strategies/{id}/params", `POST strategies/s1/params "params":"{note: NODE}"`, 200, `"changed":true`},
	{"POST /api/v1/accounts/move", `POST accounts/move "account":"A2","to":"n1"`, 409, "not among its home and standbys (n2, n3)"},
	{"POST /api/v1/strategies/{id}/start", "POST strategies/s1/start", 200, `"stopped":false`},
	{"POST /api/v1/flatten", `POST flatten "scope":"A1/*/*"`, 200, `"flat":true,"stopped":["s1"]`},
	{"POST /api/v1/flatten", `POST flatten "scope":"*/*/NONE"`, 400, `no instrument \"NONE\"`},
	{"POST /api/v1/positions/adjustments", `POST positions/adjustments "id":"NODE","account":"A1","symbol":"ACME","qty":"1","price":"100"`, 200, `"repeated":false`},
}

// notForwarded lists the routes that concern the node that gets them, or that reach the others through the
// Raft log or the link.
var notForwarded = strings.Fields(`watch backups tree/dump node/drain feeds/retry notify/test cluster/members/{id}/replace
	trips limits accounts/fence strategies/{id}/stop tokens tokens/{id}/revoke tokens/{id}/approve
	node/holdings node/plan strategies/{id}/reload`)

func TestEveryRouteIsForwardedOrNeedsNoForwarding(t *testing.T) {
	files, _ := filepath.Glob("../ops/control/*.go")
	routes := 0
	for _, name := range files {
		text, err := os.ReadFile(name)
		mustSucceed(t, err)
		for _, m := range regexp.MustCompile(`\{"(\w+ /api/v1/([^"]+))"`).FindAllStringSubmatch(string(text), -1) {
			routes++
			tested := strings.HasPrefix(m[2], "cluster/") || m[2] == "audit" // these need Raft, so test/e2e has them
			for _, c := range anyNode {
				tested = tested || c.route == m[1]
			}
			if forwarded := (*admin.Service)(nil).Routes(m[1]); forwarded == slices.Contains(notForwarded, m[2]) || forwarded && !tested {
				t.Errorf("%s must be either in admin's routes and in anyNode, or in notForwarded", m[1])
			}
		}
	}
	if routes < 20 {
		t.Errorf("found only %d routes", routes)
	}
}

func TestAnyNodeGivesTheSameResult(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		order := f.orderOf("A1")
		for _, c := range anyNode {
			for _, id := range []string{"n4", "n3", "n2", "n1"} { // leader, standby, another owner, owner
				fill := strings.NewReplacer("ORDER", order, "NODE", id).Replace
				f.want(id, fill(c.request), c.status, fill(c.want))
			}
		}
		f.want("n3", "GET positions", http.StatusOK, `"elsewhere":["A1","A2"],"positions":[]`)
	})
}

func TestAccountMovesFromAnyNode(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		for _, step := range [][3]string{{"n4", "n1", "n3"}, {"n1", "n3", "n2"}, {"n1", "n2", "n1"}} {
			f.want(step[0], fmt.Sprintf(`POST accounts/move "account":"A1","to":%q`, step[2]), http.StatusOK,
				fmt.Sprintf(`"from":%q,"to":%q,"state":"trading"`, step[1], step[2]))
		}
	})
}

func TestForwardedMoveWaitsForMinutes(t *testing.T) {
	tier.Long(t)
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		f.Link.DropCopies("n2/A1")
		f.until("n2 is not in sync", func() bool { return !slices.Contains(f.node("n1").AccountOf("A1").InSync(), "n2") })
		time.AfterFunc(75*time.Second, func() { f.Link.DropCopies() })
		f.want("n4", `POST accounts/move?wait_ms=300000 "account":"A1","to":"n2"`, http.StatusOK, `"state":"trading"`)
	})
}

func TestForwardedRequestIsCheckedAndAuditedWhereItRuns(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		order := f.orderOf("A1")
		for _, c := range anyNode {
			line := strings.NewReplacer("ORDER", order).Replace(c.request)
			if !strings.HasPrefix(line, "POST") || c.route == "POST /api/v1/resets" { // a reset runs where it arrives
				continue
			}
			for who, want := range map[string]int{"vera": http.StatusForbidden, "demoted": http.StatusForbidden, "stranger": http.StatusUnauthorized} {
				if status, body := f.request("n3", who, "key", line); status != want || strings.Contains(body, "on node n") == (who == "vera") {
					t.Errorf("%s by %s = %d %s, want %d from the first node that denies it", line, who, status, body, want)
				}
			}
		}
		if status, body := f.request("n3", "stranger", "", "GET orders?account=A1"); status != http.StatusUnauthorized {
			t.Errorf("a read by an operator whom the owner does not know = %d %s", status, body)
		}
		if stops := f.node("n3").Risk.Latches(); len(stops) > 0 || len(f.held()) != 2 {
			t.Fatalf("refused requests have left the stops %v, and positions in %v", stops, f.held())
		}

		// The response is lost, and the caller retries through another node.
		const adjust = `POST positions/adjustments "id":"T1","account":"A1","symbol":"ACME","qty":"1","price":"100"`
		<-time.After(time.Minute) // refusals are audited at a limited rate
		f.Link.InterceptCalls(func(_ string, _ []byte, serve func() []byte) ([]byte, error) {
			serve()
			return nil, errors.New("the connection closed")
		})
		status, body := f.request("n3", "ann", "key", adjust)
		wantContains(t, fmt.Sprint(status, body), "504", "belongs to node n1", "may or may not have been applied")
		if r := f.audited("n1"); r.Who != "ann" || r.Via != "n3" || r.Outcome != audit.Applied || r.Reason != "a test" || r.After == nil {
			t.Errorf("the owner's record is %s", jsonOf(t, r))
		}
		if r := f.audited("n3"); r.Who != "ann" || !slices.Equal(r.ForwardedTo, []string{"n1"}) || r.Outcome != audit.Unknown {
			t.Errorf("the forwarding node's record is %s", jsonOf(t, r))
		}
		f.Link.InterceptCalls(nil)
		_, body = f.request("n4", "ann", "key", adjust)
		wantContains(t, body, `"before":"1","after":"2","repeated":false`)
		if r := f.audited("n1"); r.Via != "n4" || r.Outcome != audit.Repeated {
			t.Errorf("the owner's record of the retry is %s", jsonOf(t, r))
		}
	})
}

func TestForwardedRequestGoesNoFurther(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		calls := 0
		f.Link.InterceptCalls(func(_ string, request []byte, _ func() []byte) ([]byte, error) {
			calls++
			return f.node("n3").ServeCall(t.Context(), "n4", request), nil // as if n4 took n3 for the owner
		})
		if f.want("n4", `POST sessions/reset "account":"A1"`, http.StatusConflict, "NOT_OWNER", "nothing was changed"); calls != 5 {
			t.Errorf("%d calls, want only the five attempts of the first node", calls)
		}
		for _, request := range []string{`{"method":"POST","path":"/api/v1/resets","who":"x","roles":["risk"]}`, `{"method":"GET","path":"/metrics"}`, `{`, `{"path":"%"}`} {
			wantContains(t, string(f.node("n1").ServeCall(t.Context(), "n4", []byte("admin\n"+request))), `{"status":400,`)
		}
	})
}

func TestFirmFlattenClosesEveryAccount(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		f.want("n3", `POST flatten "scope":"*/*/*"`, http.StatusOK, `"flat":true,"stopped":["s1","s2"],"orders_sent":2,"left":[]`,
			`"accounts":[{"account":"A1","node":"n1","flat":true},{"account":"A2","node":"n2","flat":true}]`)
		<-time.After(time.Second) // a strategy that still ran would buy again
		if held := f.held(); held != nil {
			t.Errorf("the exchanges have positions in %v", held)
		}
		f.want("n1", `POST flatten "scope":"*/*/*"`, http.StatusOK, `"orders_sent":0`)
	})
}

func TestFirmFlattenFollowsAFailover(t *testing.T) {
	tier.Long(t)
	const ms = time.Millisecond
	for _, after := range []time.Duration{-1, 20 * ms, 101 * ms, 0, 99 * ms, 150 * ms}[:soak.N(3, 6)] { // the order leaves at 100 ms
		t.Run(after.String(), func(t *testing.T) {
			tradingFirm(t, nil, func(t *testing.T, f *firm) {
				if after < 0 {
					f.Kill("n1")
				}
				var body string
				var operator sync.WaitGroup
				operator.Go(func() {
					body = f.want("n4", `POST flatten "scope":"*/*/*"`, http.StatusOK, `"flat":true,"stopped":["s1","s2"]`)
				})
				<-time.After(after)
				f.Kill("n1")
				operator.Wait()
				if after < 100*ms {
					wantContains(t, body, `{"account":"A1","node":"n2","flat":true}`)
				}
				<-time.After(3 * time.Second)
				if held := f.held(); held != nil {
					t.Errorf("the exchanges have positions in %v after %s", held, body)
				}
			})
		})
	}
}

func TestFirmFlattenFollowsAMove(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		var mover sync.WaitGroup
		mover.Go(func() { f.want("n2", `POST accounts/move "account":"A1","to":"n3"`, http.StatusOK) })
		f.want("n1", `POST flatten "scope":"*/*/*"`, http.StatusOK, `{"account":"A1","node":"n3","flat":true}`)
		if mover.Wait(); f.held() != nil {
			t.Errorf("the exchanges have positions in %v", f.held())
		}
	})
}

func TestCommandsNameADeadNode(t *testing.T) {
	tradingFirm(t, []string{"venues[0].accounts[0].standby=[]"}, func(t *testing.T, f *firm) {
		const dead = "node n1 is unreachable"
		order := f.orderOf("A1")
		f.Kill("n1")
		f.want("n3", "GET firm", http.StatusMultiStatus, `"account":"A1","owner":"n1","state":"unknown"`)
		f.until("a warning", func() bool {
			return strings.Contains(f.node("n3").warningText(), "account A1 is not traded: its owner n1")
		})
		for _, id := range []string{"n2", "n3", "n4"} {
			f.want(id, "GET firm", http.StatusMultiStatus, dead, `"id":"n1","reachable":false`, `"account":"A1","owner":"n1","state":"untraded","since":"2`,
				`"reason":"HOLDER_SILENT"`, `"day_pnl":null,"live_orders":null`)
			for _, list := range []string{"orders", "positions", "strategies", "limits/usage", "poison"} {
				f.want(id, "GET "+list+"?firm=true", http.StatusMultiStatus, dead)
			}
			f.want(id, "GET gate", http.StatusMultiStatus, dead, `"open":false`)
			f.want(id, "POST orders/"+order+"/cancel", http.StatusServiceUnavailable, dead, `"exit":4`)
			f.want(id, `POST accounts/move "account":"A1","to":"n2"`, http.StatusServiceUnavailable, dead, "nothing was changed")
		}
		f.want("n3", `POST flatten "scope":"*/*/*"`, http.StatusMultiStatus, dead, `"flat":false,"stopped":["s1","s2"]`, `"code":"UNREACHABLE"`,
			`{"account":"A1","node":"n1","flat":false},{"account":"A2","node":"n2","flat":true}`)
		if held := fmt.Sprint(f.held()); held != "[A1]" {
			t.Errorf("the exchanges have positions in %s, want only the dead node's", held)
		}
		f.want("n3", "POST strategies/s1/start", http.StatusMultiStatus, dead)
	})
}

func TestCommandsNameANodeOfAnOlderRelease(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		f.Link.InterceptCalls(func(to string, _ []byte, _ func() []byte) ([]byte, error) {
			if to == "n1" {
				return nil, errors.Join(link.ErrNotSent, link.ErrNoCalls)
			}
			return nil, nil
		})
		const old = "node n1 runs an older release"
		f.want("n3", "GET firm", http.StatusMultiStatus, old, `"id":"n1","reachable":true`, `"owner":"n1","state":"trading"`)
		f.want("n3", `POST accounts/move "account":"A1","to":"n2"`, http.StatusConflict, old)
		f.want("n3", `POST flatten "scope":"*/*/*"`, http.StatusMultiStatus, old, `"code":"NODE_TOO_OLD"`, `{"account":"A2","node":"n2","flat":true}`)
	})
}

func TestHealthyStandbyLooksHealthy(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		const healthy = `"standby":{"for":["A1","A2"],"healthy":true,"trading":true,"detail":""}`
		f.want("n3", "GET status", http.StatusOK, healthy)
		f.want("n3", "GET /gatez", http.StatusServiceUnavailable, healthy, `"open":false`)
		f.want("n3", "GET /gatez?standby=ok", http.StatusOK, healthy, `"open":false`)
		f.want("n4", "GET /gatez?standby=ok", http.StatusServiceUnavailable, `"standby":null`)
		f.want("n2", "GET /gatez", http.StatusOK, `"standby":null`)

		f.Link.DropCopies("n3/A2")
		f.unlistAllBut("A2")
		<-time.After(time.Second)
		f.want("n3", "GET /gatez?standby=ok", http.StatusServiceUnavailable, `"healthy":false,"trading":true,"detail":"this node has no current copy of account A2"`)
		f.want("n4", "GET firm", http.StatusOK, `{"node":"n3","usable":true,"in_sync":false`)
		f.Link.DropCopies()
		f.untilInSync("A2", "n3")
		f.want("n3", `POST trips "scope":"A1/*/*"`, http.StatusMultiStatus)
		<-time.After(time.Second)
		f.want("n3", "GET /gatez?standby=ok", http.StatusServiceUnavailable, `"healthy":true,"trading":false`)
	})
}

func TestRefusedOrdersAreShownByCode(t *testing.T) {
	tradingFirm(t, nil, func(t *testing.T, f *firm) {
		f.want("n3", `POST flatten "scope":"A1/*/*"`, http.StatusOK)
		f.want("n3", `POST limits "scope":"+/+/+","measure":"max_order_notional","value":"1"`, http.StatusOK)
		f.want("n3", "POST strategies/s1/start", http.StatusOK)
		<-time.After(3 * time.Second)
		f.want("n1", "GET status", http.StatusOK, "orders of strategy s1 were all refused, the latest with the reason ORDER_NOTIONAL")
		var view api.Firm
		mustSucceed(t, json.Unmarshal([]byte(f.want("n4", "GET firm", http.StatusOK)), &view))
		if r := view.Accounts[0].Refusals; len(r) != 1 || r[0].Strategy != "s1" || !r[0].AllRefused || r[0].ByCode["ORDER_NOTIONAL"] < 5 {
			t.Errorf("the refusals of A1 are %+v", r)
		}
	})
}
