package advice

import "slices"

// A step must not cost a protective stop or repeat a trade. In particular:
//   - A stop that is left at the venue can sell a position that was closed by hand.
//   - The reset of a suspension, and the resolution of an order that has filled, can repeat a trade.
//   - A strategy receives an adjustment as a fill, and may trade to undo it.

var table = slices.Concat(positionRows, accountRows, gateRows, killSwitchRows, strategyRows, nodeRows)

// Parts that several steps share.
const (
	restart = "restart the node"
	flatten = "`failshut flatten --scope {account}/{strategy}/{instrument} --reason TEXT`, which stops the strategy"
	adjust  = "`failshut positions adjust --account {account} --strategy {strategy} --symbol {symbol} "
	addStop = adjust + "--stop PRICE --id ID --reason TEXT`"
	resolve = "once the venue confirms that it has no such order, run " +
		"`failshut orders resolve {order} --as rejected --account {account} --reason TEXT`"
	outcomes = ", where OUTCOME is rejected, cancelled, working or filled=QTY@PRICE"
	start    = "`failshut strategy start {strategy} --reason TEXT`"
	reset    = "`failshut reset --scope {scope} --reason TEXT`"
	// resetOne leaves the other kill switches of the scope active.
	resetOne = "`failshut reset --scope {scope} --trip {trip} --reason TEXT`"

	findPosition  = "find the position with `failshut status`, which gives its step"
	repairJournal = "stop the node, and run `failshut journal repair --config FILE --reason TEXT`, as in docs/operations/journal-repair.md"
	fixCode       = "fix the cause, and deploy as in docs/operations/deploying.md"
	finishRollout = "finish the rollout, or correct the config file that differs, as in docs/operations/config-change.md"
	sendsExit     = "the node sends the exit by itself"
	givenUp       = "repair the cause that the log gives under actor failed, then " + restart
)

var positionRows = []Row{
	{Unprotected, "its {what} order {order} is UNKNOWN", "wait if the node is sending the order again; otherwise, " + resolve},
	{
		Unprotected, "its stop at {price} was not placed again",
		"if the venue's statement shows that the stop has not filled, run " + adjust + "--stop {price} --id ID --reason TEXT`",
	},
	{
		Unprotected, "if it had one",
		"if the venue's statement shows the position and it needs a stop, run " + addStop +
			", after the reset if a kill switch prevents that",
	},
	{Unprotected, "its stop order was cancelled or rejected", "place a stop with " + addStop},
	{Unprotected, "a bust or a correction has enlarged it", "place a stop with " + addStop},
	{Unprotected, "an adjustment has enlarged it", "place a stop with " + addStop},
	{Unprotected, "a fill after its strategy was stopped", "place a stop with " + addStop},
	{
		Unprotected, "the instrument's lot or minimum order size",
		"correct lot and min_qty in the config file; if they are right, close the position at the broker, as the runbook says",
	},
	{Unprotected, "the market has passed its stop order", "if the position cannot wait, close it with " + flatten},
	{Unprotected, "its stop order is waiting for a journal write", "check the disk; the node places the stop by itself after the write"},
	{
		Unprotected, "its stop order is waiting for the standbys",
		"restore the quorum by starting or reconnecting the other members; the node then places the stop by itself",
	},
	{Unprotected, "the venue is disconnected", "restore the connection, and the node places the stop again by itself"},
	{
		Unprotected, "",
		"remove what blocks the stop, and the node places it by itself; if the position cannot wait, close it with " + flatten,
	},
	{Unprotected, "", findPosition},

	{"stop_passed", "", "nothing after a gap or a fast move; if the price is far from the market, correct the strategy"},
	{"edit_undone", "", "nothing after a dividend; to loosen a stop, change the strategy's level"},

	{UnknownOrder, Denied, "do not resolve it: the node asks for its status by itself once the venue answers again"},
	{UnknownOrder, Abandoned, resolve},
	{
		UnknownOrder, "",
		"wait a minute, in which the node asks the venue by itself; if it is still UNKNOWN, confirm its state with the venue, " +
			"and record that with `failshut orders resolve {order} --as OUTCOME --account {account} --reason TEXT`" + outcomes,
	},
	{UnknownOrder, "", "list the orders with `failshut orders --account {account} --unknown`, and resolve each as the runbook says"},
	{
		UnsettledOrders, "",
		"look each up at the broker, and record its state with " +
			"`failshut orders resolve ID --as OUTCOME --account {account} --reason TEXT`" + outcomes,
	},

	{Mismatch, "DIFFERENCE", "list the differences with `failshut orders --account {account}`, and accept each that you can explain"},
	{
		Mismatch, "",
		"compare `failshut positions --account {account} --symbol {symbol}` with the venue's statement; read the runbook " +
			"before you adjust the position, because its strategy may trade the difference",
	},
	{Mismatch, "", "compare `failshut positions --account {account}` with the venue's statement, as the runbook says"},
	{
		Transfer, "",
		"if you moved {asset} in or out, set opening_balances of account {account} to {balances} and restart its nodes; " +
			"do not adjust the position for a transfer, because its strategy would trade the difference",
	},
	{
		Overdrawn, "",
		"the account holds {qty} {asset} less than its positions, which opening_balances cannot explain: deposit that amount, " +
			"or stop the strategy before you adjust its position, because it may buy the coins again",
	},

	{"exit_rejected", "", "remove the cause that the venue gives; a target, a bracket or a stop is then sent again by itself"},
	{"entry_rejected", "", "remove the cause that the venue gives; the alert ends by itself with the rejections"},

	{ExitWaiting, "closed", "nothing: " + sendsExit + " at the open"},
	{ExitWaiting, "halted", "nothing: " + sendsExit + " after the halt"},
	{ExitWaiting, "auction", "nothing: " + sendsExit + " after the auction"},
	{
		ExitWaiting, "unknown",
		"if that order stays in `failshut orders --account {account} --unknown`, confirm its state with the venue and resolve it; " +
			sendsExit + " then",
	},
	{ExitWaiting, "", "remove that cause, and " + sendsExit + "; `failshut gate --scope {account}/{strategy}/*` shows any restriction"},
	{ExitWaiting, "", findPosition},
	{
		StopsLeft, "",
		"if you close such a position at the broker, cancel its stop there first, or the stop can open the opposite position; " +
			"to close them all, start the node and run `failshut flatten --scope {account}/*/* --reason TEXT`",
	},
	{StopInWay, "", "remove that cause, and " + sendsExit + "; if you close the position at the broker, cancel its stop there first"},

	{
		"exit_unreached", "missed_close",
		sendsExit + " at the next open; check with `failshut orders --account {account} --symbol {symbol} --open` that it has a stop",
	},
	{"exit_unreached", "timer_lost", "if the position should have ended, close it with " + flatten},
	{"exit_unreached", "merged", "the node sends one of the two by itself; to close the whole position, run " + flatten},
	{"exit_unreached", "HELD_BY_STOP", "the stop stays; change the strategy to use a bracket, or close the position with " + flatten},
	{"exit_unreached", "BAD_INTENT:Protect", "if the position has no stop, place one with " + addStop},
	{"exit_unreached", "AMBIGUOUS_SIDE", "if the position has no stop, place one with " + addStop},
	{"exit_unreached", "", "the node does not send it again; if the position must not stay, close it with " + flatten},
	{"exit_unreached", "", findPosition},
	{
		"hedge_unreached", "",
		"if the strategy's positions must not stay unhedged, close them all with " +
			"`failshut flatten --scope {account}/{strategy}/* --reason TEXT`, which stops the strategy",
	},
	{"hedge_unreached", "", findPosition},
	{"entry_unreached", "", "nothing, unless it recurs: the strategy may set the target again, and the alert ends by itself"},

	{Removed, NoEntry, "close it with " + flatten + ", or if it was renamed, add renamed_from: {strategy} to its entry"},
	{Removed, NoAccount, "close it with " + flatten + ", or put the account back in its entry"},
	{Removed, "", "close it with " + flatten + ", or put the instrument back"},
	{Removed, "", "run `failshut status`, which names what the config file lacks"},
	{Unmanaged, "", "close it with `failshut flatten --scope {account}/{strategy}/{instrument} --reason TEXT`"},
	{Unowned, "", "before the reset, give them to their strategy with two positions adjust commands, as in {runbook}"},
	{
		Unlisted, "",
		"add the symbol to instruments and " + restart + ", or close the position at the broker and record that with " +
			"`failshut positions adjust --account {account} --symbol {symbol} --qty QTY --price PRICE --id ID --reason TEXT`",
	},
	{
		UnassignedStop, "",
		"find its strategy by its price, and run `failshut orders resolve {order} --strategy NAME --account {account} --reason TEXT`",
	},
	{Unverified, "the position check is turned off", "compare them with the broker's statements, or set orders.position_check"},
	{Unverified, "", "the node compares them again by itself; if this lasts, see docs/operations/position-mismatch.md"},
}

var accountRows = []Row{
	{"wrong_account", "", "restore the earlier key and config; to change accounts, use a new data directory, as the runbook says"},
	{"key_refused", "", "repair the key at the venue or replace it, and the node resumes by itself"},
	{Banned, "", "do not restart the node, which resumes by itself; find what else uses this key or IP address"},
	{"connection_limit", "", "stop the other program that uses the login, and the feed reconnects by itself"},
	{"orders_paused", "", "stop whatever places orders that do not fill; stops stay at the venue, and exits resume by themselves"},
	{"entries_paused", "", "stop whatever places orders that do not fill; entries resume by themselves"},
	{VenueRefuses, "", "remove that cause, or wait for its end; orders resume by themselves"},

	{SessionLost, "GAVE_UP", givenUp},
	{
		SessionLost, Sequence,
		"if this persists, confirm the sequence numbers with the venue, then run " +
			"`failshut session reset --account {account} --reason TEXT`",
	},
	{
		SessionLost, DropCopySequence,
		"if this persists, confirm the sequence numbers with the venue, then run " +
			"`failshut session reset --account {account} --drop-copy --reason TEXT`",
	},
	{
		SessionLost, LoggedOut,
		"correct what the venue's text names, and the node logs on by itself; to use a new FIX password, " + restart,
	},
	{SessionLost, "outside session hours", "nothing: the node logs on by itself when they begin"},
	{SessionLost, "", "restore the connection, and the node logs on by itself"},
	{"feed_lost", "GAVE_UP", givenUp},
	{"feed_lost", "", "restore the feed, or correct a symbol that it rejects; the node reconnects by itself"},
	{"feed_delayed", "", "check the venue, the bandwidth and the CPU; entries resume by themselves, so do not restart the node"},
	{"FailshutFeedSilentAtOpen", "", "check the feed's subscriptions, and whether its calendar lacks a holiday"},
	{"FailshutFeedSilent", "", "check the feed's connection; if the market is closed, give the instrument a calendar"},
	{"FailshutSilentGap", "", stopEntries + "; then ask the venue about its feed"},
	{"FailshutRiskLeak", "", stopEntries + "; then compare the orders and positions with the venue's"},

	{OrdersRefused, "venue", "remove the cause that the venue gives; the alert ends by itself with the next accepted order"},
	{OrdersRefused, "STALE_PRICE", "restore the feed; the alert ends by itself with the next accepted order"},
	{
		OrdersRefused, "",
		"correct the strategy or the limit, as the runbook says; `failshut limits get --scope {account}/{strategy}/*` shows the limits",
	},
	{
		LargestUser, "",
		"raise the limit, or run `failshut trip --scope {account}/{strategy}/* --reason TEXT`, " +
			"after which only its stops protect that strategy's positions",
	},
	{LargestUser, "", "cancel orders of that user, or raise the limit"},
	{IdleAccount, "", "see why with `failshut strategy list`"},
}

const stopEntries = "block entries with `failshut trip --mode REDUCE_ONLY --reason TEXT`, which keeps stops and exits"

// gateRows replace the actions of package reasons that lack arguments or a warning.
var gateRows = []Row{
	{GateClosed, "TRIPPED", "`failshut status` lists each kill switch with the command that clears it"},
	{GateClosed, "TAKEOVER", "`failshut status` lists the kill switch with the command that clears it"},
	{GateClosed, "STATE_LOST", "`failshut status` lists the suspension with the command that ends it"},
	{
		GateClosed, "NEEDS_OPERATOR */*/*",
		"check the positions and limits, then have two operators run `failshut reset --scope */*/* --reason TEXT`",
	},
	{GateClosed, "NEEDS_OPERATOR {scope}", "check the positions and limits, then run " + reset},
	{GateClosed, "NEEDS_OPERATOR", "`failshut gate --scope {account}/*/*` shows the command that approves it"},
	{GateClosed, "NEEDS_OPERATOR", "`failshut gate` shows the command that approves it"},
	{GateClosed, "BREACH {scope}", "find the limit with `failshut limits get --scope {scope}`, then reduce the position or raise the limit"},
	{GateClosed, "EVIDENCE_WAITS", "fix the crash, release the fill and reset the account, as the runbook says"},
	{GateClosed, "UNKNOWN_ORDERS", "confirm each order in `failshut orders --account {account} --unknown` with the venue, and resolve it"},
	{GateClosed, "DIFFERENCE", "list the differences with `failshut orders --account {account}`, and accept each that you can explain"},
	{GateClosed, "BREAK", "compare `failshut positions --account {account}` with the venue's statement, as the runbook says"},
	{GateClosed, "GAVE_UP", givenUp},
	{GateClosed, "UNKNOWN_INSTRUMENT", "add it to instruments, and " + restart},
	{GateClosed, "CONFIG_DIFFERS", finishRollout},
	{GateClosed, "JOURNAL_DEAD", "repair the disk, and " + restart},
	{GateClosed, "JOURNAL_CORRUPT", repairJournal},
	{GateClosed, "OVERFLOW", "correct any impossible price or quantity in `failshut positions`, and " + restart},
	{GateClosed, "", "{action}"},
	{GateClosed, "", "`failshut gate --scope {account}/*/*` shows the cause and its step"},
}

const (
	recoverState = "its timed exits do not run; recover its state as the runbook says, because the reset discards any state " +
		"that is still lost, and the strategy may then repeat trades; then run "
	acceptState = "if the strategy must not repeat trades, flatten it; otherwise run "
	awaitDay    = "exits and stops still work; it trips again unless you wait for the next day, " +
		"or raise the limit that `failshut limits get --scope {scope}` shows " +
		"with `failshut limits set --scope {scope} --measure MEASURE --value VALUE --reason TEXT`; then run "
	previousOwner = "if a previous owner still has its disk, start it first; "
	checkStops    = "compare the positions and stops with the venue's, as the runbook says, then "
	releases      = "; with --release-suspended, that also releases the suspended strategies, which may repeat trades"
)

var killSwitchRows = []Row{
	{KillSwitch, Suspended, recoverState + resetOne},
	{KillSwitch, Suspended, recoverState + reset},
	{KillSwitch, StateReplaced, acceptState + resetOne},
	{KillSwitch, StateReplaced, acceptState + reset},
	{KillSwitch, TakenOver, previousOwner + checkStops + "run " + resetOne + releases},
	{KillSwitch, TakenOver, previousOwner + checkStops + "run " + reset + releases},
	{KillSwitch, Restored, checkStops + "have two operators run " + reset + releases},
	{
		KillSwitch, ClusterRestored,
		"turn the old members off, " + checkStops + "have two operators run `failshut reset --scope {scope} --fenced --reason TEXT`" + releases,
	},
	{KillSwitch, Incomplete, repairJournal},
	{KillSwitch, Repaired, checkStops + "run " + reset},
	{KillSwitch, Loss, awaitDay + resetOne},
	{KillSwitch, Loss, awaitDay + reset},
	{KillSwitch, UnexpectedOrder, "explain each difference in `failshut orders --account {account}`, and accept it; then run " + resetOne},
	{KillSwitch, UnexpectedOrder, "explain each difference in `failshut orders --account {account}`, and accept it; then run " + reset},
	{KillSwitch, Firm, "remove its cause, then have two operators run " + resetOne},
	{KillSwitch, Firm, "remove its cause, then have two operators run " + reset},
	{KillSwitch, "", "remove its cause, then run " + resetOne},
	{KillSwitch, "", "remove its cause, then run " + reset},
	{"FailshutTripped", "", "`failshut status` lists each kill switch with the command that clears it"},
}

const redeliver = "once fixed, run " + start + ", after which OnFill runs for that fill, even if you have hedged by hand"

var strategyRows = []Row{
	{GaveUp, "", "repair the cause, then run " + start},
	{GaveUp, "", "repair the cause, then " + restart},
	{StrategyDown, "", "the node retries by itself and runs its exits; if the failure repeats, " + fixCode},
	{"crash_loop", "", "the node retries by itself and runs its exits; if the failure repeats, " + fixCode},
	{Crashed, "", "fix the cause if you have not; the warning ends by itself after ten minutes without a crash"},
	{"restarting", "", "the node restarts it by itself; " + fixCode},
	{"events_lost", "", "the node restarts it by itself; check `failshut positions --strategy {strategy}`, and make its handlers faster"},
	{"events_lost", "", "the node restarts the strategy by itself; check `failshut positions`, and make its handlers faster"},
	{"overloaded", "", "after a burst, it catches up by itself; otherwise make its handlers faster or give it fewer instruments"},
	{"warmup", "", "the node keeps requesting them by itself; if this lasts, restore access to the venue's past bars"},
	{PastData, "", "the node loads past bars by itself; if this lasts, supply them as in docs/venues/past-bars.md"},
	{CallsFailing, "", "repair the server or child that the calls need; the alert ends by itself when one succeeds"},
	{"quarantined", "", "fix the crash, then release or discard the message, as in step 3 of the runbook"},
	{"zombie", "", "repair what the handler waits for; it can place no orders, and the alert ends by itself when it returns"},

	{CrashStop, "", "once the code is fixed on every node, run " + start},
	{CrashStop, "", "once the code is fixed on every node, run `failshut strategy start NAME --reason TEXT` for each"},
	{FillStop, ExitsEnded, redeliver},
	{
		FillStop, "",
		"the node runs its exits, but whatever OnFill would have placed is missing; to close its positions, run " +
			"`failshut flatten --scope {account}/{strategy}/* --reason TEXT`; " + redeliver,
	},
	{
		FillStop, "",
		"the node runs its exits, but whatever OnFill would have placed is missing; to close its positions, run " +
			"`failshut flatten --scope ACCOUNT/{strategy}/* --reason TEXT` for each of {accounts}; " + redeliver,
	},

	{BadOverrides, "", "remove them with `failshut strategy set {strategy} --clear --reason TEXT`"},
	{BuildDiffers, "", "install the build that should run under that name, and run `failshut strategy reload {strategy} --reason TEXT`"},
	{NotRecorded, "", "check the disk; trading is not affected"},
	{SplitAccounts, "", "bring them together with `failshut account move --account {account} --to {node} --reason TEXT`"},
}

const renew = "run `failshut cert renew DIR`, where DIR has ca.key, and copy the new files to the node, which reloads them by itself"

var nodeRows = []Row{
	{NodeDown, "", "start the node on its original disk if it is down; otherwise check the network"},
	{Untraded, "", "start node {owner} on its original disk; `failshut status` on a standby shows whether a takeover needs a fence"},
	{Untraded, "", "start its node on its original disk; `failshut status` on a standby shows whether a takeover needs a fence"},
	{
		AwaitsFence, "",
		"revoke the API key of {node} or turn its machine off, then have two operators run " +
			"`failshut account fence --account {account} --node {node} --reason TEXT` on this node",
	},
	{Takeover, "", "the account has moved by itself; start node {from} on its original disk if it is down, so that it is a standby again"},
	{Yielded, "", "the account has moved by itself; repair node {from}, which then becomes a usable standby"},
	{StaysUnfit, "", "repair this node as in docs/operations/standby.md, and it resumes by itself"},
	{HeldCancels, "", "to cancel all but the stops anyway, run `failshut trip --reason TEXT` on this node"},
	{Unconfirmed, "", "run `failshut account list` on another member"},
	{NoStandby, "", "start or repair a standby, which `failshut account list` names; do not restart the owner meanwhile"},
	{UnfitStandby, "", "continue if this is a rollout; otherwise repair the standby, as in docs/operations/standby.md"},
	{OutOfSync, "", "start node {standby} if it is down, and it catches up by itself; do not restart the owner meanwhile"},
	{"FailshutQuorumLost", "", "start the voters that `failshut cluster peers` lists as down, on their original disks, or restore the network"},
	{NoSpareVoter, AllUp, "finish the replacement or add a voter, as in docs/guides/clustering.md#membership"},
	{NoSpareVoter, "", "start or replace those that are down, which `failshut cluster peers` names"},
	{
		MovedMember, Voter,
		"correct the file or, if the node has moved, run `failshut cluster add {node} {addr} --voter --reason moved` on another member",
	},
	{MovedMember, "", "correct the file or, if the node has moved, run `failshut cluster add {node} {addr} --reason moved` on another member"},
	{ConfigDiffers, "", finishRollout},
	{LimitsDiffer, "", "apply it with `failshut limits set --scope {scope} --measure {measure} --value {value} --reason TEXT`, " +
		"or correct the file"},
	{LimitsDiffer, "", "apply each limit with the command that `failshut status` shows, or correct the file"},
	{OlderMembers, "", "finish the upgrade, as in docs/guides/clustering.md#upgrades"},
	{AlertsUnknown, "", "run `failshut slo status` on node {node} to see its alerts"},
	{TokensDiffer, "", "give every member the same list, or run `failshut token revoke {token} --reason TEXT`"},

	{"FailshutJournalDead", "", "repair the disk, and " + restart},
	{"FailshutAuditUnwritable", "", "make audit/ in the data directory writable, and resets work again by themselves"},
	{DiskFilling, "", "free some space, but delete nothing from journal/, journal.mark, raft/ or trips/; recordings/ may be emptied"},
	{CertificateExpiring, "", renew},
	{"FailshutClusterCertificateExpiring", "", renew},
	{NotificationsFailing, "", "find the cause with `failshut notify test --config FILE --receiver {receiver}`; the node retries by itself"},
	{"FailshutMetricMissing", "", "check the relabelling, and generate the rules with `failshut slo rules` of the node's release"},
	{"FailshutBudgetBurnFast", "", "see the figures in `failshut slo status`, and remove the cause that the runbook gives for {slo}"},
	{"FailshutBudgetBurnSlow", "", "see the figures in `failshut slo status`, and remove the cause that the runbook gives for {slo}"},

	{"component_restarted", "", "the node restarts it by itself; `failshut tree --unhealthy` shows whether it still fails"},
	{"restart_limit", "", "`failshut tree --unhealthy` shows whether it still fails, and why; the alert ends by itself after 15 minutes"},
	{"queue_overflow", "", "remove the cause that the runbook gives for that queue; the alert ends by itself after the last drop"},
	{"FailshutMailboxFull", "", "find the slow component with `failshut tree --unhealthy`, and check the node's CPU"},
}
