package cli

import (
	"context"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

const resolveSchema = "failshut.orders.resolve/1"

type resolveFlags struct {
	mutationFlags
	as, account string
	difference  uint64
	accept      bool
}

func (c *cli) ordersResolveCommand() *cobra.Command {
	var f resolveFlags
	cmd := &cobra.Command{
		Use:   "resolve ID --as OUTCOME --reason TEXT",
		Short: "Record the outcome of an order whose state is unknown, or accept a reconciliation break",
		Example: "  failshut orders resolve 1000001000000001 --as rejected --reason 'venue desk: never received'\n" +
			"  failshut orders resolve 1000001000000001 --as filled=40@7.05 --reason 'trade ticket 5512'\n" +
			"  failshut orders resolve --account A1 --difference 1 --accept --reason 'placed by telephone'",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.requireReason(); err != nil {
				return err
			}
			if f.accept || cmd.Flags().Changed("difference") {
				return c.acceptBreak(cmd.Context(), f, args)
			}
			if len(args) == 0 || args[0] == "" {
				return usagef("ID is missing, want a client order ID, or @ followed by the venue's order ID")
			}
			request, err := f.request()
			if err != nil {
				return err
			}
			return c.post(cmd.Context(), f.mutationFlags, "/api/v1/orders/"+url.PathEscape(args[0])+"/resolve", resolveSchema, request)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.as, "as", "", "state of the order, as you confirmed it with the venue: rejected, cancelled, working or filled=QTY[@PRICE]")
	cmd.Flags().StringVar(&f.account, "account", "", "account name; required with --difference, or if the order ID exists in several accounts")
	cmd.Flags().Uint64Var(&f.difference, "difference", 0, "ID of the reconciliation break (mismatch with the venue's records) to accept, as shown by 'failshut orders'")
	cmd.Flags().BoolVar(&f.accept, "accept", false, "accept the reconciliation break given by --difference")
	return cmd
}

// request parses --as and builds the API request.
func (f *resolveFlags) request() (control.ResolveRequest, error) {
	word, terms, filled := strings.Cut(f.as, "=")
	r := control.ResolveRequest{Account: f.account, As: word, Reason: f.reason, By: f.by}
	ending, err := orders.ParseEnding(word)
	if err != nil {
		return r, usagef("--as is %q, want rejected, cancelled, working or filled=QTY[@PRICE]", f.as)
	}
	if filled != (ending == orders.EndingFilled) {
		return r, usagef("--as is %q: filled requires a quantity (filled=QTY[@PRICE]), and the other outcomes take none", f.as)
	}
	if !filled {
		return r, nil
	}
	var priced bool
	r.Qty, r.Price, priced = strings.Cut(terms, "@")
	if q, err := market.ParseQty(r.Qty); err != nil || q <= 0 {
		return r, usagef("--as is %q, want a quantity above 0 in filled=QTY[@PRICE]", f.as)
	}
	if p, err := market.ParsePrice(r.Price); priced && (err != nil || p <= 0) {
		return r, usagef("--as is %q, want a price above 0 in filled=QTY@PRICE", f.as)
	}
	return r, nil
}

// acceptBreak accepts a reconciliation break.
func (c *cli) acceptBreak(ctx context.Context, f resolveFlags, args []string) error {
	switch {
	case len(args) > 0:
		return usagef("order ID %q cannot be combined with --difference or --accept", args[0])
	case f.as != "":
		return usagef("--as %q cannot be combined with --difference or --accept", f.as)
	case f.account == "" || f.difference == 0 || !f.accept:
		return usagef("accepting a reconciliation break requires --account, --difference and --accept")
	}
	return c.post(ctx, f.mutationFlags, "/api/v1/differences/"+strconv.FormatUint(f.difference, 10), resolveSchema, control.DifferenceRequest{
		Account: f.account, Reason: f.reason, By: f.by,
	})
}
