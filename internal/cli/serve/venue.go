package serve

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/internal/ops/venuecheck"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

type venueFlags struct {
	file, ledger, faults string
	sync                 bool
	seed                 uint64
}

func venueCommand(env *command.Env) *cobra.Command {
	var f venueFlags
	cmd := &cobra.Command{
		Use:     "venue --config FILE",
		Short:   "Run the simulated exchange as a separate process",
		Example: "  failshut venue --config venue.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, err := exchangeConfig(env, f, cmd.Flags().Changed("seed"))
			if err != nil {
				return err
			}
			return explainBind(runVenue(cmd.Context(), env, f, file.Exchange), keysIn(file))
		},
	}
	cmd.Flags().StringVar(&f.file, "config", "", "venue config file (required)")
	cmd.Flags().StringVar(&f.ledger, "ledger", "", "file that records all orders and trades (default: ledger.file in the config file)")
	cmd.Flags().BoolVar(&f.sync, "ledger-sync", false, "sync the record of orders and trades to disk before sending each message")
	cmd.Flags().StringVar(&f.faults, "faults", "", "YAML file of faults to inject, replacing those in the config file")
	cmd.Flags().Uint64Var(&f.seed, "seed", 0, "random seed for order flow and faults (default: venue.seed in the config file)")
	cmd.AddCommand(venueCheckCommand(env), venueCertifyCommand(env))
	return cmd
}

// exchangeConfig loads the venue config file and applies the flag overrides.
func exchangeConfig(env *command.Env, f venueFlags, seeded bool) (*config.File, error) {
	env.Server = true
	file, err := env.LoadConfig("config", f.file, config.KindVenue)
	if err != nil {
		return nil, err
	}
	x := file.Exchange
	x.Ledger.Sync = x.Ledger.Sync || f.sync
	if seeded {
		x.Venue.Seed = int64(f.seed) // only the bit pattern matters
	}
	if f.faults == "" {
		return file, nil
	}
	src, err := command.ReadLimited(f.faults, config.MaxBytes)
	if err != nil {
		return nil, command.WithExit(command.ExitFailure, fmt.Errorf("read faults file: %w", err))
	}
	var mistakes config.Mistakes
	if x.Faults, mistakes = config.ReadFaults(src, x); len(mistakes) > 0 {
		return nil, command.WithExit(command.ExitConfig, errors.New(mistakes.Text(f.faults)))
	}
	return file, nil
}

func runVenue(ctx context.Context, env *command.Env, f venueFlags, file *config.Exchange) error {
	signals := command.NotifySignals()
	defer signals.Stop()
	defer ignoreReloadSignals(env)()
	v, err := simserver.OpenVenue(ctx, simserver.VenueConfig{
		File: file, Dir: filepath.Dir(f.file), Ledger: f.ledger, Log: env.LogAs(file.Venue.Log), Progress: env.Progressf,
	})
	switch {
	case err != nil && command.StoppedBy(ctx, err):
		env.Progressf("interrupted during startup: %v", err)
		return nil
	case errors.Is(err, simserver.ErrDay), errors.Is(err, sim.ErrInputs), errors.Is(err, sim.ErrLedger):
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%w; to start a new trading day, use an empty data directory (config key venue.data) and a new ledger file", err))
	case err != nil:
		return startupError(err)
	}
	result, err := awaitService(ctx, env, v, signals)
	if err != nil {
		return err
	}
	summary, err := v.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return command.WithExit(command.ExitTripped, err)
	}
	return printSummary(env, summary, result)
}

func venueCheckCommand(env *command.Env) *cobra.Command {
	var file, data, account, symbol, price, qty string
	cmd := &cobra.Command{
		Use:   "check --config FILE",
		Short: "Check whether a node could trade at its venues",
		Example: "  failshut venue check --config node.yaml\n" +
			"  failshut venue check --config node.yaml --place BTCUSDT --price 50000",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			order, err := testOrder(symbol, price, qty)
			if err != nil {
				return err
			}
			f, err := env.LoadConfig("config", file, config.KindNode)
			if err != nil {
				return err
			}
			if open := f.UnstatedFIX(); len(open) > 0 { // the check would send a password, and perhaps an order
				return command.WithExit(command.ExitConfig, errors.New(config.MistakesOf(open).Text(f.Name)))
			}
			report, err := venuecheck.Run(cmd.Context(), f, venuecheck.Options{
				Account: market.Account(account), Order: order, Data: command.DataDir(data, file, f), Log: env.Log(),
				Feeds: true,
			})
			switch {
			case errors.Is(err, venuecheck.ErrSelection):
				return command.WithExit(command.ExitUsage, err)
			case errors.Is(err, venuecheck.ErrProduction):
				return command.WithExit(command.ExitPrecondition, err)
			}
			if err = errors.Join(env.Print(report), err); err == nil && !report.OK {
				return command.ExitAfterOutput(command.ExitVerification, "a check failed")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "node config file (required)")
	cmd.Flags().StringVar(&account, "account", "", "check only this account (default: all that the node can trade)")
	cmd.Flags().StringVar(&symbol, "place", "", "also place and cancel one limit buy order in this symbol; test accounts only")
	cmd.Flags().StringVar(&data, "data", "", "data directory with the journal (default: node.data in the config file)")
	cmd.Flags().StringVar(&price, "price", "", "limit price for --place; choose one below the market, so that the order does not fill")
	cmd.Flags().StringVar(&qty, "qty", "", "quantity for --place (default: the smallest that the venue accepts)")
	return cmd
}

// testOrder parses the flags of the test order. It returns nil if none is requested.
func testOrder(symbol, price, qty string) (_ *venuecheck.Order, err error) {
	if symbol == "" {
		if price != "" || qty != "" {
			return nil, command.Usagef("--price and --qty need --place")
		}
		return nil, nil //nolint:nilnil // no order is not an error
	}
	o := &venuecheck.Order{Symbol: market.Symbol(symbol)}
	if o.Price, err = market.ParsePrice(price); err != nil || o.Price <= 0 {
		return nil, command.Usagef("--price is %q, want a positive limit price below the market", price)
	}
	if qty != "" {
		if o.Qty, err = market.ParseQty(qty); err != nil || o.Qty <= 0 {
			return nil, command.Usagef("--qty is %q, want a positive quantity", qty)
		}
	}
	return o, nil
}
