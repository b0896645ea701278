package telemetry

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
)

var (
	buildInfo   = desc("build_info", "Always 1; the labels identify the binary.", "version", "revision", "go_version")
	journalDead = desc("journal_dead", "1 if the order journal has failed or is corrupt.")
	diskFree    = desc("disk_free_bytes", "Free space on the journal's file system.")
	diskSize    = desc("disk_size_bytes", "Size of the journal's file system.")

	venueOpen = desc("venue_open", "0 while the venue is closed by its calendars or, without one, by the feed's last report, otherwise 1.", "venue")
	feedState = desc("feed_state", "1 for the current state of an order book, 0 for the others.", "instrument", "state")
	feedAge   = desc("feed_age_seconds", "Time since an order book was last known to be up to date.", "instrument")
	gapsOpen  = desc("feed_gaps_open", "Sequence gaps from which the feed has not recovered.", "venue")

	leaderTerm    = desc("leader_term", "Latest Raft term that a leader has opened for trading.")
	latches       = desc("latches", "Active kill switch latches in any scope, except strategy stops.", "mode")
	accountOwned  = desc("account_owned", "1 if this node owns the account, 0 if it is a standby.", "account")
	standbyInSync = desc("standby_in_sync", "1 if a standby has a current copy of an account that this node trades.", "account", "standby")
	standbyLag    = desc("standby_lag_seconds",
		"Age of the oldest message that a standby has not acknowledged, or time since it had a current copy.", "account", "standby")
	gateMode     = desc("gate_mode", "1 for the effective mode of an account's gate, 0 for the others.", "scope", "mode")
	strategyMode = desc("strategy_gate_mode",
		"1 for the mode that applies to a strategy, including its own latches, 0 for the others.", "strategy", "mode")
	strategyLag = desc("strategy_lag_seconds",
		"Age of the oldest event that a strategy has yet to handle, or the duration of its current handler call.", "strategy")
	strategyDropped = desc("strategy_dropped_events_total",
		"Market data events that a strategy lost because its mailbox overflowed. Conflated quotes do not count.", "strategy")
	position  = desc("position", "Net position; negative if short.", "account", "instrument")
	pnl       = desc("pnl", "Realized and unrealized PnL of the trading day, in the base currency.", "account")
	limitUsed = desc("limit_used_ratio",
		"Share of an exposure, loss or drawdown limit that an account uses, including live orders.",
		"account", "scope", "measure")

	sessionState = desc("session_state",
		"1 for the current state of a venue session, 0 for the others.", "account", "state")
	ordersOpen    = desc("orders", "Open orders, by status.", "account", "status")
	ordersUnknown = desc("orders_unknown", "Orders whose state at the venue is UNKNOWN.", "account")
	oldestUnknown = desc("order_unknown_oldest_seconds", "Age of the oldest UNKNOWN order, or 0.", "account")
	differences   = desc("reconcile_differences",
		"Unresolved differences from the venue's orders, positions or drop copy.", "account")
	unprotected = desc("positions_unprotected", "Positions that had a stop-loss and have none at the venue, unless their calendar is closed.", "account")
	breakers    = desc("breaker_state",
		"1 for the current state of a circuit breaker, 0 for the others.", "dependency", "account", "state")
	retryBudget = desc("retry_budget_tokens",
		"Retries left in the budget after the latest retry. Absent before the first.", "dependency", "account")
)

// statusLifetime is the age above which an account's status must come from an order manager that
// has stopped or hangs. A running one publishes ten times a second.
const statusLifetime = 5 * time.Second

// stateCollector reads a node's published trading state at each scrape.
type stateCollector struct{ *Monitor }

// Describe implements prometheus.Collector.
func (stateCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		buildInfo, journalDead, diskFree, diskSize, venueOpen, feedState, feedAge, gapsOpen,
		leaderTerm, latches, accountOwned, standbyInSync, standbyLag, gateMode, strategyMode, position, pnl, limitUsed,
		sessionState, ordersOpen, ordersUnknown, oldestUnknown, differences, unprotected, breakers, retryBudget,
		instrumentInSession, accountInSession, awaitingOpen, strategyLag, strategyDropped,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c stateCollector) Collect(ch chan<- prometheus.Metric) {
	out, engine := gauges(ch), c.node.Risk()
	version, revision, _ := strings.Cut(c.node.Build, " ")
	out.set(buildInfo, 1, version, revision, runtime.Version())
	c.collectJournal(out)
	for _, f := range c.feeds {
		c.collectFeed(out, f)
	}
	c.sessions.collect(out)
	c.collectRisk(out, engine)
	c.collectLoad(out)
	for _, a := range c.node.Accounts {
		owned := engine.Here(a)
		out.flag(accountOwned, owned, string(a))
		if owned {
			status := c.node.Status(a)
			c.collectOrders(out, a, &status)
			c.collectPositions(out, a, status.Positions)
			c.collectGate(out, engine, a)
		}
	}
}

func (c stateCollector) collectJournal(out gauges) {
	log := c.node.Journal()
	if log == nil {
		return
	}
	out.flag(journalDead, log.State() != journal.OK)
	if free, known := log.Free(); known {
		out.set(diskFree, float64(free))
	}
	if size := log.DiskSize(); size > 0 {
		out.set(diskSize, float64(size))
	}
}

func (c stateCollector) collectFeed(out gauges, f *feedMonitor) {
	out.flag(venueOpen, !f.closed.Load(), string(f.venue))
	out.set(gapsOpen, float64(f.openGaps.Load()), string(f.venue))
	for i, instrument := range f.instruments {
		if c.node.Retired != nil && c.node.Retired(instrument) {
			continue
		}
		q, _ := c.node.Board.Read(instrument)
		if q.State != feeds.Live {
			q.Mono = f.books[i].current.Load()
		}
		name := instrument.String()
		out.set(feedAge, seconds(q.Mono, c.node.Now().Mono), name)
		for state := range feeds.Quarantined + 1 {
			out.flag(feedState, state == q.State, name, state.String())
		}
	}
}

func (c stateCollector) collectRisk(out gauges, engine RiskState) {
	var term uint64
	if s := engine.Status(); s != nil {
		term = s.Term
	}
	out.set(leaderTerm, float64(term))
	latched := map[risk.Mode]float64{}
	for _, l := range engine.Latches() {
		if c.node.IsStop == nil || !c.node.IsStop(l) {
			latched[l.Mode]++
		}
	}
	for mode := range risk.Open {
		out.set(latches, latched[mode], mode.String())
	}
	for name, accounts := range c.node.Strategies {
		if !engine.Here(accounts[0]) {
			continue
		}
		strictest := risk.Open
		for _, a := range accounts {
			if mode, _ := engine.ModeOf(a, name, market.Instrument{}, c.node.Now()); mode.Severity() > strictest.Severity() {
				strictest = mode
			}
		}
		out.mode(strategyMode, name, strictest)
	}
}

func (c stateCollector) collectLoad(out gauges) {
	if c.node.Load == nil {
		return
	}
	for name := range c.node.Strategies {
		lag, dropped := c.node.Load(name)
		out.set(strategyLag, lag.Seconds(), name)
		out <- prometheus.MustNewConstMetric(strategyDropped, prometheus.CounterValue, float64(dropped), name)
	}
}

func (c stateCollector) collectGate(out gauges, engine RiskState, a market.Account) {
	mode, _ := engine.Mode(a, c.node.Now())
	out.mode(gateMode, risk.AccountScope(a).String(), mode)
	if amount, known := engine.DailyPnL(a); known {
		out.set(pnl, decimal(amount), string(a))
	}
	highest := map[[2]string]float64{}
	for _, use := range engine.Usage(a) {
		key := [2]string{scopeLabel(use.Scope), use.Measure.String()}
		ratio := 0.0
		if use.Used.Sign() > 0 {
			ratio = decimal(use.Used) / decimal(use.Value) // +Inf for a limit of 0
		}
		highest[key] = max(highest[key], ratio)
	}
	for key, ratio := range highest {
		out.set(limitUsed, ratio, string(a), key[0], key[1])
	}
}

func (c stateCollector) collectOrders(out gauges, a market.Account, s *orders.AccountStatus) {
	account, mon := string(a), c.accounts[a]
	session := s.Session
	if c.node.Now().Mono-s.At.Mono > int64(statusLifetime) {
		session = "down"
	}
	for _, state := range []string{"down", "recovering", "reconciling", "open"} {
		out.flag(sessionState, state == session, account, state)
	}
	for status := orders.StatusNew; int(status) < len(s.ByStatus); status++ {
		out.set(ordersOpen, float64(s.ByStatus[status]), account, status.String())
	}
	out.set(ordersUnknown, float64(s.Unknown), account)
	out.set(oldestUnknown, mon.oldestUnknown(c.node.Now().Mono), account)
	out.set(differences, float64(len(s.Differing)+len(s.PositionCheck.Mismatches)), account)
	var exposed float64
	for _, p := range s.Unprotected {
		if trading(c.node.Calendars[p.Instrument], c.node.Now().Wall) { // a day stop is placed again at the open
			exposed++
		}
	}
	out.set(unprotected, exposed, account)
	if c.node.Standbys != nil {
		for _, b := range c.node.Standbys(a) {
			out.flag(standbyInSync, b.InSync, account, b.Node)
			out.set(standbyLag, b.Lag.Seconds(), account, b.Node)
		}
	}
	breaker := mon.breaker.Load()
	for state := resilience.BreakerClosed; state <= resilience.BreakerHalfOpen; state++ {
		out.flag(breakers, uint32(state) == breaker, statusRequests, account, state.String())
	}
	if budget := mon.retryBudget.Load(); budget >= 0 {
		out.set(retryBudget, float64(budget)/1000, statusRequests, account)
	}
}

// collectPositions covers only configured instruments, because a venue can report any symbol.
func (c stateCollector) collectPositions(out gauges, a market.Account, positions []orders.Position) {
	held := map[market.Instrument]float64{}
	for _, p := range positions {
		held[p.Instrument] += decimal(p.Qty)
	}
	for _, i := range c.node.Instruments {
		out.set(position, held[i], string(a), i.String())
	}
}

// scopeLabel replaces a scope's instrument with "+", to bound label cardinality.
func scopeLabel(k risk.Scope) string {
	if k == (risk.Scope{}) {
		return ""
	}
	if k.Instrument != risk.All {
		k.Instrument = risk.Each
	}
	return k.String()
}

// decimal converts a fixed-point number of package market.
func decimal(n fmt.Stringer) float64 {
	f, _ := strconv.ParseFloat(n.String(), 64) // always a plain decimal
	return f
}

// gauges writes gauge values to a scrape.
type gauges chan<- prometheus.Metric

func (g gauges) set(d *prometheus.Desc, value float64, labels ...string) {
	g <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func (g gauges) flag(d *prometheus.Desc, on bool, labels ...string) {
	value := 0.0
	if on {
		value = 1
	}
	g.set(d, value, labels...)
}

// mode writes one series per gate mode.
func (g gauges) mode(d *prometheus.Desc, label string, current risk.Mode) {
	for mode := range risk.Open + 1 {
		g.flag(d, mode == current, label, mode.String())
	}
}
