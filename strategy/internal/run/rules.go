package run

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

// CommitsState reports whether state, targets, timers and bars are stored with the orders, so that the
// next run continues from them. Otherwise only Config.Memory outlasts a run.
func (s *State) CommitsState() bool { return s.Config.Commits != nil }

// RefusesLateEntries reports whether a timer that fires after its session may only reduce positions.
func (s *State) RefusesLateEntries() bool { return s.CommitsState() }

// Continuity.

// TargetsStand reports whether a target waits and retries until it is reached.
func (s *State) TargetsStand() bool { return !s.Config.NoContinuity }

// WaitsOutOutages reports whether weights and queued reductions wait for prices and limits to return.
func (s *State) WaitsOutOutages() bool { return s.TargetsStand() && !s.OnHistory() }

// TimersAwaitGate reports whether a session timer that is due waits for the gate to open.
func (s *State) TimersAwaitGate() bool { return !s.Config.NoContinuity }

// keepsQuietPrices reports whether a price values a position for as long as its feed is live.
func (s *State) keepsQuietPrices() bool { return !s.Config.NoContinuity || s.Config.Unpriced }

// marksByTrades reports whether the last trade values a position if the quote is missing or wide.
func (s *State) marksByTrades() bool { return !s.Config.NoContinuity }

// KeepsStateThroughCrash reports whether a run without commits saves its state when it crashes.
func (s *State) KeepsStateThroughCrash() bool { return !s.Config.NoContinuity }

// Prices.

// OnHistory reports whether the venue trades on bars or history files. The time between two prices
// then says nothing about the venue, so brackets have no deadlines.
func (s *State) OnHistory() bool { return s.OnBars || s.Config.Unpriced }

// FillsAtNextOpen reports whether the venue trades on bars. All orders of a bar then fill at the next
// one's open, and the venue checks the cash and watches take-profits.
func (s *State) FillsAtNextOpen() bool { return s.OnBars }

// FillsAtNextRow reports whether the venue fills an order at the next price of a history file.
func (s *State) FillsAtNextRow() bool { return s.Config.Unpriced }

// LogsUnreached reports whether unreached targets are logged. A backtest lists them in its result.
func (s *State) LogsUnreached() bool { return !s.OnHistory() && !s.Replaying }

// Rules since recordings of version 2.

// TrailsFromFill reports whether a trailing stop starts from the fill of its entry.
func (s *State) TrailsFromFill() bool { return s.Version.AtLeast(2) }

// ToleratesSlowStops reports whether a bracket waits for a stop that has triggered, and places one in a
// quiet market or after a failed exit.
func (s *State) ToleratesSlowStops() bool { return s.Version.AtLeast(2) }

// RestsAfterLift reports whether stops that were lifted in vain stay in proportion to their absence.
func (s *State) RestsAfterLift() bool { return s.Version.AtLeast(2) && !s.OnHistory() }

// ReusesUnsentKeys reports whether the key of an order that never reached the venue may be used again.
func (s *State) ReusesUnsentKeys() bool { return s.Version.AtLeast(2) }

// ReviewsTargets reports whether the queue's timer also advances the targets that wait.
func (s *State) ReviewsTargets() bool { return s.Version.AtLeast(2) }

// SizesByOwnEquity reports whether weights leave out the holdings that the strategy cannot sell.
func (s *State) SizesByOwnEquity() bool { return s.Version.AtLeast(2) }

// TimersUseSessionEnd reports whether timers at the close count from Session.End, not Session.Close.
func (s *State) TimersUseSessionEnd() bool { return s.Version.AtLeast(2) }

// Rules since recordings of version 3.

// RetriesRejections reports whether a rejected order is retried until its request's deadline; see setbacks.
// Otherwise a rejection on history files ends a target, as does the third in an older recording.
func (s *State) RetriesRejections() bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// BoundsByFirstFill reports whether the rest of a partly filled entry is bounded by the limit of the first
// order that filled. Otherwise it is that of the first order, which an outdated quote may have priced.
func (s *State) BoundsByFirstFill() bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// ExitsBesideUnknown reports whether the order manager decides if an UNKNOWN order blocks an exit or a
// stop. Otherwise the strategy holds them all.
func (s *State) ExitsBesideUnknown() bool { return s.Version.AtLeast(3) }

// PollsBlockedBrackets reports whether a bracket whose stop is working is reviewed when its gate
// opens. Otherwise that waits for the next change of the quote.
func (s *State) PollsBlockedBrackets() bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// NetsFees reports whether a fee in the instrument itself is distinguished from a sale, and leaves no
// dust in positions and brackets.
func (s *State) NetsFees() bool { return s.Version.AtLeast(3) }

// OrdersAwaitOpen reports whether plain orders and brackets from a session's last bar wait for the open.
// On history files the venue holds them.
func (s *State) OrdersAwaitOpen() bool { return s.Version.AtLeast(3) && s.WaitsOutOutages() }

// ExitsDuringBackfill reports whether positions may be reduced while past bars fail to load.
func (s *State) ExitsDuringBackfill() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// OrdersByTime reports whether missed bars, order events and timers are merged by time.
func (s *State) OrdersByTime() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// BoundsLateEntries reports whether an entry has an age and a price bound that count from its event.
func (s *State) BoundsLateEntries() bool { return s.Version.AtLeast(3) && s.WaitsOutOutages() }

// WarmsBesideSaved reports whether handled bars are replayed for the fields beside Saved.
func (s *State) WarmsBesideSaved() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// ShowsPastPositions reports whether a handled bar is replayed with the position of its time.
func (s *State) ShowsPastPositions() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// KeepsForeignBrackets reports whether the levels of a position in an instrument that the run lacks
// stay in the journal, for a run that has it again.
func (s *State) KeepsForeignBrackets() bool { return s.Version.AtLeast(3) }

// ReadsClockPerHandler reports whether each handler call has its own time. Otherwise it has that of
// its message.
func (s *State) ReadsClockPerHandler() bool { return s.Version.AtLeast(3) }

// Rules since recordings of version 4, the last that gets switches. A later recording replays under the
// rules of the release that reads it.

// KeepsExits reports whether a request that reduces a position is sent, waits or pages.
func (s *State) KeepsExits() bool { return s.Version.AtLeast(4) }

// KeepsTimers reports whether the plain timers of a strategy without saved state outlast a restart.
func (s *State) KeepsTimers() bool { return s.Version.AtLeast(4) }

// RefillsBars reports whether the bars of a feed outage are loaded from the venue.
func (s *State) RefillsBars() bool {
	return s.Version.AtLeast(4) && s.CommitsState() && s.Config.Backfills
}

// TargetsOverruleEntries reports whether a target withdraws its handler call's earlier market entries.
func (s *State) TargetsOverruleEntries() bool { return s.KeepsExits() && s.TargetsStand() }

// TargetsAwaitEntries reports whether a target stands until the entries that are under way have ended.
// On history files they end before the next price reaches a handler.
func (s *State) TargetsAwaitEntries() bool { return s.KeepsExits() && s.WaitsOutOutages() }

// FollowsExits reports whether that includes plain orders. On history files they get one attempt, and
// the result lists their refusals.
func (s *State) FollowsExits() bool { return s.KeepsExits() && !s.OnHistory() }

// JudgesPairs reports whether the long and short entries of a handler call share one verdict.
func (s *State) JudgesPairs() bool {
	return s.Version.AtLeast(4) && s.BoundsLateEntries() && !s.Config.StandIn
}

// countsFeedDelay reports whether the age that bounds an entry includes the delay of the feed.
func (s *State) countsFeedDelay() bool { return s.Version.AtLeast(4) && s.BoundsLateEntries() }
