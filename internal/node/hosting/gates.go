package hosting

import (
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// gateCache holds the gate states last published to a strategy. PublishGates writes it and the
// strategy reads it concurrently.
type gateCache struct {
	published atomic.Pointer[gateStates]

	// The inputs of the last publication, used only by PublishGates.
	version  uint64      // of Engine.ModeVersion
	accounts []risk.Mode // the strategy's mode in each of its accounts
}

// gateStates is an immutable set of a strategy's gate states.
type gateStates struct {
	all    strategy.Gate                       // strategy-wide
	differ map[market.Instrument]strategy.Gate // instruments with another Mode or Since
}

// of returns the state of i. Only its Mode and Since are those of the instrument.
func (s *gateStates) of(i market.Instrument) strategy.Gate {
	if g, ok := s.differ[i]; ok {
		return g
	}
	return s.all
}

// gateOf returns the strategy's current gate state for an instrument. Since is carried over from
// the published state if the mode is unchanged. The strategy-wide state is that of its strictest
// account.
func (s *hostedStrategy) gateOf(i market.Instrument, now risk.Reading) strategy.Gate {
	account := s.Plan.AccountFor(s.spec, i)
	mode, why := s.Risk.ModeOf(account, s.name, i, now)
	if !i.Valid() {
		for _, a := range s.spec.Others {
			if m, reasons := s.Risk.ModeOf(a, s.name, i, now); m.Severity() > mode.Severity() {
				account, mode, why = a, m, reasons
			}
		}
	}
	g := strategy.Gate{Scope: risk.Scope{Account: string(account), Strategy: s.name, Instrument: risk.All}, Instrument: i, Mode: mode}
	if i.Valid() {
		g.Scope.Instrument = i.String()
	}
	if len(why) > 0 {
		g.Why = why[0].Code
	}
	if before := s.gates.published.Load(); before != nil {
		if old := before.of(i); old.Mode == mode {
			g.Since = old.Since
			return g
		}
	}
	g.Since = s.System.Now()
	return g
}

// PublishGates notifies each strategy of changes to its gate modes. A change that affects all its
// instruments is sent once. Only the lease holder may call it. It does so on every message, so
// single instruments are checked only after a change, and only if they can differ.
func (m *Manager) PublishGates(now risk.Reading) {
	version, modes := m.env.Risk.ModeVersion(), make([]risk.Mode, 0, 8)
	for _, s := range m.all {
		cache := &s.gates
		before := cache.published.Load()
		modes = s.accountModes(modes[:0], now)
		if before != nil && cache.version == version && slices.Equal(cache.accounts, modes) {
			continue
		}
		cache.version, cache.accounts = version, slices.Clone(modes)
		after, tell := s.gateChanges(before, now)
		if after.all.Mode != slices.Min(modes) || !slices.Equal(s.accountModes(modes[:0], now), cache.accounts) {
			cache.accounts = nil // a mode changed meanwhile, and may change back before the next call
		}
		cache.published.Store(after) // store first: a notified strategy may read it immediately
		to := actors.Follow[strategy.Message](s.System, s.actor)
		for _, g := range tell {
			_ = to.Tell(strategy.GateChanged(g)) // a stopped strategy reads its gate when it starts
		}
	}
}

// accountModes appends the mode that applies to a strategy as a whole in each of its accounts.
func (s *hostedStrategy) accountModes(modes []risk.Mode, now risk.Reading) []risk.Mode {
	mode, _ := s.Risk.ModeOf(s.spec.Account, s.name, market.Instrument{}, now)
	modes = append(modes, mode)
	for _, a := range s.spec.Others {
		mode, _ = s.Risk.ModeOf(a, s.name, market.Instrument{}, now)
		modes = append(modes, mode)
	}
	return modes
}

// gateChanges returns the strategy's current gate states, and those to send to it. before is nil on
// the first call.
func (s *hostedStrategy) gateChanges(before *gateStates, now risk.Reading) (after *gateStates, tell []strategy.Gate) {
	all := s.gateOf(market.Instrument{}, now)
	after = &gateStates{all: all, differ: map[market.Instrument]strategy.Gate{}}
	changed := before == nil || before.all.Mode != all.Mode
	if changed {
		tell = append(tell, all)
	}
	// Skip the instruments if none can differ from the strategy-wide state, and none did before.
	if len(s.spec.Others) == 0 && !s.Risk.ModeVariesByInstrument(s.spec.Account) && (before == nil || len(before.differ) == 0) {
		return after, tell
	}
	for _, c := range s.spec.Contracts {
		g := s.gateOf(c.Instrument, now)
		if g.Mode == all.Mode && (before == nil || before.of(c.Instrument).Mode == before.all.Mode) {
			if !changed && !g.Since.Equal(all.Since) {
				after.differ[c.Instrument] = g
			}
			continue // the strategy-wide state covers it
		}
		after.differ[c.Instrument] = g
		if before == nil || before.of(c.Instrument).Mode != g.Mode {
			tell = append(tell, g)
		}
	}
	return after, tell
}
