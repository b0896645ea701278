package slo

import (
	"time"

	"github.com/failshut/failshut/internal/telemetry"
)

// rule defines an alert.
type rule struct {
	name, severity string
	when           condition
	hold           time.Duration // how long the condition must last
	whileOpen      bool          // suppressed while the venue is closed
	needsSession   bool          // and for logonGrace after it opens
	session        sessionLabel  // and while the calendar of this label's value is closed
	afterFirstOpen bool          // inactive until an operator has opened the account
	byObjective    bool          // an objective's severity replaces that of the rule
	summary        string        // see placeholder
	runbook        string        // file in docs/operations

	explains telemetry.ProblemKind // completes the summary and may replace the runbook; implied by a problem

	// These keep the alert from resolving too early; see restarts.go.
	lingers  []condition   // it has not ended while one of them is active with the same labels
	scope    Scope         // what a new run must have observed
	lookback time.Duration // and for how long, because the condition counts past events
}

const (
	burnFast = "FailshutBudgetBurnFast"
	burnSlow = "FailshutBudgetBurnSlow"
)

// outageHold is longer than a routine reconnect or leader election.
const outageHold = 10 * time.Second

// logonGrace is how long a session may take to log on once the feed reports that the venue is open:
// the default maximum of the reconnect delay, and the logon timeout.
const logonGrace = 35 * time.Second

// rejectedFor is how long rejections must go on. The retries of a shorter failure succeed unnoticed.
const rejectedFor = 10 * time.Second

// recent is how long the metrics report an unreached target or a run of refusals.
const recent = 15 * time.Minute

var (
	unreached   = metric("targets_unreached_recent")
	bookNotLive = gauge{of: metric("feed_state").where("state", "live"), below: 1, adds: venueOfInstrument}
)

var defaultAlerts = []rule{
	// The windows and factors are those of the Site Reliability Workbook. minBad keeps a few slow
	// orders on a quiet account from paging.
	{
		name: burnFast, severity: page, hold: 2 * time.Minute, whileOpen: true, byObjective: true,
		when:    burning{minBad: 10, windows: []burnWindow{{time.Hour, 5 * time.Minute, 14.4}, {6 * time.Hour, 30 * time.Minute, 6}}},
		summary: "The error budget of {slo} on {node} would last less than five days", runbook: "error-budget.md",
	},
	{
		name: burnSlow, severity: ticket, hold: 15 * time.Minute, whileOpen: true,
		when:    burning{windows: []burnWindow{{day, 2 * time.Hour, 3}, {3 * day, 6 * time.Hour, 1}}},
		summary: "The error budget of {slo} on {node} would last less than 30 days", runbook: "error-budget.md",
	},
	{
		// Prometheus itself needs up to ten seconds from its start to the first scrape.
		name: "FailshutNodeDown", severity: page, hold: 15 * time.Second,
		when:    nodeDown{},
		summary: "Node {node} cannot be scraped", runbook: "node-down.md",
	},
	{
		// A takeover without a current copy needs eight seconds. Open positions matter overnight too.
		name: "FailshutAccountUntraded", severity: page, hold: 15 * time.Second,
		when:    untraded{},
		summary: "No node trades account {account}; its last owner is {owner}", runbook: "node-down.md",
	},
	{
		// The delay lets Alertmanager send it together with FailshutNodeDown.
		name: "FailshutTakeover", severity: page, hold: outageHold,
		when:    gauge{of: metric("account_taken_over"), presence: optional},
		summary: "Node {node} has taken over account {account} from {from}: {cause}", runbook: "node-down.md",
	},
	{
		name: "FailshutAccountUnopened", severity: ticket, hold: 5 * time.Minute,
		when:     gauge{of: accountUnopened, presence: optional},
		explains: telemetry.GateClosed,
		summary:  "Account {account} on {node} waits for an operator to open it with failshut reset", runbook: "README.md",
	},
	{
		name: "FailshutMetricMissing", severity: page, hold: 2 * time.Minute,
		when:    missing{},
		summary: "Node {node} lacks the metrics for {metric}{slo}", runbook: "node-down.md",
	},
	{
		name: "FailshutGateClosed", severity: page, hold: outageHold, whileOpen: true, needsSession: true, session: ofAccount, afterFirstOpen: true,
		when:     gauge{of: metric("gate_mode").where("mode", "OPEN"), below: 1, presence: onOwner, adds: accountOfScope},
		explains: telemetry.GateClosed,
		summary:  "The risk gate of account {account} on {node} is not open", runbook: "README.md",
	},
	{
		name: "FailshutTripped", severity: page,
		when:    gauge{of: metric("latches")},
		summary: "A kill switch with mode {mode} is active on {node}", runbook: "trip-and-reset.md",
	},
	{
		name: "FailshutSessionDown", severity: page, hold: outageHold, whileOpen: true, needsSession: true, session: ofAccount,
		when:     gauge{of: metric("session_state").where("state", "open"), below: 1, presence: onOwner, adds: venueOfAccount{}},
		explains: telemetry.SessionLost,
		summary:  "The venue session of account {account} on {node} is not open", runbook: "connectivity.md",
	},
	{
		name: "FailshutFeedStale", severity: page, hold: outageHold, whileOpen: true, session: ofInstrument,
		when:     bookNotLive,
		explains: telemetry.FeedLost,
		summary:  "The order book of {instrument} on {node} is not live", runbook: "connectivity.md",
	},
	{
		name: "FailshutFeedSilentAtOpen", severity: page, whileOpen: true, lookback: 65 * time.Second,
		when:    gauge{of: metric("feed_open_pending_seconds"), above: 60, presence: optional}, // needs a calendar
		summary: "Feed {feed} on {node} has had no market data since the open", runbook: "connectivity.md",
	},
	{
		// Without a calendar, a feed that fails overnight never reports the open, which suppresses
		// FailshutFeedStale.
		name: "FailshutFeedSilent", severity: ticket, session: ofInstrument,
		when:    gauge{of: metric("feed_age_seconds"), above: 12 * 60 * 60, adds: venueOfInstrument},
		lingers: []condition{bookNotLive},
		summary: "No market data for {instrument} on {node} for 12 hours, so the venue may be open unnoticed", runbook: "connectivity.md",
	},
	{
		// Exits and take-profits follow the same old prices, so it pages.
		name: "FailshutFeedDelayed", severity: page, hold: outageHold,
		when:    problem{kind: telemetry.FeedDelayed},
		summary: "The delay of feed {feed} on {node} blocks entries", runbook: "connectivity.md",
	},
	{
		name: "FailshutWrongAccount", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.WrongAccount},
		summary: "Account {account} on {node} sends no orders, exits or cancels", runbook: "venue-access.md",
	},
	{
		name: "FailshutKeyRefused", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.KeyRefused},
		summary: "Venue {venue} refuses the API key of {account ?account} {feed ?feed} on {node}", runbook: "venue-access.md",
	},
	{
		name: "FailshutBanned", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.Banned},
		summary: "A ban or rate limit at venue {venue} blocks {account ?account} {feed ?feed} on {node}", runbook: "venue-access.md",
	},
	{
		name: "FailshutConnectionLimit", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.ConnectionLimit},
		summary: "The connection limit of venue {venue} blocks {account ?account} {feed ?feed} on {node}", runbook: "venue-access.md",
	},
	{
		name: "FailshutOrdersPaused", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.OrdersPaused},
		summary: "The order limit of venue {venue} blocks the exits of account {account} on {node}", runbook: "order-limit.md",
	},
	{
		name: "FailshutEntriesPaused", severity: ticket, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.EntriesPaused},
		summary: "The order limit of venue {venue} blocks the entries of account {account} on {node}", runbook: "order-limit.md",
	},
	{
		// The problem has an age only once the warm-up has failed for 30 seconds.
		name: "FailshutWarmupFailing", severity: page, scope: OfAccount,
		when:    problem{kind: telemetry.Warmup, above: time.Second},
		lingers: whileAny(telemetry.Warmup),
		summary: "Strategy {strategy} for account {account} on {node} cannot load its past bars", runbook: "connectivity.md",
	},
	{
		// Package overload has the thresholds. Exits are as late as entries, so it pages.
		name: "FailshutStrategyOverloaded", severity: page, scope: OfAccount,
		when:    problem{kind: telemetry.Overloaded},
		summary: "Strategy {strategy} for account {account} on {node} cannot keep up with its events", runbook: "component-failure.md",
	},
	{
		name: "FailshutStrategyDown", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.StrategyDown},
		summary: "Strategy {strategy} for account {account} on {node} is down", runbook: "component-failure.md",
	},
	{
		name: "FailshutStrategyCrashLoop", severity: page, scope: OfAccount,
		when:    problem{kind: telemetry.CrashLoop},
		summary: "Strategy {strategy} for account {account} on {node} keeps crashing", runbook: "component-failure.md",
	},
	{
		name: "FailshutStrategyGaveUp", severity: page, scope: OfAccount,
		when:    problem{kind: telemetry.GaveUp},
		summary: "Node {node} gave up on strategy {strategy} for account {account}", runbook: "component-failure.md",
	},
	{
		name: "FailshutStrategyRestarts", severity: ticket, scope: OfAccount,
		when:    problem{kind: telemetry.Restarting},
		summary: "Strategy {strategy} for account {account} on {node} has frequent restarts", runbook: "component-failure.md",
	},
	{
		name: "FailshutUnknownOrder", severity: page, scope: OfAccount,
		when: problem{
			kind: telemetry.UnknownOrder, above: 5 * time.Second,
			total: &gauge{of: metric("order_unknown_oldest_seconds"), above: 5, presence: onOwner},
		},
		lingers: whileAny(telemetry.UnknownOrder),
		summary: "An order {in ?instrument} {of strategy ?strategy} for account {account} on {node} has been UNKNOWN for more than five seconds",
		runbook: "stuck-orphan.md",
	},
	{
		name: "FailshutReconciliationBreak", severity: page, hold: outageHold, scope: OfAccount,
		when:    problem{kind: telemetry.Mismatch, total: &gauge{of: metric("reconcile_differences"), presence: onOwner}},
		summary: "The venue and the journal of account {account} on {node} disagree {in ?instrument}", runbook: "stuck-orphan.md",
	},
	{
		// A day stop that expired at the close is placed again at the open.
		name: "FailshutUnprotectedPosition", severity: page, hold: outageHold, whileOpen: true, session: ofInstrument, scope: OfAccount,
		when:    problem{kind: telemetry.Unprotected, total: &gauge{of: metric("positions_unprotected"), presence: optional}},
		summary: "A position {in ?instrument} {of strategy ?strategy} for account {account} on {node} is unprotected",
		runbook: "unprotected-position.md",
	},
	{
		name: "FailshutStopPassed", severity: ticket, scope: OfAccount,
		when:    problem{kind: telemetry.StopPassed},
		summary: "The market had passed a stop {in ?instrument} {of strategy ?strategy} for account {account} on {node}",
		runbook: "passed-stop.md",
	},
	{
		name: "FailshutEditUndone", severity: ticket, scope: OfAccount,
		when:    problem{kind: telemetry.EditUndone},
		summary: "An order {in ?instrument} for account {account} on {node} was changed at the venue",
		runbook: "edited-order.md",
	},
	{
		// The delay lets the orders of a flat strategy be cancelled.
		name: "FailshutRemovedPosition", severity: page, hold: outageHold, scope: OfStrategy,
		when:    problem{kind: telemetry.Removed},
		summary: "The config file lets strategy {strategy} only exit {in ?instrument} for account {account} on {node}",
		runbook: "removed-position.md",
	},
	{
		name: "FailshutExitRejected", severity: page, whileOpen: true, session: ofInstrument, scope: OfStrategy,
		when:    problem{kind: telemetry.ExitRejected, above: rejectedFor},
		lingers: whileAny(telemetry.ExitRejected, telemetry.ExitWaiting),
		summary: "The venue keeps rejecting an exit {in ?instrument} of strategy {strategy} for account {account} on {node}",
		runbook: "unreached-target.md",
	},
	{
		name: "FailshutEntryRejected", severity: ticket, whileOpen: true, session: ofInstrument, scope: OfStrategy,
		when:    problem{kind: telemetry.EntryRejected, above: rejectedFor},
		lingers: whileAny(telemetry.EntryRejected),
		summary: "The venue keeps rejecting an entry {in ?instrument} of strategy {strategy} for account {account} on {node}",
		runbook: "unreached-target.md",
	},
	{
		name: "FailshutOrdersRefused", severity: page, hold: 30 * time.Second, whileOpen: true, needsSession: true, session: ofAccount, afterFirstOpen: true,
		when:     gauge{of: metric("strategy_refused_in_a_row"), above: 4, presence: optional},
		explains: telemetry.OrdersRefused, scope: OfStrategy, lookback: recent,
		summary: "All orders of strategy {strategy} for account {account} on {node} are refused", runbook: "refused-order.md",
	},
	{
		name: "FailshutExitUnreached", severity: page, scope: OfStrategy, lookback: recent,
		when:    problem{kind: telemetry.ExitUnreached, total: &gauge{of: unreached.where("kind", "exit"), presence: optional}},
		summary: "An exit {in ?instrument} of strategy {strategy} for account {account} on {node} ended unreached",
		runbook: "unreached-target.md",
	},
	{
		name: "FailshutHedgeUnreached", severity: page, scope: OfStrategy, lookback: recent,
		when:    problem{kind: telemetry.HedgeUnreached, total: &gauge{of: unreached.where("kind", "hedge"), presence: optional}},
		summary: "A hedge {in ?instrument} of strategy {strategy} for account {account} on {node} ended unreached",
		runbook: "unreached-target.md",
	},
	{
		name: "FailshutEntryUnreached", severity: ticket, scope: OfStrategy, lookback: recent,
		when:    problem{kind: telemetry.EntryUnreached, total: &gauge{of: unreached.where("kind", "entry"), presence: optional}},
		summary: "An entry {in ?instrument} of strategy {strategy} for account {account} on {node} ended unreached",
		runbook: "unreached-target.md",
	},
	{
		// An exit has no deadline, so a blocked one never ends unreached.
		name: "FailshutExitWaiting", severity: page, whileOpen: true, session: ofInstrument, scope: OfStrategy,
		when: problem{
			kind: telemetry.ExitWaiting, above: 5 * time.Minute,
			total: &gauge{of: metric("targets_waiting_oldest_seconds").where("kind", "exit"), above: 300, presence: optional},
		},
		lingers: whileAny(telemetry.ExitWaiting),
		summary: "An exit {in ?instrument} of strategy {strategy} for account {account} on {node} has waited for five minutes",
		runbook: "unreached-target.md",
	},
	{
		// The delay leaves time to restart a standby.
		name: "FailshutNoStandby", severity: page, hold: 5 * time.Minute,
		when:    gauge{of: metric("account_usable_standbys"), below: 1, presence: optional},
		summary: "Account {account} on {node} has no standby that could take it over", runbook: "standby.md",
	},
	{
		name: "FailshutStandbyOutOfSync", severity: ticket, hold: outageHold,
		when:    gauge{of: metric("standby_in_sync"), below: 1, presence: optional}, // only on an owner with standbys
		summary: "Standby {standby} has no current copy of account {account} on {node}", runbook: "standby.md",
	},
	{
		name: "FailshutQuorumLost", severity: page, hold: outageHold,
		when:    gauge{of: metric("cluster_led"), below: 1},
		summary: "Node {node} knows no Raft leader", runbook: "quorum-loss.md",
	},
	{
		name: "FailshutJournalDead", severity: page,
		when:    gauge{of: metric("journal_dead")},
		summary: "The order journal of {node} cannot be written", runbook: "disk.md",
	},
	{
		name: "FailshutAuditUnwritable", severity: page, hold: outageHold,
		when:    gauge{of: metric("audit_writable"), below: 1},
		summary: "The audit log of {node} cannot be written, which blocks resets", runbook: "disk.md",
	},
	{
		name: "FailshutDiskFilling", severity: ticket, hold: 5 * time.Minute,
		when:    gauge{of: metric("disk_free_bytes"), per: metric("disk_size_bytes"), below: 0.15},
		summary: "Less than 15% of the data disk of {node} is free", runbook: "disk.md",
	},
	{
		name: "FailshutCertificateExpiring", severity: ticket,
		when:    expiring{listener: "admin", within: 14 * day},
		summary: "The admin TLS certificate of {node} expires within 14 days", runbook: "certificates.md",
	},
	{
		name: "FailshutClusterCertificateExpiring", severity: ticket,
		when:    expiring{listener: "cluster", within: 14 * day},
		summary: "The cluster TLS certificate of {node} expires within 14 days", runbook: "certificates.md",
	},
	{
		name: "FailshutNotificationsFailing", severity: ticket,
		when:    gauge{of: metric("notification_oldest_seconds"), above: 300, presence: optional},
		summary: "Node {node} has been unable to notify {receiver} for five minutes", runbook: "connectivity.md",
	},
	{
		name: "FailshutCallsFailing", severity: ticket, hold: time.Minute, lookback: time.Minute,
		when:    gauge{of: metric("strategy_calls_failed_in_a_row"), above: 2, presence: optional},
		lingers: []condition{gauge{of: metric("strategy_calls_failed_in_a_row")}},
		summary: "The calls named {call} of strategy {strategy} on {node} keep failing", runbook: "component-failure.md",
	},
	{
		name: "FailshutRestartLoop", severity: ticket,
		when: attributed{
			components: increase{of: componentRestarts, within: telemetry.RestartsWithin, above: 3},
			total:      increase{of: metric("child_restarts_total"), within: telemetry.RestartsWithin, above: 3},
		},
		explains: telemetry.ComponentRestarted,
		summary:  "More than three restarts on {node} in five minutes", runbook: "component-failure.md",
	},
	{
		name: "FailshutRestartLimit", severity: page,
		when: attributed{
			components: increase{of: metric("component_intensity_spent_total"), within: telemetry.RestartLimitWithin},
			total:      increase{of: metric("intensity_spent_total"), within: telemetry.RestartLimitWithin},
		},
		explains: telemetry.RestartLimit,
		summary:  "A supervisor on {node} exceeded its restart limit", runbook: "component-failure.md",
	},
	{
		name: "FailshutZombie", severity: ticket, hold: time.Minute,
		when:    attributed{strategies: telemetry.Zombie, components: componentZombies{}, total: zombies},
		summary: "A component {of strategy ?strategy} on {node} failed to stop", runbook: "component-failure.md",
	},
	{
		name: "FailshutQuarantine", severity: ticket,
		when:    attributed{strategies: telemetry.Quarantined, total: gauge{of: metric("set_aside"), presence: onOwner}},
		summary: "A message {of strategy ?strategy} for account {account} on {node} is quarantined", runbook: "component-failure.md",
	},
	{
		name: "FailshutLimitsDiffer", severity: ticket,
		when:    problem{kind: telemetry.LimitsDiffer},
		summary: "An edited limit on {node} needs an operator", runbook: "config-change.md",
	},
	{
		// The queues of a strategy's events page through FailshutStrategyOverloaded.
		name: "FailshutQueueOverloaded", severity: ticket,
		when:    problem{kind: telemetry.QueueOverflow},
		summary: "A queue on {node} drops messages", runbook: "overloaded-queue.md",
	},
	{
		name: "FailshutMailboxFull", severity: ticket, hold: outageHold,
		when:    gauge{of: metric("mailbox_queued"), per: metric("mailbox_capacity"), above: 0.8},
		summary: "The {class} mailboxes on {node} are more than 80% full", runbook: "component-failure.md",
	},
	{
		name: "FailshutOrderEventsLost", severity: page,
		when: attributed{
			strategies: telemetry.EventsLost,
			total:      increase{of: metric("strategy_events_lost_total"), within: 15 * time.Minute},
		},
		summary: "Some order events {of strategy ?strategy} on {node} were not delivered", runbook: "component-failure.md",
	},
	{
		name: "FailshutRiskLeak", severity: page,
		when:    increase{of: metric("risk_leak_total"), within: 15 * time.Minute},
		summary: "The venue reported exposure that the risk gate on {node} had not reserved", runbook: "broken-guarantee.md",
	},
	{
		name: "FailshutSilentGap", severity: page,
		when:    increase{of: metric("feed_silent_gap_total"), within: 15 * time.Minute},
		summary: "An order book on {node} was wrong without a sequence gap", runbook: "broken-guarantee.md",
	},
}
