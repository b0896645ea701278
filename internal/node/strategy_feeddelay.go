package node

import (
	"time"

	"github.com/failshut/failshut/internal/node/feeddelay"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
)

// FeedDelays holds the meter of each live feed by the feed's name in the plan.
type FeedDelays map[string]*feeddelay.Meter

// liveView is a marketView that also knows the delays of the strategy's feeds.
type liveView struct {
	marketView
	meters []*feeddelay.Meter // by the feed's index; nil unless the strategy reads it
}

func (s *hostedStrategy) liveView() *liveView {
	w := &liveView{marketView{s}, make([]*feeddelay.Meter, len(s.plan.Feeds))}
	for n := range s.plan.Feeds {
		if _, reads := s.carried(uint8(n)); reads { //nolint:gosec // a file has at most 256 feeds
			w.meters[n] = s.env.FeedDelays[s.plan.Feeds[n].Name]
		}
	}
	return w
}

// FeedDelay returns feeddelay.Meter.Delay for the feed with the given index, or the largest of all
// the strategy's feeds if that is negative.
func (w *liveView) FeedDelay(feed int, mono int64, event market.Timestamp) (delay time.Duration) {
	for n, m := range w.meters {
		if n == feed || feed < 0 {
			delay = max(delay, m.Delay(mono, event))
		}
	}
	return delay
}

// delayProblems returns a problem for each feed whose delay blocks entries.
func (n *Node) delayProblems() (out []telemetry.Problem) {
	for _, f := range n.plan.Feeds {
		if delay := n.feedDelays[f.Name].Blocking(n.Now().Mono); delay > 0 {
			out = append(out, telemetry.Problem{
				Topic: telemetry.Topic{Kind: telemetry.FeedDelayed, Feed: f.Name, Venue: f.Venue},
				Age:   delay, Cause: "its data is " + delay.Round(time.Second).String() + " behind",
			})
		}
	}
	return out
}
