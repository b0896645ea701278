package twin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
)

const (
	publisherName = "publisher"
	topic         = "bars"
)

// decision asks a later handler to trade for a bar.
type decision struct{ Leg, Bar int }

// relays is the child of one run of a strategy.
type relays struct{ child strategy.Child[question] }

// question is answered through reply, or without one through the inbox.
type question struct {
	decision
	reply actors.ReplyTo[decision]
}

func openRelays(t turn) {
	if t.leg > 0 {
		return
	}
	p := t.p
	inbox := strategy.Inbox(t.Context, "decisions", func(c *strategy.Context, d decision) error {
		return p.follow(c, d, "Inbox", "Address.Tell", "Child.Tell")
	})
	echo := actors.Func[question](func(_ *actors.Context[question], q question) error {
		if q.reply == (actors.ReplyTo[decision]{}) {
			return inbox.Tell(q.decision)
		}
		return q.reply.Send(q.decision)
	})
	t.Supervise(strategy.Restarts{Intensity: 10})
	create := func() actors.Actor[question] { return echo }
	p.relays.child = strategy.Spawn(t.Context, "echo", create, strategy.MailboxSize(64), strategy.Watchdog(time.Minute))
	t.used("Spawn", "MailboxSize", "Watchdog", "Context.Supervise")
}

// relay passes each bar's decision through a call or the child.
func relay(t turn) {
	p, d := t.p, decision{t.leg, t.bar}
	then := func(names ...string) func(*strategy.Context, decision, error) error {
		return func(c *strategy.Context, d decision, err error) error {
			if err != nil { // as during warm-up
				return nil
			}
			return p.follow(c, d, names...)
		}
	}
	switch t.habit(3) {
	case 0:
		work := func(context.Context) (decision, error) { return d, nil }
		strategy.Call(t.Context, work, then("Call", "Named", "Timeout"), strategy.Named("decide"), strategy.Timeout(time.Minute))
	case 1:
		ask := func(reply actors.ReplyTo[decision]) question { return question{d, reply} }
		strategy.Ask(t.Context, p.relays.child, ask, then("Ask"), strategy.Timeout(time.Minute))
	default:
		p.relays.child.Tell(t.Context, question{decision: d})
	}
}

// follow trades for a decision. Trouble can lose one, so all that it may meet ask for a flat position.
// So does the next, or only one of the two runs might open its position anew.
func (p *player) follow(c *strategy.Context, d decision, through ...string) error {
	t := p.turn(c, d.Leg)
	t.bar = d.Bar
	t.did(through...)
	if !p.run.mayDecide(t.bar) {
		return nil
	}
	want := whole
	if t.roll(3) == 0 || p.run.mayDelayDecisions(t.bar) || p.run.mayDelayDecisions(t.bar-1) {
		want = 0
	}
	switch _, pending := t.open(t.side.Opposite()); {
	case want > 0 && !t.mayEnter():
	case want == 0 && t.habit(2) == 0:
		t.exit(t.held() - pending)
	default:
		t.target(want)
	}
	return nil
}

func subscribe(t turn) {
	if t.leg > 0 {
		return
	}
	t.SubscribeSignals(topic)
	t.used("Context.SubscribeSignals")
	switch t.habit(3) {
	case 0:
		t.ReceivePastSignals()
		t.used("Context.ReceivePastSignals")
	case 1:
		t.TradeOnRetained(t.p.run.clock.duration(barLength))
		t.used("Context.TradeOnRetained")
	}
}

// publisher announces each bar.
type publisher struct{ run *Run }

func (p *publisher) OnBar(c *strategy.Context, b feeds.Bar) error {
	c.Publish(topic, fmt.Sprint(slices.Index(c.Instruments(), b.Instrument), p.run.ended(p.run.clock.beats(b.End.Time()))))
	return nil
}
