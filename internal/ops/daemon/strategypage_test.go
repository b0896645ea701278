package daemon_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// readEverywhere passes each member's response to check.
func readEverywhere[T any](r *rollout, path string, check func(T)) {
	r.t.Helper()
	viewer := control.Token{Name: "ann", SHA256: sha256.Sum256([]byte("secret")), Roles: []control.Role{control.Viewer}}
	for _, p := range r.Running() { // a server answers the forwarded requests
		control.New(control.Config{Tokens: []control.Token{viewer}, Now: time.Now}, p.Admin)
	}
	for _, p := range r.Running() {
		var response T
		status, body := r.request(p, "GET", path, "")
		if err := json.Unmarshal([]byte(body), &response); err != nil || status != http.StatusOK {
			r.t.Fatalf("%s on %s: status %d, %v: %s", path, p.ID, status, err, body)
		}
		check(response)
	}
}

func (r *rollout) expectLevels(name, status string, want ...string) {
	r.t.Helper()
	readEverywhere(r, "strategy/live?strategy="+name, func(live api.StrategyLive) {
		r.t.Helper()
		var got []string
		for _, l := range live.Levels {
			got = append(got, fmt.Sprint(l.Kind, " ", l.Price))
		}
		if !slices.Equal(got, want) || live.Node != r.owner().ID || live.Strategy != name || live.Status != status {
			r.t.Fatalf("%+v, want %s %s on %s with the levels %q", live, name, status, r.owner().ID, want)
		}
	})
}

func TestStrategyPageFollowsAFailoverAndARename(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.expectLevels("s", "running", "stop 98", "take_profit 103")
		r.failOver()
		r.expectLevels("s", "running", "stop 98", "take_profit 103")
		r.deploy(announced, "n3", "n2", "n1")
		r.expectLevels("s-v2", "running", "stop 98", "take_profit 103")

		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.Pass(5 * time.Second)
		r.expectLevels("s-v2", "running")
		readEverywhere(r, "strategy/trades?strategy=s-v2&symbol="+string(r.a.Symbol()), func(a api.StrategyTrades) {
			if len(a.Fills) != 2 || a.Fills[1].Cause != "take_profit" || len(a.Closed) != 1 || a.Closed[0].Qty != 10 ||
				a.Closed[0].Exit != a.Fills[1].Price.Float() {
				t.Fatalf("%+v, want one trade of 10 that ends in its take-profit", a)
			}
		})
	})
}

func TestStrategyPageMarksEstimatedFees(t *testing.T) {
	withRollout(t, true, threeMembers, func(r *rollout) { // Alpaca reports no fees
		readEverywhere(r, "strategy/trades?strategy=s", func(a api.StrategyTrades) {
			if want := "fills with an estimated fee, which the PnL includes: 1"; !slices.Contains(a.Warnings, want) {
				t.Fatalf("warnings %q, want %q", a.Warnings, want)
			}
		})
	})
}

func TestStrategyPageShowsTheExitsOfARemovedStrategy(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy(withoutS, "n3", "n2", "n1")
		r.expectLevels("s", "removed", "stop 98", "take_profit 103")
	})
}

func TestStrategyPageHasPlotsAndRestarts(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Plot("rsi", 30) })
		r.manual.Do(r.Cluster, func(*strategy.Context) { panic("planted") })
		r.Pass(30 * time.Second)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Plot("rsi", 70) })
		readEverywhere(r, "strategy/live?strategy=manual", func(live api.StrategyLive) {
			if len(live.Plots) != 1 || !slices.Equal(live.Plots[0].Y, []float64{30, 70}) || live.Restarts != 1 {
				t.Fatalf("%+v, want the values 30 and 70, and one restart", live)
			}
		})
		for path, want := range map[string]string{
			"strategy/live":                      "strategy is missing",
			"strategy/live?strategy=s&hours=1":   "unknown query parameter",
			"strategy/trades?strategy=s&hours=0": "from 1 to 8784",
		} {
			status, body := r.request(r.owner(), "GET", path, "")
			if status != http.StatusBadRequest || !strings.Contains(body, want) {
				t.Errorf("%s: status %d: %s; want %q", path, status, body, want)
			}
		}
	})
}
