package daemon_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	disk "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	feedLag          = 8 * time.Second
	feedDelayedAlert = "FailshutFeedDelayed"
)

// delayedConn delivers what it receives after a delay.
type delayedConn struct {
	net.Conn
	out *io.PipeReader
}

func newDelayedConn(c net.Conn, delay *atomic.Int64, done <-chan struct{}) net.Conn {
	type chunk struct {
		data []byte
		due  time.Time
	}
	out, in := io.Pipe()
	queue := make(chan chunk, 4096)
	go func() {
		defer close(queue)
		buf := make([]byte, 16<<10)
		for n, err := c.Read(buf); err == nil; n, err = c.Read(buf) {
			queue <- chunk{bytes.Clone(buf[:n]), time.Now().Add(time.Duration(delay.Load()))}
		}
	}()
	go func() {
		for next := range queue {
			select {
			case <-time.After(time.Until(next.due)):
			case <-done:
			}
			_, _ = in.Write(next.data) // after Close, the rest is discarded
		}
		_ = in.Close()
	}()
	return delayedConn{c, out}
}

func (c delayedConn) Read(b []byte) (int, error) { return c.out.Read(b) }

func (c delayedConn) Close() error {
	_ = c.out.Close()
	return c.Conn.Close()
}

// slowFeed is a laggard whose market data can be delayed, and whose strategies are recorded.
type slowFeed struct {
	*laggard
	traded     market.Instrument
	delay      atomic.Int64
	recordings *disk.MemFS
}

func newSlowFeed(trader *trader, traded market.Instrument) *slowFeed {
	r := &slowFeed{traded: traded, recordings: disk.NewMemFS(1)}
	trader.Alerts = true
	trader.Configure = func(_ *nodetest.Process, plan *nodeplan.Plan, env *node.Env) {
		plan.Recording.Enabled = true
		plan.Recording.MaxSize = 64 << 20
		env.Recordings = node.Recordings{Disk: r.recordings, Dir: runlog.Dir}
		dial := env.Dial
		env.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return newDelayedConn(c, &r.delay, trader.t.Context().Done()), nil
		}
		_, err := daemon.ConnectFeeds(trader.t.Context(), plan, env, trader.Folder) // they have no files to close
		trader.must(err)
		env.Dial = dial // orders stay fast
	}
	r.laggard = newLaggard(trader)
	r.wander(3 * time.Second)
	return r
}

func withSlowFeed(t *testing.T, test func(*slowFeed)) {
	withStocks(t, 1, func(r *trader) { test(newSlowFeed(r, stock(0))) }, append(laggardKeys("1m"), shortSales...)...)
}

func (r *slowFeed) print(price market.Price) {
	r.must(r.Move(r.traded.Symbol(), price))
	r.Pass(time.Second)
}

// wander makes a trade each second, just above signalPrice.
func (r *slowFeed) wander(d time.Duration) {
	for n := range d / time.Second {
		r.print(signalPrice + market.Price(1+n%2)*cent)
	}
}

func (r *slowFeed) setDelay(d time.Duration) {
	r.delay.Store(int64(d))
	r.wander(30 * time.Second)
}

// dip ends a bar with a trade at signalPrice.
func (r *slowFeed) dip() {
	r.passTo(time.Minute, 45*time.Second)
	r.wander(4 * time.Second)
	r.print(signalPrice)
	r.Pass(10 * time.Second)
	r.wander(30 * time.Second)
}

func (r *slowFeed) expectAlert(want bool) {
	r.t.Helper()
	if got := r.firing(feedDelayedAlert); got != want {
		r.t.Errorf("%s fires: %t, want %t", feedDelayedAlert, got, want)
	}
}

// expectExactReplay stops the node, and replays the laggard's run.
func (r *slowFeed) expectExactReplay() {
	r.t.Helper()
	r.Stop(n1)
	names, err := r.recordings.List(runlog.Dir)
	r.must(err)
	var got replay.Result
	for _, name := range names {
		if strings.Contains(name, "laggard") {
			frames, err := runlog.NewReader(bytes.NewReader(r.recordings.Bytes(runlog.Dir + "/" + name)))
			r.must(err)
			got, err = replay.Run(frames, replay.Options{Fresh: func([]replay.Param) (any, []replay.Param, error) {
				return &laggardStrategy{r.laggard}, nil, nil
			}})
			r.must(err)
		}
	}
	if got.Decisions == 0 || got.Differences+got.Guesses != 0 || got.Stopped != nil {
		r.t.Errorf("replay of %q: %+v, want the recorded decisions", names, got)
	}
}

func (r *slowFeed) entersOnlyWithoutDelay(want string) {
	r.t.Helper()
	r.setDelay(feedLag)
	r.expectAlert(true)
	r.dip()
	r.expect(r.traded, 0, "holds 0")
	r.expectLogged("feed_delay=")
	r.setDelay(0)
	r.dip()
	r.expect(r.traded, 0, want)
	r.expectAlert(false)
	r.expectExactReplay()
}

func TestDelayedFeedBlocksEntries(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct {
		onTrade, onBar func(*strategy.Context)
		want           string
	}{
		"bracket": {buyTen(strategy.StopLoss(95 * dollar)), nil, "holds 10, gtc sell 10 stop 95"},
		"short":   {sellTen, nil, "holds -10"},
		"target":  {holdTen(), nil, "holds 10"},
		"within":  {holdTen(strategy.Within(50, 7*time.Second)), nil, "holds 10"},
		"bar":     {nil, holdTen(), "holds 10"},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowFeed(t, func(r *slowFeed) {
				r.onTrade = tc.onTrade
				r.onBar = tc.onBar
				r.entersOnlyWithoutDelay(tc.want)
			})
		})
	}
	t.Run("binance", func(t *testing.T) {
		withCoins(t, 1, func(trader *trader) {
			r := newSlowFeed(trader, coin(0))
			r.onTrade = func(c *strategy.Context) { c.Target(coin(0), share) }
			r.entersOnlyWithoutDelay("holds 1")
		}, laggardKeys("1m")...)
	})
}

func TestDelayedFeedBlocksEntryOfSignal(t *testing.T) {
	withSlowFeed(t, func(r *slowFeed) {
		r.onSignal = buyTen()
		r.setDelay(feedLag)
		r.do(func(c *strategy.Context) { c.Publish("go", "") })
		r.wander(5 * time.Second)
		r.expect(stock(0), 0, "holds 0")
		r.expectLate("refused buy 10")
	})
}

func TestDelayedFeedCutsNoExit(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct{ enter, exit func(*strategy.Context) }{
		"long":     {buyTen(), sellTen},
		"short":    {sellTen, buyTen()},
		"stop":     {buyTen(strategy.StopLoss(95 * dollar)), func(c *strategy.Context) { c.Target(stock(0), 0) }},
		"reversal": {sellTen, holdTen()},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowFeed(t, func(r *slowFeed) {
				r.onTrade = tc.exit
				r.setDelay(feedLag)
				r.print(signalPrice)
				r.command(tc.enter) // it fills after that trade, and before the node receives it
				if r.Holding(stock(0)) == "holds 0" {
					r.t.Fatal("the timer has not entered")
				}
				r.wander(10 * time.Second)
				r.expect(stock(0), 0, "holds 0")
			})
		})
	}
}

func TestFeedThatIsNotDelayedTrades(t *testing.T) {
	tier.Long(t)
	playAt := func(speed float64) func(*slowFeed) {
		return func(r *slowFeed) {
			for range 20 {
				r.wander(2 * time.Second)
				r.Exchange.StepClock(time.Duration((speed - 1) * float64(2*time.Second)))
			}
		}
	}
	for name, tc := range map[string]struct {
		offset time.Duration
		then   func(*slowFeed)
	}{
		"clock behind":   {-20 * time.Second, playAt(1)},
		"clock ahead":    {20 * time.Second, playAt(1)},
		"slow recording": {-time.Hour, playAt(0.6)},
		"fast recording": {-time.Hour, playAt(10)},
		"clock jump":     {0, func(r *slowFeed) { r.Exchange.StepClock(-20 * time.Second) }},
		"small delay":    {0, func(r *slowFeed) { r.setDelay(3 * time.Second) }},
		"late report": {0, func(r *slowFeed) {
			r.Exchange.StepClock(-20 * time.Second)
			r.Alpaca.SendTrade("SAA", signalPrice, 100)
			r.Exchange.StepClock(20 * time.Second)
			r.Pass(20 * time.Second)
			r.expectLate("refused buy 10")
			r.expectAlert(false)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(trader *trader) {
				trader.Exchange.StepClock(tc.offset)
				r := newSlowFeed(trader, stock(0))
				r.onTrade = buyTen()
				tc.then(r)
				r.wander(2 * time.Second)
				r.print(signalPrice)
				r.wander(20 * time.Second)
				r.expect(stock(0), 0, "holds 10")
				r.expectAlert(false)
			}, laggardKeys("1m")...)
		})
	}
}
