package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

const positionsSchema = "failshut.positions/1"

func positionsCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	var account, symbol, strategy string
	var firm, local bool
	var nodes []string
	cmd := &cobra.Command{
		Use:   "positions [flags]",
		Short: "Show positions and PnL by account and strategy",
		Example: "  failshut positions --addr unix:./data/n1/admin.sock\n  failshut positions --strategy cross1\n" +
			"  failshut positions --firm",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local && (firm || len(nodes) > 0) {
				return command.Usagef("--local cannot be combined with --firm or --node")
			}
			if firm || len(nodes) > 0 {
				if f.addr != "" || len(nodes) == 0 {
					nodes = append(nodes, f.addr)
				}
				return showFirmPositions(cmd.Context(), env, f, nodes, positionFilter{account, symbol, strategy})
			}
			q := queryOf(map[string]string{"account": account, "symbol": symbol, "strategy": strategy})
			want := response{schema: positionsSchema}
			if !local && account == "" && strategy == "" {
				return getWidened(cmd.Context(), env, f, "/api/v1/positions", q, want)
			}
			return getFirst(cmd.Context(), env, f, firmPaths("/api/v1/positions", q, local || account != ""), want)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&account, "account", "", "show only this account")
	cmd.Flags().StringVar(&symbol, "symbol", "", "show only this symbol")
	cmd.Flags().StringVar(&strategy, "strategy", "", "show only this strategy or trader")
	cmd.Flags().BoolVar(&firm, "firm", false, "add the net position by symbol, and cover the whole firm in the JSON output and the exit status too")
	cmd.Flags().BoolVar(&local, "local", false, "show only the accounts of the node at --addr")
	cmd.Flags().StringArrayVar(&nodes, "node", nil, "address of a node to ask directly, like --addr; repeat for each node (implies --firm)")
	cmd.AddCommand(positionsAdjustCommand(env))
	return cmd
}

func positionsAdjustCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var r control.AdjustRequest
	cmd := &cobra.Command{
		Use:   "adjust --account A --symbol S --id ID --reason TEXT",
		Short: "Record opening holdings, a manual trade or a stock split, or give a position a stop",
		Example: "  failshut positions adjust --account A1 --symbol ACME --qty -5 --price 99.50 --id T5512 --reason 'sold by phone'\n" +
			"  failshut positions adjust --account A1 --symbol ACME --split 2:1 --price 100 --id CA-77 --reason 'two-for-one split'\n" +
			"  failshut positions adjust --account A1 --symbol ACME --strategy trend --stop 95 --id T5513 --reason 'exit was busted'",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Account == "" || r.Symbol == "" || r.ID == "" {
				return command.Usagef("--account, --symbol and --id are required")
			}
			r.Reason, r.By = f.reason, f.by
			return post(cmd.Context(), env, f, "/api/v1/positions/adjustments", "failshut.positions.adjust/1", r)
		},
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&r.ID, "id", "", "unique ID of this adjustment, such as a ticket number; prevents applying it twice (required)")
	flags.StringVar(&r.Account, "account", "", "account to adjust (required)")
	flags.StringVar(&r.Symbol, "symbol", "", "instrument to adjust (required)")
	flags.StringVar(&r.Strategy, "strategy", "", "strategy or trader whose position to adjust, or - for the position without a strategy (default: the first strategy that trades the symbol)")
	flags.StringVar(&r.Qty, "qty", "", "change of the position: positive for a buy, negative for a sale")
	flags.StringVar(&r.Price, "price", "", "price per unit; with --split, the last price before the split")
	flags.StringVar(&r.Mark, "mark", "", "price from which loss limits measure this adjustment's PnL, so that earlier gains and losses do not count (default: the worse of --price and the market price)")
	flags.StringVar(&r.Stop, "stop", "", "place a stop at this price for the part of the strategy's position that has none; needs no --qty")
	flags.StringVar(&r.Split, "split", "", "stock split ratio as NEW:OLD, such as 2:1")
	flags.BoolVar(&r.EndBrackets, "end-brackets", false, "with --split, first end the symbol's brackets, which a split does not convert; the position stays, without their exits")
	return cmd
}

// firmPositions combines the positions of several nodes.
type firmPositions struct {
	Schema    string            `json:"schema"`
	Complete  bool              `json:"complete"` // exactly one node reported each account, in full
	Problems  []string          `json:"problems"`
	Positions []json.RawMessage `json:"positions"`
	Net       []firmNet         `json:"by_symbol"` // null unless Complete
}

type firmNet struct {
	Symbol   market.Symbol `json:"symbol"`
	Currency string        `json:"currency"`
	Qty      market.Qty    `json:"qty"`
}

// nodePositions is one node's response.
type nodePositions struct {
	api.Positions // Elsewhere is nil if the node's release does not report it

	rows  []json.RawMessage // the positions as they were sent, for the output
	exact bool              // all figures are known
}

// showFirmPositions asks each node for its positions, and prints those that match keep.
func showFirmPositions(ctx context.Context, env *command.Env, f clientFlags, addrs []string, keep positionFilter) error {
	var nodes []nodePositions
	var problems []string
	for _, addr := range addrs {
		f.addr = addr
		p, err := positionsAt(ctx, env, f, len(addrs) > 1)
		if err != nil && len(addrs) == 1 {
			return command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
		}
		if err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", addr, err))
		} else if !slices.ContainsFunc(nodes, func(n nodePositions) bool { return n.Node == p.Node }) {
			nodes = append(nodes, p)
		}
	}
	firm := combinePositions(nodes, keep)
	firm.Problems = append(firm.Problems, problems...)
	if err := env.Print(firm); err != nil {
		return err
	}
	if !firm.Complete || slices.ContainsFunc(nodes, func(n nodePositions) bool { return !n.exact }) {
		return command.ExitAfterOutput(command.ExitPartial, "the result is incomplete; see the output for details")
	}
	return nil
}

func positionsAt(ctx context.Context, env *command.Env, f clientFlags, local bool) (p nodePositions, err error) {
	client, err := f.dial()
	if err != nil {
		return p, err
	}
	status, body, err := fetchFirst(ctx, env, client, firmPaths("/api/v1/positions", url.Values{}, local))
	if err != nil {
		return p, err
	}
	var rest struct {
		api.Error
		Positions []json.RawMessage
	}
	if json.Unmarshal(body, &rest) != nil || rest.Schema != positionsSchema {
		return p, fmt.Errorf("HTTP status %d: %s", status, cmp.Or(rest.Message, "the response is not a list of positions"))
	}
	if err := json.Unmarshal(body, &p.Positions); err != nil {
		return p, fmt.Errorf("invalid positions: %w", err)
	}
	p.rows = rest.Positions
	p.exact = status == http.StatusOK
	return p, nil
}

// positionFilter selects positions. An empty field matches all.
type positionFilter struct{ account, symbol, strategy string }

func (f positionFilter) matches(p api.Position) bool {
	is := func(want, got string) bool { return want == "" || want == got }
	strategy := cmp.Or(p.Strategy, new(string))
	return is(f.account, string(p.Account)) && is(f.symbol, string(p.Symbol)) && is(f.strategy, *strategy)
}

func combinePositions(nodes []nodePositions, keep positionFilter) firmPositions {
	firm := firmPositions{Schema: "failshut.positions.firm/1", Problems: coverageProblems(nodes), Positions: []json.RawMessage{}}
	net := map[firmNet]market.Qty{}
	for _, n := range nodes {
		for i, p := range n.Positions.Positions {
			if !keep.matches(p) {
				continue
			}
			key := firmNet{Symbol: p.Symbol, Currency: p.Currency}
			sum, fits := net[key].Plus(p.Qty)
			if !fits || p.Unknown > 0 {
				firm.Problems = append(firm.Problems, fmt.Sprintf("the position of account %s in %s is uncertain; see failshut orders --unknown", p.Account, p.Symbol))
			}
			net[key], firm.Positions = sum, append(firm.Positions, n.rows[i])
		}
	}
	firm.Complete = len(firm.Problems) == 0
	if !firm.Complete {
		return firm
	}
	firm.Net = []firmNet{}
	for key, qty := range net {
		firm.Net = append(firm.Net, firmNet{key.Symbol, key.Currency, qty})
	}
	slices.SortFunc(firm.Net, func(a, b firmNet) int {
		return cmp.Or(cmp.Compare(a.Symbol, b.Symbol), cmp.Compare(a.Currency, b.Currency))
	})
	return firm
}

// coverageProblems describes each account of the cluster that is not reported exactly once.
func coverageProblems(nodes []nodePositions) []string {
	out, owners := []string{}, map[market.Account][]string{}
	if !slices.ContainsFunc(nodes, func(n nodePositions) bool { return n.Elsewhere != nil }) {
		out = append(out, "no node listed the cluster's accounts")
	}
	for _, n := range nodes {
		if n.Elsewhere == nil && len(n.Accounts) > 0 {
			out = append(out, fmt.Sprintf("node %s runs an older release, which does not report whether its positions are verified", n.Node))
		}
		for _, a := range n.Elsewhere {
			if _, seen := owners[a]; !seen {
				owners[a] = nil
			}
		}
		for _, a := range n.Accounts {
			owners[a.Account] = append(owners[a.Account], n.Node)
			if !a.Whole && a.Why != nil {
				out = append(out, fmt.Sprintf("the positions of account %s are incomplete: %s", a.Account, *a.Why))
			} else if !a.Whole || a.Unverified {
				out = append(out, fmt.Sprintf("the owner of account %s does not know all its positions; see failshut account list", a.Account))
			}
		}
	}
	for _, a := range slices.Sorted(maps.Keys(owners)) {
		switch by := owners[a]; {
		case len(by) == 0:
			out = append(out, fmt.Sprintf("account %s is missing: add the address of its node with --node", a))
		case len(by) > 1:
			out = append(out, fmt.Sprintf("account %s is reported by nodes %s and %s; it may be moving", a, by[0], by[1]))
		}
	}
	return out
}
