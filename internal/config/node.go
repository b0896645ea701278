package config

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// Node is the contents of a node file. The struct tags are described at decoder.
type Node struct {
	Node    Self    `yaml:"node"`
	Cluster Cluster `yaml:"cluster"`
	Admin   Admin   `yaml:"admin" change:"process"`
	Journal Journal `yaml:"journal"`
	Orders  Orders  `yaml:"orders"`
	// Market data feeds. Each instrument comes from one of them.
	Feeds []Feed `yaml:"feeds" change:"unjudged"`
	// Tradable instruments and their contract specifications.
	Instruments []Listing `yaml:"instruments" change:"compared"`

	Risk Risk `yaml:"risk"`
	// Trading venues.
	Venues []Venue `yaml:"venues" change:"unjudged"`
	// Strategy instances. Each runs on the node that owns its account.
	Strategies []Strategy `yaml:"strategies" change:"compared"`
	// Receivers of notifications about alerts, kill switches and failovers. Give every node the same
	// list. A venue with `live: true` needs this key; write `[]` if Prometheus pages you.
	Notify []Receiver `yaml:"notify" opt:"" change:"process"`

	Signals     Signals     `yaml:"signals" opt:"" change:"unjudged"`
	Protoactor  Protoactor  `yaml:"protoactor" opt:"" change:"unjudged"`
	Recording   Recording   `yaml:"recording" opt:"" change:"process"`
	Telemetry   Telemetry   `yaml:"telemetry" opt:"" change:"process"`
	Supervision Supervision `yaml:"supervision" opt:"" change:"process"`
	Watchdog    Watchdog    `yaml:"watchdog" opt:""`
}

// Self sets the node's identity, data directory and logging.
type Self struct {
	// This node's ID, which must appear in `cluster.peers`.
	ID string `yaml:"id" change:"unjudged"`
	// Directory for the journal, the Raft log and other state.
	Data string `yaml:"data" change:"unjudged"`
	// Actor scheduling mode.
	Dispatch string `yaml:"dispatch" opt:"" one:"shared|loop|pinned" change:"process"`
	// Whether idle actors busy-wait.
	Spin bool `yaml:"spin" opt:"" change:"process"`
	// Seed for jitter, strategies' random numbers and the order IDs of a new data directory. With
	// 0, one is chosen at startup.
	Seed int64 `yaml:"seed" opt:"" min:"0" change:"orders"`

	Log Log `yaml:"log" opt:"" change:"process"`
}

// Log configures logging.
type Log struct {
	// Minimum log level, `warn` if omitted. `--verbose` and `--quiet` override it.
	Level string `yaml:"level" opt:"" one:"debug|info|warn|error" alias:"warning=warn"`
	// Log format, `text` if omitted. `json` also covers progress lines and the exit error.
	Format string `yaml:"format" opt:"" one:"json|text"`
}

// TLS sets the encryption mode and certificate files of a connection.
type TLS struct {
	// With `server`, the client verifies the server's certificate. With `mutual`, both sides
	// verify.
	Mode string `yaml:"mode" one:"none|server|mutual"`
	// PEM file with this node's certificate, followed by any intermediates.
	Cert string `yaml:"cert" opt:""`
	// PEM file with the certificate's private key.
	Key string `yaml:"key" opt:""`
	// PEM file with the certificate authorities trusted to sign the other side's certificate.
	CA string `yaml:"ca" opt:""`
}

// Admin configures the admin API's listeners and access control.
type Admin struct {
	Socket Socket `yaml:"socket"`
	// IP:PORT of the TCP listener. Any address other than loopback requires TLS.
	Listen string `yaml:"listen"`
	// TLS 1.3 for the TCP listener. In mode `mutual`, even health probes need a client certificate.
	// Roles still come from tokens.
	TLS TLS `yaml:"tls"`
	// Role of loopback clients that send no token.
	Anonymous string `yaml:"anonymous" one:"none|viewer"`
	// Local users who may use the Unix socket. Unless it is listed, root counts as `self`.
	UIDs []UID `yaml:"uids"`
	// API tokens. The example tokens are rejected unless `listen` is a loopback address.
	Tokens []Token `yaml:"tokens"`
	// Whether a token from `token create --out` counts as its creator in four-eyes approval. It applies to
	// the tokens that are created while any member has it set.
	CountAsCreator bool `yaml:"count_as_creator" opt:""`
	// Serves `/debug/pprof` to the `admin` role.
	Pprof bool `yaml:"pprof" opt:""`
}

// Socket configures the admin API's Unix socket.
type Socket struct {
	// Socket path, relative to `node.data`.
	Path string `yaml:"path"`
	// File permissions of the socket.
	Mode string `yaml:"mode" one:"0600|0660"`
}

// UID grants roles to a local user who connects through the Unix socket.
type UID struct {
	// Numeric user ID, or `self` for the user running the node.
	UID string `yaml:"uid" lower:""`
	// Roles granted to the user.
	Roles []string `yaml:"roles" one:"viewer|trader|risk|admin"`
	// The user's identity for four-eyes approval. If the user also has a token, use its name. If
	// omitted, the user cannot be one of the two approvers.
	Person string `yaml:"person" opt:""`
}

// Token grants roles to clients that present an API token.
type Token struct {
	// Name of the token's holder, used in entitlements and four-eyes approval.
	Name string `yaml:"name"`
	// Roles granted to the token's holder.
	Roles []string `yaml:"roles" one:"viewer|trader|risk|admin"`
	// SHA-256 of the token, as 64 hexadecimal digits.
	SHA256 string `yaml:"sha256"`
}

// Journal configures the write-ahead log of orders and venue reports.
type Journal struct {
	// Two Crockford base32 characters that start every client order ID. Use a different value on
	// each node.
	Group string `yaml:"group" change:"unjudged"`
	// Size of each journal file.
	Segment Size `yaml:"segment" opt:"" min:"64KiB" max:"1GiB" change:"process"`
	// Free disk space below which the gate closes. It must be at least two segments.
	Floor Size `yaml:"floor" opt:"" min:"0B" change:"unjudged"`
	// How long segments that a checkpoint has superseded are kept for audit.
	Keep time.Duration `yaml:"keep" opt:"" above:"0s" change:"process"`
	// Total size above which superseded segments are deleted before `keep` has passed. Segments that
	// recovery needs always stay. 0 sets no limit.
	MaxSize Size `yaml:"max_size" opt:"" min:"0B" change:"process"`
	// Maximum number of records waiting to be written.
	Queue int `yaml:"queue" opt:"" min:"1" change:"process"`

	Batch Batch `yaml:"batch" opt:"" change:"process"`
}

// Batch limits how much is written per disk sync.
type Batch struct {
	// Maximum records per sync.
	Records int `yaml:"records" opt:"" min:"1"`
	// Maximum bytes per sync.
	Bytes Size `yaml:"bytes" opt:"" min:"64KiB"`
}

// Listing is a tradable instrument and its contract specification. If its venue or feed can list
// instruments, omitted terms are loaded at startup.
type Listing struct {
	// Ticker symbol, unique at its venue.
	Symbol market.Symbol `yaml:"symbol" change:"compared"`
	// Name of the venue that lists the instrument.
	Venue market.Venue `yaml:"venue" change:"compared"`
	// Currency of the instrument's prices.
	Currency string `yaml:"currency" upper:"" change:"unjudged"`
	// Minimum price increment.
	Tick market.Price `yaml:"tick" above:"0" change:"unjudged"`
	// Minimum quantity increment.
	Lot market.Qty `yaml:"lot" above:"0" change:"unjudged"`
	// Contract multiplier: notional value is price × quantity × multiplier.
	Multiplier market.Factor `yaml:"multiplier" above:"0" change:"unjudged"`
	// Smallest order quantity, a multiple of `lot`. If omitted, the minimum that the venue reports applies.
	MinQty market.Qty `yaml:"min_qty" above:"0" change:"unjudged"`
	// Largest order quantity, a multiple of `lot`. If omitted, the maximum that the venue reports applies.
	MaxQty market.Qty `yaml:"max_qty" above:"0" change:"unjudged"`
	// Smallest order value that the venue accepts, in `currency`. A backtest cannot load it from
	// the venue. If the venue reports a higher one, that applies.
	MinValue market.Notional `yaml:"min_value" above:"0" opt:"" change:"unjudged"`
	// Most stop orders that the venue lets an account have open in the instrument. A backtest cannot
	// load it from the venue, and assumes 5 at Binance. If the venue reports fewer, that applies.
	MaxStops int `yaml:"max_stops" min:"1" opt:"" change:"unjudged"`
	// Amount that one contract ties up in place of its value, in `currency`. It applies to a
	// strategy's cash, and to the `--cash` limit of a backtest.
	Margin market.Notional `yaml:"margin" above:"0" opt:"" change:"orders"`
	// Replaces `fees.per_unit` of the venue.
	FeePerUnit market.Notional `yaml:"fee_per_unit" above:"0" opt:"" change:"orders"`
	// Replaces `fees.min` of the venue.
	MinFee market.Notional `yaml:"min_fee" above:"0" opt:"" change:"orders"`
	// Trading [calendar](../guides/calendars.md): `XNYS`, `XLON`, `CMES`, `24/7`, `24/7:ZONE` or the
	// path of a file. If omitted, the market is always open, but a stock at Alpaca follows `XNYS`.
	Calendar string `yaml:"calendar" opt:"" change:"unjudged"`
	// Sessions is the loaded Calendar, the one that the venue implies, or nil.
	Sessions *calendar.Calendar `yaml:"-"`
}

// Strategy is a strategy instance that trades one account at each of its venues.
type Strategy struct {
	// Unique instance name, used in entitlements and limit scopes: up to 64 letters, digits, `_`, `-`
	// and `.`.
	Name string `yaml:"name" change:"compared"`
	// Earlier name of the strategy. Its positions, orders, state and limits
	// [continue](../operations/deploying.md#rename-a-strategy) under the new one. The key can be
	// removed once every node has run with it.
	RenamedFrom string `yaml:"renamed_from" opt:"" change:"compared"`
	// Name of a strategy compiled into the binary.
	Use string `yaml:"use" change:"unjudged"`
	// Account that the strategy trades.
	Account market.Account `yaml:"account" change:"compared"`
	// In place of `account`, one account at each of several venues. They need the same `home` and
	// the same `standby` list.
	Accounts []market.Account `yaml:"accounts" opt:"" change:"compared"`
	// Feed names. Unless the list is empty, the strategy reads the feeds that carry its instruments.
	Feeds []string `yaml:"feeds" change:"unjudged"`
	// Instruments that the strategy subscribes to: `SYMBOL@VENUE`, or `SYMBOL` at every venue. If one
	// strategy of an account has this key, all need it.
	Instruments []Selector `yaml:"instruments" change:"compared"`
	// Values that override the strategy's default parameters.
	Params Raw `yaml:"params" opt:"" change:"compared"`
	// Share of its accounts' capital that the strategy's [equity](../guides/equity.md) starts from,
	// such as `0.5`. If omitted, it is 1, or unknown if another strategy trades one of the accounts.
	Allocation market.Factor `yaml:"allocation" opt:"" above:"0" max:"1" change:"orders"`
	// Length of the bars for `OnBar`. The default is that of the warm-up bars, or 200ms with a venue of
	// kind `sim`; any other node needs the key. A backtest on a file of bars uses those by default.
	Bars time.Duration `yaml:"bars" opt:"" min:"1ms" max:"366d" change:"compared"`
	// Prices that bars are built from: trades (the default) or the mid prices of quotes.
	BarPrices string `yaml:"bar_prices" opt:"" one:"trades|mid" change:"unjudged"`
	// History files, relative to this file, that are replayed to the strategy before it may trade.
	Warmup []string `yaml:"warmup" opt:"" change:"orders"`
	// What to do with flawed rows in the warm-up files: skip or repair. By default they are an error.
	WarmupBadRows string `yaml:"warmup_bad_rows" opt:"" one:"skip|repair" change:"orders"`
	// What the prices of the warm-up files are [adjusted for](../guides/corporate-actions.md#raw-or-adjusted).
	// By default that is inferred.
	WarmupPriceBasis string `yaml:"warmup_price_basis" opt:"" one:"raw|split-adjusted|adjusted" change:"orders"`
	// What the dividends in the warm-up files are adjusted for. By default they match the prices.
	WarmupDividendBasis string `yaml:"warmup_dividend_basis" opt:"" one:"raw|split-adjusted" change:"orders"`
	// Stores state, timers and bars across restarts, and lets a target stand until it is reached. The
	// value `false` is [deprecated](continuity.md), and still works.
	Continuity bool `yaml:"continuity" change:"unjudged"`
	// Keeps the [saved state](../operations/deploying.md#change-a-parameter) when `params` change in
	// this file. If false, such a change discards it.
	KeepState bool `yaml:"keep_state" change:"compared"`
	// Runs the strategy in [a process of its own](../guides/isolation.md), so that it cannot end the
	// node and can be reloaded. Needs Linux.
	Process bool `yaml:"process" opt:"" change:"process"`
	// With `process`, the resident memory above which the node kills and restarts that process. The
	// default is 512MiB.
	MaxMemory Size `yaml:"max_memory" opt:"" min:"64MiB" max:"1024GiB" change:"process"`

	Supervision StrategySupervision `yaml:"supervision" opt:"" change:"process"`
	Mailbox     Mailbox             `yaml:"mailbox" opt:"" change:"unjudged"`

	unlisted bool // the file omits Instruments
}

// MemoryLimit returns the max_memory of a strategy that has its own process.
func (s *Strategy) MemoryLimit() Size { return cmp.Or(s.MaxMemory, 512*MiB) }

// Telemetry configures the export of monitoring data.
type Telemetry struct {
	Metrics Metrics `yaml:"metrics" opt:""`
	Traces  Traces  `yaml:"traces" opt:""`
	// File that overrides the built-in service level objectives and alerts, relative to this file.
	SLO string `yaml:"slo" opt:""`
	// Your own service level objectives, in addition to the built-in ones.
	Objectives []Objective `yaml:"objectives" opt:""`
	// Sampling interval of Go runtime metrics.
	Runtime time.Duration `yaml:"runtime" opt:"" above:"0s"`
}

// Metrics configures Prometheus metrics.
type Metrics struct {
	// Serves `/metrics` on the admin API. If false, the route returns 404.
	Enabled bool `yaml:"enabled"`
	// Whether the order latency histograms carry the IDs of kept traces.
	Exemplars bool `yaml:"exemplars" opt:""`
}

// Traces configures trace sampling and export. `OTEL_*` environment variables override it.
type Traces struct {
	// Trace export protocol. If omitted, traces are exported when an endpoint is set.
	Exporter string `yaml:"exporter" opt:"" one:"none|otlp"`
	// URL of an OTLP/HTTP receiver. With exporter otlp, empty means `http://localhost:4318`.
	Endpoint string `yaml:"endpoint" opt:"" empty:"ok"`
	// Share of ordinary orders whose traces are kept, in addition to slow, rejected and UNKNOWN ones.
	SampleBps int `yaml:"sample_bps" opt:"" min:"0" max:"10000"`
	// Tick-to-order time above which an order counts as slow.
	Slow time.Duration `yaml:"slow" opt:"" above:"0s"`
}

// Watchdog sets the disk and clock conditions that stop trading.
type Watchdog struct {
	Disk  DiskWatch  `yaml:"disk" opt:"" change:"unjudged"`
	Clock ClockWatch `yaml:"clock" opt:"" change:"unjudged"`
}

// DiskWatch sets latency and free space thresholds for the disk that holds the journal and Raft
// log.
type DiskWatch struct {
	// A write pending this long restricts the node to cancels. For a Raft write, the node gives up
	// leadership. It must be less than `dead`.
	Slow time.Duration `yaml:"slow" opt:"" above:"0s"`
	// A write pending this long closes the gate. For a Raft write, the node exits after at least 30 s,
	// unless it is the only voter.
	Dead time.Duration `yaml:"dead" opt:"" above:"0s"`
	// Free space below which the node stops requesting risk capacity and tries to hand over
	// leadership.
	NoGrants Size `yaml:"no_grants" opt:"" min:"0B"`
	// Like `no_grants`, as a share of the file system's size. The higher threshold applies.
	NoGrantsBps int `yaml:"no_grants_bps" opt:"" min:"0" max:"10000"`
	// Smallest file system to which `no_grants_bps` applies.
	NoGrantsBpsFrom Size `yaml:"no_grants_bps_from" opt:"" min:"0B"`
	// Free space below which the gate closes and open orders are cancelled. It must not exceed
	// `no_grants`.
	Shut Size `yaml:"shut" opt:"" min:"0B"`
	// Size of a reserve file that is deleted to record a kill switch trip on a full disk. It must
	// be less than `shut`.
	Ballast Size `yaml:"ballast" opt:"" min:"0B"`
}

// ClockWatch configures the detection of clock jumps.
type ClockWatch struct {
	// If the system's clocks jump apart by more than this, the node may only cancel until its
	// next lease renewal.
	Step time.Duration `yaml:"step" opt:"" above:"0s"`
}

// Recording saves what each strategy receives and decides in the directory `recordings` of
// `node.data`, for [`failshut strategy replay`](../guides/replay.md). Backtests are not recorded,
// and `failshut paper` needs `--record`.
type Recording struct {
	// Whether strategies are recorded.
	Enabled bool `yaml:"enabled"`
	// Disk space for all recordings. The oldest finished runs are deleted first, and one run may
	// take half of it.
	MaxSize Size `yaml:"max_size" opt:"" min:"1MiB"`
}
