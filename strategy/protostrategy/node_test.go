package protostrategy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protosma"
	"github.com/failshut/failshut/strategy/protostrategy"
)

const dollar = market.Price(market.Unit)

// holder buys once, with a stop, at a close of 101. At a close of 103 it orders more and panics.
type holder struct {
	strategy.Saved[struct{ Entered bool }]
}

func (h *holder) Receive(ctx actor.Context) {
	c := protostrategy.Context(ctx)
	switch m := ctx.Message().(type) {
	case feeds.Bar:
		if m.Close == 101*dollar && !h.State.Entered {
			ctx.Send(ctx.Self(), m.Instrument)
		}
		if m.Close == 103*dollar && !c.WarmingUp() {
			c.Buy(m.Instrument, market.Unit)
			ctx.Stash()
		}
	case market.Instrument:
		h.State.Entered = true
		c.Buy(m, 10*market.Unit, strategy.StopLoss(98*dollar))
	}
}

const nodeKeys = `
strategies:
  - {use: protosma, bars: 1m, instruments: [SAA], params: {fast: 1, slow: 2, qty: 5}}
  - {use: holder, bars: 1m, instruments: [SAB]}
orders: {keep_stops: true}
recording: {enabled: true}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 1000}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// twoActors is three nodes that trade at Alpaca. Its sessions last eight minutes, and its nights two.
type twoActors struct {
	*nodetest.Cluster
	*nodetest.Broker
	t          *testing.T
	opens      time.Time // the first session
	defs       []strategy.Def
	recordings string
}

func newTwoActors(t *testing.T) *twoActors {
	members := []string{"n1", "n2", "n3"}
	b := nodetest.NewAlpaca(t, 2, len(members))
	r := &twoActors{Broker: b, t: t, opens: time.Now().Add(time.Hour), recordings: t.TempDir()}
	r.defs = []strategy.Def{
		protosma.Define("protosma"),
		protostrategy.Define("holder", func() *holder { return new(holder) },
			protostrategy.Needs{Bars: true}, recovering),
	}
	r.Cluster = nodetest.New(t, nodetest.Setup{
		Members: members,
		Venues:  []nodetest.Venue{b},
		File: func(id string) string {
			return b.Keys(id, members...) + "instruments: [" + b.Instruments(", calendar: hours.csv") + "]" + nodeKeys
		},
		Defs: func(*nodetest.Process) []strategy.Def { return r.defs },
		Configure: func(p *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Recordings = node.Recordings{Disk: journal.OS(), Dir: filepath.Join(r.recordings, p.ID)}
		},
	})
	closes := r.opens.Add(8 * time.Minute)
	b.SetHours(r.opens, closes, 10*time.Minute)
	hours := shortdays.Calendar(r.opens, closes, 10*time.Minute, 10)
	must(t, os.WriteFile(filepath.Join(r.Folder, "hours.csv"), []byte(hours), 0o600))
	r.until(0, 0)
	for _, id := range members {
		r.Start(id)
	}
	return r
}

// until waits for a time after the first open.
func (r *twoActors) until(minutes, seconds time.Duration) {
	r.Pass(time.Until(r.opens.Add(minutes*time.Minute + seconds*time.Second)))
}

// bar sets the closes of the bar that ends at the given minute, and waits for its orders.
func (r *twoActors) bar(minute time.Duration, first, second market.Price) {
	r.until(minute, -10)
	must(r.t, r.Move("SAA", first*dollar))
	must(r.t, r.Move("SAB", second*dollar))
	r.until(minute, 10)
}

func (r *twoActors) expect(first, second string) {
	r.t.Helper()
	if a, b := r.Holding(nodetest.Stock(0)), r.Holding(nodetest.Stock(1)); a != first || b != second {
		r.t.Fatalf("the venue %s and %s, want %s and %s", a, b, first, second)
	}
}

func (r *twoActors) expectIdenticalReplay(name string) {
	r.t.Helper()
	runs, err := replaying.Find(name, []string{filepath.Join(r.recordings, "n1"), filepath.Join(r.recordings, "n2")})
	must(r.t, err)
	defs, err := strategy.Collect(r.defs...)
	must(r.t, err)
	report, err := replaying.Replay(r.t.Context(), name, runs, replaying.Options{Defs: defs, Replays: 2})
	must(r.t, err)
	if report.Verdict != replaying.Identical || len(report.Runs) < 3 ||
		report.Recorded == 0 || report.Decisions != report.Recorded {
		r.t.Errorf("want three or more identical runs of %s with decisions:\n%s", name, report.Text())
	}
}

func TestActorsTradeThroughARestartANightAndAFailoverAndReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const protected = "holds 10, gtc sell 10 stop 98"
		r := newTwoActors(t)
		r.bar(2, 100, 100)
		r.bar(3, 101, 101)
		r.expect("holds 5", protected)

		r.bar(4, 102, 103) // the holder crashes
		r.expect("holds 5", protected)
		if !strings.Contains(r.Log.String(), "actor holder stashes a message") {
			t.Error("the log does not name the refused call")
		}

		for _, id := range r.Members {
			r.Stop(id)
		}
		for _, id := range r.Members {
			r.Start(id)
		}
		r.bar(6, 101, 101) // the averages and Entered are back
		r.expect("holds 0", protected)

		r.bar(8, 102, 101) // the last bar: its purchase waits for the open
		r.expect("holds 0", protected)
		if owner := r.Owner("A1").ID; owner != "n1" {
			t.Fatalf("%s owns the account, want n1", owner)
		}
		r.Kill("n1")
		r.until(9, 10)
		must(t, r.Fence("A1", "n1"))
		r.bar(11, 103, 101)
		r.expect("holds 5", protected)
		r.bar(12, 102, 97)
		r.expect("holds 0", "holds 0")
		if sent := r.Exchange.Received(); len(sent) != 6 {
			t.Errorf("the venue got %d orders, want two round trips, an entry and its stop: %+v", len(sent), sent)
		}

		r.Stop("n2")
		r.Stop("n3")
		r.expectIdenticalReplay("protosma")
		r.expectIdenticalReplay("holder")
	})
}
