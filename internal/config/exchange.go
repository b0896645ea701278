package config

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// Exchange is the contents of a venue file, which configures the simulated exchange.
type Exchange struct {
	Venue ExchangeSelf `yaml:"venue"`
	FIX   Acceptor     `yaml:"fix"`
	// Client sessions. Each belongs to an account and is used by the node that owns the account.
	Sessions []Target `yaml:"sessions"`

	Orders ExchangeOrders `yaml:"orders"`
	// Schedule of trading phases.
	Phases []PhaseAt `yaml:"phases"`
	// Instruments listed on the exchange.
	Instruments []Quoted `yaml:"instruments"`

	Feed   ExchangeFeed `yaml:"feed"`
	Flow   Flow         `yaml:"flow"`
	Ledger LedgerKeys   `yaml:"ledger"`
	// Faults to inject.
	Faults []Fault `yaml:"faults" opt:""`

	Broker Broker `yaml:"broker" opt:""`
	// Commission rates that the exchange charges and reports with each fill.
	Fees Fees `yaml:"fees" opt:""`
}

// Broker imitates the quirks of real brokers. All are off by default.
type Broker struct {
	// Length of a trading day. With `24h`, the day changes at midnight UTC.
	Day time.Duration `yaml:"day" opt:"" min:"1s"`
	// How long a new order stays in status PendingNew, without an OrderID.
	PendingNew time.Duration `yaml:"pending_new" opt:"" min:"0s"`
	// Gives every nth fill an invalid LastQty, even when resent.
	UnreadableEvery int `yaml:"unreadable_every" opt:"" min:"0"`
	// Restarts ExecIDs each day.
	DailyExecIDs bool `yaml:"daily_exec_ids" opt:""`
	// Restarts OrderIDs each day.
	DailyOrderIDs bool `yaml:"daily_order_ids" opt:""`
	// Disconnects clients and restarts sequence numbers each day.
	DailySequenceReset bool `yaml:"daily_sequence_reset" opt:""`
	// Rejects a Logon that does not request a sequence reset (141=Y).
	ResetRequired bool `yaml:"reset_required" opt:""`
	// Answers requests about finished orders with "unknown order".
	ForgetFinished bool `yaml:"forget_finished" opt:""`
	// Rejects position requests.
	NoPositionReports bool `yaml:"no_position_reports" opt:""`
	// Adds an empty Text (58) field to fills.
	EmptyFields bool `yaml:"empty_fields" opt:""`
	// Adds EncodedText containing the FIX delimiter to fills.
	DataFields bool `yaml:"data_fields" opt:""`
	// Writes decimals in forms such as `1.` and `.5`.
	OddDecimals bool `yaml:"odd_decimals" opt:""`
	// Sends 39=U and 37=0 in an empty mass status reply.
	UndefinedStatus bool `yaml:"undefined_status" opt:""`
	// Reports positions as start-of-day and end-of-day rows instead of a total.
	PositionRows bool `yaml:"position_rows" opt:""`
}

// ExchangeSelf sets the exchange's identity, data directory and logging.
type ExchangeSelf struct {
	// Venue name, matching `venues[].name` in the node file.
	Name market.Venue `yaml:"name"`
	// Random seed for background orders and faults.
	Seed int64 `yaml:"seed" min:"0"`
	// Time source of the exchange.
	Clock string `yaml:"clock" opt:"real" one:"real"`
	// Loopback IP:PORT of the HTTP API that controls faults and trading phases.
	Control string `yaml:"control"`
	// Directory for FIX session state that survives a restart.
	Data string `yaml:"data"`

	Log Log `yaml:"log" opt:""`
}

// Acceptor configures the exchange's FIX acceptor.
type Acceptor struct {
	// IP:PORT for FIX connections.
	Listen string `yaml:"listen"`
	// The exchange's CompID.
	Sender string `yaml:"sender"`
	// FIX version of the acceptor.
	Version string `yaml:"version" opt:"FIX.4.4" one:"FIX.4.2|FIX.4.4"`

	Heartbeat HeartbeatSpan `yaml:"heartbeat"`
	// Time that a new connection has to send its Logon.
	LogonTimeout time.Duration `yaml:"logon_timeout" above:"0s"`
	// Resends reports on request. If false, resend requests get gap fills.
	Resend bool `yaml:"resend"`
}

// HeartbeatSpan limits the heartbeat interval that a client may request.
type HeartbeatSpan struct {
	// Shortest interval accepted.
	Min time.Duration `yaml:"min" above:"0s"`
	// Longest interval accepted.
	Max time.Duration `yaml:"max" above:"0s"`
}

// Target is a client session of the exchange.
type Target struct {
	// The client's CompID.
	Target string `yaml:"target"`
	// Account that the session trades.
	Account market.Account `yaml:"account"`
	// Whether a logout, a lost connection or both cancel the session's open orders.
	CancelOnDisconnect string `yaml:"cancel_on_disconnect" one:"off|logout|disconnect|both"`
	// Delay before `cancel_on_disconnect` takes effect.
	Grace time.Duration `yaml:"grace" min:"0s"`
	// Lets a logon from another node replace the current connection.
	Takeover bool `yaml:"takeover"`
	// When a Logon may reset sequence numbers. `takeover` allows it only when a different node logs
	// on.
	Reset string `yaml:"reset" one:"never|takeover|always"`
	// Makes this a drop copy session for the account. `cancel_on_disconnect` must be `off`.
	DropCopy bool `yaml:"drop_copy" opt:"false"`
	// Starting cash of the account. If set, the exchange reports the cash with the positions, in
	// user-defined tag 20901. It does not limit orders.
	Cash market.Notional `yaml:"cash" opt:"" above:"0"`
	// Username that the Logon must carry.
	Username string `yaml:"username" opt:""`
	// Password that the Logon must carry.
	Password Secret `yaml:"password" opt:""`
}

// ExchangeOrders sets which orders and requests the exchange accepts.
type ExchangeOrders struct {
	// Handling of a repeated ClOrdID. `strict` rejects the order, and `none` executes it again.
	// `possresend` returns its status if PossResend is set, and otherwise executes it.
	Dedupe string `yaml:"dedupe" one:"strict|possresend|none"`
	// Which order is cancelled when two orders of one account would match.
	SelfTrade string `yaml:"self_trade" one:"off|cancel_new|cancel_old|cancel_both"`
	// Accepts OrderMassStatusRequest.
	MassStatus bool `yaml:"mass_status"`
	// Accepts OrderMassCancelRequest.
	MassCancel bool `yaml:"mass_cancel"`
	// Accepted order types.
	Types []string `yaml:"types" one:"limit|market|stop"`
	// Accepted time-in-force values, and whether post-only orders are accepted.
	TIFs []string `yaml:"tifs" one:"day|gtc|ioc|fok|post_only"`
	// Maximum number of open orders in one account.
	MaxOpenPerAccount int `yaml:"max_open_per_account" min:"1"`
}

// PhaseAt schedules a trading phase.
type PhaseAt struct {
	// Time from the exchange's start until the phase begins.
	After time.Duration `yaml:"after" min:"0s"`
	// Trading phase to enter.
	Phase string `yaml:"phase" one:"pre_open|auction|continuous|halt|closed"`
	// Symbols affected, or all if omitted.
	Symbols []market.Symbol `yaml:"symbols" opt:""`
}

// Quoted is an instrument listed on the exchange.
type Quoted struct {
	// Unique ticker symbol.
	Symbol market.Symbol `yaml:"symbol"`
	// Currency of the instrument's prices.
	Currency string `yaml:"currency" upper:""`
	// Minimum price increment.
	Tick market.Price `yaml:"tick" above:"0"`
	// Minimum quantity increment.
	Lot market.Qty `yaml:"lot" above:"0"`
	// Contract multiplier: notional value is price × quantity × multiplier.
	Multiplier market.Factor `yaml:"multiplier" above:"0"`
	// Smallest order quantity, a multiple of `lot`.
	MinQty market.Qty `yaml:"min_qty" above:"0"`
	// Largest order quantity, a multiple of `lot`.
	MaxQty market.Qty `yaml:"max_qty" above:"0"`
	// Starting price for background orders, a multiple of `tick`.
	Reference market.Price `yaml:"reference" above:"0"`
}

// ExchangeFeed configures the market data that the exchange publishes.
type ExchangeFeed struct {
	// Wire protocol of the feed.
	Format string `yaml:"format" opt:"moldudp64-itch50" one:"moldudp64-itch50"`
	// MoldUDP64 session name of ten characters, or `auto` to generate one.
	Session string `yaml:"session"`
	// Redundant A/B lines. Every message is sent on each.
	Lines []Line `yaml:"lines"`
	// Interval between heartbeats on an idle feed.
	Heartbeat time.Duration `yaml:"heartbeat" above:"0s"`
	// Maximum packet size in bytes.
	Packet int `yaml:"packet" min:"72" max:"65000"`
	// Maximum time before a partly filled packet is sent.
	Flush time.Duration `yaml:"flush" above:"0s"`

	Request  Rerequest    `yaml:"request"`
	Snapshot SnapshotPort `yaml:"snapshot"`
}

// Rerequest configures the feed's retransmission server.
type Rerequest struct {
	// IP:PORT for retransmission requests (UDP).
	Listen string `yaml:"listen"`
	// Number of recent messages kept for retransmission.
	Messages int `yaml:"messages" min:"1"`
	// Sustained requests per second from one client.
	PerClient int `yaml:"per_client" min:"1"`
	// Maximum requests in a burst from one client.
	Burst int `yaml:"burst" min:"1"`
}

// SnapshotPort configures the feed's snapshot server.
type SnapshotPort struct {
	// IP:PORT for snapshot requests (TCP).
	Listen string `yaml:"listen"`
	// Sustained requests per second from one client.
	PerClient int `yaml:"per_client" min:"1"`
	// Maximum requests in a burst from one client.
	Burst int `yaml:"burst" min:"1"`
}

// Flow configures background orders from simulated market participants.
type Flow struct {
	// Orders per second over all symbols.
	Rate int `yaml:"rate" min:"1" max:"1000000"`
	// Number of price levels kept filled on each side of the book.
	Levels int `yaml:"levels" min:"1" max:"1000"`
	// Range of order quantities.
	Qty QtyRange `yaml:"qty"`
	// Target bid-ask spread in ticks.
	SpreadTicks int `yaml:"spread_ticks" min:"1" max:"10000"`
	// Maximum move of the reference price in one minute.
	DriftBpsPerMinute int `yaml:"drift_bps_per_minute" min:"0" max:"10000"`
	// Share of orders that cross the spread.
	TradeShareBps int `yaml:"trade_share_bps" min:"0" max:"10000"`
	// Number of simulated participants. They do not use the accounts in `sessions`.
	Participants int `yaml:"participants" min:"1" max:"10000"`
}

// QtyRange is an inclusive range of quantities.
type QtyRange struct {
	// Smallest quantity.
	Min market.Qty `yaml:"min" above:"0"`
	// Largest quantity.
	Max market.Qty `yaml:"max" above:"0"`
}

// LedgerKeys configures the ledger, the exchange's authoritative record of orders and executions.
type LedgerKeys struct {
	// Path of the ledger, in JSON Lines format. `--ledger` overrides it.
	File string `yaml:"file"`
	// Syncs the ledger to disk before each message is sent, like `--ledger-sync`.
	Sync bool `yaml:"sync"`
	// Size at which the ledger is trimmed, 64MiB if omitted. A trimmed ledger cannot be checked.
	MaxSize Size `yaml:"max_size" opt:"" min:"4KiB" max:"1024GiB"`
}

// Fault is a fault that the exchange injects.
type Fault struct {
	// Unique name of the fault.
	ID string `yaml:"id"`
	// Type of fault, such as `late_ack`. The fault injection reference lists them all.
	Kind string `yaml:"kind" lower:""`

	On   FaultOn   `yaml:"on" opt:""`
	When FaultWhen `yaml:"when"`
	With FaultWith `yaml:"with" opt:""`
}

// FaultOn selects the messages that the fault can affect.
type FaultOn struct {
	// The `target` of one session, or all sessions if omitted.
	Session string `yaml:"session" opt:""`
	// FIX message type, such as `D`. The default depends on `kind`.
	Msg string `yaml:"msg" opt:""`
	// One symbol, or all symbols if omitted.
	Symbol market.Symbol `yaml:"symbol" opt:""`
}

// FaultWhen sets the fault's trigger: exactly one of `nth`, `every`, `p` and `while`, or `at`
// alone.
type FaultWhen struct {
	// Fires once, on the nth matching message.
	Nth int `yaml:"nth" opt:"" min:"1"`
	// Fires on every nth matching message.
	Every int `yaml:"every" opt:"" min:"1"`
	// Fires on each matching message with this probability.
	P market.Qty `yaml:"p" opt:"" above:"0" max:"1"`
	// Fires on every matching message in the time window. It requires `for`.
	While bool `yaml:"while" opt:""`
	// Start of the time window, measured from when the fault is armed. With no other trigger, the
	// fault fires once.
	At time.Duration `yaml:"at" opt:"" above:"0s"`
	// Length of the time window.
	For time.Duration `yaml:"for" opt:"" above:"0s"`
}

// FaultWith holds the fault's parameters. Their defaults depend on `kind`.
type FaultWith struct {
	// Length of the delay or outage.
	Delay time.Duration `yaml:"delay" opt:"" above:"0s"`
	// Quantity that the fault fills or removes.
	Qty market.Qty `yaml:"qty" opt:"" above:"0"`
	// Byte offset at which to cut the connection. Any value is an error.
	Byte int `yaml:"byte" opt:"" min:"1"`
}

// Sim converts f to the exchange's fault type. The result is valid if Read reported no errors.
func (f Fault) Sim() sim.Fault {
	return sim.Fault{
		ID: f.ID, Kind: sim.FaultKind(f.Kind),
		On:   sim.FaultOn{Session: sim.SessionID(f.On.Session), Msg: f.On.Msg, Symbol: f.On.Symbol},
		When: sim.FaultWhen{Nth: uint64(max(0, f.When.Nth)), Every: uint64(max(0, f.When.Every)), P: int64(f.When.P), While: f.When.While, At: f.When.At, For: f.When.For},
		With: sim.FaultWith{Delay: f.With.Delay, Byte: f.With.Byte, Qty: f.With.Qty},
	}.WithDefaults()
}
