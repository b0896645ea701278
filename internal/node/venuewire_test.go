package node_test

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/supervision"
)

// liveVenue is smallVenue as the venue command runs it, on reserved ports.
type liveVenue struct {
	t      *testing.T
	dir    string
	sender string         // unique, because the FIX engine has one session table for the process
	addr   map[int]string // by the port in smallVenue
	line   net.PacketConn // receives the feed
	said   strings.Builder
	stop   func()
	kill   func() // leaves the day to be resumed
}

func newLiveVenue(t *testing.T) *liveVenue {
	t.Helper()
	v := &liveVenue{t: t, dir: t.TempDir(), addr: map[int]string{}}
	for _, port := range []int{7001, 7012, 7013, 7091} {
		v.addr[port] = fmt.Sprint("127.0.0.1:", ports.Reserve(t))
	}
	v.line = v.udp()
	v.addr[7011], v.sender = v.line.LocalAddr().String(), "V"+strings.TrimPrefix(v.addr[7001], "127.0.0.1:")
	v.must(os.WriteFile(filepath.Join(v.dir, "password"), []byte("example"), 0o600))
	return v
}

func startVenue(t *testing.T, edits ...string) *liveVenue {
	t.Helper()
	v := newLiveVenue(t)
	v.must(v.start(edits...))
	return v
}

func (v *liveVenue) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *liveVenue) start(edits ...string) error {
	text := strings.Replace(editVenue(v.t, edits...), "VENUE", v.sender, 1)
	for port, addr := range v.addr {
		text = strings.Replace(text, fmt.Sprint("127.0.0.1:", port), addr, 1)
	}
	x, err := simserver.OpenVenue(v.t.Context(), simserver.VenueConfig{
		File: readVenue(v.t, text), Dir: v.dir, Log: slog.New(slog.DiscardHandler),
		Progress: func(format string, args ...any) { fmt.Fprintf(&v.said, format+"\n", args...) },
	})
	if err != nil {
		return err
	}
	var once sync.Once
	v.stop = func() {
		once.Do(func() {
			x.Shutdown()
			_, err := x.Close(context.Background(), <-x.Ended())
			v.must(err)
		})
	}
	v.kill = func() {
		once.Do(func() { _, _ = x.Close(context.Background(), supervision.Result{}) }) // reports the open day
	}
	v.t.Cleanup(v.stop)
	return nil
}

func (v *liveVenue) udp() net.PacketConn {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	v.must(err)
	v.t.Cleanup(func() { _ = c.Close() })
	v.must(c.SetDeadline(time.Now().Add(waitLimit)))
	return c
}

func (v *liveVenue) dial(port int) net.Conn {
	c, err := net.Dial("tcp", v.addr[port])
	v.must(err)
	v.must(c.SetDeadline(time.Now().Add(waitLimit)))
	return c
}

// rawFIX is a FIX client that shares no code with the exchange. It writes SOH as "|".
type rawFIX struct {
	net.Conn
	v        *liveVenue
	in       *bufio.Reader
	seq      int
	received []string
}

// logon sends a Logon and reads the answer.
func (v *liveVenue) logon() *rawFIX {
	c := &rawFIX{v: v, Conn: v.dial(7001)}
	c.in = bufio.NewReader(c)
	c.ask("A", "98=0|108=300|141=Y|553=trader|554=example|", "|35=")
	return c
}

func (c *rawFIX) send(msgType, body string) error {
	c.seq++
	sent := time.Now().UTC().Format("20060102-15:04:05")
	m := fmt.Sprintf("35=%s|49=A1|56=%s|34=%d|52=%s|%s", msgType, c.v.sender, c.seq, sent, body)
	m = strings.ReplaceAll(fmt.Sprintf("8=FIX.4.4|9=%d|%s", len(m), m), "|", "\x01")
	var sum byte
	for _, b := range []byte(m) {
		sum += b
	}
	_, err := fmt.Fprintf(c, "%s10=%03d\x01", m, sum)
	return err
}

// ask sends a message and returns the first one after it that contains until.
func (c *rawFIX) ask(msgType, body, until string) string {
	c.v.t.Helper()
	c.v.must(c.send(msgType, body))
	for {
		if m := c.read(); strings.Contains(m, until) {
			return m
		}
	}
}

func (c *rawFIX) read() string {
	var m strings.Builder
	for {
		field, err := c.in.ReadString(1)
		if err != nil {
			c.v.t.Fatalf("%v after %q", err, c.received)
		}
		m.WriteString(strings.ReplaceAll(field, "\x01", "|"))
		if strings.HasPrefix(field, "10=") {
			c.received = append(c.received, m.String())
			return m.String()
		}
	}
}

const rawBuy = "55=ACME|54=1|38=4|"

// fixTranscript makes the exchange send every type of message, and returns them.
func (v *liveVenue) fixTranscript() []string {
	c := v.logon()
	defer func() { _ = c.Close() }()
	if strings.Contains(c.received[0], "|35=5|") {
		return c.received
	}
	c.ask("AF", "584=list|585=7|", "|584=")
	c.ask("AN", "710=flat|581=1|", "|35=AO|")
	c.ask("1", "112=flat|", "|112=")
	c.ask("AN", "710=old|", "|35=AP|") // as the previous release asks
	c.ask("D", "11=buy|40=1|"+rawBuy, "|39=2|")
	c.ask("AN", "710=held|581=1|", "|35=AP|")
	c.ask("D", "11=stop|40=3|99=150|"+rawBuy, "|11=stop|")
	c.ask("D", "11=post|40=2|44=150|18=6|"+rawBuy, "|11=post|")
	c.ask("D", "11=rest|40=2|44=0.5|"+rawBuy, "|11=rest|")
	c.ask("G", "11=more|41=rest|40=2|44=91|"+rawBuy, "|11=more|")
	c.ask("G", "11=late|41=buy|40=2|44=91|"+rawBuy, "|11=late|")
	c.ask("H", "11=absent|", "|11=absent|")
	c.ask("D", "11=malformed|", "|35=3|")
	c.ask("q", "11=all|530=7|", "|35=r|")
	c.ask("R", "131=quote|", "|35=j|")
	c.ask("2", "7=1|16=0|", "|35=4|")
	c.ask("5", "", "|35=5|")
	return c.received
}

func TestVenueMessagesFollowFIX44(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	messages := startVenue(t).fixTranscript()
	for _, m := range messages {
		if err := fix44test.Validate([]byte(strings.ReplaceAll(m, "|", "\x01"))); err != nil {
			t.Errorf("%s: %v", m, err)
		}
	}
	all := strings.Join(messages, "\n")
	for _, want := range []string{"|702=1|703=TOT|704=4|705=0|", "|721=old-1|", "|99=150|", "|58=post_only", "|434=2|"} {
		if !strings.Contains(all, want) {
			t.Errorf("no %s in\n%s", want, all)
		}
	}
	if strings.Contains(all, "|721=flat-1|") {
		t.Error("a flat account got a position report besides the acknowledgement")
	}
}

func TestVenueFIXKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const credentials = `always => always, username: trader, password: "file:password"`
	before := strings.Join(startVenue(t, credentials).fixTranscript(), "\n")
	for _, tt := range []struct{ key, edit, want string }{
		{"fix.heartbeat.min", "min: 1s => min: 301s", "HeartBtInt is 300s"},
		{"fix.heartbeat.max", "max: 600s => max: 299s", "HeartBtInt is 300s"},
		{"fix.resend", "resend: true => resend: false", "|36=22|"},
		{"sessions[].username", "trader => other", "invalid username or password"},
		{"sessions[].password", "file:password => env:PATH", "invalid username or password"},
		{"broker.empty_fields", brokerKey("empty_fields: true"), "|58=|"},
		{"broker.data_fields", brokerKey("data_fields: true"), "|354=3|355=a|b|"},
		{"broker.odd_decimals", brokerKey("odd_decimals: true"), "|38=4.|39=0|40=2|44=.5|"},
		{"broker.undefined_status", brokerKey("undefined_status: true"), "|37=0|38=0|39=U|"},
		{"broker.position_rows", brokerKey("position_rows: true"), "|702=2|703=SOD|704=0|705=0|703=FIN|704=4|"},
		{"broker.unreadable_every", brokerKey("unreadable_every: 1"), "|32=n/a|"},
	} {
		t.Run(tt.key, func(t *testing.T) {
			t.Parallel()
			after := strings.Join(startVenue(t, credentials, tt.edit).fixTranscript(), "\n")
			if strings.Contains(before, tt.want) || !strings.Contains(after, tt.want) {
				t.Errorf("want %s only after the edit, which gives\n%s", tt.want, after)
			}
		})
	}
	t.Run("fix.logon_timeout", func(t *testing.T) {
		t.Parallel()
		v := startVenue(t, "logon_timeout: 1h => logon_timeout: 1ns")
		c := &rawFIX{v: v, Conn: v.dial(7001)}
		defer func() { _ = c.Close() }()
		_ = c.send("A", "98=0|108=300|") // the exchange may have closed the connection already
		if n, err := c.Read(make([]byte, 1)); n > 0 || os.IsTimeout(err) {
			t.Errorf("read %d bytes, %v; want a closed connection", n, err)
		}
	})
}

func TestVenueKeepsPositionsOverRestart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	v := newLiveVenue(t)
	for _, want := range []string{"|705=4|", "|705=8|", "|705=12|"} {
		v.must(v.start())
		c := v.logon()
		c.ask("D", "11=sell|55=BOLT|54=2|38=4|40=1|", "|39=2|")
		if got := c.ask("AN", "710=p|581=1|", "|35=AP|"); !strings.Contains(got, want) {
			t.Errorf("position report %s, want %s", got, want)
		}
		v.must(c.Close())
		v.stop()
	}
}

func TestVenueReportsPositionAfterSplit(t *testing.T) {
	t.Parallel()
	c := startVenue(t, "faults: [] => faults: [{id: s, kind: split, when: {nth: 1}}]").logon()
	defer func() { _ = c.Close() }()
	c.ask("D", "11=buy|55=ACME|54=1|38=20|40=1|", "|39=2|")
	got := c.ask("AN", "710=p|581=1|", "|35=AP|")
	if !strings.Contains(got, "|704=40|") || !strings.Contains(got, "|730=50.0") {
		t.Errorf("position report %s, want 40 near 50", got)
	}
}
