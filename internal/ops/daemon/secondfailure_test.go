package daemon_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// stepCounter runs the test's steps, and counts them in its saved state.
type stepCounter struct {
	strategy.Saved[struct{ Steps int }]
	steps chan func(c *strategy.Context, earlier int)
}

func (*stepCounter) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 10*time.Millisecond)
	return nil
}

func (*stepCounter) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

func (s *stepCounter) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if _, err := c.Quote(stock(1)); err != nil || c.Gate(stock(1)).Mode != risk.Open {
		return nil
	}
	select {
	case step := <-s.steps:
		step(c, s.State.Steps)
		s.State.Steps++
	default:
	}
	return nil
}

// busyTrio is three nodes whose account holds a bracket, and has too many orders for a whole copy
// to arrive in time.
type busyTrio struct {
	*nodetest.Cluster
	*nodetest.Broker
	t     *testing.T
	steps chan func(*strategy.Context, int)
	taken int
}

const heldBracket = "holds 10, gtc sell 10 stop 98"

func newBusyTrio(t *testing.T) *busyTrio {
	members := []string{"n1", "n2", "n3"}
	h := &busyTrio{Broker: nodetest.NewAlpaca(t, 2, 3), t: t, steps: make(chan func(*strategy.Context, int), 1)}
	counter := strategy.Define("counter", func() *stepCounter { return &stepCounter{steps: h.steps} })
	h.Cluster = nodetest.New(t, nodetest.Setup{
		Members: members, Venues: []nodetest.Venue{h.Broker}, Poll: 5 * time.Millisecond,
		Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{counter} },
		File: func(id string) string {
			return h.Keys(id, members...) + fmt.Sprintf(`instruments: [%s]
strategies: [{use: counter}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}
`, h.Instruments(""))
		},
	})
	for _, id := range members {
		h.Start(id)
	}
	for range 20 {
		h.buyOne()
		h.Pass(2 * time.Second)
	}
	h.do(func(c *strategy.Context) {
		c.Buy(stock(0), 10*share, strategy.StopLoss(98*dollar), strategy.TakeProfit(101*dollar))
	})
	h.Until("the stop", time.Minute, func() bool { return h.Holding(stock(0)) == heldBracket })
	h.Pass(time.Second)
	h.expectInSync("n1", "n2", "n3")
	h.Link.DropLargeCopies(4 << 10)
	return h
}

// do runs f in a handler, and checks that the strategy's state has counted every earlier step.
func (h *busyTrio) do(f func(*strategy.Context)) {
	h.t.Helper()
	want := h.taken
	h.taken++
	h.steps <- func(c *strategy.Context, earlier int) {
		if earlier != want {
			h.t.Errorf("the strategy's state has %d steps, want %d", earlier, want)
		}
		f(c)
	}
	h.Until("an open gate", time.Minute, func() bool { return len(h.steps) == 0 })
}

// buyOne returns as soon as the venue has filled the order.
func (h *busyTrio) buyOne() {
	h.t.Helper()
	before := h.Holding(stock(1))
	h.do(func(c *strategy.Context) { c.Buy(stock(1), share) })
	h.Until("the fill", time.Minute, func() bool { return h.Holding(stock(1)) != before })
}

// fence confirms that a node is off, as a takeover at Alpaca requires.
func (h *busyTrio) fence(failed string) {
	h.t.Helper()
	h.Pass(3 * time.Second)
	if err := h.Fence("A1", failed); err != nil {
		h.t.Fatal(err)
	}
}

func (h *busyTrio) expectInSync(owner string, standbys ...string) {
	h.t.Helper()
	p := h.Process(owner)
	s, keepUp := p.Risk.Standbys("A1", nil), p.AccountOf("A1").InSync()
	if s.Owner != owner || !slices.Equal(s.InSync, standbys) || len(keepUp) != len(standbys) {
		h.t.Fatalf("ledger %+v, and %v keep up; want the owner %s with %v in sync", s, keepUp, owner, standbys)
	}
}

func TestAccountSurvivesTheNewOwnersDeathAfterItsFirstOrder(t *testing.T) {
	tier.Long(t)
	// killAhead kills n1 when only one standby has its last record, a commit of the strategy.
	killAhead := func(h *busyTrio, behind string) {
		h.Link.DropCopies(behind + "/A1")
		h.do(func(c *strategy.Context) { c.SetExits(c.Brackets(stock(0))[0].Entry, 98*dollar, 10_105*cent) })
		h.Pass(50 * time.Millisecond)
		h.Kill("n1")
		h.Link.DropCopies()
		h.fence("n1")
	}
	for name, tt := range map[string]struct {
		change func(*busyTrio)
		inSync []string
	}{
		"move": {func(h *busyTrio) {
			request := control.MoveRequest{Account: "A1", To: "n2", Reason: "test"}
			if _, done, err := h.Process("n1").Admin.Move(h.t.Context(), request); !done || err != nil {
				h.t.Fatalf("the move is done: %t, error %v", done, err)
			}
		}, []string{"n1", "n3"}},
		"kill": {func(h *busyTrio) {
			h.Kill("n1")
			h.fence("n1")
		}, []string{"n3"}},
		"kill with a standby ahead":  {func(h *busyTrio) { killAhead(h, "n2") }, []string{"n3"}},
		"kill with a standby behind": {func(h *busyTrio) { killAhead(h, "n3") }, []string{"n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := newBusyTrio(t)
				tt.change(h)
				h.buyOne()
				h.expectInSync("n2", tt.inSync...)
				h.Kill("n2")
				if h.Process("n1") == nil {
					h.Start("n1") // for a quorum; its copy lacks the last order
				}
				h.fence("n2")
				h.buyOne()
				stop, bought := h.Holding(stock(0)), h.Holding(stock(1))
				if stop != heldBracket || bought != "holds 22" {
					t.Fatalf("the venue %s and %s, want the stop and 22 shares", stop, bought)
				}
				if err := h.Move(stock(0).Symbol(), 10_110*cent); err != nil {
					t.Fatal(err)
				}
				h.Until("the profit", time.Minute, func() bool { return h.Holding(stock(0)) == "holds 0" })
				if latches := h.Owner("A1").Risk.Latches(); len(latches) > 0 {
					t.Errorf("kill switches %+v, want none", latches)
				}
			})
		})
	}
}
