package strategy

// This file holds every decision in which a run differs from live trading at default settings. A run
// has four independent properties:
//
//   - It commits its state to the order journal, or it does not, as in a backtest.
//   - Its requests stand until they are done, or get one attempt (continuity: false).
//   - Its venue trades on live prices, on history files, or on bars.
//   - It follows today's rules, or replays a recording under the rules that it was made with.
//
// Other files ask for a behaviour by name, and never test those properties themselves.

// Commits.

// commitsState reports whether state, targets, timers and bars are stored with the orders, so that the
// next run continues from them. Otherwise only Config.Memory outlasts a run.
func (s *runState) commitsState() bool { return s.cfg.Commits != nil }

// refusesLateEntries reports whether a timer that fires after its session may only reduce positions.
func (s *runState) refusesLateEntries() bool { return s.commitsState() }

// Continuity.

// targetsStand reports whether a target waits and retries until it is reached.
func (s *runState) targetsStand() bool { return !s.cfg.NoContinuity }

// waitsOutOutages reports whether weights and queued reductions wait for prices and limits to return.
func (s *runState) waitsOutOutages() bool { return s.targetsStand() && !s.onHistory() }

// timersAwaitGate reports whether a session timer that is due waits for the gate to open.
func (s *runState) timersAwaitGate() bool { return !s.cfg.NoContinuity }

// keepsQuietPrices reports whether a price values a position for as long as its feed is live.
func (s *runState) keepsQuietPrices() bool { return !s.cfg.NoContinuity || s.cfg.Unpriced }

// marksByTrades reports whether the last trade values a position if the quote is missing or wide.
func (s *runState) marksByTrades() bool { return !s.cfg.NoContinuity }

// keepsStateThroughCrash reports whether a run without commits saves its state when it crashes.
func (s *runState) keepsStateThroughCrash() bool { return !s.cfg.NoContinuity }

// Prices.

// onHistory reports whether the venue trades on bars or history files. The time between two prices
// then says nothing about the venue, so brackets have no deadlines.
func (s *runState) onHistory() bool { return s.onBars || s.cfg.Unpriced }

// fillsAtNextOpen reports whether the venue trades on bars. All orders of a bar then fill at the next
// one's open, and the venue checks the cash and watches take-profits.
func (s *runState) fillsAtNextOpen() bool { return s.onBars }

// fillsAtNextRow reports whether the venue fills an order at the next price of a history file.
func (s *runState) fillsAtNextRow() bool { return s.cfg.Unpriced }

// logsUnreached reports whether unreached targets are logged. A backtest lists them in its result.
func (s *runState) logsUnreached() bool { return !s.onHistory() && !s.replaying }

// Rules since recordings of version 2.

// trailsFromFill reports whether a trailing stop starts from the fill of its entry.
func (s *runState) trailsFromFill() bool { return s.rules.AtLeast(2) }

// toleratesSlowStops reports whether a bracket waits for a stop that has triggered, and places one in a
// quiet market or after a failed exit.
func (s *runState) toleratesSlowStops() bool { return s.rules.AtLeast(2) }

// restsAfterLift reports whether stops that were lifted in vain stay in proportion to their absence.
func (s *runState) restsAfterLift() bool { return s.rules.AtLeast(2) && !s.onHistory() }

// reusesUnsentKeys reports whether the key of an order that never reached the venue may be used again.
func (s *runState) reusesUnsentKeys() bool { return s.rules.AtLeast(2) }

// reviewsTargets reports whether the queue's timer also advances the targets that wait.
func (s *runState) reviewsTargets() bool { return s.rules.AtLeast(2) }

// sizesByOwnEquity reports whether weights leave out the holdings that the strategy cannot sell.
func (s *runState) sizesByOwnEquity() bool { return s.rules.AtLeast(2) }

// timersUseSessionEnd reports whether timers at the close count from Session.End, not Session.Close.
func (s *runState) timersUseSessionEnd() bool { return s.rules.AtLeast(2) }

// Rules since recordings of version 3.

// retriesRejections reports whether a rejected order is retried until its request's deadline; see setbacks.
// Otherwise a rejection on history files ends a target, as does the third in an older recording.
func (s *runState) retriesRejections() bool { return s.rules.AtLeast(3) && !s.onHistory() }

// boundsByFirstFill reports whether the rest of a partly filled entry is bounded by the limit of the first
// order that filled. Otherwise it is that of the first order, which an outdated quote may have priced.
func (s *runState) boundsByFirstFill() bool { return s.rules.AtLeast(3) && !s.onHistory() }

// exitsBesideUnknown reports whether the order manager decides if an UNKNOWN order blocks an exit or a
// stop. Otherwise the strategy holds them all.
func (s *runState) exitsBesideUnknown() bool { return s.rules.AtLeast(3) }

// pollsBlockedBrackets reports whether a bracket whose stop is working is reviewed when its gate
// opens. Otherwise that waits for the next change of the quote.
func (s *runState) pollsBlockedBrackets() bool { return s.rules.AtLeast(3) && !s.onHistory() }

// netsFees reports whether a fee in the instrument itself is distinguished from a sale, and leaves no
// dust in positions and brackets.
func (s *runState) netsFees() bool { return s.rules.AtLeast(3) }

// ordersAwaitOpen reports whether plain orders and brackets from a session's last bar wait for the open.
// On history files the venue holds them.
func (s *runState) ordersAwaitOpen() bool { return s.rules.AtLeast(3) && s.waitsOutOutages() }

// exitsDuringBackfill reports whether positions may be reduced while past bars fail to load.
func (s *runState) exitsDuringBackfill() bool { return s.rules.AtLeast(3) && s.commitsState() }

// ordersByTime reports whether missed bars, order events and timers are merged by time.
func (s *runState) ordersByTime() bool { return s.rules.AtLeast(3) && s.commitsState() }

// boundsLateEntries reports whether an entry has an age and a price bound that count from its event.
func (s *runState) boundsLateEntries() bool { return s.rules.AtLeast(3) && s.waitsOutOutages() }

// warmsBesideSaved reports whether handled bars are replayed for the fields beside Saved.
func (s *runState) warmsBesideSaved() bool { return s.rules.AtLeast(3) && s.commitsState() }

// showsPastPositions reports whether a handled bar is replayed with the position of its time.
func (s *runState) showsPastPositions() bool { return s.rules.AtLeast(3) && s.commitsState() }

// keepsForeignBrackets reports whether the levels of a position in an instrument that the run lacks
// stay in the journal, for a run that has it again.
func (s *runState) keepsForeignBrackets() bool { return s.rules.AtLeast(3) }

// readsClockPerHandler reports whether each handler call has its own time. Otherwise it has that of
// its message.
func (s *runState) readsClockPerHandler() bool { return s.rules.AtLeast(3) }

// Rules since recordings of version 4, the last that gets switches. A later recording replays under the
// rules of the release that reads it.

// keepsExits reports whether a request that reduces a position is sent, waits or pages.
func (s *runState) keepsExits() bool { return s.rules.AtLeast(4) }

// keepsTimers reports whether the plain timers of a strategy without saved state outlast a restart.
func (s *runState) keepsTimers() bool { return s.rules.AtLeast(4) }

// refillsBars reports whether the bars of a feed outage are loaded from the venue.
func (s *runState) refillsBars() bool {
	return s.rules.AtLeast(4) && s.commitsState() && s.cfg.Backfills
}

// targetsOverruleEntries reports whether a target withdraws its handler call's earlier market entries.
func (s *runState) targetsOverruleEntries() bool { return s.keepsExits() && s.targetsStand() }

// targetsAwaitEntries reports whether a target stands until the entries that are under way have ended.
// On history files they end before the next price reaches a handler.
func (s *runState) targetsAwaitEntries() bool { return s.keepsExits() && s.waitsOutOutages() }

// followsExits reports whether that includes plain orders. On history files they get one attempt, and
// the result lists their refusals.
func (s *runState) followsExits() bool { return s.keepsExits() && !s.onHistory() }

// judgesPairs reports whether the long and short entries of a handler call share one verdict.
func (s *runState) judgesPairs() bool {
	return s.rules.AtLeast(4) && s.boundsLateEntries() && !s.cfg.StandIn
}

// countsFeedDelay reports whether the age that bounds an entry includes the delay of the feed.
func (s *runState) countsFeedDelay() bool { return s.rules.AtLeast(4) && s.boundsLateEntries() }
