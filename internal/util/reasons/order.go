package reasons

// Actions that several reasons share.
const (
	raiseLimit   = "trade less, or raise that limit with failshut limits set, or in a backtest's node file"
	awaitGate    = "send the order again when OnGate reports OPEN"
	awaitOutcome = "wait for its outcome in OnOrder"
	checkWorking = "check c.Working first"
	checkDisk    = "check the disk and the node's log"
	askOperator  = "see failshut status"
	reportIt     = "report this as a bug"
)

// orderReasons address the author of a strategy, and describe one request.
var orderReasons = []Reason{
	// The risk gate.
	{"SHUT", Waits, "trading was stopped", awaitGate, refusedOrder},
	{"NO_PERMISSION", Waits, "the node's trading lease had expired", awaitGate, quorumLoss},
	{"PERMIT_EXPIRED", Waits, "the order waited too long after its check", "send it again", refusedOrder},
	{
		"NOT_ENTITLED", Pages, "the strategy may not trade the instrument",
		"add it to the strategy's instruments", refusedOrder,
	},
	{
		"RESTRICTED", Pages, "the instrument is on the restricted list",
		"remove it from risk.controls.restricted", refusedOrder,
	},
	{"INVALID", Pages, "the order's fields contradict each other", "correct the order", refusedOrder},
	{"UNKNOWN_INSTRUMENT", Pages, "the instrument is not configured", "use one of c.Instruments", refusedOrder},
	{
		"TICK", Pages, "the price must be above zero and a multiple of the tick",
		"round it with Contract.ToTick", refusedOrder,
	},
	{
		"LOT", Pages, "the quantity is not a multiple of the lot, or the order's size is outside the instrument's range",
		"round it, or change the lot, min_qty or max_qty", refusedOrder,
	},
	{
		"PHASE", Waits, "the trading status does not allow the order type",
		"list the type in risk.controls.phases", refusedOrder,
	},
	{
		"STALE_PRICE", Waits, "there was no current price",
		"wait until c.Quote succeeds, or raise risk.controls.price.max_age", connectivity,
	},
	{"ORDER_QTY", Pages, "the quantity is above max_order_qty", raiseLimit, refusedOrder},
	{"SOFT_QTY", Pages, "the quantity is above soft_order_qty", "set Intent.Confirm, or raise that limit", refusedOrder},
	{
		"ORDER_NOTIONAL", Pages, "the order's value is above max_order_notional",
		raiseLimit + "; a preset calls it max_order_value", refusedOrder,
	},
	{
		"MARKET_NO_COLLAR", Pages, "the order has no limit price and cannot get one",
		"give it a limit, or set risk.controls.market_orders to collar", refusedOrder,
	},
	{
		"COLLAR", Waits, "the price is too far from the market",
		"move it closer, or raise collar_bps and collar_ticks", refusedOrder,
	},
	{
		"STOP_REACHED", Pages, "the market had already reached the stop price",
		"check the position, because the node closes that of a protective stop; otherwise send a market order", refusedOrder,
	},
	{"DUPLICATE_ID", Pages, "the order ID had been used", reportIt, refusedOrder},
	{"DUPLICATE_ORDER", Waits, "equal orders exceeded max_duplicates", "use Target, or raise that limit", refusedOrder},
	{
		"SELF_TRADE", Waits, "the order could have matched another order of the account",
		"cancel that order first", refusedOrder,
	},
	{
		"RATE", Waits, "a rate limit of the node or the venue left no room, or retries of rejected orders have used their share",
		"send fewer; the node's own limits are submit_rate, modify_rate and their bursts", refusedOrder,
	},
	{
		"OTR", Waits, "messages per trade exceeded max_order_to_trade",
		"cancel and replace less, or raise that limit", refusedOrder,
	},
	{"REPEAT_EXEC", Pages, "fills reached max_repeat_executions", raiseLimit, killSwitch},
	{"REPEAT_REJECT", Pages, "rejects reached max_repeat_rejects", "remove the cause of the rejects", killSwitch},
	{"NO_LOCATE", Pages, "short sales are not allowed", "set short_sales in the preset, or add a locate", refusedOrder},
	{
		"OVER_PARENT", Pages, "the orders of one parent would exceed its quantity",
		"raise Intent.Whole, or send less", refusedOrder,
	},
	{
		"CONCENTRATION", Pages, "the instrument's share of the account would exceed max_concentration_bps",
		raiseLimit, refusedOrder,
	},
	{"DAILY_LOSS", Pages, "the day's loss exceeded its limit", raiseLimit, killSwitch},
	{"DRAWDOWN", Pages, "the fall from the day's peak exceeded its limit", raiseLimit, killSwitch},
	{
		"REDUCE_ONLY", Waits, "only orders that reduce a position were allowed",
		"send no more than the position, less the open exits", refusedOrder,
	},
	{"OPEN_ORDERS", Waits, "open orders would exceed max_open_orders, or take the reserve of that or the venue's limit", "cancel some, or raise max_open_orders", refusedOrder},
	{"LIVE_VALUE", Waits, "the value of open orders would exceed max_live_notional", raiseLimit, refusedOrder},
	{"LONG_LIMIT", Pages, "the position could exceed max_long_qty", raiseLimit, refusedOrder},
	{"SHORT_LIMIT", Pages, "the position could exceed max_short_qty", raiseLimit, refusedOrder},
	{
		"NOTIONAL_LIMIT", Pages, "the value of the long or short positions could exceed its limit",
		raiseLimit + "; a preset calls it max_position_value", refusedOrder,
	},
	{
		"GROSS_LIMIT", Pages, "the value of long and short positions together could exceed its limit",
		raiseLimit, refusedOrder,
	},
	{"CREDIT", Pages, "the account's positions and orders could exceed its credit", raiseLimit, refusedOrder},
	{"NO_CAPACITY", Waits, "too little of a shared limit was free", raiseLimit, refusedOrder},
	{"UNKNOWN_ORDERS", Waits, "the state of another order in the instrument was unknown", awaitOutcome, accountStuck},
	{"NO_LIMIT", Pages, "a required limit is not set", "run failshut config check", refusedOrder},
	{"OVERFLOW", Pages, "the order's value was too large to compute", "check its quantity and price", refusedOrder},
	{"BREAK", Waits, "the position in the instrument differed from the venue's", askOperator, positionMismatch},
	{"STOPPING", Pages, "the strategy was stopping", "place no orders in OnStop", refusedOrder},

	// The order manager.
	{"venue", Pages, "the venue refused or ended the order", "see its text in the log", refusedOrder},
	{"unsolicited", Pages, "the venue cancelled the order without a request, or let a GTC order expire", "send it again", refusedOrder},
	{"absent", Pages, "the venue did not know the order, so it was taken to be lost", "send it again", refusedOrder},
	{"found", Pages, "an order that was thought lost had ended at the venue", checkWorking, refusedOrder},
	{
		"business", Pages, "the venue refused the kind of message",
		"check the venue's dialect in the node file", refusedOrder,
	},
	{"unsent", Waits, "the request never left the node", "send it again", refusedOrder},
	{"stale", Waits, "the request expired before it could be sent", "send it again, or raise its TTL", refusedOrder},
	{
		"raft_log", Waits, "the order expired while it waited for the Raft log",
		"send it again; check the voters and standbys", refusedOrder,
	},
	{"operator", Ends, "an operator ended the order", askOperator, refusedOrder},
	{"no_order", Pages, "the order to cancel or replace did not exist", checkWorking, refusedOrder},
	{"duplicate_id", Pages, "the order ID had been used", reportIt, refusedOrder},
	{"session", Waits, "the session with the venue was down", awaitGate, connectivity},
	{"unknown", Waits, "the state of an order was unknown", awaitOutcome, accountStuck},
	{
		"closed", Ends, "the order had ended before it could be replaced or cancelled",
		"nothing to change: this race is normal", refusedOrder,
	},
	{"closing", Waits, "an order in the way was still being cancelled", awaitOutcome, refusedOrder},
	{
		"filled", Ends, "the order had filled before it could be replaced",
		"nothing to change: this race grows with --latency", refusedOrder,
	},
	{
		"qty_below_cum", Pages, "the new quantity is below what has filled",
		"give the total, including fills", refusedOrder,
	},
	{"overflow", Pages, "the quantity is too large to compute", "check it", refusedOrder},
	{"journal", Waits, "the journal could not record the order, or was behind", checkDisk, disk},
	{
		"unsupported", Pages, "the venue does not support the request",
		"use another order type, or cancel and send a new order", refusedOrder,
	},
	{
		"gateway", Waits, "the venue's adapter did not send the request: it broke a rule of the venue, or the session had ended",
		"see the warning in the log, or send it again", refusedOrder,
	},
	{
		"price_band", Waits, "no price within the venue's price band would have executed",
		"send it again once the band has followed the market", refusedOrder,
	},
	{
		"day_only", Waits, "the venue rejected a GTC order, because it accepts only day orders in the instrument",
		"send it again; it then goes as a day order", refusedOrder,
	},
	{"permit", Waits, "the order's risk approval had expired", "send it again", refusedOrder},
	{
		"FENCED", Waits, "the strategy had exited before its order was sent",
		"send it again after the restart", refusedOrder,
	},
	{
		"cancelled", Ends, "the strategy cancelled the request before it was sent",
		"cancel first if it was meant to stay", refusedOrder,
	},
	{
		"invalid", Pages, "a quantity, price or TTL is negative, or the fields do not fit together",
		"correct the request", refusedOrder,
	},
	{
		"resending", Pages, "the order was being sent again, so it could not be resolved",
		"wait, or cancel it first", refusedOrder,
	},
	{"known", Pages, "the order was not UNKNOWN, so it could not be resolved", "see failshut orders", refusedOrder},
	{"working_orders", Pages, "a split was entered while orders were open", "cancel them first", refusedOrder},
	{"positions_unverified", Waits, "the positions were not confirmed after a takeover", askOperator, takeover},
	{"unassigned_stop", Waits, "a stop order had no strategy after a takeover", askOperator, takeover},
	{
		"WASH_TRADE", Waits, "the venue forbids a stop order beside an opposite order",
		"cancel one of them first", refusedOrder,
	},
	{
		"REVERSAL", Waits, "the venue forbids orders that could reverse the position",
		"close it first, or use Target; for a stop and a take-profit together, use a bracket", refusedOrder,
	},
	{
		"HELD_BY_STOP", Pages, "the strategy's own stop order holds the quantity, and makes way only for an exit that trades at once",
		"use a bracket, with StopLoss and TakeProfit on the entry, or cancel the stop first", refusedOrder,
	},
	{
		"OPPOSITE_POSITION", Pages, "another strategy of the account held the other side",
		"give each its own account", refusedOrder,
	},
	{
		"MAX_STOPS", Pages, "the venue allows no more stop orders in the instrument",
		"use fewer stops or brackets", refusedOrder,
	},
	{
		"STOP_TOO_LARGE", Pages, "its stop order would be above the venue's maximum quantity or value",
		"split the entry; for an exit, close more of the position", refusedOrder,
	},
	{
		"STOP_TOO_FAR", Pages, "its stop order would be outside the venue's price band",
		"move the stop closer to the market; for an exit, do that first or close the whole position", refusedOrder,
	},
	{
		"STOP_UNSUPPORTED", Pages, "the venue has no stop-market orders in the instrument",
		"place a stop with StopAt and Limit; for an exit, close the whole position or cancel its stop first", refusedOrder,
	},
	{
		"STOP_TOO_SMALL", Pages, "its stop order would be below the venue's minimum value",
		"raise the quantity", refusedOrder,
	},
	{
		"STOP_REJECTED", Waits, "the venue kept rejecting the stop of the position that it would add to",
		"remove the cause that the page names, or close the position", refusedOrder,
	},
	{
		"NO_SHORT", Pages, "the venue does not let the account sell the instrument short, or a Rebalance needed such a sale",
		"run failshut venue check, and leave the instrument out of the short side", refusedOrder,
	},
	{
		"MIXED_BUILDS", Pages, "a bracket reused its key, or an entry had Protect, while an older release was in the cluster",
		"finish the upgrade, or give the bracket a new key", refusedOrder,
	},
	{"FLATTEN", Waits, "a flatten had lifted the stop", "wait for the flatten to end", refusedOrder},

	// The strategy runtime.
	{"FULL", Waits, "the order manager's mailbox was full", "send fewer orders at once", refusedOrder},
	{"SUSPENDED", Waits, "the order manager was not running", awaitGate, refusedOrder},
	{"NOT_READY", Pages, "OnStart cannot place orders", "place them in OnGate or a later handler", refusedOrder},
	{
		"FLOOD", Waits, "one handler call may place at most 64 orders",
		"use Target or Rebalance, which queue theirs", refusedOrder,
	},
	{
		"BAD_INTENT", Pages, "the order is incomplete or invalid",
		"correct the field that the reason or the log names", refusedOrder,
	},
	{"NOT_MINE", Pages, "the order or bracket had ended, or is another strategy's", checkWorking, refusedOrder},
	{
		"MIXED", Pages, "Target, Rest or a bracket manages that side",
		"close with Target, or add strategy.Beside", refusedOrder,
	},
	{
		"EXIT_PACED", Waits, "the stop had just made way for an exit that did not trade, and stays for up to five seconds",
		"remove the cause for which that exit failed", refusedOrder,
	},
	{
		"NO_MEMORY", Pages, "Once needs an account that journals orders before it sends them",
		"leave horizon mode", refusedOrder,
	},
	{
		"WARMING_UP", Pages, "the strategy was still warming up, or its past bars were overdue",
		"skip entries while c.WarmingUp is true, or wait for the venue's past bars", refusedOrder,
	},
	{"FIRST_LEG", Pages, "the order named in IfAccepted was not accepted", "see that order's reason", refusedOrder},
	{
		"BAD_INTENT:StopLoss", Pages,
		"the stop-loss is below one tick, or not on the losing side of the entry and the take-profit",
		"move it", refusedOrder,
	},
	{
		"BAD_INTENT:TakeProfit", Pages,
		"the take-profit is below one tick, or not on the winning side of the entry and the stop-loss",
		"move it", refusedOrder,
	},
	{"BAD_INTENT:Trail", Pages, "the distance is below one tick, or not below the price", "change it", refusedOrder},
	{"BAD_INTENT:Weight", Pages, "a weight is NaN, infinite or too large", "check its calculation", refusedOrder},
	{
		"BAD_INTENT:Protect", Pages,
		"the price of Protect is below one tick or beyond the limit of At, or was given to Rebalance",
		"choose a price on the losing side of the market", refusedOrder,
	},
	{
		"AMBIGUOUS_SIDE", Pages, "c.Protect was called during a reversal, or while orders could open either side",
		"give the target of a reversal the option Protect", unreachedTarget,
	},
	{
		"BAD_INTENT:At", Pages, "the price of At is below one tick, or was given to Rebalance",
		"multiply it by market.PriceUnit, or use TargetWeight for each instrument", refusedOrder,
	},
	{
		"UNKNOWN_EQUITY", Pages, "a weight was given while the equity was unknown",
		"wait until c.Equity succeeds", unreachedTarget,
	},
	{
		"NO_EQUITY", Pages, "a weight was given while the equity was zero or negative",
		"raise --cash, or trade less", unreachedTarget,
	},
	{
		"CASH", Pages, "the cash did not cover a whole purchase by weight",
		"lower the weights to leave room for fees", unreachedTarget,
	},
	{
		"UNKNOWN_PRICE", Pages, "a weight was given for an instrument without a current price",
		"wait until c.Quote succeeds", unreachedTarget,
	},
	{"RESERVED", Pages, "the runtime sets that field of the intent", "leave it empty", refusedOrder},
	{"REPEATED", Pages, "the idempotency key was used at another account", "put the venue in the key", refusedOrder},
	{
		"UNSUPPORTED:TIF", Pages, "the venue does not have that time in force",
		"use another, or a timer instead of an order at the close", refusedOrder,
	},
	{
		"late", Ends, "its event was too old to add risk, or a later fill has changed the position",
		"make the handlers or the feed faster, or give a target more time with Within", refusedOrder,
	},

	// The leading words of the paper venue's rejects.
	{
		"insufficient cash", Pages, "the account could not pay for the order",
		"raise --cash, trade less, or allow leverage with --borrow", refusedOrder,
	},
	{"delisted", Pages, "the symbol's data had ended in a backtest", "trade only symbols that still have prices", refusedOrder},
	{"unknown symbol", Pages, "the venue does not list the symbol", "add it to instruments", refusedOrder},
	{"not open", Pages, "the venue's trading day had ended", "send the order on the next one", refusedOrder},
	{
		"phase", Pages, "the venue's trading phase does not allow the order",
		"send it in continuous trading", refusedOrder,
	},
	{"no closing time", Pages, "an order at the close needs daily bars or a calendar", "set --calendar", refusedOrder},
	{
		"quantity", Pages, "the quantity is not a multiple of the lot, or is outside the instrument's range",
		"round it", refusedOrder,
	},
	{"open orders", Pages, "the venue holds no more orders of the account", "cancel some", refusedOrder},
	{"price", Pages, "the price does not fit the tick or the order type", "round it with Contract.ToTick", refusedOrder},
	{
		"stop price", Pages, "the stop price does not fit the tick or the order type",
		"round it with Contract.ToTick", refusedOrder,
	},
	{
		"post_only", Pages, "the post-only order would have traded at once",
		"price it behind the best opposite price", refusedOrder,
	},
	{
		"exposure would overflow", Pages, "the position's value is too large to compute",
		"check the quantity and price", refusedOrder,
	},
	{
		"below the minimum value", Pages, "the order is worth less than the venue's minimum",
		"trade more, or lower min_value", refusedOrder,
	},
	{"short sale of", Pages, "the venue sells only whole shares short", "round the quantity", refusedOrder},
	{"duplicate ClOrdID", Pages, "the order ID had been used", reportIt, refusedOrder},
}
