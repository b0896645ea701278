package research

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/wsfeed"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

const dataFetchSchema = "failshut.data.fetch/1"

// fetchResult is the result of "data fetch".
type fetchResult struct {
	Schema string        `json:"schema"`
	Files  []fetchedFile `json:"files"`
	Failed []failedFetch `json:"failed,omitempty"`
}

// failedFetch is a symbol whose file was not written.
type failedFetch struct {
	Symbol market.Symbol `json:"symbol"`
	Error  string        `json:"error"`
}

type fetchedFile struct {
	Name  string    `json:"name"`
	Rows  int       `json:"rows"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	Gaps  int       `json:"gaps"`

	CappedVolumes int `json:"capped_volumes,omitempty"` // rows whose volume is feeds.SaturatedQty
}

type fetchFlags struct {
	feed                   liveFeedFlags
	bars, from, until, dir string
}

func fetchCommand(env *command.Env) *cobra.Command {
	var f fetchFlags
	cmd := &cobra.Command{
		Use:   "fetch --feed NAME --symbols LIST --from DATE",
		Short: "Download past bars from a venue, for backtests",
		Example: "  failshut data fetch --feed binance-spot --symbols BTCUSDT --bars 1h --from 2024-01-01\n" +
			"  failshut data fetch --feed alpaca --symbols AAPL,MSFT --from 2022-01-01 --dir prices",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return fetchData(cmd.Context(), env, &f) },
	}
	f.feed.registerSource(cmd, barFeedNames(env))
	flags := cmd.Flags()
	flags.StringVar(&f.bars, "bars", "1d", "length of the bars, such as 5m or 1h; at most 1d")
	flags.StringVar(&f.from, "from", "", "start at this "+command.LimitForms+", in the venue's time zone")
	flags.StringVar(&f.until, "until", "", "stop before this "+command.LimitForms+" (default: now)")
	flags.StringVar(&f.dir, "dir", ".", "directory for the files")
	return cmd
}

// barFeedNames lists the feed adapters that can read past bars of tradable instruments.
func barFeedNames(env *command.Env) string {
	return strings.Join(slices.DeleteFunc(env.Registry.FeedNames(), func(name string) bool {
		a, _ := env.Registry.Feed(name)
		if a.New == nil {
			return true
		}
		_, reads := a.New().(feeds.BarReader)
		return !reads || a.New().Profile().Inverse
	}), ", ")
}

// query returns the query of the flags, without a symbol.
func (f *fetchFlags) query(feed string, now market.Timestamp) (q feeds.BarQuery, err error) {
	if feed == "alpaca" {
		q.Calendar, _ = calendar.Lookup("XNYS") // built in
	}
	q.Length, err = nodeplan.ParseBarInterval(f.bars)
	if err != nil || q.Length > 24*time.Hour {
		return q, fmt.Errorf("--bars is %q, want a length up to 1d, such as 5m or 1h; backtest --bars merges them into longer ones", f.bars)
	}
	p, err := period.ParseFlags(f.from, f.until)
	local := now.Time().In(q.Calendar.Location())
	q.From, q.Until = p.From.At(local), min(cmp.Or(p.Until.At(local), now), now)
	switch {
	case err != nil:
	case len(f.feed.symbols) == 0:
		err = fmt.Errorf("--symbols is missing, want symbols as %s spells them, separated by commas", feed)
	case f.from == "":
		err = errors.New("--from is missing, want a date such as 2024-01-31")
	case q.From >= now:
		err = fmt.Errorf("--from %s must be in the past; it is now %s", f.from, local.Format("2006-01-02 15:04 MST"))
	case q.From >= q.Until:
		err = fmt.Errorf("--from %s must be before --until %s", f.from, f.until)
	}
	return q, err
}

func fetchData(ctx context.Context, env *command.Env, f *fetchFlags) error {
	name, driver, err := feedDriver(env, &f.feed)
	if err != nil {
		return err
	}
	reader, ok := driver.(feeds.BarReader)
	if !ok {
		return command.Usagef("feed %s has no past bars; use one of %s", name, barFeedNames(env))
	}
	symbols, errSymbols := f.feed.parseSymbols()
	q, err := f.query(name, market.StampOf(env.Now()))
	if err := cmp.Or(errSymbols, err); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	if err := os.MkdirAll(f.dir, 0o777); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	if name == "alpaca" {
		env.Progressf("%s", alpacaForecast(q, len(symbols)))
	}
	result := fetchResult{Schema: dataFetchSchema}
	progress := &fetchProgress{began: env.Now(), symbols: len(symbols)}
	var failures []error
	for n, symbol := range symbols {
		q.Symbol = symbol
		progress.done = n
		d := download{env: env, reader: reader, source: feeds.Env{Venue: driver.Profile().Venue, Symbols: symbols}, query: q, progress: progress}
		path := filepath.Join(f.dir, fmt.Sprintf("%s-%s-%s.csv", url.PathEscape(string(symbol)), f.bars, name))
		file, err := d.run(ctx, path)
		if err == nil {
			result.Files = append(result.Files, file)
			continue
		}
		if errors.Is(err, errors.ErrUnsupported) {
			return command.WithExit(command.ExitUsage, err)
		}
		failures = append(failures, fmt.Errorf("fetch %s: %w", path, err))
		result.Failed = append(result.Failed, failedFetch{symbol, safetext.Line(err.Error())})
		if ctx.Err() != nil || concernsAllSymbols(err) {
			if n+1 < len(symbols) {
				failures = append(failures, fmt.Errorf("not fetched: %s and all later symbols", symbols[n+1]))
			}
			return errors.Join(failures...)
		}
	}
	if len(result.Files) == 0 {
		return errors.Join(failures...)
	}
	if q.Calendar != nil {
		env.Progressf("the bars cover regular hours, and are adjusted for splits but not for dividends")
	}
	if err := env.Print(result); err != nil || len(failures) == 0 {
		return err
	}
	return command.ExitAfterOutput(command.ExitFailure, fmt.Sprintf("%d of %d symbols were not fetched", len(failures), len(symbols)))
}

// concernsAllSymbols reports whether err is an outage or a refused key, which the next symbol would meet too.
func concernsAllSymbols(err error) bool {
	var cause interface{ Temporary() bool }
	return errors.As(err, &cause) && cause.Temporary()
}

// download brings the file of one symbol up to date.
type download struct {
	env    *command.Env
	reader feeds.BarReader
	source feeds.Env
	query  feeds.BarQuery

	progress *fetchProgress
}

func (d *download) run(ctx context.Context, path string) (out fetchedFile, err error) {
	file, err := openBarFile(ctx, path, d.query)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, file.close()) }()
	file.widen(&d.query)
	// A split changes all earlier prices, so the first bar shows whether the rows still fit together.
	for pass := 0; ; pass++ {
		first, err := d.firstBar(ctx)
		if err != nil {
			return out, err
		}
		switch same := file.beginsWith(first); {
		case same && pass > 0:
			return d.finish(file)
		case same || file.summary().Rows == 0:
		case pass > 1:
			return out, errors.New("the venue's first bar keeps changing; try again later")
		default:
			d.env.Progressf("%s: the first bar has changed, as after a split or with an earlier --from; starting again", d.query.Symbol)
			if err := file.reset(); err != nil {
				return out, err
			}
		}
		if err := d.extend(ctx, file); err != nil {
			return out, fmt.Errorf("%w; repeat the command to resume", err)
		}
	}
}

func (d *download) firstBar(ctx context.Context) (feeds.Bar, error) {
	for b, err := range d.bars(ctx, d.query) {
		return b, err
	}
	return feeds.Bar{}, fmt.Errorf("the venue has no finished bars of %s in this period; check --symbols, --from and --until", d.query.Symbol)
}

func (d *download) extend(ctx context.Context, file *barFile) error {
	q := d.query
	if have := file.summary(); have.Rows > 0 {
		q.From = market.StampOf(have.Until)
		d.env.Progressf("%s: resuming after %d bars", q.Symbol, have.Rows)
	}
	var shown time.Time
	for b, err := range d.bars(ctx, q) {
		if err == nil {
			err = file.add(b)
		}
		if err != nil {
			return err
		}
		if now := d.env.Now(); now.Sub(shown) >= progressEvery {
			shown = now
			part := float64(b.Start-q.From) / float64(q.Until-q.From)
			d.env.Progressf("%s: at %s (%.0f%%)%s", q.Symbol, b.Start.Time().UTC().Format(time.DateOnly), 100*part, d.progress.timeLeft(now, part))
		}
	}
	return nil
}

// bars is like BarReader.Bars, but waits for the end of a rate limit.
func (d *download) bars(ctx context.Context, q feeds.BarQuery) iter.Seq2[feeds.Bar, error] {
	return func(yield func(feeds.Bar, error) bool) {
		for ctx.Err() == nil {
			var limit *wsfeed.ThrottledError
			for b, err := range d.reader.Bars(ctx, d.source, q) {
				if errors.As(err, &limit) {
					break
				}
				if !yield(b, err) {
					return
				}
				q.From = b.End
			}
			if limit == nil {
				return
			}
			d.env.Progressf("%s: %v", q.Symbol, limit)
			pause, cancel := context.WithDeadline(ctx, limit.Until)
			<-pause.Done()
			cancel()
		}
		yield(feeds.Bar{}, ctx.Err())
	}
}

// finish publishes the file, and names the parts of the period that have no bars.
func (d *download) finish(file *barFile) (fetchedFile, error) {
	q, out := d.query, file.summary()
	if hasRoomForBar(q, q.From.Time(), out.From) {
		d.env.Progressf("%s: the venue returned no bars before %s", q.Symbol, out.From.Format(time.RFC3339))
	}
	if out.Gaps > 0 {
		d.env.Progressf("%s: gaps in trading hours, for which the venue reports no trades: %d", q.Symbol, out.Gaps)
	}
	if hasRoomForBar(q, out.Until, q.Until.Time()) {
		d.env.Progressf("%s: the venue returned no bars after %s; repeat the command to ask again", q.Symbol, out.Until.Format(time.RFC3339))
	}
	if out.CappedVolumes > 0 {
		d.env.Progressf("%s: the volume of %d bars is too large to hold, and is saved as %s; their prices are exact",
			q.Symbol, out.CappedVolumes, feeds.SaturatedQty)
	}
	backup, err := file.publish()
	if err == nil && backup != "" {
		d.env.Progressf("%s: the previous file is now %s", q.Symbol, backup)
	}
	return out, err
}

// hasRoomForBar reports whether a period holds the trading hours of a bar of q.
func hasRoomForBar(q feeds.BarQuery, from, until time.Time) bool {
	s := q.Calendar.Next(from)
	if s.Open.After(from) {
		from = s.Open
	}
	return until.Sub(from) >= min(q.Length, s.Close.Sub(s.Open))
}
