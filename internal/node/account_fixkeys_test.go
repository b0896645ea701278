package node_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/certs/certtest"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/orders"
)

func TestFIXIdentityKeys(t *testing.T) {
	t.Parallel()
	const password = "correct-horse"
	b := &fix44test.Broker{}
	b.Rewrite = func(text string) string { // the first logon is refused with a text that quotes it
		if b.Seq == 1 {
			return strings.Replace(text, "35=A", "35=5", 1) + "58=bad password " + password + "|"
		}
		return text
	}
	n := newBrokerNode(t, b, append(withSession(`username: ann, password: "file:password"`),
		"SIM", "XNAS", "A1", "B7", "target: BROKER", "target: OTHER", "heartbeat: 60s", "heartbeat: 45s", "live: false", "live: true",
		"strategies: [{name: cross1", "notify: []\nstrategies: [{name: cross1",
		"FIX.4.4, mass_status: true, mass_cancel: true", "FIX.4.2, mass_status: false, mass_cancel: false")...)
	if _, err := daemon.Open(t.Context(), n.cfg); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("start without the password file: %v", err)
	}
	n.must(os.WriteFile(filepath.Join(n.cfg.Folder, "password"), []byte(password+"\n"), 0o600))
	n.start().buy()
	n.holds("ACME", 1)
	logon := n.received("A")[0]
	for tag, want := range (fix44test.Message{8: "FIX.4.2", 49: n.sender, 56: "OTHER", 108: "45", 141: "", 553: "ann", 554: password}) {
		if logon[tag] != want {
			t.Errorf("logon has %d=%s, want %s", tag, logon[tag], want)
		}
	}
	if account, venue := n.received("D")[0][1], n.status().Positions[0].Instrument.Venue(); account != "B7" || venue != "XNAS" {
		t.Errorf("traded for %s at %s, want B7 at XNAS", account, venue)
	}
	n.stop()
	n.must(filepath.WalkDir(n.cfg.Folder, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || d.Name() == "password" {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(password)) {
			t.Errorf("%s contains the password", path)
		}
		return err
	}))
}

func TestSimulatedLiveVenueRunsWithWarning(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for live, want := range map[string]bool{"live: false": false, "live: true": true} {
		edits := append(withSession(`password: "file:missing"`), "kind: fix", "kind: sim", "live: false", live)
		n := newBrokerNode(t, &fix44test.Broker{}, edits...)
		n.cfg.Venue = privateExchange(t)
		n.start()
		if got := n.cfg.File.Warnings.Error(); strings.Contains(got, "venues[0].live is true") != want {
			t.Errorf("kind sim with %s has the warnings %q", live, got)
		}
	}
}

func TestFIXAccountAddressAcceptsHostName(t *testing.T) {
	t.Parallel()
	n := newBrokerNode(t, &fix44test.Broker{}, `account: A1, addr: "127.0.0.1`, `account: A1, addr: "localhost`)
	n.start().buy()
	n.holds("ACME", 1)
}

func TestFIXTLS(t *testing.T) {
	t.Parallel()
	ca, until := certtest.NewAuthority(t, "broker"), time.Now().Add(24*time.Hour)
	files := ca.Issue(t, until, nil)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct{ keys, warning string }{
		"mutual":     {fmt.Sprintf("mutual, ca: %q, cert: %q, key: %q", ca.File, files.Cert, files.Key), ""},
		"no cert":    {fmt.Sprintf("server, ca: %q", ca.File), "certificate required"},
		"wrong name": {fmt.Sprintf("server, ca: %q, server_name: other.test", ca.File), "other.test"},
		"wrong ca":   {fmt.Sprintf("server, ca: %q", certtest.NewAuthority(t, "other").File), "unknown authority"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := &fix44test.Broker{TLS: &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}}
			n := newBrokerNode(t, b, withSession("tls: {mode: "+tt.keys+"}")...).start()
			if tt.warning == "" {
				n.buy()
				n.holds("ACME", 1)
				return
			}
			n.until("the warning", func() bool { return n.warns(tt.warning) })
			if logons := n.received("A"); len(logons) > 0 {
				t.Errorf("the broker received %v", logons)
			}
		})
	}
}

func TestFIXWriteDeadline(t *testing.T) {
	t.Parallel()
	n := newBrokerNode(t, &fix44test.Broker{}, "write_stuck: 1m", "write_stuck: 1ns").start()
	n.until("a failed write", func() bool { return n.warns("i/o timeout") })
}

func TestFIXReconnectKeys(t *testing.T) {
	t.Parallel()
	delay := regexp.MustCompile(`reconnect scheduled.* delay=(\S+)`)
	for name, tt := range map[string]struct {
		keys     string
		attempts int
		min, max time.Duration
	}{
		"base":   {"base: 9000h, cap: 9000h, spread: 0s", 1, 30 * time.Second, 9000 * time.Hour},
		"cap":    {"base: 100ms, cap: 100ms, spread: 0s", 6, 0, 100 * time.Millisecond},
		"spread": {"base: 100ms, cap: 100ms, spread: 9000h", 1, 30 * time.Second, 9000 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := &fix44test.Broker{Rewrite: brokerRewrite("^35=A", "35=5")}
			n := newBrokerNode(t, b, "base: 100ms, cap: 100ms, spread: 0s", tt.keys).start()
			n.until("failed logons", func() bool { return len(delay.FindAllString(n.log(), -1)) >= tt.attempts })
			n.stop()
			for _, m := range delay.FindAllStringSubmatch(n.log(), -1) {
				if d, err := time.ParseDuration(m[1]); err != nil || d < tt.min || d > tt.max {
					t.Errorf("scheduled delay %s, want %v to %v", m[1], tt.min, tt.max)
				}
			}
		})
	}
}

// restartBroker makes the broker count from 1 without telling the node.
func (n *brokerNode) restartBroker() {
	n.broker.Do(func() { n.broker.Disconnect(); n.broker.Seq = 0 })
}

func TestFIXResetByOperator(t *testing.T) {
	t.Parallel()
	n := newBrokerNode(t, &fix44test.Broker{})
	n.cfg.File.Node.Admin.Tokens = []config.Token{
		{Name: "tom", Roles: []string{"viewer", "trader"}, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("tom")))},
		{Name: "rita", Roles: []string{"risk"}, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("rita")))},
	}
	n.start().buy()
	n.holds("ACME", 1)
	n.restartBroker()
	n.until("the remedy in the status", func() bool { return n.warns("failshut session reset") })
	n.refusesToBuy()
	for _, tt := range []struct {
		token   string
		request control.SessionResetRequest
		want    int
	}{
		{"tom", control.SessionResetRequest{Account: "A1", Reason: "x"}, http.StatusForbidden},
		{"rita", control.SessionResetRequest{Account: "A1"}, http.StatusConflict},
		{"rita", control.SessionResetRequest{Account: "A9", Reason: "x"}, http.StatusNotFound},
		{"rita", control.SessionResetRequest{Account: "A1", DropCopy: true, Reason: "x"}, http.StatusConflict},
		{"rita", control.SessionResetRequest{Account: "A1", Reason: "ticket 7"}, http.StatusOK},
	} {
		client, err := control.Dial("unix:"+n.Socket(), tt.token)
		n.must(err)
		status, body, err := client.Post(t.Context(), "/api/v1/sessions/reset", control.NewKey(), tt.request)
		if err != nil || status != tt.want {
			t.Errorf("%+v: %d %s, %v", tt, status, body, err)
		}
	}
	n.buy()
	n.holds("ACME", 2)
	if log := n.log(); !strings.Contains(log, "operator rita: ticket 7") || !strings.Contains(log, "event=audit who=tom") {
		t.Errorf("the log lacks the audit lines:\n%s", log)
	}
	if lists := len(n.received("AF")); lists < 2 || n.warns("FIX session") {
		t.Errorf("%d order lists, warnings %q; want a second list and no session warning", lists, n.Node().Warnings())
	}
	if want := `level=WARN msg="FIX sequence numbers reset`; !strings.Contains(n.log(), want) {
		t.Errorf("the log lacks %s", want)
	}
}

func TestFIXDropCopyResetByOperator(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	copies, compID := &fix44test.Broker{}, fmt.Sprint("COPY", brokerClients.Add(1))
	n := newBrokerNode(t, &fix44test.Broker{DropCopy: copies},
		"home: n1", "home: n1, drop_copy: "+compID, "close_after: 5s", "close_after: 200ms")
	n.cfg.File.Node.Admin.Tokens = []config.Token{
		{Name: "rita", Roles: []string{"risk"}, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("rita")))},
	}
	awaitCopy := func(msgType string, tag int, value string) {
		n.until(fmt.Sprintf("%d=%s on the drop copy", tag, value), func() (found bool) {
			copies.Do(func() {
				found = slices.ContainsFunc(copies.Received[msgType], func(m fix44test.Message) bool { return m[tag] == value })
			})
			return found
		})
	}
	awaitClosed := func(times int) {
		n.until("a drop copy break", func() bool { return strings.Count(n.log(), "event=break account=A1 code=CLOSED") >= times })
	}
	n.start()
	n.until("the node", n.Node().Up)
	awaitCopy("A", 49, compID)
	copies.Do(func() { copies.Send("1", "112=ping|") })
	awaitCopy("0", 112, "ping")
	copies.Do(func() { copies.Disconnect(); copies.Seq = 0 })
	n.until("the remedy in the status", func() bool { return n.warns(compID) && n.warns("sequence numbers disagree") })
	n.buy() // the reset discards the copy of this fill
	n.holds("ACME", 1)
	awaitClosed(1)

	client, err := control.Dial("unix:"+n.Socket(), "rita")
	n.must(err)
	request := control.SessionResetRequest{Account: "A1", DropCopy: true, Reason: "ticket 8"}
	status, body, err := client.Post(t.Context(), "/api/v1/sessions/reset", control.NewKey(), request)
	if err != nil || status != http.StatusOK || !bytes.Contains(body, []byte(compID)) {
		t.Fatalf("reset: %d %s, %v; want a reset of %s", status, body, err, compID)
	}
	awaitCopy("A", 141, "Y")
	n.until("the account to reopen", func() bool { return !n.warns(compID) && n.Node().Up() })

	// A fill that only the drop copy reports still stops trading.
	copies.Do(func() {
		copies.Enter(&fix44test.Order{ClOrdID: "manual", OrderID: "77", Symbol: "ACME", Side: "1", Price: "100", Qty: 1})
	})
	awaitClosed(2)
	n.refusesToBuy()
	for _, logon := range n.received("A") {
		if logon[141] == "Y" {
			t.Errorf("the order entry session was reset too: %v", logon)
		}
	}
}

func TestFIXResetOnLogon(t *testing.T) {
	t.Parallel()
	b := &fix44test.Broker{}
	n := newBrokerNode(t, b, withSession("reset: {on_logon: true}")...).start()
	n.buy()
	n.holds("ACME", 1)
	b.Do(func() { b.Disconnect(); b.Positions["ACME"]++ }) // a fill that the reset discards
	n.until("the position mismatch", func() bool { return n.status().PositionCheck.State == orders.PositionsMismatch })
	n.refusesToBuy()
	for _, logon := range n.received("A") {
		if logon[141] != "Y" || logon[34] != "1" {
			t.Errorf("logon %v, want a reset", logon)
		}
	}
}

func TestFIXResetSchedule(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	keys := withSession(`reset: {at: "17:00", zone: America/New_York, weekday: friday}`)
	n := newBrokerNode(t, &fix44test.Broker{}, keys...).start()
	// Daylight saving time starts between these two Fridays.
	first, second := time.Date(2026, 3, 6, 22, 0, 0, 0, time.UTC).UnixNano(), time.Date(2026, 3, 13, 21, 0, 0, 0, time.UTC).UnixNano()
	for now, want := range map[int64]int64{second - 1: first, second: second} {
		if got := n.Node().LastScheduledReset(now); got != want {
			t.Errorf("last reset at %v is %v, want %v", time.Unix(0, now), time.Unix(0, got), time.Unix(0, want))
		}
	}
	n.buy()
	n.holds("ACME", 1)
	n.stop()
	n.restartBroker()
	n.start().until("a reconciliation", func() bool { return n.status().PositionCheck.State == orders.PositionsVerified })
	if logons := n.received("A"); logons[len(logons)-1][141] != "Y" {
		t.Errorf("logons %v, want a reset in the last", logons)
	}
}
