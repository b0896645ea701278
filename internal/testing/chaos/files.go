package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/failshut/failshut/market"
)

// homes maps each node to the account that it owns at the start.
var homes = map[string]market.Account{"n1": "A1", "n2": "A2", "n3": "A3"}

// exchangeFile holds old and new text pairs that move the example exchange to the test network and
// reduce its background flow.
var exchangeFile = []string{
	"listen: 127.0.0.1:7001", "listen: " + exchangeAt + ":7001", "interface: lo", "interface: eth0", "rate: 200 ", "rate: 100 ",
	`"127.0.0.1:7012"`, `"` + exchangeAt + `:7012"`, `"127.0.0.1:7013"`, `"` + exchangeAt + `:7013"`,
	"\n  - {id: a3-slow-ack", "\n  # - {id: a3-slow-ack", "\n  - {id: a3-twice", "\n  # - {id: a3-twice", "faults: ", "faults: []", // disable the example's own faults
}

// nodeFile returns old and new text pairs that move the example node to the test network, enable
// mutual TLS and make its strategies trade rapidly. They want more than an account allows, and the
// accounts more than the firm, so even a brief lapse in enforcement shows in the ledger.
func nodeFile(id string) []string {
	n := strings.TrimPrefix(id, "n")
	quoter := func(account string) string {
		return "{name: quoter" + account + ", use: quoter, account: A" + account +
			`, feeds: [sim], instruments: [ACME, BOLT], params: {half_spread_ticks: 1, qty: "2", max_position: "20", refresh: 50ms}}`
	}
	return []string{
		"id: n1 ", "id: " + id + " ", "./data/n1", "./data/" + id, `group: "10"`, `group: "` + n + `0"`,
		"listen: 127.0.0.1:7101", "listen: " + addresses[id] + ":7101",
		`"127.0.0.1:7101"`, `"` + addresses["n1"] + `:7101"`,
		`"127.0.0.1:7102"`, `"` + addresses["n2"] + `:7101"`,
		`"127.0.0.1:7103"`, `"` + addresses["n3"] + `:7101"`,
		"tls: {mode: none}                       # none: every",
		"tls: {mode: mutual, cert: certs/" + id + ".pem, key: certs/" + id + ".key, ca: certs/ca.pem} #",
		"127.0.0.1:7001", exchangeAt + ":7001", "127.0.0.1:7012", exchangeAt + ":7012", "127.0.0.1:7013", exchangeAt + ":7013",
		"      logon_timeout: 5s\n", "      logon_timeout: 5s\n      tls: {mode: none}\n      fence: session\n",
		"interface: lo", "interface: eth0", "# stop_after_deaths: true", "stop_after_deaths: false",
		`{name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}}`, quoter("1"),
		`{name: quoter2, use: quoter, account: A2, feeds: [sim], instruments: [ACME, BOLT], ` +
			`params: {half_spread_ticks: 3, qty: "2", max_position: "20", refresh: 500ms}}`, quoter("2"),
		`{name: cross3, use: cross, account: A3, feeds: [sim], instruments: [BOLT], params: {fast: 8, slow: 30, qty: "1"}}`, quoter("3"),
		"strategies: [cross1]", "strategies: [quoter1]", "strategies: [cross3]", "strategies: [quoter3]", "A1/cross1/ACME", "A1/quoter1/ACME",
		`max_long_qty: "60"`, `max_long_qty: "15"`, `max_short_qty: "60"`, `max_short_qty: "15"`,
		`max_long_qty: "100"`, `max_long_qty: "15"`, `max_short_qty: "100"`, `max_short_qty: "15"`,
		`max_long_qty: "250"`, `max_long_qty: "35"`, `max_short_qty: "250"`, `max_short_qty: "35"`,
		`submit_rate: "50"`, `submit_rate: "500"`, `modify_rate: "50"`, `modify_rate: "500"`, `max_order_to_trade: "2000"`, `max_order_to_trade: "1000000"`,
		`_reduce: "500"`, `_reduce: "1000000"`, `_close: "1000"`, `_close: "1000000"`, `max_repeat_executions: "100"`, `max_repeat_executions: "1000000"`,
		`max_repeat_rejects: "20"`, `max_repeat_rejects: "1000000"`, `max_duplicates: "5"`, `max_duplicates: "1000"`,
		"{orders: 50, cancels: 50, questions: 10,", "{orders: 500, cancels: 500, questions: 100,",
	}
}

// write copies an example config to dir, applying old and new text pairs.
func write(dir, name, example string, change []string) error {
	return replace(filepath.Join("examples", "cluster", example), filepath.Join(dir, name), change)
}

// replace copies a file, applying old and new text pairs. Every old text must occur.
func replace(from, to string, change []string) error {
	src, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	for i := 0; i < len(change); i += 2 {
		if !strings.Contains(string(src), change[i]) {
			return fmt.Errorf("%s has no %q to change", from, change[i])
		}
	}
	return os.WriteFile(to, []byte(strings.NewReplacer(change...).Replace(string(src))), 0o600)
}

// rewrite applies further replacements to every node's config file.
func (c *cluster) rewrite(change ...string) (err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, replace(c.at(n.ID+".yaml"), c.at(n.ID+".yaml"), change))
	}
	return err
}

// rewriteExchange applies further replacements to the exchange's config file.
func (c *cluster) rewriteExchange(change ...string) error {
	return replace(c.at("exchange.yaml"), c.at("exchange.yaml"), change)
}
