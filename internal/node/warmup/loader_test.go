package warmup

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/alpaca"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/secret"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// july returns a time in July 2024, in UTC. The 1st is a Monday, the 3rd closes early and the 4th is a
// holiday.
func july(day, hour, minute int) time.Time {
	return time.Date(2024, time.July, day, hour, minute, 0, 0, time.UTC)
}

func stock(n int) market.Instrument {
	return market.MustListed("ALPACA", market.Symbol(fmt.Sprint("S", n)))
}

// rig is Alpaca's reader and mock at 16:10 on July 10. Each weekday since the 1st, the stocks have
// traded at 15:00 for the day of the month in dollars.
type rig struct {
	t        *testing.T
	mock     *alpacatest.Mock
	data     Data
	requests atomic.Int32
	fault    func(n int32, w http.ResponseWriter, r *http.Request) (handled bool)
}

func withRig(t *testing.T, stocks int, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(july(10, 16, 10).Add(30 * time.Second)))
		r, network, dir := &rig{t: t}, venuetest.NewNetwork(), t.TempDir()
		x, err := venuetest.NewExchange(alpacatest.ExchangeConfig())
		r.must(err)
		r.mock = alpacatest.New(x)
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if n := r.requests.Add(1); r.fault == nil || !r.fault(n, w, q) {
				r.mock.ServeHTTP(w, q)
			}
		})}
		go func() { _ = server.Serve(network) }()
		t.Cleanup(func() {
			_, _ = network.Close(), server.Close()
			<-time.After(time.Minute)
		})
		key := func(text string) secret.Secret {
			r.must(os.WriteFile(filepath.Join(dir, text), []byte(text), 0o600))
			return secret.Secret{File: filepath.Join(dir, text)}
		}
		r.data = Data{plan: &nodeplan.StrategyPlan{Calendars: nodeplan.Calendars{}}, feeds: Feeds{}, log: slog.New(slog.DiscardHandler)}
		env := feeds.Env{Venue: "ALPACA", Dial: network.Dial}
		for n := range stocks {
			env.Symbols = append(env.Symbols, stock(n).Symbol())
			r.data.plan.Calendars[stock(n)], _ = calendar.Lookup("XNYS")
			for _, day := range []int{1, 2, 3, 5, 8, 9, 10} {
				r.mock.AddPastTrade(stock(n).Symbol(), july(day, 15, 0), market.Price(day)*1e9, 1)
			}
		}
		r.data.feeds.Add(&alpaca.Options{
			Source: "iex", KeyID: key(alpacatest.KeyID), SecretKey: key(alpacatest.SecretKey), StreamURL: "ws://" + network.Addr().String() + "/v2",
		}, env)
		test(r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// load starts a supervised Loader, and makes the same request for the first stocks.
func (r *rig) load(stocks int, request backfill.Request) *Loader {
	sys, err := actors.New(actors.Config{Name: "test", Clock: actors.Real(), Dispatch: actors.Shared(1), Log: r.data.log})
	r.must(err)
	r.data.sys = sys
	l, ctx := r.data.NewLoader(), context.WithoutCancel(r.t.Context())
	child := supervision.DefaultChild("loader", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(l.Run)
		return nil
	})
	child.Watchdog = time.Second
	spec := supervision.Spec{Name: "root", Strategy: supervision.OneForOne, Period: time.Minute, Children: []supervision.Child{child}}
	tree, err := supervision.Start(ctx, sys, spec, supervision.Options{})
	r.must(err)
	r.t.Cleanup(func() {
		tree.Shutdown()
		if result := <-tree.Done(); result.Code != 0 || l.warning() != "" {
			r.t.Errorf("the run ended with %+v and the warning %q", result, l.warning())
		}
		r.must(sys.Stop(ctx))
	})
	var all []backfill.Request
	for n := range stocks {
		request.Instrument = stock(n)
		all = append(all, request)
	}
	l.Load(all)
	return l
}

// expect checks each series after the given virtual time. Bars are written as end=close.
func (r *rig) expect(l *Loader, after time.Duration, bars, failure string) {
	r.t.Helper()
	<-time.After(after)
	series, done := l.Result()
	if !done {
		r.t.Fatal(l.warning())
	}
	text := func(b feeds.Bar) string { return b.End.Time().UTC().Format("2T15:04=") + b.Close.String() }
	for _, s := range series {
		var got []string
		for _, b := range s.Bars {
			got = append(got, text(b))
		}
		if s.Open.End != 0 {
			got = append(got, "open", text(s.Open))
			if s.At < l.current.began {
				r.t.Errorf("the open bar is as of %s, want the time of the answer", s.At)
			}
		}
		if strings.Join(got, " ") != bars || !strings.Contains(s.Failure, failure) || failure == "" && s.Failure != "" {
			r.t.Fatalf("got %v, %q; want [%s], %q", got, s.Failure, bars, failure)
		}
	}
}

var sinceMonday = backfill.Request{Length: 24 * time.Hour, After: market.StampOf(july(8, 20, 0))}

const barsSinceMonday = "8T20:00=8 9T20:00=9 open 10T20:00=10"

func TestLoadFollowsTheStrategysGrid(t *testing.T) {
	withRig(t, 1, func(r *rig) {
		check := func(request backfill.Request, bars, failure string) {
			r.t.Helper()
			r.expect(r.load(1, request), time.Second, bars, failure)
		}
		check(sinceMonday, barsSinceMonday, "")
		check(backfill.Request{Length: 24 * time.Hour, Count: 4}, "3T17:00=3 5T20:00=5 "+barsSinceMonday, "")
		check(backfill.Request{Length: 168 * time.Hour, Count: 500}, "5T20:00=5 open 12T20:00=10", "")
		check(backfill.Request{Length: time.Hour, Count: 3}, "8T15:30=8 9T15:30=9 10T15:30=10", "")
		check(backfill.Request{Length: 10 * time.Second, Count: 3}, "", "want a multiple of 1m")
		clear(r.data.plan.Calendars)
		check(backfill.Request{Length: 168 * time.Hour, After: market.StampOf(july(8, 0, 0))}, "8T00:00=5 open 15T00:00=10", "")
		check(backfill.Request{Length: time.Minute, After: 1e18}, "", "more than 2000000 bars have passed")
		check(backfill.Request{Length: time.Minute, Count: 1}, "", "returned no bars")
		clear(r.data.feeds)
		check(sinceMonday, "", "its feed has no past bars")
	})
}

func TestStrategiesShareTheRateLimit(t *testing.T) {
	withRig(t, 500, func(r *rig) {
		large := r.load(500, sinceMonday)
		synctest.Wait()
		if got, want := large.warning(), "waiting for past bars (200 of 500 series loaded)"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		r.expect(r.load(2, sinceMonday), 70*time.Second, barsSinceMonday, "")
		if large.Overdue() {
			t.Errorf("a download at the rate limit counts as an outage: %s", large.warning())
		}
		r.expect(large, time.Minute, barsSinceMonday, "")
		if refused := r.requests.Load() - 502; refused > 2*queriesPerFeed || large.warning() != "" {
			t.Errorf("the venue refused %d requests; warning %q", refused, large.warning())
		}
	})
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
}

func TestLoadRecoversOrNamesTheFailure(t *testing.T) {
	cut := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	empty := respond(200, `{"bars":{},"next_page_token":null}`)
	for name, c := range map[string]struct {
		serve   http.HandlerFunc
		times   int32 // with a failure, the most requests
		within  time.Duration
		failure string
	}{
		"cut connections": {cut, 40, 20 * time.Second, ""},
		"one empty page":  {empty, 1, time.Second, ""},
		"empty pages":     {empty, 100, time.Second, "returned no bars"},
		"invalid request": {respond(400, `{"message":"invalid symbol"}`), 50, time.Second, "invalid symbol"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, 50, func(r *rig) {
				r.fault = func(n int32, w http.ResponseWriter, q *http.Request) bool {
					if n <= c.times {
						c.serve(w, q)
					}
					return n <= c.times
				}
				l := r.load(50, sinceMonday)
				if c.failure == "" {
					r.expect(l, c.within, barsSinceMonday, "")
					return
				}
				r.expect(l, c.within, "", c.failure)
				if !strings.HasPrefix(l.warning(), "50 of 50 series") {
					t.Errorf("got the warning %q", l.warning())
				}
			})
		})
	}
}

func TestLoadOutlastsAnOutage(t *testing.T) {
	const outage = 20 * time.Minute
	for name, c := range map[string]struct {
		serve   http.HandlerFunc
		overdue time.Duration
		cause   string
	}{
		"server error":  {respond(503, `{"message":"down\u001b[2J\nfor now"}`), 33 * time.Second, "down [2J for now"},
		"refused key":   {respond(403, ""), 31 * time.Second, "check the API key"},
		"silence":       {func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }, 3 * time.Minute, "deadline"},
		"endless limit": {respond(429, ""), 91 * time.Second, "rate limit"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, 50, func(r *rig) {
				ends := time.Now().Add(outage)
				r.fault = func(_ int32, w http.ResponseWriter, q *http.Request) bool {
					failing := time.Now().Before(ends)
					if failing {
						c.serve(w, q)
					}
					return failing
				}
				l := r.load(50, sinceMonday)
				<-time.After(29 * time.Second)
				if l.Overdue() || !r.data.Loading() {
					t.Errorf("after 29 seconds the warning is %q", l.warning())
				}
				<-time.After(c.overdue - 29*time.Second)
				text := l.warning()
				if !l.Overdue() || !strings.Contains(text, "bars of S0, S1, S10 and 47 more") || !strings.Contains(text, c.cause) {
					t.Errorf("got the warning %q, want one with %q", text, c.cause)
				}
				<-time.After(time.Until(ends))
				if perMinute := r.requests.Load() / int32(outage/time.Minute); perMinute > 50 {
					t.Errorf("sent %d requests a minute, want at most a quarter of the limit", perMinute)
				}
				r.expect(l, 62*time.Second, barsSinceMonday, "")
				if _, failing := r.data.Outage(); failing || l.warning() != "" {
					t.Errorf("the warning %q remains", l.warning())
				}
			})
		})
	}
}

func TestLoadEndsBeforeWhatTheFreePlanWithholds(t *testing.T) {
	withRig(t, 1, func(r *rig) {
		r.fault = func(_ int32, w http.ResponseWriter, q *http.Request) bool {
			end, _ := time.Parse(time.RFC3339, q.FormValue("end"))
			recent := time.Since(end) < 15*time.Minute
			if recent {
				respond(403, `{"message":"subscription does not permit querying recent SIP data"}`)(w, q)
			}
			return recent
		}
		r.expect(r.load(1, sinceMonday), time.Second, "8T20:00=8 9T20:00=9", "withholds recent bars")
		<-time.After(5 * time.Hour)
		r.expect(r.load(1, sinceMonday), time.Second, "8T20:00=8 9T20:00=9 10T20:00=10", "")
	})
}

func TestSessionsWithoutBarsAreAWarning(t *testing.T) {
	withRig(t, 1, func(r *rig) {
		<-time.After(48 * time.Hour)
		l := r.load(1, sinceMonday)
		r.expect(l, time.Second, "8T20:00=8 9T20:00=9 10T20:00=10", "")
		if want := "S0: the venue reports no trades from 2024-07-10T20:00:00Z"; !strings.Contains(l.warning(), want) {
			t.Errorf("got %q, want %q", l.warning(), want)
		}
	})
}

func TestLoadEndsWithTheNextLoadOrTheRun(t *testing.T) {
	withRig(t, 8, func(r *rig) {
		r.fault = func(n int32, _ http.ResponseWriter, q *http.Request) bool {
			if n != queriesPerFeed+1 {
				<-q.Context().Done()
			}
			return false
		}
		l, next := r.load(8, sinceMonday), sinceMonday
		synctest.Wait()
		next.Instrument = stock(0)
		l.Load([]backfill.Request{next})
		r.expect(l, time.Second, barsSinceMonday, "")
		l.Load([]backfill.Request{next})
		synctest.Wait()
	})
}

// oneListed is a reader whose venue has removed all symbols but one.
type oneListed struct {
	feeds.BarReader
	symbol market.Symbol
}

func (o oneListed) Bars(ctx context.Context, env feeds.Env, q feeds.BarQuery) iter.Seq2[feeds.Bar, error] {
	if q.Symbol == o.symbol {
		return o.BarReader.Bars(ctx, env, q)
	}
	return func(yield func(feeds.Bar, error) bool) { yield(feeds.Bar{}, feeds.ErrNotListed) }
}

func TestRemovedSymbolsDoNotEndTheLoad(t *testing.T) {
	withRig(t, 40, func(r *rig) {
		f := r.data.feeds[stock(0)]
		f.reader = oneListed{f.reader, stock(39).Symbol()}
		l := r.load(40, sinceMonday)
		<-time.After(time.Second)
		if series, done := l.Result(); !done || len(series[39].Bars) != 2 || !strings.Contains(l.warning(), "39 of 40") {
			r.t.Errorf("series %v, warning %q", series, l.warning())
		}
	})
}
