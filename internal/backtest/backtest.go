package backtest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// Source selects the market data of a backtest: history files, or one recording.
type Source struct {
	Files     []string
	Venues    []market.Venue  // of each history file, or empty to infer it; may be nil
	Actions   []string        // files of splits and dividends, for Reader.Actions
	Messages  []MessageFile   // outside messages for the strategies
	Snapshots []string        // order book snapshots of a recording
	Format    string          // of a recording; empty detects the format
	Filter    capture.Filter  // selects the datagrams of a packet capture
	Reader    history.Options // for history files; its Formats also holds those of recordings
	Symbols   []market.Symbol // empty selects all
	Tick      market.Price    // of every symbol; 0 infers it. A node config file overrides it.
	Lot       market.Qty      // like Tick
	// Calendar is that of every symbol, in place of those in a node config file. It may be nil.
	Calendar *calendar.Calendar
}

// Settings configures one run over the data.
type Settings struct {
	Defs     strategy.Defs
	Strategy string       // strategy to run if Config is nil
	Params   string       // YAML overrides of Strategy's default parameters
	Config   *config.File // validated node config; nil trades every symbol without limits

	From  market.Timestamp // earlier data builds books and warms up indicators; 0 for no limit
	Until market.Timestamp // exclusive end; 0 for no limit. Both apply to the start of a bar.

	Bars   time.Duration // length of the bars that are built for OnBar; 0 for the default
	Warmup []string      // history files that the strategies see before the data

	NoContinuity bool // applies `continuity: false` to every strategy

	MakerFee *market.Rate // at every venue; nil uses each venue's in Config, or none
	TakerFee *market.Rate // like MakerFee
	// FeesInCoins takes the fees of purchases from the quantity bought at every venue, and not only at
	// those whose fees in Config say so.
	FeesInCoins bool

	// IgnoreVolume fills orders whole, whatever the volume of their bar.
	IgnoreVolume bool

	Terms    Terms
	Slippage market.Rate
	Latency  time.Duration // from a decision to the venue; the usual value is sim.PaperLatency
	// CallDelay is the virtual delay of the background calls that state none; nil uses the default.
	CallDelay *time.Duration
	// Cash is the starting capital. If it is positive, the venue rejects with ReasonCash any order
	// that would raise the value, or margin, of all positions above the equity. Zero allows any
	// borrowing.
	Cash market.Notional
	// Equity is the starting capital that strategies see if Cash is zero. The default is 100,000.
	Equity market.Notional
	Seed   uint64

	Observer Observer           // may be nil
	Charts   ChartObserver      // may be nil
	Progress func(done float64) // called every few thousand rows with 0 to 1; may be nil
	Log      *slog.Logger       // may be nil
}

// Fees returns the fees in force at a venue with the given ones in the config file.
func (s *Settings) Fees(configured market.Fees) market.Fees {
	return market.Fees{
		Maker: *cmp.Or(s.MakerFee, &configured.Maker), Taker: *cmp.Or(s.TakerFee, &configured.Taker),
		PerUnit: *cmp.Or(s.Terms.FeePerUnit.of(""), &configured.PerUnit), Min: *cmp.Or(s.Terms.MinFee.of(""), &configured.Min),
	}
}

// ReasonCash is the key in Result.RejectedBy of orders that Settings.Cash could not pay for.
const ReasonCash = sim.ReasonCash

// Config configures a backtest.
type Config struct {
	Source
	Settings
}

// Observer follows a run. It is called on one goroutine, and only for the period from Settings.From to
// Settings.Until. Calls are in time order, except that the fills in a bar are reported at its end.
type Observer interface {
	// Start is called first, with the contracts that are traded and their exchange rates.
	Start(contracts []market.Contract, currencies risk.Currencies)
	// Mark reports the price of contracts[contract]: the close of a bar, a trade, or the middle of a
	// quote. The fills in a bar come before its mark.
	Mark(at market.Timestamp, contract int, price market.Price)
	Fill(Fill)
}

// Fill is one execution.
type Fill struct {
	Time       market.Timestamp // in a bar, its start, or the close for an order at the close
	Contract   int              // index into the contracts given to Observer.Start
	Instrument market.Instrument
	Strategy   string
	Account    market.Account
	Order      market.ClOrdID
	Side       market.Side
	Qty        market.Qty
	Price      market.Price
	Fee        market.Notional // in the contract's currency
	Maker      bool            // the order was resting
	InCoins    bool            // the fee was taken from the purchase, and Qty is what it left
}

// Result is the outcome of a backtest. Nothing in it depends on the wall clock. Of the embedded
// summary, EventHash, Events and StateChanges are not set, and Report only for a recording.
type Result struct {
	ReplaySummary
	Start, End market.Timestamp    // of the data that was played
	Rows       int64               // rows or packets played from Start to End
	Contracts  []market.Contract   // those traded, with the tick and lot in force
	Fees       []market.Fees       // in force for each of Contracts
	WithData   []market.Instrument // those that the data or a feed carries, sorted

	RejectedBy map[string]uint64 // the venue's rejects by reason; their sum is Rejected
	Details    map[string]string // the first full text for a key of Refused or RejectedBy, where there is one
	LapsedBy   map[string]uint64 // expired targets by what last held one; their sum is Lapsed
	Unfilled   uint64            // accepted orders that were cancelled or expired without a fill
	Open       uint64            // orders still working at the end of the data
	Replaces   uint64            // replaces that the venue applied
	Cancels    uint64            // orders that it cancelled on request before the end
	Loose      LooseEnds
	Deaf       []string // strategies without a handler for this kind of data
	Outside    OutsideCounts
	Trips      []Trip
	Actions    []*history.Action // splits and dividends, applied or not, except those of the warm-up; read-only
	Notices    []string          // assumptions of this run; those of the data are in Data.Notices
	Warnings   []string          // sentences about data that a strategy did not receive

	SignalLinks []signals.Link // between the strategies, in no order
	Unpublished []string       // topics that have a subscriber and got no signal, sorted

	OutsideSessions int64  // of Rows, those of history files that their calendar has no session for
	firstOutside    string // describes the first of them

	steps int // of the actor system while the data played
}

// Run surveys the data and runs one backtest. Settings.Progress covers only the run.
func Run(ctx context.Context, cfg Config) (Result, error) {
	data, err := Survey(ctx, cfg.WithCalendars(cfg.Config), nil)
	if err != nil {
		return Result{}, err
	}
	return data.Run(ctx, cfg.Settings)
}

// invalidError is a market.ErrInvalid whose text is written for users of the command.
type invalidError string

func invalidf(format string, args ...any) error { return invalidError(fmt.Sprintf(format, args...)) }

// Error returns the text without a prefix.
func (e invalidError) Error() string { return string(e) }

// Unwrap returns market.ErrInvalid.
func (invalidError) Unwrap() error { return market.ErrInvalid }
