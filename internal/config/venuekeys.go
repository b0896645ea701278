package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/fix/fixhook"
	"github.com/failshut/failshut/venues"
)

// Venue configures a trading venue and its accounts.
type Venue struct {
	// Venue name, used by instruments, feeds and entitlements.
	Name market.Venue `yaml:"name" change:"compared"`
	// Name of a [venue adapter](../guides/adapters.md). `fix` connects over FIX, `sim` runs a
	// simulated exchange in the node, and `paper` simulates fills on the venue's feed. `replay`
	// simulates fills whatever the kind.
	Kind string `yaml:"kind" lower:"" change:"unjudged"`
	// Declares that the venue is real. An adapter refuses a production endpoint without it. Kind
	// `fix` cannot tell, so it needs either value unless its addresses are loopback ones.
	Live bool `yaml:"live" change:"unjudged"`
	// Settings of the adapter. Kinds `fix`, `sim` and `paper` have none.
	Options Raw `yaml:"options" opt:"" change:"unjudged"`
	// Driver holds the decoded Options. It is nil for a native venue.
	Driver venues.Options `yaml:"-"`
	// Hook is the FIX hook that Session names, or the zero value.
	Hook fixhook.Hook `yaml:"-" json:"-"`

	Dialect Dialect `yaml:"dialect" change:"unjudged"`
	// Accounts at the venue, each with its own session.
	Accounts []Account `yaml:"accounts" change:"compared"`

	Session Session `yaml:"session" change:"unjudged"`
	Rate    Rate    `yaml:"rate" change:"orders"`
	// Commission rates, used to estimate the fee of a fill when the venue reports none. Backtests
	// charge them too.
	Fees VenueFees `yaml:"fees" opt:"" change:"orders"`

	Calendar Calendar `yaml:"calendar" opt:"" change:"unjudged"`

	// Speeds up a trial on a simulated exchange: bars last this long, whatever a strategy states, unless
	// it has warm-up files. Only kinds `sim` and `fix` accept it, without `live: true`. Backtests ignore it.
	TrialBars time.Duration `yaml:"trial_bars" opt:"" min:"1ms" max:"1m" change:"unjudged"`
}

// Calendar sets when the venue's trading day starts and its day orders expire. If omitted, the day
// ends at the close of the instruments' `calendar`, or without one is that of `risk.controls.loss`.
type Calendar struct {
	// Start of the trading day, as HH:MM.
	DayStarts string `yaml:"day_starts"`
	// IANA time zone of `day_starts`, such as `America/New_York`.
	Zone string `yaml:"zone"`
}

// VenueFees holds a venue's commissions. A rate is a share of each fill's value: `0.1%`, `10bps` or
// `0.001`. A negative rate is a rebate. Amounts are in the instrument's currency.
type VenueFees struct {
	Fees
	// In backtests and paper trading, takes the fee of a purchase from the quantity bought, as Binance
	// does without BNB. A real venue reports how each fee was paid.
	InCoins bool `yaml:"in_coins" opt:""`
}

// Fees holds commissions. A rate is a share of each fill's value: `0.1%`, `10bps` or `0.001`. A
// negative rate is a rebate. Amounts are in the instrument's currency.
type Fees struct {
	// Rate for a fill that adds liquidity.
	Maker market.Rate `yaml:"maker" opt:""`
	// Rate for a fill that takes liquidity, or of which the venue does not say.
	Taker market.Rate `yaml:"taker" opt:""`
	// Amount for each share or contract, on top of the rate.
	PerUnit market.Notional `yaml:"per_unit" opt:"" min:"0"`
	// Least total for an order, however many fills it has.
	Min market.Notional `yaml:"min" opt:"" min:"0"`
}

// HasFIXSession reports whether node may open a FIX session to the venue, as the home or a standby
// of an account.
func (v Venue) HasFIXSession(node string) bool {
	return v.Kind == "fix" && slices.ContainsFunc(v.Accounts, func(a Account) bool {
		return a.Home == node || slices.Contains(a.Standby, node)
	})
}

// Dialect describes the FIX features that the venue supports.
type Dialect struct {
	// FIX version; FIXT.1.1 carries FIX 5.0 SP2. With FIX.4.2, `mass_status` and `mass_cancel` must be false.
	Version string `yaml:"version" one:"FIX.4.2|FIX.4.4|FIXT.1.1"`
	// Whether the venue supports OrderMassStatusRequest.
	MassStatus bool `yaml:"mass_status"`
	// Text (58) of the BusinessMessageReject that the venue sends in place of an empty mass status,
	// such as `no orders found`. Any part of it matches, in upper or lower case.
	EmptyMassStatus string `yaml:"empty_mass_status" opt:""`
	// Set if the venue does not accept OrderStatusRequest. An order whose reports may have been lost is
	// then cancelled to learn its state, and a protective stop is placed again.
	NoOrderStatus bool `yaml:"no_order_status" opt:""`
	// Whether the venue supports OrderMassCancelRequest. If false, orders are cancelled one by one.
	MassCancel bool `yaml:"mass_cancel"`
	// Whether the venue resends reports missed during a disconnect.
	Resend bool `yaml:"resend"`
	// Which ClOrdID a cancel refers to while a replace is pending.
	CancelOrig string `yaml:"cancel_orig" one:"latest|accepted"`
	// Whether a filled order can be replaced.
	ReplaceFilled bool `yaml:"replace_filled"`
	// Set if the venue does not accept OrderCancelReplaceRequest. Rest and brackets then cancel and
	// resend their orders, and Replace is refused except for a protective stop.
	NoReplace bool `yaml:"no_replace" opt:""`
	// Set if the venue has no stop-market orders. They are then refused, and so is an entry with a
	// stop-loss.
	NoStopMarket bool `yaml:"no_stop_market" opt:""`
	// Scope in which the venue's ExecIDs are unique. Reuse within it is logged and starts a
	// position check.
	ExecKey string `yaml:"exec_key" one:"account|symbol|symbol_day"`
	// Times in force that the venue accepts, all if omitted. Other orders are refused, and resting
	// orders use `gtc` where there is no `day`, and the reverse.
	TimeInForce []string `yaml:"time_in_force" opt:"" one:"day|gtc|ioc|fok|cls"`
	// Set if the venue accepts IOC limit orders but leaves them working. The node then cancels one
	// that is a second old and not marketable.
	EmulateIOC bool `yaml:"emulate_ioc" opt:""`
	// Maximum ClOrdID length that the venue accepts.
	IDLength int `yaml:"id_length" min:"13" max:"64"`
}

// Account is a venue account, its session, and the nodes that may own it.
type Account struct {
	// Unique account name.
	Account market.Account `yaml:"account" change:"compared"`
	// HOST:PORT of the venue's FIX acceptor.
	Addr string `yaml:"addr" change:"unjudged"`
	// The node's CompID (SenderCompID).
	Sender string `yaml:"sender" change:"unjudged"`
	// The venue's CompID (TargetCompID).
	Target string `yaml:"target" change:"unjudged"`
	// ID of the node that normally trades the account.
	Home string `yaml:"home" change:"unjudged"`
	// IDs of the nodes that may take the account over if its owner fails.
	Standby []string `yaml:"standby" opt:"" change:"unjudged"`
	// SenderCompID of a second session on which the venue copies the account's executions.
	DropCopy string `yaml:"drop_copy" opt:"" change:"unjudged"`
	// At a venue that reports balances, those that count as no position. If omitted, they are the
	// balances at the first logon. A standby requires them.
	OpeningBalances []Balance `yaml:"opening_balances" opt:"" change:"unjudged"`
	// Cash when the account's journal began, to which [equity](../guides/equity.md) adds the PnL. If
	// omitted, it is the venue's figure, or 100000 with kinds `sim` and `paper`.
	Cash market.Notional `yaml:"cash" opt:"" above:"0" change:"orders"`
	// Number of the restore, or takeover without a current copy, that `cash` has been corrected for.
	CashTakeover int `yaml:"cash_takeover" opt:"" min:"1" change:"orders"`
}

// Balance is an amount of one asset.
type Balance struct {
	// Name of the asset at the venue, such as `BTC`.
	Asset string `yaml:"asset"`
	// Amount held.
	Qty market.Qty `yaml:"qty" min:"0"`
}

// Session configures the session of every account at the venue. The password and TLS files are read
// only with `kind: fix`, by an account's home and standby nodes.
type Session struct {
	// FIX heartbeat interval, in whole seconds.
	Heartbeat time.Duration `yaml:"heartbeat" above:"0s"`
	// Timeout for the venue's reply to a Logon.
	LogonTimeout time.Duration `yaml:"logon_timeout" above:"0s"`

	Connect Connect `yaml:"connect"`
	// Whether the venue is expected to cancel open orders on disconnect. The node still verifies
	// each order's state.
	CancelOnDisconnect bool `yaml:"cancel_on_disconnect"`
	// Whether the venue refuses a second logon instead of ending the first session. An owner that is cut
	// off from its cluster then logs out, so that a standby can log on.
	SingleLogon bool `yaml:"single_logon" opt:""`
	// Username (553) sent in the Logon: the name itself, or `file:PATH` or `env:NAME`.
	Username string `yaml:"username" opt:""`
	// Password (554) sent in the Logon.
	Password Secret `yaml:"password" opt:""`

	TLS   SessionTLS    `yaml:"tls" opt:""`
	Reset SequenceReset `yaml:"reset" opt:""`
	BrokerKeys
}

// Connect sets the backoff between connection attempts.
type Connect struct {
	// Upper bound of the first random retry delay. The bound doubles with each attempt.
	Base time.Duration `yaml:"base" above:"0s"`
	// Maximum delay. It must be at least `base`.
	Cap time.Duration `yaml:"cap" above:"0s"`
	// Replaces `base`, if larger, for the first attempt after a disconnect, so that sessions do
	// not all reconnect at once.
	Spread time.Duration `yaml:"spread" min:"0s"`
}

// Rate limits the messages sent to the venue.
type Rate struct {
	// Maximum orders per second over all of a node's accounts, if `risk.controls.rate_scopes`
	// includes `venue`.
	Orders int `yaml:"orders" min:"1"`
	// Maximum cancel requests per second.
	Cancels int `yaml:"cancels" min:"1"`
	// Maximum order status requests per second.
	Questions int `yaml:"questions" min:"1"`
	// Share of the `orders` rate that is reserved for cancels. Exits may use half of it.
	ReserveBps int `yaml:"reserve_bps" min:"0" max:"10000"`
}

func (d *decoder) checkVenues(n *Node, known declared) {
	distinct(d, n.Venues, "venues", ".name", func(v Venue) string { return string(v.Name) })
	entitled := namesOf(n.Risk.Controls.Entitlements, func(e Entitlement) string { return string(e.Account) })
	seen := map[market.Account]string{}
	d.checkAllocations(n)
	for i, v := range n.Venues {
		path := fmt.Sprintf("venues[%d]", i)
		d.warnIfSimulated(path+".live", v)
		d.checkSession(path+".session", v, n)
		d.checkTraits(path, v, n)
		d.checkCalendar(path+".calendar", v.Calendar)
		if v.TrialBars != 0 && (v.Live || v.Kind != "sim" && v.Kind != "fix") {
			d.errorf(path+".trial_bars", "%s.trial_bars is only for a simulated exchange; remove it, and check each strategy's bars", path)
		}
		if v.Fees.InCoins && v.Kind == "sim" {
			key := path + ".fees.in_coins"
			d.warn(d.at(key), key, key+" applies only to backtests, because kind sim charges its fees in cash", "set kind to paper")
		}
		if v.Session.Connect.Base > v.Session.Connect.Cap {
			d.errorf(path+".session.connect.base", "%s.session.connect.base is %v, want at most cap = %v, the longest delay between reconnect attempts", path, v.Session.Connect.Base, v.Session.Connect.Cap)
		}
		if n.Orders.Mode == "horizon" && (!v.Dialect.MassStatus || !v.Dialect.Resend) {
			d.errorf(path+".dialect", "orders.mode is horizon (send before saving to disk), so crash recovery must query the venue; want mass_status and resend true in %s.dialect", path)
		}
		if v.Dialect.Version == "FIX.4.2" && (v.Dialect.MassStatus || v.Dialect.MassCancel) {
			d.errorf(path+".dialect", "%s.dialect.version is FIX.4.2, which has neither mass status nor mass cancel, want both false", path)
		}
		if v.Dialect.NoOrderStatus && (v.Kind != "fix" || n.Orders.Mode == "horizon") {
			d.errorf(path+".dialect.no_order_status", "%s.dialect.no_order_status is set, want a venue of kind fix, and orders.mode journal: horizon needs status requests after a crash", path)
		}
		if v.Dialect.EmptyMassStatus != "" && (!v.Dialect.MassStatus || v.Kind != "fix") {
			d.errorf(path+".dialect.empty_mass_status", "%s.dialect.empty_mass_status is set, want a venue of kind fix with mass_status true", path)
		}
		for j, a := range v.Accounts {
			at := fmt.Sprintf("%s.accounts[%d]", path, j)
			d.checkAccount(at, a, known, seen)
			d.checkCash(at, v, a)
			v.Accounts[j].Standby = d.distinctStandbys(at, a.Standby)
			if !slices.Contains(entitled, string(a.Account)) {
				d.errorf(at+".account", "%s.account is %q, which has no entry in risk.controls.entitlements; add one, even if its lists are empty", at, a.Account)
			}
		}
	}
}

// distinctStandbys drops repeated nodes with a warning, because earlier releases accepted them.
func (d *decoder) distinctStandbys(path string, standbys []string) []string {
	out, seen := standbys[:0:0], map[string]bool{}
	for k, s := range standbys {
		if seen[s] {
			at := fmt.Sprintf("%s.standby[%d]", path, k)
			d.warn(d.at(at), at, fmt.Sprintf("%s has no effect: node %q is already listed", at, s), "remove it")
			continue
		}
		out, seen[s] = append(out, s), true
	}
	return out
}

func (d *decoder) checkAccount(path string, a Account, known declared, seen map[market.Account]string) {
	if first, dup := seen[a.Account]; dup {
		d.errorf(path+".account", "%s.account is %q, a duplicate of %s", path, a.Account, first)
	}
	seen[a.Account] = path + ".account"
	if a.Addr != "" && !isHostPort(a.Addr) {
		d.errorf(path+".addr", "%s.addr is %q, want HOST:PORT with a host name or an IP address", path, a.Addr)
	}
	if a.DropCopy != "" && a.DropCopy == a.Sender {
		d.errorf(path+".drop_copy", "%s.drop_copy is %q, want a CompID different from sender", path, a.DropCopy)
	}
	d.checkRef(path+".home", "node", a.Home, known.nodes)
	for k, s := range a.Standby {
		at := fmt.Sprintf("%s.standby[%d]", path, k)
		d.checkRef(at, "node", s, known.nodes)
		if s == a.Home {
			d.errorf(at, "%s is %q, want a node other than home, the account's primary node", at, s)
		}
	}
}

func (d *decoder) warnIfSimulated(key string, v Venue) {
	if v.Live && v.simulated() {
		d.warn(d.at(key), key, fmt.Sprintf("%s is true, but kind %s simulates all fills", key, v.Kind),
			"set live to false, or kind to fix")
	}
}

// hostName requires a letter in the last label, so that a mistyped IP address does not match.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[A-Za-z][\w-]*\.?$`)

// isHostPort reports whether addr is an IP address or a host name, with a port. It resolves nothing.
func isHostPort(addr string) bool {
	if _, err := netip.ParseAddrPort(addr); err == nil {
		return true
	}
	host, port, _ := strings.Cut(addr, ":")
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil && len(host) <= 253 && hostName.MatchString(host)
}
