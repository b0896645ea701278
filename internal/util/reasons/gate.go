package reasons

// gateReasons address an operator, and describe a state that still holds.
var gateReasons = []Reason{
	// Operators and controls.
	{"TRIPPED", Waits, "a kill switch is active", "remove its cause, then clear it with failshut reset", killSwitch},
	{
		"NEEDS_OPERATOR", Waits, "an operator must approve trading",
		"run failshut reset for the scope", restrictedGate + "#needs_operator",
	},
	{
		"BREACH", Waits, "usage is above a risk limit",
		"find it with failshut limits get, then reduce the position or raise the limit", limitBreach,
	},
	{
		"DAILY_LOSS", Waits, "the daily loss limit is exceeded, unless a fill is still missing",
		"restore the venue session, so that the node learns its fills", restrictedGate + "#daily_loss-and-drawdown",
	},
	{
		"DRAWDOWN", Waits, "the drawdown limit is exceeded, unless a fill is still missing",
		"restore the venue session, so that the node learns its fills", restrictedGate + "#daily_loss-and-drawdown",
	},
	{
		"TAKEOVER", Waits, "the account was taken over without a current copy of its journal",
		"compare its positions and stops with the venue's, then run failshut reset", takeover,
	},
	{
		"STATE_LOST", Waits, "a strategy has lost its saved state, so it may only reduce, on live events",
		"its timed exits do not run; recover the state as the runbook says before failshut reset, which discards it", lostState,
	},
	{
		"REMOVED", Waits, "the config file has dropped the instrument or the strategy, or leaves one of its settings open",
		"failshut status names the cause; close the position, or correct the file", runbooks + "removed-position.md",
	},
	{
		"EVIDENCE_WAITS", Waits, "a fill crashed a strategy twice on a node of release 0.6.0 or earlier",
		"fix the crash, release the fill or restart the node, then run failshut reset", restrictedGate + "#evidence_waits",
	},

	// The conditions of an account or a feed. The first three also restrict an account's gate.
	{
		"WRONG_ACCOUNT", Waits, "the config or key leads to another venue account than the journal's",
		"restore the earlier key and config; to change accounts, use a new data directory",
		venueAccess + "#wrong-account",
	},
	{
		"KEY_REFUSED", Waits, "the venue refuses the API key or its permission to trade",
		"repair the key at the venue or replace it, and the node resumes by itself", venueAccess + "#refused-key",
	},
	{
		"BANNED", Waits, "the venue has paused all requests because of a rate limit",
		"wait, and find what else uses this key or IP address", venueAccess + "#ban",
	},
	{
		"CONNECTION_LIMIT", Waits, "the venue allows this login no further market data connection",
		"stop the other program that uses the login, and the feed reconnects by itself", venueAccess + "#connection-limit",
	},
	{
		"DISCONNECTED", Waits, "the last connection to the venue ended or failed",
		"remove the cause that the error names, and the node reconnects by itself", connectivity,
	},
	{
		"GAVE_UP", Waits, "the actors of an account or a feed failed so often that the node no longer restarts them",
		"repair the cause that the log gives under \"actor failed\", and restart the node", "docs/operations/component-failure.md",
	},

	// The venue and market data.
	{
		"OUTSIDE_HOURS", Waits, "the venue session is outside its hours",
		"wait, and the account opens with the session", connectivity,
	},
	{
		"SESSION_DOWN", Waits, "the venue is disconnected",
		"restore the connection, and the node logs on by itself", connectivity,
	},
	{
		"RECONCILING", Waits, "orders and positions are being compared with the venue's",
		"wait; if it lasts, see the position check in failshut status", accountStuck,
	},
	{
		"UNKNOWN_ORDERS", Waits, "the state of some orders is unknown",
		"list them with failshut orders --unknown, and resolve each", accountStuck,
	},
	{
		"DIFFERENCE", Waits, "the venue's orders differ from the journal's",
		"list the differences with failshut orders, and accept each that you can explain", accountStuck,
	},
	{
		"BREAK", Waits, "positions, fills or open orders differ from the venue's records",
		"find the cause with failshut status; accept a manual order, correct opening_balances after a transfer of coins, " +
			"or else adjust the position", positionMismatch,
	},
	{
		"STALE_PRICE", Waits, "a position has no price, so the loss is unknown",
		"restore its feed; failshut status shows the books", restrictedGate + "#stale_price-and-unknown_instrument",
	},
	{
		"UNKNOWN_INSTRUMENT", Waits, "the account has a position in an instrument that is not configured",
		"add it to instruments and restart the node", restrictedGate + "#stale_price-and-unknown_instrument",
	},

	// The cluster.
	{
		"NO_PERMISSION", Waits, "the cluster has not renewed this node's lease to trade",
		"see failshut cluster peers, and restore a majority of the voters", quorumLoss,
	},
	{
		"TERM_OPENING", Waits, "the node or a new leader is still collecting the cluster's risk state",
		"wait; if it lasts, see failshut cluster peers", restrictedGate + "#term_opening",
	},
	{
		"NO_OWNER", Waits, "no node runs the account, as during a failover or a restart",
		"start its node, or find with failshut account list why no standby takes over", runbooks + "node-down.md",
	},
	{
		"HOLDER_SILENT", Waits, "the risk engine of an account's owner has not reported to the leader",
		"find the owner with failshut account list, and start it if it is down", accountStuck,
	},
	{
		"ORPHANED", Waits, "an earlier run or owner may have left orders at the venue",
		"restore the venue session, and resolve what failshut orders lists", accountStuck,
	},
	{
		"NO_ACCOUNT", Waits, "this node does not own the account",
		"find the owner with failshut account list", accountStuck,
	},
	{
		"MOVING", Waits, "the account is moving to another node",
		"wait; failshut account list shows the new owner", restrictedGate + "#moving-and-stopping",
	},
	{
		"NODE_UNREACHABLE", Waits, "the account's node gave no answer",
		"see failshut cluster peers, and start the node if it is down", restrictedGate + "#node_unreachable",
	},
	{
		"CONFIG_DIFFERS", Waits, "the node's config differs from the cluster's",
		"correct the settings that failshut status names, and restart the node", configChange,
	},
	{
		"STALE_INCARNATION", Waits, "the cluster has seen this journal on another node, or a later run of it",
		"stop the node, and find the other copy of its data directory", restrictedGate + "#stale_incarnation",
	},
	{
		"DIGEST", Waits, "the node's copy of the replicated risk state is inconsistent or unreadable",
		"keep its data directory, and read event=divergence in its log", restrictedGate + "#digest",
	},

	// The node.
	{
		"STOPPING", Waits, "the node is shutting down",
		"start it again, or let a standby take over", restrictedGate + "#moving-and-stopping",
	},
	{
		"JOURNAL_UNKNOWN", Waits, "the journal is starting or restarting",
		"wait; if it lasts, see failshut tree --unhealthy", restrictedGate + "#journal_unknown",
	},
	{"JOURNAL_DEAD", Waits, "a write to the journal has failed", "repair the disk, and restart the node", disk},
	{
		"JOURNAL_CORRUPT", Waits, "the journal is damaged or has lost its end",
		"stop the node, and run failshut journal repair", journalRepair,
	},
	{
		"DISK_FULL", Waits, "free disk space is below journal.floor or watchdog.disk.shut",
		"free some space, but delete nothing of the journal or the Raft log", disk,
	},
	{
		"DISK_SLOW", Waits, "writes to the disk are too slow",
		"look for competing writers; trading resumes by itself", disk,
	},
	{
		"DISK_STUCK", Waits, "a write to the disk has not returned",
		"check the disk; trading resumes when the write returns", disk,
	},
	{
		"CLOCK_JUMP", Waits, "the clock has jumped or the process was paused, so the age of its lease is uncertain",
		"wait for the next renewal; if it recurs, check time synchronization and CPU load", restrictedGate + "#clock_jump",
	},
	{
		"OVERFLOW", Waits, "the account's exposure or orders are too large to track",
		"check failshut positions, then restart the node", restrictedGate + "#overflow",
	},
}
