package operate

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

const ordersSchema = "failshut.orders/1"

type ordersFlags struct {
	clientFlags
	account, symbol, strategy, status, since, after string
	unknown, open, local                            bool
	limit                                           int
}

func (f *ordersFlags) register(cmd *cobra.Command) {
	f.clientFlags.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.account, "account", "", "show only this account; required if the given order ID exists in several accounts")
	flags.StringVar(&f.symbol, "symbol", "", "show only this symbol")
	flags.StringVar(&f.strategy, "strategy", "", "show only this strategy or trader")
	flags.StringVar(&f.status, "status", "", "show only orders with this status, such as NEW, F (filled), CXL (cancelled) or UNKNOWN")
	flags.BoolVar(&f.unknown, "unknown", false, "show only orders whose state at the venue is unknown")
	flags.BoolVar(&f.open, "open", false, "show only open orders")
	flags.BoolVar(&f.local, "local", false, "show only the accounts of the node at --addr")
	flags.StringVar(&f.since, "since", "", "hide orders created before this RFC 3339 time")
	flags.IntVar(&f.limit, "limit", control.OrdersLimit, "maximum number of orders, 1 to "+strconv.Itoa(control.MaxOrdersLimit))
	flags.StringVar(&f.after, "after", "", "pagination cursor: the \"next\" field of the previous page")
}

// listOnlyFlags cannot be combined with an order ID.
var listOnlyFlags = []string{"symbol", "strategy", "status", "unknown", "open", "since", "limit", "after", "local"}

func (f *ordersFlags) query() (url.Values, error) {
	if f.limit < 1 || f.limit > control.MaxOrdersLimit {
		return nil, command.Usagef("--limit is %d, want 1 to %d", f.limit, control.MaxOrdersLimit)
	}
	if f.status != "" {
		if _, ok := orders.ParseStatus(f.status); !ok {
			return nil, command.Usagef("--status is %q, want an order status such as NEW, PF, F, CXL or UNKNOWN", f.status)
		}
	}
	if _, err := market.ParseTimestamp(f.since); err != nil {
		return nil, command.Usagef("--since: %v", err)
	}
	q := queryOf(map[string]string{
		"account": f.account, "symbol": f.symbol, "strategy": f.strategy, "status": f.status, "since": f.since, "after": f.after,
	})
	if f.unknown {
		q.Set("unknown", "true")
	}
	if f.open {
		q.Set("open", "true")
	}
	if f.limit != control.OrdersLimit {
		q.Set("limit", strconv.Itoa(f.limit))
	}
	return q, nil
}

func ordersCommand(env *command.Env) *cobra.Command {
	var f ordersFlags
	cmd := &cobra.Command{
		Use:     "orders [list | ID]",
		Short:   "List orders, or show the full history of one order",
		Example: "  failshut orders --open --addr unix:./data/n1/admin.sock\n  failshut orders 1000001000000001",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := f.query()
			if err != nil {
				return err
			}
			if len(args) == 0 || args[0] == "list" {
				return getFirst(cmd.Context(), env, f.clientFlags,
					firmPaths("/api/v1/orders", q, f.local || f.account != ""),
					response{schema: ordersSchema, view: command.OrderList})
			}
			for _, name := range listOnlyFlags {
				if cmd.Flags().Changed(name) {
					return command.Usagef("--%s cannot be combined with an order ID", name)
				}
			}
			if args[0] == "" {
				return command.Usagef("ID is empty, want a client order ID, or @ followed by the venue's order ID")
			}
			path := withQuery("/api/v1/orders/"+url.PathEscape(args[0]), q)
			return get(cmd.Context(), env, f.clientFlags, path, response{schema: ordersSchema, view: command.OneOrder})
		},
	}
	f.register(cmd)
	cmd.AddCommand(ordersCancelCommand(env), ordersResolveCommand(env))
	return cmd
}

const resolveSchema = "failshut.orders.resolve/1"

type resolveFlags struct {
	mutationFlags
	as, account string
	strategy    string
	difference  uint64
	accept      bool
}

func ordersResolveCommand(env *command.Env) *cobra.Command {
	var f resolveFlags
	cmd := &cobra.Command{
		Use:   "resolve ID --as OUTCOME --reason TEXT",
		Short: "Record the outcome of an order whose state is unknown, or accept a reconciliation break",
		Example: "  failshut orders resolve 1000001000000001 --as rejected --reason 'venue desk: never received'\n" +
			"  failshut orders resolve 1000001000000001 --as filled=40@7.05 --reason 'trade ticket 5512'\n" +
			"  failshut orders resolve 2000001000000007 --strategy s1 --reason 'its stop is at 95'\n" +
			"  failshut orders resolve --account A1 --difference 1 --accept --reason 'placed by telephone'",
		Args: cobra.MaximumNArgs(1),
		RunE: f.withReason(func(cmd *cobra.Command, args []string) error {
			if f.accept || cmd.Flags().Changed("difference") {
				return acceptBreak(cmd.Context(), env, f, args)
			}
			if len(args) == 0 || args[0] == "" {
				return command.Usagef("ID is missing, want a client order ID, or @ followed by the venue's order ID")
			}
			request, err := f.request()
			if err != nil {
				return err
			}
			return post(cmd.Context(), env, f.mutationFlags, "/api/v1/orders/"+url.PathEscape(args[0])+"/resolve", resolveSchema, request)
		}),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.as, "as", "", "state of the order, as you confirmed it with the venue: rejected, cancelled, working or filled=QTY[@PRICE]")
	cmd.Flags().StringVar(&f.account, "account", "", "account name; required with --difference, or if the order ID exists in several accounts")
	cmd.Flags().StringVar(&f.strategy, "strategy", "", "instead of --as, give this strategy a stop order that a takeover has kept for none")
	cmd.Flags().Uint64Var(&f.difference, "difference", 0, "ID of the reconciliation break (mismatch with the venue's records) to accept, as shown by 'failshut orders'")
	cmd.Flags().BoolVar(&f.accept, "accept", false, "accept the reconciliation break given by --difference")
	return cmd
}

// request parses --as and builds the API request.
func (f *resolveFlags) request() (control.ResolveRequest, error) {
	word, terms, filled := strings.Cut(f.as, "=")
	r := control.ResolveRequest{Account: f.account, As: word, Reason: f.reason, By: f.by, Strategy: f.strategy}
	if f.strategy != "" {
		if f.as != "" {
			return r, command.Usagef("--strategy and --as cannot be combined")
		}
		return r, nil
	}
	ending, err := orders.ParseEnding(word)
	if err != nil {
		return r, command.Usagef("--as is %q, want rejected, cancelled, working or filled=QTY[@PRICE]", f.as)
	}
	if filled != (ending == orders.EndingFilled) {
		return r, command.Usagef("--as is %q: filled requires a quantity (filled=QTY[@PRICE]), and the other outcomes take none", f.as)
	}
	if !filled {
		return r, nil
	}
	var priced bool
	r.Qty, r.Price, priced = strings.Cut(terms, "@")
	if q, err := market.ParseQty(r.Qty); err != nil || q <= 0 {
		return r, command.Usagef("--as is %q, want a quantity above 0 in filled=QTY[@PRICE]", f.as)
	}
	if p, err := market.ParsePrice(r.Price); priced && (err != nil || p <= 0) {
		return r, command.Usagef("--as is %q, want a price above 0 in filled=QTY@PRICE", f.as)
	}
	return r, nil
}

// acceptBreak accepts a reconciliation break.
func acceptBreak(ctx context.Context, env *command.Env, f resolveFlags, args []string) error {
	switch {
	case len(args) > 0:
		return command.Usagef("order ID %q cannot be combined with --difference or --accept", args[0])
	case f.as != "":
		return command.Usagef("--as %q cannot be combined with --difference or --accept", f.as)
	case f.strategy != "":
		return command.Usagef("--strategy cannot be combined with --difference or --accept")
	case f.account == "" || f.difference == 0 || !f.accept:
		return command.Usagef("accepting a reconciliation break requires --account, --difference and --accept")
	}
	return post(ctx, env, f.mutationFlags, "/api/v1/differences/"+strconv.FormatUint(f.difference, 10), resolveSchema, control.DifferenceRequest{
		Account: f.account, Reason: f.reason, By: f.by,
	})
}

func ordersCancelCommand(env *command.Env) *cobra.Command {
	var f operationFlags
	var account string
	cmd := &cobra.Command{
		Use:     "cancel ID --reason TEXT",
		Short:   "Cancel one order",
		Example: "  failshut orders cancel 1000001000000001 --reason 'stale quote'",
		Args:    oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			r := control.CancelRequest{Operation: f.operation(), Account: account, WaitMS: f.wait.Milliseconds()}
			return postOperation(env, cmd, f, "orders/"+url.PathEscape(args[0])+"/cancel", control.CancelSchema, r)
		},
	}
	f.registerWait(cmd, 5*time.Second, "how long to wait for the order to end")
	cmd.Flags().StringVar(&account, "account", "", "account name; required if the order ID exists in several accounts")
	return cmd
}
