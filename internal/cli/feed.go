package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
)

type recordingFlags struct {
	format        string
	snapshots     []string
	groups, ports []string
}

func (f *recordingFlags) on(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.format, "format", "", "format of the recording, such as iex-deep10")
	cmd.Flags().StringArrayVar(&f.snapshots, "snapshot", nil, "file of snapshots to merge in by time (repeatable)")
	cmd.Flags().StringSliceVar(&f.groups, "group", nil, "read only datagrams sent to this IP address (repeatable)")
	cmd.Flags().StringSliceVar(&f.ports, "port", nil, "read only datagrams sent to this UDP port (repeatable)")
}

// recordingFormat returns the format that the flags name, with their capture filter.
func (f *recordingFlags) recordingFormat() (judge.Format, error) {
	format, err := backtest.FormatOf(f.format)
	if err != nil {
		return format, err
	}
	if format.Family != capture.Datagrams && len(f.groups)+len(f.ports) > 0 {
		return format, fmt.Errorf("--group and --port filter packet captures, and format %s is not one", format.Name)
	}
	for _, text := range f.groups {
		group, err := netip.ParseAddr(text)
		if err != nil {
			return format, fmt.Errorf("--group is %q, want an IP address without a port, such as 239.0.0.1", text)
		}
		format.Filter.Groups = append(format.Filter.Groups, group)
	}
	for _, text := range f.ports {
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil || port == 0 {
			return format, fmt.Errorf("--port is %q, want 1 to 65535", text)
		}
		format.Filter.Ports = append(format.Filter.Ports, uint16(port))
	}
	return format, nil
}

func (c *cli) feedCommand() *cobra.Command {
	parent := &cobra.Command{Use: "feed", Short: "Judge and read recordings of market data, and carry feeds with faults", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.feedVerifyCommand(), c.feedBookCommand(), c.feedProxyCommand())
	return parent
}

func (c *cli) feedVerifyCommand() *cobra.Command {
	var flags recordingFlags
	cmd := &cobra.Command{
		Use:     "verify --format F FILE...",
		Short:   "Whether a recording's books can be trusted: gaps, resets, duplicates, malformed, oracle",
		Example: "  failshut feed verify --format iex-deep10 day.pcap.gz\n  failshut feed verify --format binance-spot --snapshot rest.gz ws.gz --output json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return c.feedVerify(cmd.Context(), flags, files)
		},
	}
	flags.on(cmd)
	return cmd
}

func (c *cli) feedVerify(ctx context.Context, flags recordingFlags, files []string) error {
	format, err := flags.recordingFormat()
	if err != nil {
		return endWith(ExitUsage, err)
	}
	report, err := judge.Verify(ctx, format, files, flags.snapshots)
	if err != nil {
		return readingFailed(err)
	}
	if err := answer(c.stdout, c.output, report); err != nil {
		return err
	}
	if c.output == "table" && report.NeverLive() {
		_, _ = fmt.Fprintln(c.stdout, "\nno book was ever live: nothing in this recording can be traded on")
	}
	c.unknown(report)
	return verdictOf(report)
}

// unknown warns of a recording that may well have no gap, and of which nothing was understood.
// It also warns of saturated quantities.
func (c *cli) unknown(r judge.Report) {
	if r.Messages > 0 && r.UnknownTypes == r.Messages {
		c.say("none of the %d messages is known: is this a recording of %s?", r.Messages, r.Format)
	}
	if r.Saturated > 0 {
		c.say("quantities above %s are capped at that value: %d in this recording", feeds.SaturatedQty, r.Saturated)
	}
}

func verdictOf(r judge.Report) error {
	if r.Failed() {
		summary := "verification failed: " + strings.Join(r.Reasons, ", ")
		return answered(ExitVerification, strings.Join(append([]string{summary}, r.Problems...), "; "))
	}
	return nil
}

// readingFailed tells a mistake of usage (files out of order, a threshold that is none, a window of nothing) from a recording
// that does not verify and from one that cannot be read.
func readingFailed(err error) error {
	switch {
	case errors.Is(err, capture.ErrOrder), errors.Is(err, bench.ErrThreshold), errors.Is(err, backtest.ErrWindow):
		return endWith(ExitUsage, err)
	case errors.Is(err, bench.ErrRecording):
		return endWith(ExitVerification, err)
	}
	return endWith(ExitFailure, err)
}

func (c *cli) feedBookCommand() *cobra.Command {
	var flags recordingFlags
	var symbol string
	var depth int
	cmd := &cobra.Command{
		Use:     "book --format F --symbol S --depth N FILE...",
		Short:   "The book after each event, as CSV",
		Example: "  failshut feed book --format iex-deep10 --symbol MSFT --depth 1 day.pcap.gz",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return c.feedBook(cmd.Context(), flags, symbol, depth, files)
		},
	}
	flags.on(cmd)
	cmd.Flags().StringVar(&symbol, "symbol", "", "symbol, as the venue writes it")
	cmd.Flags().IntVar(&depth, "depth", 1, "levels a side")
	return cmd
}

func (c *cli) feedBook(ctx context.Context, flags recordingFlags, symbol string, depth int, files []string) error {
	format, err := flags.recordingFormat()
	if err != nil {
		return endWith(ExitUsage, err)
	}
	if !market.Symbol(symbol).Valid() {
		return usagef("--symbol is %q, want a symbol as the venue writes it", symbol)
	}
	if depth < 1 || depth > judge.MaxDepth {
		return usagef("--depth is %d, want 1 to %d", depth, judge.MaxDepth)
	}
	out := bufio.NewWriterSize(c.stdout, 1<<16)
	report, err := judge.Book(ctx, out, format, market.Symbol(symbol), depth, files, flags.snapshots)
	if err != nil {
		return readingFailed(err) // what is held back stays so: an error alone is no book
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("writing the book: %w", err)
	}
	if !report.SymbolSeen {
		_, _ = fmt.Fprintf(c.stderr, "failshut: warning: the recording never speaks of %s\n", symbol)
	} else if report.NeverLive() {
		c.say("no book was ever live, so there are no rows")
	}
	c.unknown(report)
	return verdictOf(report)
}
