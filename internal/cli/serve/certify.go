package serve

import (
	"context"
	"errors"
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/certify"
	"github.com/failshut/failshut/market"
)

type certifyFlags struct{ file, symbol, transcript, account, data string }

func venueCertifyCommand(env *command.Env) *cobra.Command {
	var f certifyFlags
	cmd := &cobra.Command{
		Use:     "certify --config FILE --symbol SYMBOL --transcript FILE",
		Short:   "Trade in a test account, and verify each step against the venue's records",
		Example: "  failshut venue certify --config node.yaml --symbol SPY --transcript certify.jsonl",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return runCertify(cmd.Context(), env, f) },
	}
	cmd.Flags().StringVar(&f.file, "config", "", "node config file (required)")
	cmd.Flags().StringVar(&f.symbol, "symbol", "", "symbol to trade; it must have no position and no open order (required)")
	cmd.Flags().StringVar(&f.transcript, "transcript", "", "new file for the requests, answers and frames, without credentials (required)")
	cmd.Flags().StringVar(&f.account, "account", "", "account to trade in (default: the only one at the symbol's venue)")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory of the account's node, which is only read (default: node.data in the config file)")
	return cmd
}

func runCertify(ctx context.Context, env *command.Env, f certifyFlags) error {
	switch {
	case f.symbol == "":
		return command.Usagef("--symbol is missing, want the symbol to trade")
	case f.transcript == "":
		return command.Usagef("--transcript is missing, want the name of a new file")
	}
	file, err := env.LoadConfig("config", f.file, config.KindNode)
	if err != nil {
		return err
	}
	if !signal.Ignored(syscall.SIGHUP) { // a closed terminal must not leave a position
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	log := slog.New(slog.DiscardHandler)
	if env.Verbose {
		env.QueueLog()
		log = env.Log()
	}
	report, err := certify.Run(ctx, file, certify.Options{
		Symbol: market.Symbol(f.symbol), Account: market.Account(f.account), Transcript: f.transcript,
		Data: command.DataDir(f.data, f.file, file), Log: log, Progress: env.Progressf,
	})
	switch {
	case errors.Is(err, certify.ErrSelection):
		return command.WithExit(command.ExitUsage, err)
	case errors.Is(err, certify.ErrRefused):
		return command.WithExit(command.ExitPrecondition, err)
	case len(report.Steps) == 0:
		return err
	}
	err = errors.Join(err, env.Print(report))
	if status := certifyStatuses[report.Result]; status != command.ExitOK {
		if err != nil {
			env.Progressf("%v", err)
		}
		return command.ExitAfterOutput(status, report.Summary)
	}
	return err
}

var certifyStatuses = map[string]int{
	certify.Passed: command.ExitOK, certify.Incomplete: command.ExitPartial,
	certify.Failed: command.ExitVerification, certify.Interrupted: command.ExitInterrupted,
}
