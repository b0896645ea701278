package twin

import (
	"encoding/json"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protostrategy"
)

// names returns those of the program's strategies.
func (p Program) names() []string {
	if families[p.Family].subscribes {
		return []string{p.Family, publisherName}
	}
	return []string{p.Family}
}

func (r *Run) defs(to *record, killed func() bool) []strategy.Def {
	all := []strategy.Def{strategy.Define(publisherName, func() *publisher { return &publisher{r} })}
	for n, program := range r.Programs {
		all = append(all, define(player{
			program: program, family: families[program.Family], first: legs * n, run: r, record: to, killed: killed,
		}))
	}
	return all
}

func define(p player) strategy.Def {
	switch name := p.program.Family; p.program.Form {
	case Snapshot:
		return strategy.Define(name, func() *snapshotPlayer { return &snapshotPlayer{player: p} })
	case Actor:
		needs := protostrategy.Needs{Quotes: true, Trades: true, Bars: true, Baskets: true, Signals: true}
		return protostrategy.Define(name, func() *actorPlayer { return &actorPlayer{p: p} }, needs)
	default:
		return strategy.Define(name, func() *savedPlayer { return &savedPlayer{player: p} })
	}
}

type savedPlayer struct {
	player
	strategy.Saved[state]
}

func (s *savedPlayer) OnStart(c *strategy.Context, start strategy.Start) error {
	s.state = &s.State
	return s.player.OnStart(c, start)
}

type snapshotPlayer struct {
	player
	own state
}

func (s *snapshotPlayer) OnStart(c *strategy.Context, start strategy.Start) error {
	s.state = &s.own
	s.turn(c, 0).used("Snapshot", "Restore", "StateVersion")
	return s.player.OnStart(c, start)
}

func (s *snapshotPlayer) Snapshot() ([]byte, error) { return json.Marshal(s.own) }

func (s *snapshotPlayer) Restore(snapshot []byte) error { return json.Unmarshal(snapshot, &s.own) }

func (*snapshotPlayer) StateVersion() int { return 1 }

type actorPlayer struct {
	strategy.Saved[state]
	p player
}

func (a *actorPlayer) Receive(ctx actor.Context) {
	var err error
	switch c := protostrategy.Context(ctx); m := ctx.Message().(type) {
	case strategy.Start:
		a.p.state = &a.State
		err = a.p.OnStart(c, m)
	case feeds.Bar:
		err = a.p.OnBar(c, m)
	case []feeds.Bar:
		err = a.p.OnBars(c, m)
	case feeds.Quote:
		err = a.p.OnQuote(c, m)
	case feeds.Trade:
		err = a.p.OnTrade(c, m)
	case strategy.Timer:
		err = a.p.OnTimer(c, m)
	case strategy.Fill:
		err = a.p.OnFill(c, m)
	case strategy.OrderEvent:
		err = a.p.OnOrder(c, m)
	case strategy.Gate:
		err = a.p.OnGate(c, m)
	case market.CorporateAction:
		err = a.p.OnCorporateAction(c, m)
	case strategy.Signal:
		err = a.p.OnSignal(c, m)
	}
	if err != nil {
		panic(err) // an actor has no other way to fail
	}
}
