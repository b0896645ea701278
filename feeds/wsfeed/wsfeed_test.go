package wsfeed_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/wsfeed"
	"github.com/failshut/failshut/market"
)

func TestSocketsConnectAndFailTogether(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.protocol.Sockets = append(r.protocol.Sockets, wsfeed.Socket{URL: "ws://venue.test/b"})
		r.protocol.Prepare = func(context.Context, *wsfeed.Client, *slog.Logger) ([]byte, error) { return []byte("list"), nil }
		r.start()
		r.send(0, "book")
		r.send(1, "trade")
		r.must(r.conn(1).CloseNow())
		r.pass(time.Second)
		r.send(2, "again")
		r.wantInputs("up", "=list", "0:book", "1:trade", "down", "up", "=list", "0:again")
		if r.conn(0).Write(t.Context(), websocket.MessageText, []byte("late")) == nil {
			t.Error("the first socket stayed open after the second one failed")
		}
	})
}

func TestLoginPrecedesLineUpAndStaysOutOfLogs(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.protocol.Sockets[0] = wsfeed.Socket{URL: "ws://venue.test/a?key=hunter2", Subscribe: func(ctx context.Context, c *wsfeed.Conn) error {
			if err := c.Send(ctx, []byte("login hunter2")); err != nil {
				return err
			}
			_, err := c.Receive(ctx)
			return err
		}}
		r.start()
		r.pass(11 * time.Second) // the first login gets no answer
		r.wantInputs()
		r.send(1, "welcome")
		r.send(1, "data")
		r.wantInputs("up", "0:data")
		r.wantLog("connect to ws://venue.test/a:")
		if strings.Contains(r.logged(), "hunter2") {
			t.Errorf("the log holds the key:\n%s", r.logged())
		}
	})
}

func TestIdleConnectionLastsWhilePingsAreAnswered(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		r.start()
		r.pass(2 * time.Minute)
		r.wantInputs("up")
	})
}

func TestHalfOpenConnectionIsReplaced(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		r.deaf = true
		r.start()
		r.pass(14 * time.Second)
		r.wantInputs("up")
		r.pass(2 * time.Second)
		r.wantInputs("up", "down", "up")
	})
}

func TestSilenceEndsSessionDespitePongs(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		r.protocol.Sockets[0].Silence = time.Minute
		r.start()
		r.pass(50 * time.Second)
		r.send(0, "data")
		r.pass(59 * time.Second)
		r.wantInputs("up", "0:data")
		r.pass(2 * time.Second)
		r.wantInputs("up", "0:data", "down", "up")
		r.wantLog("no data for 1m0s")
	})
}

func TestUnansweredKeepaliveEndsSession(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.protocol.Sockets[0].Keepalive = []byte("ping")
		r.start()
		r.pass(12 * time.Second)
		if got := locked(r, &r.received); !slices.Equal(got, []string{"ping", "ping"}) {
			t.Errorf("the venue received %q, want two pings", got)
		}
		r.pass(4 * time.Second)
		r.wantLog("no data and no pong for 15s")
	})
}

func TestReconnectsBackOffWithJitter(t *testing.T) {
	first := map[time.Duration]bool{}
	for seed := range uint64(4) {
		inBubble(t, func(t *testing.T, r *rig) {
			r.seed = seed + 1
			r.handle = func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(http.StatusBadGateway); return true }
			r.start()
			r.pass(5 * time.Minute)
			at, longest := r.times("/a"), time.Duration(0)
			for n := 1; n < len(at); n++ {
				wait, bound := at[n]-at[n-1], min(time.Second<<min(n-1, 5), 30*time.Second)
				if longest = max(longest, wait); wait > bound {
					t.Errorf("seed %d: retry %d came after %v, want at most %v", r.seed, n, wait, bound)
				}
			}
			if first[at[1]] = true; longest < 16*time.Second || r.feeds != 1 {
				t.Errorf("seed %d: longest wait %v with %d feeds, want a growing delay and no restart", r.seed, longest, r.feeds)
			}
		})
	}
	if len(first) != 4 {
		t.Errorf("first retries of 4 clients came at %v, want different times", first)
	}
}

func TestBackoffResetsOnlyAfterStableSession(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.start()
		cut := func() time.Duration {
			n, at := len(locked(r, &r.conns)), time.Since(r.began)
			r.must(r.conn(n - 1).CloseNow())
			r.pass(30 * time.Second)
			return r.times("/a")[n] - at
		}
		var longest time.Duration
		for range 10 {
			longest = max(longest, cut())
		}
		r.pass(time.Minute)
		if after := cut(); longest < 8*time.Second || after > time.Second {
			t.Errorf("waited up to %v while flapping and %v after a stable minute, want over 8s and at most 1s", longest, after)
		}
	})
}

func TestHandshakeHonoursRetryAfter(t *testing.T) {
	for _, c := range []struct {
		status int
		header string
		wait   time.Duration
	}{
		{429, "90", 90 * time.Second},
		{429, "soon", time.Minute},
		{429, "Sat, 01 Jan 2000 00:03:00 GMT", 3 * time.Minute}, // the fake clock starts at midnight
		{418, "", 2 * time.Minute},
		{418, "900", 15 * time.Minute},
	} {
		inBubble(t, func(t *testing.T, r *rig) {
			r.watch.Watchdog = 0
			r.handle = func(w http.ResponseWriter, _ *http.Request) bool {
				w.Header().Set("Retry-After", c.header)
				w.WriteHeader(c.status)
				return true
			}
			r.start()
			r.pass(c.wait + time.Second)
			if at := r.times("/a"); len(at) != 2 || at[1] < c.wait {
				t.Errorf("status %d, Retry-After %q: attempts at %v, want a second one after %v", c.status, c.header, at, c.wait)
			}
		})
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.handle = func(w http.ResponseWriter, req *http.Request) bool {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(http.StatusFound)
			return req.URL.Path != "/elsewhere"
		}
		r.start()
		r.wantLog("redirects are not followed")
		_, err := r.protocol.Client.Get(t.Context(), "http://venue.test/depth?key=hunter2")
		if want := "GET http://venue.test/depth: status 302"; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error = %v, want %q", err, want)
		}
		if at := r.times("/elsewhere"); len(at) > 0 {
			t.Errorf("the redirect was followed at %v", at)
		}
	})
}

func TestOversizedFrameEndsSession(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.start()
		r.send(0, strings.Repeat("x", wsfeed.MaxFrame))
		_ = r.conn(0).Write(t.Context(), websocket.MessageText, make([]byte, wsfeed.MaxFrame+1)) // the client may close first
		r.pass(7 * time.Second)
		r.wantInputs("up", "0:"+strings.Repeat("x", 40), "down", "up")
	})
}

func TestInspectEndsSession(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		r.protocol.Sockets[0].Inspect = func([]byte) error { return errors.New("going away") }
		r.start()
		r.send(0, "bye")
		r.pass(time.Second)
		r.wantInputs("up", "down", "up")
		r.wantLog("going away")
	})
}

func TestPanicRestartsFeedAndConnection(t *testing.T) {
	for _, frame := range []string{"panic", "inspect"} {
		inBubble(t, func(t *testing.T, r *rig) {
			r.protocol.Sockets[0].Inspect = func(b []byte) error {
				if string(b) == "inspect" {
					panic("adapter bug")
				}
				return nil
			}
			r.start()
			r.send(0, frame)
			r.pass(time.Second)
			r.send(1, "data")
			if got := locked(r, &r.inputs); r.feeds != 2 || !slices.Equal(got[len(got)-2:], []string{"up", "0:data"}) {
				t.Errorf("%s: %d feeds with inputs %q, want a second feed on a new connection", frame, r.feeds, got)
			}
		})
	}
}

func TestSlowFeedGetsLineDownInsteadOfLostFrames(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.delay = 100 * time.Millisecond
		r.start()
		frame := make([]byte, 1<<20)
		for n := range 100 {
			copy(frame, fmt.Sprintf("%-40d", n))
			if r.conn(0).Write(t.Context(), websocket.MessageBinary, frame) != nil {
				break
			}
		}
		r.pass(10 * time.Second)
		r.wantLog(feeds.ErrOverrun.Error())
		got := locked(r, &r.inputs)
		want := []string{"up"}
		for n := range len(got) - 3 {
			want = append(want, fmt.Sprintf("0:%-40d", n))
		}
		r.wantInputs(append(want, "down", "up")...)
	})
}

// serveSnapshots makes the protocol fetch /SYMBOL, which the venue answers with the given status.
func (r *rig) serveSnapshots(status func(w http.ResponseWriter, symbol string) int) {
	r.protocol.Snapshot = func(ctx context.Context, c *wsfeed.Client, s market.Symbol) ([]byte, error) {
		return c.Get(ctx, "http://venue.test/"+string(s))
	}
	r.handle = func(w http.ResponseWriter, req *http.Request) bool {
		if req.URL.Path == "/a" {
			return false
		}
		w.WriteHeader(status(w, req.URL.Path[1:]))
		_, _ = w.Write([]byte("book"))
		return true
	}
}

func TestSnapshotsStayWithinRate(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.env.Snapshots = feeds.Rate{PerSecond: 2, Burst: 2}
		r.serveSnapshots(func(http.ResponseWriter, string) int { return http.StatusOK })
		r.start()
		r.send(0, "need A B C D E E")
		r.pass(5 * time.Second)
		r.wantInputs("up", "0:need A B C D E E", "A=book", "B=book", "C=book", "D=book", "E=book")
		got := slices.Concat(r.times("/A"), r.times("/B"), r.times("/C"), r.times("/D"), r.times("/E"))
		if want := []time.Duration{0, 0, 500 * time.Millisecond, time.Second, 1500 * time.Millisecond}; !slices.Equal(got, want) {
			t.Errorf("requests at %v, want %v", got, want)
		}
	})
}

func TestFailingSnapshotDoesNotBlockOthers(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		var fixed atomic.Bool
		r.serveSnapshots(func(_ http.ResponseWriter, symbol string) int {
			if symbol == "A" && !fixed.Load() {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		r.start()
		r.send(0, "need A B")
		r.pass(time.Minute)
		r.wantInputs("up", "0:need A B", "B=book")
		fixed.Store(true)
		r.pass(30 * time.Second)
		r.wantInputs("up", "0:need A B", "B=book", "A=book")
	})
}

func TestRateLimitPausesAllSnapshots(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		var refused atomic.Bool
		r.serveSnapshots(func(w http.ResponseWriter, _ string) int {
			if refused.Swap(true) {
				return http.StatusOK
			}
			w.Header().Set("Retry-After", "40")
			return http.StatusTooManyRequests
		})
		r.start()
		r.send(0, "need A B")
		r.pass(39 * time.Second)
		if a, b := r.times("/A"), r.times("/B"); len(a)+len(b) != 1 {
			t.Errorf("requests at %v and %v, want none during the pause", a, b)
		}
		r.pass(2 * time.Second)
		if got := locked(r, &r.inputs); !slices.Contains(got, "A=book") || !slices.Contains(got, "B=book") {
			t.Errorf("inputs = %q, want both snapshots after the pause", got)
		}
	})
}

func TestSnapshotByResubscribing(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.protocol.Resubscribe = func(s market.Symbol) [][]byte { return bytes.Fields([]byte("-" + s + " +" + s)) }
		r.start()
		r.send(0, "need A")
		r.wantInputs("up", "0:need A")
		if got := locked(r, &r.received); !slices.Equal(got, []string{"-A", "+A"}) {
			t.Errorf("the venue received %q, want -A and +A", got)
		}
	})
}

func TestSnapshotByReconnecting(t *testing.T) {
	inBubble(t, func(_ *testing.T, r *rig) {
		r.start()
		r.send(0, "need A B C")
		r.pass(time.Minute)
		r.wantInputs("up", "0:need A B C", "down", "up")
	})
}

func TestOpenRejectsInvalidProtocol(t *testing.T) {
	newFeed := new(rig).newFeed
	at := func(url string) []wsfeed.Socket { return []wsfeed.Socket{{URL: url}} }
	for want, p := range map[string]wsfeed.Protocol{
		"at least one socket":            {New: newFeed},
		"WebSocket URL is invalid":       {New: newFeed, Sockets: at("http://venue.test?key=hunter2")},
		"contains a user name":           {New: newFeed, Sockets: at("wss://me:hunter2@venue.test")},
		"timing.ping is -1s":             {New: newFeed, Sockets: at("ws://venue.test"), Timing: wsfeed.Timing{Ping: -time.Second}},
		"want at least timing.reconnect": {New: newFeed, Sockets: at("ws://venue.test"), Timing: wsfeed.Timing{ReconnectMax: time.Millisecond}},
	} {
		_, err := wsfeed.Open(feeds.Env{}, p)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("error = %v, want %q and no secret", err, want)
		}
	}
}
