// Command embedded is a program of its own that runs a node. It waits until a strategy has bought
// ten shares on a simulated exchange, and then stops the node:
//
//	go run . cluster init --config node.yaml # once
//	go run .
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Hold buys ten shares, and reports to the program when it holds them.
type Hold struct{ held chan<- market.Qty }

// OnQuote keeps the position at its target.
func (h *Hold) OnQuote(c *strategy.Context, q feeds.Quote) error {
	const want = 10 * market.Unit
	c.Target(q.Instrument, want)
	if qty := c.Position(q.Instrument).Qty; qty == want {
		select {
		case h.held <- qty:
		default: // a handler must not block
		}
	}
	return nil
}

func newApp(held chan<- market.Qty) failshut.App {
	hold := failshut.Strategy("hold", func() *Hold { return &Hold{held: held} })
	return failshut.App{Strategies: []strategy.Def{hold}}
}

func run(ctx context.Context, options failshut.NodeOptions, out io.Writer) error {
	held := make(chan market.Qty, 1)
	node, err := newApp(held).Start(ctx, options)
	if err != nil {
		return err
	}
	if err = node.Ready(ctx); err == nil {
		select {
		case qty := <-held:
			_, err = fmt.Fprintf(out, "holding %s shares\n", qty)
		case <-ctx.Done():
		}
	}
	return errors.Join(err, node.Stop(context.WithoutCancel(ctx)))
}

func main() {
	if len(os.Args) > 1 {
		newApp(nil).Main() // `cluster init` and the other commands
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, failshut.NodeOptions{Config: "node.yaml", Log: slog.Default()}, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
