package simulator

import (
	"slices"
	"strings"
)

// The reasons that several excuses share.
const (
	obsolete  = "obsolete, and ignored"
	onlyFIX   = "needs a FIX venue"
	onlyITCH  = "needs an ITCH feed"
	modelled  = "Raft and the links between members are a model"
	inMemory  = "the disk is in memory"
	noSockets = "needs a socket"
)

// edits gives each key of a node file another value, or an excuse. A row for a section covers the
// keys in it that have no excuse. The values of class initial would stop all trading if they applied.
var edits = []edit{
	{set: "node.seed=7"},
	{keys: "node.id", excuse: "makes another member, which is no deploy"},
	{keys: "node.data journal.segment watchdog.disk", excuse: inMemory},
	{keys: "cluster", excuse: modelled},
	{keys: "node.log admin notify telemetry recording feeds[].record", excuse: "only for operators", inert: true},
	{keys: "node.dispatch node.spin risk.near_limit.from_bps venues[].dialect.id_length", excuse: obsolete, inert: true},
	{keys: "risk.escrow.batch risk.escrow.ask_for risk.escrow.low_free_bps", excuse: obsolete, inert: true},
	{keys: "supervision.phases.cancel_all supervision.watchdogs.journal supervision.watchdogs.cluster", excuse: obsolete, inert: true},
	{keys: "risk.preset.name risk.controls.observe", excuse: "has only one valid value", inert: true},

	{set: `journal.group="ZZ"`, harmful: true},
	{set: "journal.floor=512MiB"},
	{set: "journal.keep=1m; journal.max_size=512MiB"},
	{set: "journal.queue=4096; journal.batch={records: 2, bytes: 64KiB}"},

	{keys: "orders.mode orders.block orders.write_stuck", excuse: onlyFIX},
	{set: "orders.ttl=1200ms"},
	{set: "orders.answer_after=2500ms"},
	{set: "orders.quiet_after=15s"},
	{set: "orders.absent_needed=3; orders.absent_spacing=1s"},
	{set: "orders.ask_again={base: 500ms, cap: 20s}"},
	{set: "orders.block_unknown=none"},
	{set: "orders.retain_ids=48h"},
	{set: "orders.keep_stops=false", needs: nothingCancelsStops},
	{keys: "orders.position_check", by: NewSetting},

	{set: "feeds[0].name=prices", keys: "feeds strategies[].feeds", needs: keepsLists},
	{set: "feeds[0].live=true"},
	{set: "feeds[0].options.source=sip", needs: atAlpaca},
	{set: "feeds[0].instruments=[<symbols>]", needs: keepsLists},
	{set: "feeds[0].snapshots={per_second: 2, burst: 20}"},
	{set: "feeds[0].quarantine={recoveries: 8, within: 30s, retry_after: 1m, retries: 5}"},
	{keys: "feeds[].format venues[].kind", excuse: "a run has the mock of one venue"},
	{keys: "feeds[].lines feeds[].line_per_node feeds[].request feeds[].snapshot feeds[].snapshot_login", excuse: onlyITCH},
	{keys: "feeds[].heartbeat feeds[].staleness feeds[].hold feeds[].recovery", excuse: onlyITCH},

	{set: "instruments[<spare>]=", keys: "instruments[].symbol"},
	{set: "instruments[<other>].tick=0.05"},
	{set: "instruments[<other>].lot=2"},
	{set: "instruments[<other>].multiplier=2"},
	{set: "instruments[<other>].calendar=24/7", keys: "risk.controls.loss", needs: alwaysOpen},
	{set: "instruments[<other>].currency=EUR; " +
		"risk.controls.currency={base: <currency>, rates: [{currency: EUR, rate: 1.1}]}", needs: ignoresEquity},
	{set: "instruments[0].min_qty=0.002", needs: atBinance},
	{set: "instruments[0].max_qty=5000"},
	{set: "instruments[0].min_value=0.01"},
	{set: "instruments[0].max_stops=100"},
	{set: "instruments[0].margin=50"},
	{set: "instruments[0].fee_per_unit=0.0001; instruments[0].min_fee=0.001"},
	{set: "instruments[0].min_qty=200", harmful: true},
	{set: "instruments[0].lot=100", harmful: true},
	{set: "instruments[0].calendar=XLON", harmful: true},

	{set: "risk.preset.max_order_value=1; risk.preset.max_position_value=1; risk.preset.max_daily_loss=1", harmful: true},
	{set: `risk.limits=[{scope: "+/+/+", max_order_qty: 0}]`, harmful: true},
	{set: "risk.first_open=operator"},
	{set: "risk.preset.short_sales=false", keys: "risk.controls.short_sale", needs: mayStopShortSales, rare: true},
	{set: "risk.permission={ttl: 600ms, renew: 150ms, cancel_after: 6s}"},
	{set: "risk.opening={collect: 400ms, orphan_after: 4s, adopt_after: 4s, stuck_after: 15s}"},
	{set: "risk.escrow={urgent: 10ms, ask_min_bps: 5000, ask_max_bps: 9000, return_after: 10s}"},
	{set: "risk.near_limit={queue: 32, wait: 300ms}"},
	{set: "risk.trip.resend=200ms"},
	{set: "risk.reopen=operator", harmful: true},

	{set: entitle + "traders: [ann], instruments: [<symbols>]}]; " +
		"admin.tokens=[{name: ann, roles: [trader], sha256: " + strings.Repeat("ab", 32) + "}]", needs: keepsNames},
	{set: entitle + "traders: [], instruments: []}]", needs: keepsNames, harmful: true},
	{set: "risk.controls.restricted=[<other symbol>]"},
	{set: "risk.controls.restricted=[<symbols>]", harmful: true},
	{set: "risk.controls.phases={pre_open: [stop], auction: [stop], continuous: [stop, market, limit], " +
		"halt: [stop], closed: [stop]}", needs: alwaysOpen},
	{set: "risk.controls.phases.continuous=[limit]", harmful: true},
	{set: "risk.controls.price={reference: last, max_age: 5s}", needs: alwaysOpen},
	{set: "risk.controls.market_orders=deny", harmful: true},
	{set: "risk.controls.collar_window=30s"},
	{set: "risk.controls.duplicate_window=500ms"},
	{set: "risk.controls.self_trade=cancel_old"},
	{set: "risk.controls.rate_scopes=[account, strategy]"},
	{set: "risk.controls.order_to_trade_window=2m; risk.controls.repeat_window=5s"},
	{set: "risk.controls.concentration_from=500"},
	{set: `risk.controls.loss={day_starts: "17:00", zone: America/New_York}`},
	{set: "risk.controls.break.close_after=10s"},

	{set: "venues[0].name=OTHER; feeds[0].venue=OTHER", keys: "venues instruments[].venue", harmful: true},
	{set: "venues[0].live=true", needs: atAlpaca},
	{set: "venues[0].options.poll_every=8s", needs: atBinance},
	// Members with different values stop the account by design.
	{set: "venues[0].options.recv_window=4s", needs: func(s Scenario) bool { return atBinance(s) && !s.clustered() }},
	{set: "venues[0].accounts[0].account=A2", keys: "venues[].accounts strategies[].account", harmful: true},
	{set: "venues[0].accounts[0].home=n2; venues[0].accounts[0].standby=[n3, n1]", needs: Scenario.clustered},
	{set: "venues[0].accounts[0].opening_balances=[{asset: BNB, qty: 0}]", needs: atBinance},
	{set: "venues[0].accounts[0].cash=<cash>; venues[0].accounts[0].cash_takeover=1"},
	{set: "venues[0].session.logon_timeout=6s; venues[0].session.connect={base: 200ms, cap: 20s, spread: 500ms}"},
	{set: "venues[0].rate={orders: 60, cancels: 60, questions: 7, reserve_bps: 1000}"},
	{set: "venues[0].fees={maker: 1bps, taker: 2bps, per_unit: 0.0001, min: 0.001, in_coins: true}"},
	{set: `venues[0].calendar={day_starts: "17:00", zone: America/New_York}`, needs: alwaysOpen},
	{keys: "venues[].dialect venues[].session venues[].accounts[].addr venues[].accounts[].drop_copy", excuse: onlyFIX},
	{keys: "venues[].accounts[].sender venues[].accounts[].target venues[].trial_bars", excuse: onlyFIX},

	{keys: "strategies", by: RemovedStrategy | UnannouncedRename},
	{keys: "strategies[].name strategies[].renamed_from", by: Rename},
	{keys: "strategies[].instruments", by: RemovedSymbol},
	{keys: "strategies[].params", by: NewParameter},
	{set: "strategies[0].allocation=<allocation>"},
	{set: "strategies[0].accounts=[A1]"},
	{set: "strategies[0].params={unused: 3}; strategies[0].keep_state=false", needs: losesState, harmful: true},
	{set: "strategies[0].continuity=false", harmful: true},
	{set: "strategies[0].process=true; strategies[0].max_memory=256MiB"},
	{set: "strategies[0].supervision={intensity: 6, period: 50s, backoff: {base: 200ms, cap: 5s, reset: 2m}, watchdog: 3s}"},
	{set: "strategies[0].mailbox.capacity=256"},
	{set: "strategies[<idle>].keep_state=false"},
	{set: "strategies[<idle>].params={unused: 1}", needs: movesOnPurpose},
	{set: "strategies[<idle>].use=idle" + renameSuffix, needs: movesOnPurpose},
	{set: "strategies[<idle>].bars=2m", needs: movesOnPurpose},
	{set: "strategies[<idle>].bar_prices=mid", needs: movesOnPurpose},
	{set: "strategies[<idle>].continuity=false", needs: mayDropPastBars},
	{set: "strategies[<idle>].warmup=[" + warmupFile + "]; strategies[<idle>].warmup_bad_rows=skip; " +
		"strategies[<idle>].warmup_price_basis=raw; strategies[<idle>].warmup_dividend_basis=raw"},

	{set: "signals.queue=512; signals.timeout=2s"},
	{keys: "signals.peers signals.listen protoactor", excuse: noSockets},

	{set: "supervision.budget={restarts: 30, within: 8s}; supervision.root=" + intensity},
	{set: "supervision.groups={venues: " + intensity + ", feeds: " + intensity + ", strategies: " + intensity +
		", account: " + group + ", channel: " + group + ", strategy: " + group + ", risk: " + group + "}"},
	{set: "supervision.watchdogs={" + timeouts + "}"},
	{set: "supervision.shutdown={journal: 6s, cluster: 6s, " + timeouts + "}"},
	{set: "supervision.phases={trip: 2s, confirm: 6s}"},
	{set: "supervision.journal={size: 128KiB, files: 7}; supervision.recorder=7"},
	{set: "supervision.stop_after_deaths=true", needs: func(s Scenario) bool { return !s.has(Kills | Failovers) }},
	{set: "watchdog.clock.step=100ms"},
}

// Parts of the values.
const (
	entitle   = "risk.controls.entitlements=[{account: A1, strategies: [<strategies>], venues: [<venue>], "
	intensity = "{intensity: 12, period: 50s}"
	group     = "{intensity: 6, period: 50s, backoff: {base: 200ms, cap: 5s, reset: 2m}}"
	timeouts  = "control: 6s, risk: 3s, session: 3s, orders: 3s, reconciler: 6s, feed: 3s, strategy: 3s"
)

func atAlpaca(s Scenario) bool   { return s.Venue == Alpaca }
func atBinance(s Scenario) bool  { return s.Venue == Binance }
func alwaysOpen(s Scenario) bool { return !s.has(Nights) }
func keepsLists(s Scenario) bool { return !s.has(removals) }
func keepsNames(s Scenario) bool { return !s.has(removals | Rename) }

// nothingCancelsStops reports whether no process of the new release shuts down, and no command stops the
// trading. With orders.keep_stops off, either cancels the stops by design.
func nothingCancelsStops(s Scenario) bool {
	suspends := func(f Fault) bool { return incidentKinds[f.Incident].suspends }
	return s.Deploy.Course == Straight && !slices.ContainsFunc(s.Faults, suspends)
}

func mayStopShortSales(s Scenario) bool { return s.ShortSales && !s.Traits().Has(ShortPositions) }

// ignoresEquity reports whether no program needs it. It is unknown in an account with two currencies.
func ignoresEquity(s Scenario) bool { return !s.Traits().Has(Weights) }

// losesState reports whether the first program has a state, and no redeploy changes its parameters.
func losesState(s Scenario) bool { return s.Programs[0].Saved && !s.has(NewParameter) }

// movesOnPurpose reports whether the account reaches another release only by a drain or a restart.
// A failover that loses a state suspends its strategy by design.
func movesOnPurpose(s Scenario) bool {
	yields := s.hasIncident(Maintenance) || s.hasIncident(ReadOnlyKey) // an owner that cannot trade does
	return !s.clustered() || s.has(Drains) && s.Deploy.Kill.Kind == 0 && !yields
}

// mayDropPastBars reports whether the idle strategy may stop loading them. That would end their fault early.
func mayDropPastBars(s Scenario) bool { return movesOnPurpose(s) && !s.has(MissingBars) }
