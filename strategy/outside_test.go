package strategy_test

import (
	"errors"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/strategy"
)

type acceptingCharter struct{ *charter }

func (acceptingCharter) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Accept(c, "buy", func(c *strategy.Context, _ struct{}) error {
		c.Place(buy(acme))
		return nil
	})
	return nil
}

func TestOutsideMessageIsRefusedUntilWarmupEnds(t *testing.T) {
	r := newBarRig(t, 0)
	r.cfg.Outside = &outside.Port{}
	for n := -200; n < 0; n++ { // several batches
		r.cfg.Warmup = append(r.cfg.Warmup, r.barOf(n, n+1, 10))
	}
	refused := 0
	r.u.onBar = func(*strategy.Context, feeds.Bar) error {
		if _, err := r.cfg.Outside.Deliver(outside.Message{Topic: "buy"}, nil); errors.Is(err, outside.ErrWarmingUp) {
			refused++
		}
		return nil
	}
	r.begin(acceptingCharter{r.u})
	_, err := r.cfg.Outside.Deliver(outside.Message{Topic: "buy"}, nil)
	if r.settle(); err != nil || refused != 200 || len(r.desk.placed) != 1 {
		t.Errorf("%d of 200 messages were refused in warm-up; the next gave %v and %d orders", refused, err, len(r.desk.placed))
	}
}
