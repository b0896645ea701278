package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim/ledger"
)

const (
	// stopGrace is how long a position may lack its stop while its account trades.
	stopGrace = 2 * time.Second
	// exchangeControl is the exchange's control port, within its own network namespace.
	exchangeControl = "127.0.0.1:7091"
)

// addPortfolio adds the strategies of package portfolio and their instrument to the config files.
func (c *cluster) addPortfolio() error {
	node, exchange := portfolio.ExampleChanges(slices.Sorted(maps.Values(homes))...)
	return errors.Join(c.rewrite(node...), c.rewriteExchange(append(exchange, "rate: 100 ", "rate: 150 ")...))
}

// withoutCancelOnDisconnect makes the exchange keep the orders of a session that has ended.
func withoutCancelOnDisconnect(_ context.Context, c *cluster) error {
	return errors.Join(c.rewrite("cancel_on_disconnect: true", "cancel_on_disconnect: false"),
		c.rewriteExchange("cancel_on_disconnect: both", `cancel_on_disconnect: "off"`))
}

// twoStandbys lets every node take every account.
func twoStandbys(_ context.Context, c *cluster) error {
	return c.rewrite("standby: [n2]", "standby: [n2, n3]", "standby: [n3]", "standby: [n3, n1]", "standby: [n1]", "standby: [n1, n2]")
}

// waitProbes waits until the probe of every account holds its share. Only then does an account always
// have an order to send, which the reopening check requires. The gate rightly refuses a flat probe's
// buy in REDUCE_ONLY, and as a self-trade while the account has a resting sell order.
func (c *cluster) waitProbes(ctx context.Context) error {
	for _, account := range slices.Sorted(maps.Values(homes)) {
		probe := portfolio.Probe(account)
		err := harness.Until(ctx, probe+" to hold a position", func() (bool, error) { return c.isLong(ctx, probe) })
		if err != nil {
			return err
		}
	}
	return nil
}

// isLong reports whether a strategy has a long position, on whichever node owns its account.
func (c *cluster) isLong(ctx context.Context, strategy string) (bool, error) {
	for _, n := range c.nodes {
		var held api.Positions
		if err := n.Get(ctx, "/api/v1/positions", &held); err != nil {
			return false, err
		}
		for _, p := range held.Positions {
			if p.Strategy != nil && *p.Strategy == strategy && p.Qty > 0 {
				return true, nil
			}
		}
	}
	return false, nil
}

// reachLossLimit lowers the drawdown limit until it has turned every account REDUCE_ONLY. From then
// on, that mode counts as open.
func reachLossLimit(ctx context.Context, c *cluster) error {
	req := control.LimitRequest{Scope: "+/*/*", Measure: risk.DrawdownReduce.String(), Value: "0.001", Reason: "chaos"}
	if err := c.nodes[0].Post(ctx, "/api/v1/limits", req, &struct{}{}); err != nil {
		return err
	}
	for _, n := range c.nodes {
		n.gate.reduced.Store(true)
		err := harness.Until(ctx, n.ID+" to reach its loss limit", func() (bool, error) {
			return strings.HasPrefix(n.gate.last(), risk.ReduceOnly.String()), nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// haltMarket stops all prices, so that the nodes and the ledger value positions alike.
func (c *cluster) haltMarket(ctx context.Context) error {
	self, err := os.Executable()
	if err == nil {
		_, err = command(ctx, "ip", "netns", "exec", exchange, self, "-halt", exchangeControl)
	}
	return err
}

// retryFeeds ends the feed quarantine that packet loss can cause, as its runbook says, and waits for
// the prices. A node without them counts its loss at the last ones.
func (c *cluster) retryFeeds(ctx context.Context) error {
	for _, n := range c.nodes {
		if n.Exited() {
			continue
		}
		retried := false
		err := harness.Until(ctx, n.ID+" to have prices", func() (bool, error) {
			var status api.Status
			if err := n.Get(ctx, "/api/v1/status", &status); err != nil {
				return false, err
			}
			states := map[string]int{}
			for _, f := range status.Feeds {
				states[f.State]++
			}
			if retried || states["quarantined"] == 0 {
				return !retried || states["live"] == len(status.Feeds), nil
			}
			retried = true
			return false, n.Post(ctx, "/api/v1/feeds/retry", control.FeedRetryRequest{Reason: "chaos"}, &struct{}{})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// requestHalt sends the request of haltMarket to the control port at addr.
func requestHalt(addr string) error {
	client := http.Client{Timeout: harness.WaitTimeout, Transport: &http.Transport{}}
	response, err := client.Post("http://"+addr+"/api/v1/phases", "application/json", strings.NewReader(`{"phase": "halt"}`))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("halt the market: %s", response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

// limits returns the limits in the nodes' config files.
func (c *cluster) limits() ([]risk.Limit, error) {
	name := c.at(c.nodes[0].ID + ".yaml")
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	file := config.Read(name, text, nil)
	if err := file.Err(); err != nil {
		return nil, err
	}
	return file.Node.Seed()
}

// checkPortfolio applies the rules of package portfolio to a trial of f.
func (t *trial) checkPortfolio(f fault, truth *ledger.Ledger, limits []risk.Limit, books map[market.Account]*harness.Book) {
	run := portfolio.Run{
		Ledger: truth, Limits: limits, Accounts: map[market.Account]portfolio.Account{},
		Start: t.began, End: t.tripped, Reopen: reopenLimit, Grace: stopGrace,
	}
	for _, name := range homes {
		period := portfolio.Fault{From: t.began, To: t.ended, Planned: f.planned, KeepsOrders: f.keepsOrders}
		if books[name] == nil {
			period.To = t.tripped
		}
		periods := []portfolio.Fault{period}
		if f.recovers > 0 { // the second period is the move back
			periods[0].To, period.From = t.began.Add(f.recovers), t.ended
			periods = append(periods, period)
		}
		run.Accounts[name] = portfolio.Account{Book: books[name], Faults: periods}
	}
	outcome := run.Check()
	t.protected = outcome.Protected
	for _, finding := range outcome.Findings {
		t.breaches = append(t.breaches, finding.String())
	}
}
