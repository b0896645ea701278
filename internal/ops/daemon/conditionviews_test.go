package daemon_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
)

// printedViews returns what `failshut status` and `failshut gate` print for a node, and the gate's
// JSON for a caller without a token. White space is collapsed.
func printedViews(t *testing.T, p *nodetest.Process) (status, gate, anonymous string) {
	t.Helper()
	encode := func(v any) []byte {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	summary, _ := command.StatusSummary(encode(p.Admin.Status()), encode(p.Admin.Firm(t.Context())))
	answer, _, err := p.Admin.Gatez(nil)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	if err := (&command.Env{Stdout: &table}).Print(answer); err != nil {
		t.Fatal(err)
	}
	collapse := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	return collapse(string(summary)), collapse(table.String()), string(encode(answer.Redacted()))
}

// wantInView checks a view. A want that starts with "!" must be absent.
func wantInView(t *testing.T, view string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(view, text) == absent {
			t.Errorf("want %q in: %s", want, view)
		}
	}
}

func TestStatusNamesARefusedKeyUntilItWorksAgain(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{Failure: nodetest.RefuseKey} })
		r.Pass(time.Minute)
		status, gate, anonymous := printedViews(r.t, r.node())
		for _, view := range []string{status, gate} {
			wantInView(r.t, view, "account A1 on n1: KEY_REFUSED since", "unauthorized.", "venue-access.md#refused-key")
		}
		wantInView(r.t, status, "0 of 1 accounts trading", "sessions 0 of 1", "!alerts none firing this node")
		wantInView(r.t, anonymous, `"account":"A1","venue":"ALPACA","code":"KEY_REFUSED"`, "!unauthorized")

		r.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{} })
		r.Until("an open account", time.Minute, r.isOpen)
		r.Pass(time.Minute) // for the next position check
		status, gate, _ = printedViews(r.t, r.node())
		wantInView(r.t, status+gate, "1 of 1 accounts trading", "sessions 1 of 1", "alerts none firing this node",
			"!problem", "!KEY_REFUSED")
	})
}

func TestStatusNamesABanWithItsEnd(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Alpaca.SetRateLimit(1)
		r.aimAt(5)
		status, gate, _ := printedViews(r.t, r.node())
		for _, view := range []string{status, gate} {
			wantInView(r.t, view, "account A1 on n1: BANNED since", "UTC, until 20", "venue-access.md#ban")
		}
	})
}

func TestStatusNamesWhyAConnectionFailed(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Network(n1).SetOffline(true)
		r.Pass(time.Minute)
		status, _, _ := printedViews(r.t, r.node())
		wantInView(r.t, status, "account A1 on n1: DISCONNECTED since", "feed main of ALPACA on n1: DISCONNECTED since", `last error: "`)
	})
}

// The standby's feed is refused, so every gate stays open and only the condition shows the trouble.
func TestStatusNamesTheConnectionLimitOfAnotherMember(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		members := []string{"n1", "n2", "n3"}
		b := nodetest.NewAlpaca(t, 1, len(members))
		manual := nodetest.NewManual()
		c := nodetest.New(t, nodetest.Setup{
			Members: members,
			Venues:  []nodetest.Venue{b},
			Defs:    func(*nodetest.Process) []strategy.Def { return []strategy.Def{manual.Def()} },
			File: func(id string) string {
				return b.Keys(id, members...) + strings.Replace(traderKeys, "INSTRUMENTS", b.Instruments(""), 1)
			},
		})
		other := occupyMarketData(t, b, "n2")
		for _, id := range members {
			c.Start(id).Admin.ServeForwarded(nil) // for the queries of the firm view
		}
		c.Pass(time.Minute)
		status, gate, _ := printedViews(t, c.Process("n1"))
		wantInView(t, status, "1 of 1 accounts trading", "feed main of ALPACA on n2: CONNECTION_LIMIT since", "connection limit exceeded",
			"venue-access.md#connection-limit", "!alerts none firing this node")
		wantInView(t, gate, "!CONNECTION_LIMIT")
		_, gate, _ = printedViews(t, c.Process("n2"))
		wantInView(t, gate, "feed main of ALPACA on n2: CONNECTION_LIMIT since")

		_ = other.CloseNow()
		c.Pass(2 * time.Minute)
		status, _, _ = printedViews(t, c.Process("n1"))
		wantInView(t, status, "!problem", "alerts none firing this node")
	})
}

// occupyMarketData takes the one market data connection of a member's login, as another program
// would.
func occupyMarketData(t *testing.T, b *nodetest.Broker, member string) *websocket.Conn {
	t.Helper()
	network := b.Network(member)
	client := &http.Client{Transport: &http.Transport{DialContext: network.Dial}}
	address, options := "ws://"+network.Addr().String()+"/v2/iex", &websocket.DialOptions{HTTPClient: client}
	conn, _, err := websocket.Dial(t.Context(), address, options) //nolint:bodyclose // Dial closes it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.CloseNow() })
	auth := `{"action":"auth","key":"` + alpacatest.KeyID + `","secret":"` + alpacatest.SecretKey + `"}`
	for _, request := range []string{auth, `{"action":"subscribe","statuses":["SAA"]}`} {
		if err := conn.Write(t.Context(), websocket.MessageText, []byte(request)); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 { // connected, authenticated, subscribed
		if _, _, err := conn.Read(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	conn.CloseRead(t.Context())
	return conn
}
