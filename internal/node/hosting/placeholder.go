package hosting

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// placeholder replaces the user's struct of a strategy that the config file no longer has for an
// account, so that the runtime continues its brackets and waiting exits.
type placeholder struct {
	outdated atomic.Bool // the removed strategy's saved state lacks something
}

// OnQuote makes the brackets follow each quote.
func (*placeholder) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

// OnFill notes a fill that the removed strategy will never see.
func (e *placeholder) OnFill(*strategy.Context, strategy.Fill) error {
	e.outdated.Store(true)
	return nil
}

// hostedPlans returns the plans of the configured strategies, and of the placeholders for removed
// ones.
func hostedPlans(p *nodeplan.Plan) (all []*nodeplan.StrategyPlan) {
	for i := range p.Strategies {
		all = append(all, &p.Strategies[i])
	}
	for _, retained := range p.Retained.Strategies {
		retained.Fresh = func() (any, error) { return new(placeholder), nil }
		all = append(all, &retained)
	}
	return all
}

// isPlaceholder reports whether s replaces a removed strategy.
func (s *hostedStrategy) isPlaceholder() bool { return s.Plan.Retained.HasShell(s.id) }

// dormant reports whether s is a placeholder without anything to manage.
func (s *hostedStrategy) dormant() bool {
	holds := func(a Account) bool { return a.HasLeftover(s.name, market.Instrument{}) }
	return s.isPlaceholder() && !slices.ContainsFunc(s.accounts, holds)
}

// RunsExits reports whether this process runs the exits of a position that remains after its
// strategy or instrument was removed from the config file.
func (m *Manager) RunsExits(name string, a market.Account, i market.Instrument) bool {
	if !m.HasInstrument(name, a, i) {
		return false
	}
	_, byOperator := m.inAccount(a, name).stoppedBy()
	return !byOperator
}

// HasInstrument reports whether a strategy or its placeholder has an instrument of an account. That
// is fixed when the process starts.
func (m *Manager) HasInstrument(name string, a market.Account, i market.Instrument) bool {
	s := m.inAccount(a, name)
	is := func(c market.Contract) bool { return c.Instrument == i }
	return s != nil &&
		(slices.ContainsFunc(s.spec.Contracts, is) || slices.ContainsFunc(s.Plan.Retained.Dropped[s.id], is))
}

// continueExits adds to a new run the instruments that the config file has removed from the
// strategy. They are reduce-only, as are all instruments of a placeholder.
func (s *hostedStrategy) continueExits(cfg *strategy.Config) {
	dropped, removed, others := s.Plan.Retained.Dropped[s.id], s.isPlaceholder(), cfg.Intervention
	if len(dropped) == 0 && !removed {
		return
	}
	cfg.Contracts = slices.Concat(cfg.Contracts, dropped)
	cfg.Removed = len(dropped)
	cfg.Intervention = func(i market.Instrument, since int64) (risk.Mode, string) {
		mode, reason := others(i, since)
		is := func(c market.Contract) bool { return c.Instrument == i }
		if mode == risk.Open && (removed || slices.ContainsFunc(dropped, is)) {
			return risk.ReduceOnly, "strategy_changed"
		}
		return mode, reason
	}
}

// placeholderLog is the commit.Log of a placeholder. It leaves the state, timers and bars of the
// removed strategy as they are, so that the strategy can be put back.
type placeholderLog struct {
	*runLog
	user *placeholder
}

// newPlaceholderLog wraps run, and hides the removed strategy's own entries from the placeholder.
func newPlaceholderLog(run *runLog, user *placeholder) placeholderLog {
	run.review = func(state *strategy.State, lost commit.Loss) bool {
		user.outdated.Store(lost != 0) // the journal reports a loss only until the next commit
		state.Stored = slices.DeleteFunc(slices.Clone(state.Stored), isUserEntry)
		return true
	}
	return placeholderLog{run, user}
}

func isUserEntry(e commit.Entry) bool {
	return e.Key == commit.State || e.Key == commit.Behind ||
		commit.IsTimer(e.Key) || strings.HasPrefix(e.Key, commit.Bars)
}

// filter drops the changes to the removed strategy's own entries, and marks its state as outdated
// if it has missed a fill.
func (l placeholderLog) filter(changes []commit.Entry) []commit.Entry {
	changes = slices.DeleteFunc(changes, isUserEntry)
	if l.user.outdated.Swap(false) {
		changes = append(changes, commit.Entry{Key: commit.Behind, Value: []byte{snapshots.MissedWhileRemoved}})
	}
	return changes
}

// Commit implements commit.Log.
func (l placeholderLog) Commit(changes []commit.Entry, done func(error)) {
	l.runLog.Commit(l.filter(changes), done)
}

// Put implements commit.Log.
func (l placeholderLog) Put(changes []commit.Entry) { l.runLog.Put(l.filter(changes)) }
