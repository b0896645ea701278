package busy

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy"
)

// job is a message to the child. Only mix is the same in a replay.
type job struct {
	mix   uint64
	fail  bool
	notes strategy.Address[int64]
	reply *actors.ReplyTo[int64] // nil if the child should send a note instead
}

// declareActors declares the child, and the topic "do". Its messages are "calls", which makes more
// calls than may be in flight, all of which time out, and "fail", which crashes the child. The
// second crash is one too many.
func (s *Strategy) declareActors(c *strategy.Context) {
	s.notes = strategy.Inbox(c, "notes", func(_ *strategy.Context, n int64) error {
		s.seen.Notes++
		s.add(n)
		return nil
	})
	c.Supervise(strategy.Restarts{Intensity: 1, Period: time.Hour})
	s.helper = strategy.Spawn(c, "helper", func() actors.Actor[job] { return actors.Func[job](work) })
	strategy.Answer(c, "do", func(c *strategy.Context, what string) (uint64, error) {
		switch s.addText(what); what {
		case "fail":
			s.ask(c, true)
		case "calls":
			for range 300 {
				strategy.Call(c, hang, s.result, strategy.Named("hang"), strategy.Timeout(20*time.Millisecond))
			}
		}
		return s.mix, nil
	})
}

// work cannot be repeated, like model.
func work(_ *actors.Context[job], j job) error {
	switch n := rand.Int64(); { //nolint:gosec // no secret
	case j.fail:
		return errors.New("the planned failure of the child")
	case j.reply != nil:
		_ = j.reply.Send(n) // the strategy may have ended
	default:
		_ = j.notes.Tell(n)
	}
	return nil
}

func hang(ctx context.Context) (int64, error) {
	<-ctx.Done()
	return 0, ctx.Err()
}

func (s *Strategy) ask(c *strategy.Context, fail bool) {
	s.helper.Tell(c, job{mix: s.mix, notes: s.notes})
	strategy.Ask(c, s.helper, func(to actors.ReplyTo[int64]) job { return job{mix: s.mix, fail: fail, reply: &to} }, s.result)
}

func (s *Strategy) result(_ *strategy.Context, n int64, err error) error {
	s.seen.Replies++
	s.add(n)
	for kind, target := range []error{nil, context.DeadlineExceeded, strategy.ErrTooManyCalls, strategy.ErrChildExited} {
		if errors.Is(err, target) {
			s.add(int64(kind))
		}
	}
	if err == strategy.ErrTooManyCalls { //nolint:errorlint // users write this too
		s.add(1)
	}
	return nil
}

func (s *Strategy) addText(text string) {
	for _, r := range text {
		s.add(int64(r))
	}
}
