package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/util/period"
)

type reportFlags struct {
	clientFlags
	options                     backtesting.LiveOptions
	from, until, timezone, cash string
}

func reportCommand(env *command.Env) *cobra.Command {
	var f reportFlags
	cmd := &cobra.Command{
		Use:   "report [flags]",
		Short: "Report the PnL and trades of a live period, as a backtest does",
		Example: "  failshut report --from today --trades today.csv\n" +
			"  failshut report --from yesterday --until today\n" +
			"  failshut report --from '2026-03-02 15:30' --timezone Europe/Berlin\n" +
			"  failshut report --strategy cross1 --from 2026-03-01 --until 2026-04-01 --report march.html",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runReport(cmd.Context(), env, &f) },
	}
	f.register(cmd)
	flags, o := cmd.Flags(), &f.options
	flags.StringVar(&o.Account, "account", "", "report only this account")
	flags.StringVar(&o.Strategy, "strategy", "", "report only this strategy or trader")
	flags.StringVar(&f.from, "from", "", "start at this "+command.LimitForms+" (default: the start of the history)")
	flags.StringVar(&f.until, "until", "", "stop before this "+command.LimitForms+" (default: now)")
	flags.StringVar(&f.timezone, "timezone", "", "time zone of the output, and of times of day in --from and --until, "+
		"such as America/New_York or +02:00 (default: that of the firm's trading day)")
	flags.StringVar(&f.cash, "cash", "", "starting equity, on which returns are based (default: the accounts' "+
		"equity less the PnL since the start)")
	flags.StringVar(&o.Report, "report", "", "write an HTML report with charts to this file")
	flags.StringVar(&o.Trades, "trades", "", "write every fill to this file as CSV")
	flags.StringVar(&o.EquityFile, "equity", "", "write the equity at the end of each day to this file as CSV")
	flags.StringVar(&o.PeriodsPerYear, "periods-per-year", "", "days with data in a year, for all annualised "+
		"figures (default: 252 or 365 if the period fits one, or else the observed number)")
	return cmd
}

func runReport(ctx context.Context, env *command.Env, f *reportFlags) error {
	o := f.options
	zone, errZone := command.ParseZone(f.timezone)
	o.Zone = zone
	from, until, errPeriod := f.period(zone)
	var errCash error
	if f.cash != "" {
		o.Cash, errCash = backtesting.ParseCash(f.cash)
	}
	if err := errors.Join(errPeriod, errZone, errCash); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	path := withQuery(control.HistoryPath, queryOf(map[string]string{
		"from": from, "until": until, "account": o.Account, "strategy": o.Strategy, "equity": strconv.FormatBool(f.cash == ""),
	}))
	o.Fetch = func() (*api.History, error) { return fetchHistory(ctx, env, f.clientFlags, path) }
	out, complete, err := backtesting.Live(o)
	if _, usage := errors.AsType[backtesting.UsageError](err); usage {
		return command.WithExit(command.ExitUsage, err)
	}
	if err != nil {
		return err
	}
	if err := env.PrintView(out.JSON, command.Preformatted(out.Text)); err != nil || complete {
		return err
	}
	return command.ExitAfterOutput(command.ExitPartial, "the history has gaps in this period; see the output for details")
}

// period returns the limits for control.HistoryQuery. The node resolves dates, and times too if zone is
// nil, because only it knows the firm's zone and days.
func (f *reportFlags) period(zone *time.Location) (from, until string, err error) {
	p, err := period.ParseFlags(f.from, f.until)
	if zone != nil {
		p = period.Period{From: p.From.In(zone), Until: p.Until.In(zone)}
	}
	if p.Until.IsNow() { // the default, which every release accepts
		p.Until = period.Limit{}
	}
	return p.From.String(), p.Until.String(), err
}

func fetchHistory(ctx context.Context, env *command.Env, f clientFlags, path string) (*api.History, error) {
	client, err := f.dial()
	if err != nil {
		return nil, err
	}
	status, body, err := fetchFirst(ctx, env, client, []string{path})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return nil, command.WithExit(command.ExitUnreachable, fmt.Errorf("%w; a long period may need a longer --timeout", err))
	case err != nil:
		return nil, command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	case status >= http.StatusBadRequest && bytes.Contains(body, []byte(`"no such endpoint`)):
		return nil, command.WithExit(command.ExitPrecondition,
			errors.New("the node runs an older release, which keeps no trade history; upgrade it, or select an "+
				"upgraded member with --addr"))
	}
	var h api.History
	if err := json.Unmarshal(body, &h); err == nil && h.Schema == api.HistorySchema {
		return &h, nil
	} else if h.Schema == api.HistorySchema {
		return nil, command.WithExit(command.ExitUnreachable, fmt.Errorf("read the node's response: %w", err))
	}
	return nil, show(env, status, body, response{schema: api.HistorySchema}) // an error, or another schema
}
