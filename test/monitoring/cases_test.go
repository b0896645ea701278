package monitoring

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
)

// values maps a series, without the failshut_ prefix, to a gauge's value or a counter's growth per
// scrape.
type values map[string]float64

var absent = math.NaN()

const scrapeEvery = 15 * time.Second

// otherVenueOpen is a venue that stays closed, which must hide no alert.
const otherVenueOpen = `venue_open{venue="ALT"}`

// healthy has its gauges at their thresholds, to check that no alert fires early. It lacks
// observed_timestamp_seconds, so the totals count, as for a node of an older release.
var healthy = values{
	`up`: 1, `venue_open{venue="SIM"}`: 1, otherVenueOpen: 0, `account_owned{account="A1"}`: 1,
	gateOpen: 1, sessionOpen: 1, feedLive: 1, `gate_mode{mode="CLOSED"}`: 0,
	`session_state{state="down"}`: 0, `feed_state{state="stale"}`: 0,
	`latches`: 0, `order_unknown_oldest_seconds`: 5, `reconcile_differences`: 0, `cluster_led`: 1, `journal_dead`: 0,
	`disk_free_bytes`: 15, `disk_size_bytes`: 100, adminExpiry: twoWeeks + 7200, clusterExpiry: twoWeeks + 7200,
	`zombies`: 0, `set_aside`: 0, `mailbox_queued`: 80, `mailbox_capacity`: 100,
	`child_restarts_total`: 0, `intensity_spent_total`: 0, `strategy_events_lost_total`: 0,
	`risk_leak_total`: 0, `feed_silent_gap_total`: 0, `audit_writable`: 1, feedAge: 43200,
	`positions_unprotected`: 0, `standby_in_sync`: 1, `account_traded`: 1, `account_usable_standbys`: 1,
	`strategy_refused_in_a_row`: 4, `notification_oldest_seconds`: 300, `account_info{account="A1",venue="SIM"}`: 1,
	`strategy_calls_failed_in_a_row`: 2, `feed_open_pending_seconds`: 60, instrumentInSession: 1, accountInSession: 1,
	`instrument_in_session{instrument="BOLT@ALT"}`: 0, `account_in_session{account="A2"}`: 0,
	`targets_unreached_recent{kind="exit"}`: 0, `targets_unreached_recent{kind="hedge"}`: 0, `targets_unreached_recent{kind="entry"}`: 0,
	`targets_waiting_oldest_seconds{kind="exit"}`: 300, `targets_waiting_oldest_seconds{kind="entry"}`: 900,
	unopened: 0, `account_taken_over`: 0, queueOverflow: absent, limitsDiffer: absent,
	keyRefused: absent, banned: absent, connectionLimit: absent, warmup: 0, overloaded: absent, exitRejected: 10, entryRejected: 10,
	strategyDown: absent, wrongAccount: absent, removed: absent, ordersPaused: absent, entriesPaused: absent,
	stopPassed: absent, editUndone: absent,
	feedDelayed: absent, crashLoop: absent, gaveUp: absent, restarting: absent, eventsLost: absent, quarantined: absent,
	zombie: absent, componentRestarts: absent, componentLimits: absent,

	`gate_seconds_total{mode="OPEN"}`: 15, `gate_seconds_total{mode="CLOSED"}`: 0,
	`feed_seconds_total{state="fresh"}`: 15, `feed_seconds_total{state="stale"}`: 0,
	`order_outcome_total{outcome="ack"}`: 50, `order_outcome_total{outcome="reject"}`: 50,
	`order_outcome_total{outcome="timeout"}`: 0,
	acks:                                     100, fastAcks: 100,
	`tick_to_order_seconds_count`: 100, `tick_to_order_seconds_bucket{le="0.025"}`: 100,
	`gate_check_seconds_count`: 100, `gate_check_seconds_bucket{le="0.00025"}`: 100,
	`journal_sync_seconds_count`: 100, `journal_sync_seconds_bucket{le="0.01"}`: 100,
	`feed_gap_seconds_count`: 0, `feed_gap_seconds_bucket{le="0.5"}`: 0,
	`order_unknown_seconds_count`: 1, `order_unknown_seconds_bucket{le="5"}`: 1,
	`term_open_seconds_count`: 1, `term_open_seconds_bucket{le="2.0"}`: 1, // as Prometheus 3 stores it
	`kill_seconds_count{stage="drained"}`: 1, `kill_seconds_bucket{stage="drained",le="1"}`: 1,
}

const (
	gateOpen    = `gate_mode{scope="A1/*/*",mode="OPEN"}`
	sessionOpen = `session_state{account="A1",state="open"}`
	feedLive    = `feed_state{instrument="ACME@SIM",state="live"}`
	unopened    = `account_unopened{account="A1"}`
	venueOpen   = `venue_open{venue="SIM"}`
	acks        = `order_ack_seconds_count`
	fastAcks    = `order_ack_seconds_bucket{le="0.05"}`

	feedAge             = `feed_age_seconds{instrument="ACME@SIM"}`
	instrumentInSession = `instrument_in_session{instrument="ACME@SIM"}`
	accountInSession    = `account_in_session{account="A1"}`

	adminExpiry   = `certificate_expiry_timestamp_seconds{listener="admin"}`
	clusterExpiry = `certificate_expiry_timestamp_seconds{listener="cluster"}`
	twoWeeks      = 14 * 86400 // scenarios start at Unix time 0

	wrongAccount    = `problem_age_seconds{kind="wrong_account",account="A1",venue="SIM"}`
	keyRefused      = `problem_age_seconds{kind="key_refused",account="A1",venue="SIM"}`
	banned          = `problem_age_seconds{kind="banned",account="A1",venue="SIM"}`
	connectionLimit = `problem_age_seconds{kind="connection_limit",feed="main",venue="SIM"}`
	ordersPaused    = `problem_age_seconds{kind="orders_paused",account="A1",venue="SIM"}`
	limitsDiffer    = `problem_age_seconds{kind="limits_differ"}`
	queueOverflow   = `problem_age_seconds{kind="queue_overflow"}`
	feedDelayed     = `problem_age_seconds{kind="feed_delayed",feed="sim",venue="SIM"}`
	entriesPaused   = `problem_age_seconds{kind="entries_paused",account="A1",venue="SIM"}`
	overloaded      = `problem_age_seconds{kind="overloaded",account="A1",strategy="s"}`
	strategyDown    = `problem_age_seconds{kind="strategy_down",account="A1",strategy="s"}`
	crashLoop       = `problem_age_seconds{kind="crash_loop",account="A1",strategy="s"}`
	gaveUp          = `problem_age_seconds{kind="gave_up",account="A1",strategy="s"}`
	restarting      = `problem_age_seconds{kind="restarting",account="A1",strategy="s"}`
	eventsLost      = `problem_age_seconds{kind="events_lost",account="A1",strategy="s"}`
	quarantined     = `problem_age_seconds{kind="quarantined",account="A1",strategy="s"}`
	zombie          = `problem_age_seconds{kind="zombie",account="A1",strategy="s"}`
	warmup          = `problem_age_seconds{kind="warmup",account="A1",strategy="s"}`
	removed         = `problem_age_seconds{kind="removed",account="A1",strategy="s",instrument="ACME@SIM"}`
	stopPassed      = `problem_age_seconds{kind="stop_passed",account="A1",strategy="s",instrument="ACME@SIM"}`
	editUndone      = `problem_age_seconds{kind="edit_undone",account="A1",instrument="ACME@SIM"}`
	exitRejected    = `problem_age_seconds{kind="exit_rejected",account="A1",strategy="s",instrument="ACME@SIM"}`
	entryRejected   = `problem_age_seconds{kind="entry_rejected",account="A1",strategy="s",instrument="ACME@SIM"}`

	componentRestarts = `component_restarts_total`
	componentLimits   = `component_intensity_spent_total`

	burnFast      = "FailshutBudgetBurnFast"
	metricMissing = "FailshutMetricMissing"
)

// phase is a period in which some series differ from healthy.
type phase struct {
	length time.Duration
	set    values
}

// scenario gives a node's metrics over time, and the only alert that fires at the end, if any.
type scenario struct {
	name      string
	want      string
	severity  string // of want; not checked if empty
	phases    []phase
	ackBudget float64 // expected budget left for ack-latency; not checked if 0
}

var alertCases = map[string]struct {
	series        string
	firing        float64
	after         time.Duration
	firesIfClosed bool
	ifMissing     string
}{
	burnFast:                             {fastAcks, 85, 3 * time.Minute, false, metricMissing},
	"FailshutBudgetBurnSlow":             {fastAcks, 98, 16 * time.Minute, false, metricMissing},
	"FailshutNodeDown":                   {`up`, 0, scrapeEvery, true, "FailshutNodeDown"},
	metricMissing:                        {`disk_size_bytes`, absent, 3 * time.Minute, true, metricMissing},
	"FailshutGateClosed":                 {gateOpen, 0, scrapeEvery, false, metricMissing},
	"FailshutTripped":                    {`latches`, 1, scrapeEvery, true, metricMissing},
	"FailshutSessionDown":                {sessionOpen, 0, scrapeEvery, false, metricMissing},
	"FailshutFeedStale":                  {feedLive, 0, scrapeEvery, false, metricMissing},
	"FailshutFeedSilent":                 {feedAge, 43201, scrapeEvery, true, metricMissing},
	"FailshutFeedSilentAtOpen":           {`feed_open_pending_seconds`, 61, scrapeEvery, false, ""},
	"FailshutAuditUnwritable":            {`audit_writable`, 0, scrapeEvery, true, metricMissing},
	"FailshutUnknownOrder":               {`order_unknown_oldest_seconds`, 6, scrapeEvery, true, metricMissing},
	"FailshutReconciliationBreak":        {`reconcile_differences`, 1, scrapeEvery, true, metricMissing},
	"FailshutStandbyOutOfSync":           {`standby_in_sync`, 0, scrapeEvery, true, ""},
	"FailshutUnprotectedPosition":        {`positions_unprotected`, 1, scrapeEvery, false, ""},
	"FailshutAccountUntraded":            {`account_traded`, 0, scrapeEvery, true, ""},
	"FailshutTakeover":                   {`account_taken_over`, 1, scrapeEvery, true, ""},
	"FailshutAccountUnopened":            {unopened, 1, 5 * time.Minute, true, ""},
	"FailshutNoStandby":                  {`account_usable_standbys`, 0, 5 * time.Minute, true, ""},
	"FailshutOrdersRefused":              {`strategy_refused_in_a_row`, 5, 30 * time.Second, false, ""},
	"FailshutExitUnreached":              {`targets_unreached_recent{kind="exit"}`, 1, scrapeEvery, true, ""},
	"FailshutHedgeUnreached":             {`targets_unreached_recent{kind="hedge"}`, 1, scrapeEvery, true, ""},
	"FailshutEntryUnreached":             {`targets_unreached_recent{kind="entry"}`, 1, scrapeEvery, true, ""},
	"FailshutExitWaiting":                {`targets_waiting_oldest_seconds{kind="exit"}`, 301, scrapeEvery, false, ""},
	"FailshutExitRejected":               {exitRejected, 11, scrapeEvery, false, ""},
	"FailshutEntryRejected":              {entryRejected, 11, scrapeEvery, false, ""},
	"FailshutStopPassed":                 {stopPassed, 1, scrapeEvery, true, ""},
	"FailshutEditUndone":                 {editUndone, 1, scrapeEvery, true, ""},
	"FailshutRemovedPosition":            {removed, 1, scrapeEvery, true, ""},
	"FailshutWrongAccount":               {wrongAccount, 1, scrapeEvery, true, ""},
	"FailshutKeyRefused":                 {keyRefused, 1, scrapeEvery, true, ""},
	"FailshutBanned":                     {banned, 1, scrapeEvery, true, ""},
	"FailshutConnectionLimit":            {connectionLimit, 1, scrapeEvery, true, ""},
	"FailshutOrdersPaused":               {ordersPaused, 1, scrapeEvery, true, ""},
	"FailshutLimitsDiffer":               {limitsDiffer, 1, scrapeEvery, true, ""},
	"FailshutQueueOverloaded":            {queueOverflow, 1, scrapeEvery, true, ""},
	"FailshutFeedDelayed":                {feedDelayed, 8, scrapeEvery, true, ""},
	"FailshutEntriesPaused":              {entriesPaused, 1, scrapeEvery, true, ""},
	"FailshutWarmupFailing":              {warmup, 30, scrapeEvery, true, ""},
	"FailshutStrategyOverloaded":         {overloaded, 1, scrapeEvery, true, ""},
	"FailshutStrategyDown":               {strategyDown, 30, scrapeEvery, true, ""},
	"FailshutStrategyCrashLoop":          {crashLoop, 30, scrapeEvery, true, ""},
	"FailshutStrategyGaveUp":             {gaveUp, 30, scrapeEvery, true, ""},
	"FailshutStrategyRestarts":           {restarting, 0, scrapeEvery, true, ""},
	"FailshutQuorumLost":                 {`cluster_led`, 0, scrapeEvery, true, metricMissing},
	"FailshutJournalDead":                {`journal_dead`, 1, scrapeEvery, true, metricMissing},
	"FailshutDiskFilling":                {`disk_free_bytes`, 14, 5 * time.Minute, true, metricMissing},
	"FailshutCertificateExpiring":        {adminExpiry, twoWeeks, scrapeEvery, true, ""},
	"FailshutClusterCertificateExpiring": {clusterExpiry, 1, scrapeEvery, true, ""},
	"FailshutNotificationsFailing":       {`notification_oldest_seconds`, 301, scrapeEvery, true, ""},
	"FailshutCallsFailing":               {`strategy_calls_failed_in_a_row`, 3, time.Minute, true, ""},
	"FailshutRestartLoop":                {`child_restarts_total`, 1, time.Minute, true, metricMissing},
	"FailshutRestartLimit":               {`intensity_spent_total`, 1, scrapeEvery, true, metricMissing},
	"FailshutZombie":                     {`zombies`, 1, time.Minute, true, ""},
	"FailshutQuarantine":                 {`set_aside`, 1, scrapeEvery, true, metricMissing},
	"FailshutMailboxFull":                {`mailbox_queued`, 81, scrapeEvery, true, metricMissing},
	"FailshutOrderEventsLost":            {`strategy_events_lost_total`, 1, scrapeEvery, true, metricMissing},
	"FailshutRiskLeak":                   {`risk_leak_total`, 1, scrapeEvery, true, metricMissing},
	"FailshutSilentGap":                  {`feed_silent_gap_total`, 1, scrapeEvery, true, metricMissing},
}

// scenarios returns four cases for every alert, and the edge cases.
func scenarios(t *testing.T) (all []scenario) {
	add := func(name, want string, phases ...phase) {
		all = append(all, scenario{name: name, want: want, phases: phases})
	}
	const m = time.Minute
	for _, alert := range slo.AlertNames() {
		c, ok := alertCases[alert]
		if !ok {
			t.Fatalf("%s has no test case", alert)
		}
		add(alert+" firing", alert, phase{c.after, values{c.series: c.firing}})
		add(alert+" quiet", "", phase{c.after, nil})
		add(alert+" series missing", c.ifMissing, phase{3 * m, values{c.series: absent}})
		ifClosed := ""
		if c.firesIfClosed {
			ifClosed = alert
		}
		add(alert+" venue closed", ifClosed, phase{c.after, values{c.series: c.firing, venueOpen: 0}})
	}
	for bad, severity := range map[string]string{
		shut: "page", `feed_seconds_total{state="stale"}`: "page", `order_outcome_total{outcome="timeout"}`: "page",
		`order_unknown_seconds_count`: "page", `kill_seconds_count{stage="drained"}`: "page",
		`tick_to_order_seconds_count`: "ticket", `gate_check_seconds_count`: "ticket", `journal_sync_seconds_count`: "ticket",
		acks: "ticket", `feed_gap_seconds_count`: "ticket", `term_open_seconds_count`: "ticket",
	} {
		all = append(all, scenario{name: "errors in " + bad, want: burnFast, severity: severity, phases: []phase{{3 * m, values{bad: 200}}}})
	}
	add("exit that is rejected again", "FailshutExitRejected", phase{m, values{exitRejected: 11}}, phase{m, values{exitRejected: 0}})
	add("exit that is done", "", phase{m, values{exitRejected: 11}}, phase{scrapeEvery, values{exitRejected: absent}})
	add("wait for the first reset", "", phase{4 * m, values{gateOpen: 0, unopened: 1}})
	add("40 closed seconds on a new node", "", phase{2 * m, nil}, phase{m, values{shut: 10}}, phase{3 * m, nil})
	add("60 closed seconds on a new node", burnFast, phase{2 * m, nil}, phase{m, values{shut: 15}}, phase{3 * m, nil})
	add("brief closure", "", phase{m, nil}, phase{scrapeEvery, values{gateOpen: 0}})
	night, loggedOut := phase{m, values{venueOpen: 0, sessionOpen: 0, gateOpen: 0}}, values{sessionOpen: 0, gateOpen: 0}
	add("logon after the opening", "", night, phase{3 * scrapeEvery, loggedOut})
	add("no logon after the opening", "FailshutSessionDown", night, phase{m, values{sessionOpen: 0}})
	holiday := phase{m, values{instrumentInSession: 0, accountInSession: 0, sessionOpen: 0, gateOpen: 0, feedLive: 0, feedAge: 1e5}}
	add("holiday while another market is open", "", holiday)
	add("logon after a holiday", "", holiday, phase{3 * scrapeEvery, loggedOut})
	add("no logon after a holiday", "FailshutSessionDown", holiday, phase{m, values{sessionOpen: 0}})
	add("dead feed after a holiday", "FailshutFeedStale", holiday, phase{2 * scrapeEvery, values{feedLive: 0, feedAge: 1e5}})
	add("dead feed without a calendar", "FailshutFeedStale", phase{m, values{feedLive: 0, instrumentInSession: absent}})
	add("unknown venue state", "FailshutGateClosed", phase{m, values{gateOpen: 0, venueOpen: absent, otherVenueOpen: absent}})
	add("session of an older node", "FailshutSessionDown", phase{m, values{sessionOpen: 0, `account_info{account="A1",venue="SIM"}`: absent}})
	add("standby", "", phase{3 * m, values{`account_owned{account="A1"}`: 0, gateOpen: absent, sessionOpen: absent}})
	add("three restarts", "", phase{6 * m, nil}, phase{3 * scrapeEvery, values{`child_restarts_total`: 1}})
	// A node that tells its strategies' failures from its own is not judged by the totals.
	attributed := func(set values) phase {
		v := values{
			componentRestarts: 0, componentLimits: 0, `child_restarts_total`: 1, `intensity_spent_total`: 1,
			`strategy_events_lost_total`: 1, `set_aside`: 1, `zombies{child="strategies/*/strategy"}`: 1, `zombies{child="strategies/*/*"}`: 1,
		}
		maps.Copy(v, set)
		return phase{2 * m, v}
	}
	add("totals that strategies have caused", "", attributed(nil))
	for series, alert := range map[string]string{
		componentRestarts: "FailshutRestartLoop", componentLimits: "FailshutRestartLimit", `zombies`: "FailshutZombie",
		zombie: "FailshutZombie", quarantined: "FailshutQuarantine", eventsLost: "FailshutOrderEventsLost",
	} {
		add("attributed "+series, alert, attributed(values{series: 1}))
	}
	add("lost events before a stable minute", "", attributed(values{eventsLost: 1}), attributed(nil))
	leak := values{`risk_leak_total`: 1}
	add("leak before the first scrape", "FailshutRiskLeak", phase{0, leak}, phase{m, nil})
	add("single leak", "FailshutRiskLeak", phase{16 * m, nil}, phase{scrapeEvery, leak})
	add("old leak", "", phase{0, leak}, phase{16 * m, nil})
	add("few slow orders", "", phase{m, values{acks: 1, fastAcks: 0}}, phase{3 * m, values{acks: 0, fastAcks: 0}})
	for _, rare := range []string{`term_open_seconds_count`, `kill_seconds_count{stage="drained"}`} {
		add("one error in "+rare, burnFast, phase{30 * time.Second, nil}, phase{scrapeEvery, values{rare: 2}}, phase{150 * time.Second, nil})
	}
	all = append(all, scenario{name: "budget outlasts the node", want: "FailshutNodeDown", ackBudget: 0.75, phases: []phase{
		{2 * m, values{acks: 400, fastAcks: 399}}, {6 * m, values{`up`: 0}},
	}})
	add("burn rate 5", "", phase{5 * m, values{fastAcks: 95}})
	add("burn rate 7", burnFast, phase{5 * m, values{fastAcks: 93}})
	busy := phase{m, values{acks: 1e6, fastAcks: 1e6}} // dilutes every window longer than an hour
	add("burn rate 14 for an hour", "", busy, phase{64 * m, values{fastAcks: 86}})
	add("burn rate 15 for an hour", burnFast, busy, phase{64 * m, values{fastAcks: 85}})
	add("page ends with the short window", "FailshutBudgetBurnSlow", phase{10 * m, values{fastAcks: 0}}, phase{32 * m, nil})
	return append(all, scenario{name: "closed time spends no budget", ackBudget: 0.75, phases: []phase{
		{5 * m, values{venueOpen: 0, fastAcks: 0}},
		{m, values{venueOpen: 0, acks: 0, fastAcks: 0}},
		{5 * m, values{acks: 400, fastAcks: 399}},
	}})
}

// scrapes returns the value of every series at time 0 and at each scrape after it.
func (s scenario) scrapes() (out []values) {
	totals := values{}
	var end time.Duration
	for _, p := range s.phases {
		for end += p.length; time.Duration(len(out))*scrapeEvery <= end; {
			v := maps.Clone(healthy)
			maps.Copy(v, p.set)
			for key := range v {
				if counterName.MatchString(key) {
					totals[key] += v[key]
					v[key] = totals[key]
				}
				if key != "up" && v["up"] != 1 {
					v[key] = absent
				}
			}
			out = append(out, v)
		}
	}
	return out
}
