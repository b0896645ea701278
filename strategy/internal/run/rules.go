package run

// This file names the ways in which a run differs from live trading at default settings, as far as
// several packages share them. The shell, bracket, exec and timers each keep their own in a file
// like this one. A run has four independent properties:
//
//   - It commits its state to the order journal, or it does not, as in a backtest.
//   - Its requests stand until they are done, or get one attempt (continuity: false).
//   - Its venue trades on live prices, on history files, or on bars.
//   - It follows today's rules, or replays a recording under the rules that it was made with.
//
// Other code asks for a behaviour by name, so that each difference can be found in these files.

// Commits.

// CommitsState reports whether state, targets, timers and bars are stored with the orders, so that
// the next run continues from them. Otherwise only strategy.Config.Memory outlasts a run.
func (s *State) CommitsState() bool { return s.Config.Commits != nil }

// Continuity.

// TargetsStand reports whether a target waits and retries until it is reached.
func (s *State) TargetsStand() bool { return !s.Config.NoContinuity }

// WaitsOutOutages reports whether weights and queued reductions wait for prices and limits to
// return.
func (s *State) WaitsOutOutages() bool { return s.TargetsStand() && !s.OnHistory() }

// keepsQuietPrices reports whether a price values a position for as long as its feed is live.
func (s *State) keepsQuietPrices() bool { return !s.Config.NoContinuity || s.Config.Unpriced }

// marksByTrades reports whether the last trade values a position if the quote is missing or wide.
func (s *State) marksByTrades() bool { return !s.Config.NoContinuity }

// Prices.

// OnHistory reports whether the venue trades on bars or history files. The time between two prices
// then says nothing about the venue, so brackets have no deadlines.
func (s *State) OnHistory() bool { return s.FeedHasBars || s.Config.Unpriced }

// FillsAtNextOpen reports whether the venue trades on bars. All orders of a bar then fill at the
// next one's open, and the venue checks the cash and watches take-profits.
func (s *State) FillsAtNextOpen() bool { return s.FeedHasBars }

// FillsAtNextRow reports whether the venue fills an order at the next price of a history file.
func (s *State) FillsAtNextRow() bool { return s.Config.Unpriced }

// LogsUnreached reports whether unreached targets are logged. A backtest lists them in its result.
func (s *State) LogsUnreached() bool { return !s.OnHistory() && !s.Replaying }

// Rules since recordings of version 3.

// RetriesRejections reports whether a rejected order is retried until its request's deadline; see
// request.Setbacks. Otherwise a rejection on history files ends a target, as does the third in an
// older recording.
func (s *State) RetriesRejections() bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// ExitsBesideUnknown reports whether the order manager decides if an UNKNOWN order blocks an exit
// or a stop. Otherwise the strategy holds them all.
func (s *State) ExitsBesideUnknown() bool { return s.Version.AtLeast(3) }

// NetsFees reports whether a fee in the instrument itself is distinguished from a sale, and leaves
// no dust in positions and brackets.
func (s *State) NetsFees() bool { return s.Version.AtLeast(3) }

// ExitsDuringBackfill reports whether positions may be reduced while past bars fail to load.
func (s *State) ExitsDuringBackfill() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// OrdersByTime reports whether missed bars, order events and timers are merged by time.
func (s *State) OrdersByTime() bool { return s.Version.AtLeast(3) && s.CommitsState() }

// BoundsLateEntries reports whether an entry has an age and a price bound that count from its
// event.
func (s *State) BoundsLateEntries() bool { return s.Version.AtLeast(3) && s.WaitsOutOutages() }

// Rules since recordings of version 4, the last that gets switches. A later recording replays under
// the rules of the release that reads it.

// KeepsExits reports whether a request that reduces a position is sent, waits or pages.
func (s *State) KeepsExits() bool { return s.Version.AtLeast(4) }

// RefillsBars reports whether more bars are loaded from the venue: those of a feed outage, and those that a
// start lacked for its indicators.
func (s *State) RefillsBars() bool {
	return s.Version.AtLeast(4) && s.CommitsState() && s.Config.Backfills
}

// JudgesPairs reports whether the long and short entries of a handler call share one verdict.
func (s *State) JudgesPairs() bool {
	return s.Version.AtLeast(4) && s.BoundsLateEntries() && !s.Config.StandIn
}

// CloseIsLastTrade reports whether the closing price replaces a wide quote as the feed's last trade
// does, and survives a restart around the close.
func (s *State) CloseIsLastTrade() bool { return s.Version.AtLeast(4) }

// countsFeedDelay reports whether the age that bounds an entry includes the delay of the feed.
func (s *State) countsFeedDelay() bool { return s.Version.AtLeast(4) && s.BoundsLateEntries() }
