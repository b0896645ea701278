package fix_test

import (
	"crypto/tls"
	"errors"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/wire/certs/certtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/orders/fix"
)

func TestDirectWriteEncodesLikeQuickfixgo(t *testing.T) {
	plain := limit(order, market.Buy, 5*unit, 99*dollar)
	short, stop := plain, plain
	short.Side, short.Short, short.PostOnly, short.Account = market.Sell, true, true, ""
	stop.Type, stop.TIF, stop.Price, stop.StopPrice = market.Stop, market.GTC, 0, 101*dollar+1
	for _, change := range []func(*fix.Config){nil, func(c *fix.Config) {
		c.Version, c.Node, c.TargetSubID, c.Symbols = "FIX.4.2", "n1", "DESK", map[market.Symbol]string{"ACME": "ACME.N"}
		c.Tags = map[string]map[int]string{"": {115: "FIRM", 47: "A", 9000: "all"}, "D": {100: "ARCA", 9000: "new", 355: "text"}}
	}} {
		e := newOwner(t, "127.0.0.1:1", change).engine
		for i, n := range []orders.New{plain, short, stop} {
			if queued, direct := e.EncodeBothWays(t, n, 1+999*i); !slices.Equal(queued, direct) {
				t.Errorf("direct write:\n%q\nquickfixgo:\n%q", direct, queued)
			}
		}
	}
}

// awaitIdle waits until the next order skips the queue.
func (o *owner) awaitIdle() {
	o.t.Helper()
	for end := time.Now().Add(soon); !o.engine.Idle(); runtime.Gosched() {
		if time.Now().After(end) {
			o.t.Fatal("orders still go through the queue")
		}
	}
}

// Direct writes and quickfixgo share one sequence.
func TestDirectWritesInterleaveWithSessionMessages(t *testing.T) {
	t.Parallel()
	const count = 200
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	logOn(o, v)
	var requests sync.WaitGroup
	defer requests.Wait()
	seq, got := 1, 0
	for i := range count {
		if i%2 == 0 {
			o.awaitIdle()
		}
		requests.Go(func() { v.say("1", "112=T") })
		for range i % 20 * 10 { // varies which message is first
			runtime.Gosched()
		}
		o.place(limit(id(i), market.Buy, unit, 99*dollar))
		requests.Wait()
		for range 2 {
			m, err := v.hear()
			if seq++; err != nil || m["34"] != strconv.Itoa(seq) {
				t.Fatalf("got %v (%v), want sequence number %d", m, err, seq)
			}
			if m["11"] == string(id(i)) {
				got++
			}
		}
	}
	if got != count {
		t.Errorf("the venue received %d orders, want %d", got, count)
	}
}

func TestDirectOrderIsRejectedByNumberAndNeverResent(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	logOn(o, v)
	o.awaitIdle()
	o.place(limit(id(1), market.Buy, unit, 99*dollar))
	v.say("2", "7="+v.want("D")["34"], "16=0")
	if m := v.want("4"); m["34"] != "2" || m["36"] != "3" {
		t.Errorf("got %v, want a gap fill from 2 to 3", m)
	}
	o.awaitIdle()
	o.place(limit(id(2), market.Buy, unit, 99*dollar))
	v.say("3", "45="+v.want("D")["34"])
	if r, _ := o.hear().(orders.SessionReject); r.ID != id(2) {
		t.Errorf("got %+v, want a reject of %s", r, id(2))
	}
	if err := o.line.Logout(); err != nil {
		t.Fatal(err)
	}
	v.want("5")
	if o.engine.Idle() {
		t.Error("an order would be written directly after the Logout")
	}
	v.hang() // otherwise the cleanup waits for the logout timeout
}

// fillSocket logs on and places large orders, each written directly, until the kernel accepts only a
// part of one. It returns their number.
func fillSocket(t *testing.T, useTLS bool, writeStuck time.Duration) (o *owner, v *venue, count int) {
	t.Helper()
	v = openVenue(t)
	o = openOwner(t, v.addr(), func(c *fix.Config) {
		c.WriteStuck, c.Tags = writeStuck, map[string]map[int]string{"D": {58: strings.Repeat("x", 50_000)}}
		if useTLS {
			c.TLS = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // TestFIXTLS covers verification
		}
	})
	if err := o.line.Connect(); err != nil {
		t.Fatal(err)
	}
	v.connected()
	if err := v.conn.(*net.TCPConn).SetReadBuffer(128 << 10); err != nil { //nolint:forcetypeassert // of a TCP listener
		t.Fatal(err)
	}
	if useTLS {
		files := certtest.NewAuthority(t, "broker").Issue(t, time.Now().Add(time.Hour), nil)
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			t.Fatal(err)
		}
		v.conn = tls.Server(v.conn, &tls.Config{Certificates: []tls.Certificate{pair}})
	}
	v.want("A")
	v.as(1, "A", "98=0", "108=60")
	o.link(orders.LinkLogon)
	o.link(orders.LinkReplayed)
	for o.awaitIdle(); o.engine.Idle(); count++ {
		o.place(limit(id(count), market.Buy, unit, 99*dollar))
	}
	return o, v, count
}

func TestPartialDirectWriteIsCompleted(t *testing.T) {
	t.Parallel()
	for name, useTLS := range map[string]bool{"plain": false, "tls": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, v, count := fillSocket(t, useTLS, soon)
			want := func(i int) {
				t.Helper()
				if m := v.want("D"); m["11"] != string(id(i)) || m["34"] != strconv.Itoa(i+2) {
					t.Fatalf("got order %s as number %s, want %s as %d", m["11"], m["34"], id(i), i+2)
				}
			}
			for i := range count {
				want(i)
			}
			o.awaitIdle()
			o.place(limit(id(count), market.Buy, unit, 99*dollar))
			want(count)
		})
	}
}

func TestStalledDirectWriteResetsTheConnection(t *testing.T) {
	t.Parallel()
	o, v, count := fillSocket(t, false, 50*time.Millisecond)
	for len(o.heard) == 0 { // the kernel may have made room for the first partial write
		if !o.engine.Idle() {
			runtime.Gosched()
			continue
		}
		count++
		if err := o.try(limit(id(count), market.Buy, unit, 99*dollar)); err != nil && !errors.Is(err, fix.ErrLinkDown) {
			t.Fatal(err)
		}
	}
	o.link(orders.LinkLogout)
	var err error
	for err == nil {
		_, err = v.hear()
	}
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the venue read %v, want a connection reset", err)
	}
}
