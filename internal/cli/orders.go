package cli

import (
	"encoding/json"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

const ordersSchema = "failshut.orders/1"

type ordersFlags struct {
	clientFlags
	account, symbol, strategy, status, since, after string
	unknown, open                                   bool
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
	flags.StringVar(&f.since, "since", "", "hide orders created before this RFC 3339 time")
	flags.IntVar(&f.limit, "limit", control.OrdersLimit, "maximum number of orders, 1 to "+strconv.Itoa(control.MaxOrdersLimit))
	flags.StringVar(&f.after, "after", "", "pagination cursor: the \"next\" field of the previous page")
}

// listOnlyFlags cannot be combined with an order ID.
var listOnlyFlags = []string{"symbol", "strategy", "status", "unknown", "open", "since", "limit", "after"}

func (f *ordersFlags) query() (url.Values, error) {
	if f.limit < 1 || f.limit > control.MaxOrdersLimit {
		return nil, usagef("--limit is %d, want 1 to %d", f.limit, control.MaxOrdersLimit)
	}
	if f.status != "" {
		if _, ok := orders.ParseStatus(f.status); !ok {
			return nil, usagef("--status is %q, want an order status such as NEW, PF, F, CXL or UNKNOWN", f.status)
		}
	}
	if _, err := market.ParseTimestamp(f.since); err != nil {
		return nil, usagef("--since: %v", err)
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

// queryOf builds a URL query from the non-empty values.
func queryOf(params map[string]string) url.Values {
	q := url.Values{}
	for key, value := range params {
		if value != "" {
			q.Set(key, value)
		}
	}
	return q
}

func withQuery(path string, q url.Values) string {
	if len(q) == 0 {
		return path
	}
	return path + "?" + q.Encode()
}

func (c *cli) ordersCommand() *cobra.Command {
	var f ordersFlags
	cmd := &cobra.Command{
		Use:     "orders [ID]",
		Short:   "List orders, or show the full history of one order",
		Example: "  failshut orders --open --addr unix:./data/n1/admin.sock\n  failshut orders 1000001000000001",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := f.query()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return c.get(cmd.Context(), f.clientFlags, withQuery("/api/v1/orders", q), response{schema: ordersSchema, view: orderListView})
			}
			for _, name := range listOnlyFlags {
				if cmd.Flags().Changed(name) {
					return usagef("--%s cannot be combined with an order ID", name)
				}
			}
			if args[0] == "" {
				return usagef("ID is empty, want a client order ID, or @ followed by the venue's order ID")
			}
			path := withQuery("/api/v1/orders/"+url.PathEscape(args[0]), q)
			return c.get(cmd.Context(), f.clientFlags, path, response{schema: ordersSchema, view: orderView})
		},
	}
	f.register(cmd)
	cmd.AddCommand(c.ordersResolveCommand())
	return cmd
}

// orderRow holds the fields of an order that the table shows.
type orderRow struct {
	ID       string   `json:"id"`
	Account  string   `json:"account"`
	Strategy *string  `json:"strategy"`
	Symbol   string   `json:"symbol"`
	Side     string   `json:"side"`
	Qty      string   `json:"qty"`
	Price    *string  `json:"price"`
	Cum      string   `json:"cum"`
	Avg      *string  `json:"avg"`
	Held     string   `json:"held"`
	Status   string   `json:"status"`
	Reason   *string  `json:"reason"`
	Doubts   []string `json:"doubts"`
	OpenedAt *string  `json:"opened_at"`
}

// accountRow reports whether an account's order list is complete, and its reconciliation breaks.
type accountRow struct {
	Account string  `json:"account"`
	Whole   bool    `json:"whole"`
	Why     *string `json:"why"`

	Differences []struct {
		Number uint64 `json:"number"`
		Text   string `json:"text"`
	} `json:"differences"`
}

// healthy reports whether the account has nothing that the operator needs to see.
func (a accountRow) healthy() bool { return a.Whole && len(a.Differences) == 0 }

func orderListView(body []byte) (any, bool) {
	var v struct {
		Node     string       `json:"node"`
		At       string       `json:"at"`
		Unknown  int          `json:"unknown"`
		Next     *string      `json:"next,omitempty"`
		Accounts []accountRow `json:"accounts,omitempty"`
		Orders   []orderRow   `json:"orders"`
	}
	err := json.Unmarshal(body, &v)
	v.Accounts = slices.DeleteFunc(v.Accounts, accountRow.healthy)
	return v, err == nil
}

// orderView shows every field of a single order, and any problem with its account.
func orderView(body []byte) (any, bool) {
	var v struct {
		Accounts []accountRow      `json:"accounts"`
		Orders   []json.RawMessage `json:"orders"`
	}
	if json.Unmarshal(body, &v) != nil || len(v.Orders) != 1 {
		return nil, false
	}
	if accounts := slices.DeleteFunc(v.Accounts, accountRow.healthy); len(accounts) > 0 {
		return map[string]any{"accounts": accounts, "order": v.Orders[0]}, true
	}
	return v.Orders[0], true
}
