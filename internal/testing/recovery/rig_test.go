package recovery

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	dollar = market.Price(market.Unit)
	ten    = 10 * market.Unit
)

// setup selects a venue, the strategy "plain" or "saved", and the size of the cluster.
type setup struct {
	venue, use string
	members    int
}

var (
	alpaca     = setup{"Alpaca", "plain", 1}
	bothVenues = []setup{alpaca, {"Binance", "saved", 1}}
	allSingle  = append([]setup{{"Alpaca", "saved", 1}, {"Binance", "plain", 1}}, bothVenues...)
)

// rig runs a scripted strategy on one-minute bars of one instrument. A second strategy holds another
// instrument with a stop, which no test may disturb.
type rig struct {
	*nodetest.Cluster
	*nodetest.Broker
	t          *testing.T
	i, other   market.Instrument
	begins     time.Time // minute 0
	failBars   atomic.Bool
	recordings *journal.MemFS
	bystander  nodetest.Manual
	seen       atomic.Pointer[[]string] // the strategy's own list of its bars

	// The handlers, which a test sets before begin.
	bars  map[int]func(*strategy.Context) // by minute
	fill  func(*strategy.Context, strategy.Fill)
	timer func(*strategy.Context)
	trade func(*strategy.Context, feeds.Trade)
}

type plain struct {
	r    *rig
	seen []string
}

type saved struct {
	strategy.Saved[struct{ Seen []string }]
	plain
}

func (s *plain) OnBar(c *strategy.Context, b feeds.Bar) error { return s.r.onBar(c, b, &s.seen) }
func (s *saved) OnBar(c *strategy.Context, b feeds.Bar) error { return s.r.onBar(c, b, &s.State.Seen) }

func (s *plain) OnFill(c *strategy.Context, f strategy.Fill) error {
	s.r.fill(c, f)
	return nil
}

func (s *plain) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.r.timer(c)
	return nil
}

func (s *plain) OnTrade(c *strategy.Context, t feeds.Trade) error {
	s.r.trade(c, t)
	return nil
}

func (r *rig) onBar(c *strategy.Context, b feeds.Bar, seen *[]string) error {
	minute := int(b.Start.Time().Sub(r.begins) / time.Minute)
	if minute > 0 {
		*seen = append(*seen, fmt.Sprintf("%d: %s holding %s", minute, b.Close, c.Position(r.i).Qty))
		r.seen.Store(new(slices.Clone(*seen)))
	}
	if f := r.bars[minute]; f != nil {
		f(c)
	}
	return nil
}

func run(t *testing.T, setups []setup, test func(*rig)) {
	tier.Long(t)
	for _, s := range setups {
		t.Run(fmt.Sprint(s.venue, " ", s.use, " ", s.members), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, s)
				test(r)
				if got := r.Holding(r.other); got != "holds 1, gtc sell 1 stop 90" {
					t.Errorf("the other strategy %s", got)
				}
			})
		})
	}
}

func newRig(t *testing.T, s setup) *rig {
	r := &rig{
		t: t, recordings: journal.NewMemFS(1), bystander: nodetest.NewManual(), bars: map[int]func(*strategy.Context){},
		fill: func(*strategy.Context, strategy.Fill) {}, trade: func(*strategy.Context, feeds.Trade) {},
	}
	shorts := ""
	if s.venue == "Alpaca" {
		r.Broker = nodetest.NewAlpaca(t, 2, s.members)
		shorts = ", short_sales: true"
	} else {
		r.Broker = nodetest.NewBinance(t, 2)
	}
	r.i = r.Exchange.Listings()[0].Contract.Instrument
	r.other = r.Exchange.Listings()[1].Contract.Instrument
	r.begins = time.Now().Truncate(time.Minute).Add(time.Minute)
	r.seen.Store(new([]string))
	keys := fmt.Sprintf(`instruments: [%s]
strategies: [{name: script, use: %s, bars: 1m, instruments: [%s]}, {use: manual, instruments: [%s]}]
recording: {enabled: true}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 500%s}
`, r.Instruments(""), s.use, r.i.Symbol(), r.other.Symbol(), shorts)
	members := []string{"n1", "n2", "n3"}[:s.members]
	r.Cluster = nodetest.New(t, nodetest.Setup{
		Members: members, Venues: []nodetest.Venue{r.Broker}, Alerts: true,
		File: func(id string) string { return r.Keys(id, members...) + keys },
		Defs: func(*nodetest.Process) []strategy.Def {
			return []strategy.Def{r.defs()[s.use], r.bystander.Def()}
		},
		Configure: func(p *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			if p.ID == "n1" {
				env.Recordings = node.Recordings{Disk: r.recordings, Dir: runlog.Dir}
			}
		},
	})
	r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == nodetest.PastBars && r.failBars.Load() {
			t.Failure = nodetest.FailBefore
		}
		return t
	})
	return r
}

func (r *rig) defs() strategy.Defs {
	return strategy.Defs{
		"plain": strategy.Define("plain", func() *plain { return &plain{r: r} }),
		"saved": strategy.Define("saved", func() *saved { return &saved{plain: plain{r: r}} }),
	}
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// begin starts the nodes, lets the bar of minute 0 call enter, and returns at 1:10.
func (r *rig) begin(enter func(*strategy.Context), want string) {
	r.t.Helper()
	r.bars[0] = enter
	for _, id := range r.Members {
		r.Start(id)
	}
	r.print(0, 30, 100)
	r.bystander.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.other, market.Unit, strategy.StopLoss(90*dollar)) })
	r.print(1, 5, 100)
	r.expect(1, 10, want)
}

// restart starts the killed owner again, or lets a standby take over.
func (r *rig) restart() {
	switch {
	case len(r.Members) == 1:
		r.Start("n1")
	case r.Alpaca != nil:
		r.must(r.Fence("A1", "n1"))
	}
}

// at waits for a second of a minute.
func (r *rig) at(minute, second int) {
	r.Pass(time.Until(r.begins.Add(time.Duration(60*minute+second) * time.Second)))
}

// print makes a trade at that time.
func (r *rig) print(minute, second int, dollars market.Price) {
	r.at(minute, second)
	r.must(r.Move(r.i.Symbol(), dollars*dollar))
}

// expect checks what the venue holds at that time.
func (r *rig) expect(minute, second int, want string) {
	r.t.Helper()
	r.at(minute, second)
	if got := r.Holding(r.i); got != want {
		r.t.Fatalf("at %d:%02d the venue %s, want %q", minute, second, got, want)
	}
}

func (r *rig) expectBars(want ...string) {
	r.t.Helper()
	if got := *r.seen.Load(); !slices.Equal(got, want) {
		r.t.Errorf("the strategy has the bars\n%q, want\n%q", got, want)
	}
}

// alerts reports whether the summary of a firing alert contains text.
func (r *rig) alerts(text string) bool {
	firing, _, _ := r.Owner("A1").Alerts.Alerts()
	return strings.Contains(fmt.Sprint(firing), text)
}

// expectExactReplay replays the runs on n1.
func (r *rig) expectExactReplay() {
	r.t.Helper()
	data := r.t.TempDir()
	names, err := r.recordings.List(runlog.Dir)
	r.must(err)
	r.must(os.Mkdir(filepath.Join(data, runlog.Dir), 0o700))
	for _, name := range names {
		r.must(os.WriteFile(filepath.Join(data, runlog.Dir, name), r.recordings.Bytes(runlog.Dir+"/"+name), 0o600))
	}
	runs, err := replaying.Find("script", []string{data})
	r.must(err)
	options := replaying.Options{Defs: r.defs(), Replays: 1, Log: slog.New(slog.DiscardHandler)}
	report, err := replaying.Replay(r.t.Context(), "script", runs, options)
	r.must(err)
	if report.Failure() != "" || report.Decisions == 0 {
		r.t.Errorf("the replay differs:\n%s", report.Text())
	}
}
