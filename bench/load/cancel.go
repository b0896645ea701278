package load

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/meter"
)

const cancelsPerSecond = 100

// CancelLane measures the latency of priority messages, first with an idle receiver and then with a
// full data lane fed at twice the handler's capacity. One goroutine sends both kinds, so that two
// senders do not compete for a core. It uses the Plan fields Capacity, Work and Duration.
func CancelLane(ctx context.Context, d Driver, p Plan) (Outcome, error) {
	if !d.Traits().Lanes {
		return Outcome{}, fmt.Errorf("%w: its mailbox has no priority queue", ErrNotPossible)
	}
	o := Outcome{Latencies: NewLatencies(), Idle: NewLatencies()}
	c := clock{time.Now()}
	var handled, loaded atomic.Uint64
	var begin, last int64 // when the loaded phase began, and when the last cancel was handled
	r, err := d.Open(ctx, Setup{Capacity: p.Capacity, Lanes: true, Handle: func(m Message) {
		if m.Lane == Cancel {
			to := o.Idle
			if loaded.Load() != 0 {
				to = o.Latencies
			}
			last = c.now()
			to.Record(last - m.Due)
		} else {
			work(p.Work)
		}
		handled.Add(1)
	}})
	if err != nil {
		return Outcome{}, err
	}
	met := meter.Start()
	err = r.Senders(1, func(_ int, s Sender) {
		o.push(ctx, c, s, p, false)
		for range p.Capacity { // fill the data lane
			o.offer(s, Message{Due: c.now()})
		}
		begin = c.now()
		loaded.Store(1)
		o.push(ctx, c, s, p, true)
	})
	o.Cost = Cost(met.Stop())
	o.Handled, o.Dropped = handled.Load(), r.Dropped()
	err = cmp.Or(err, r.Close(), ctx.Err())
	o.AchievedRate = perSecond(o.Latencies.Count(), max(int64(p.Duration), last-begin))
	return o, err
}

// push sends scheduled cancels for p.Duration. If data is true, it also sends data messages at
// twice the handler's capacity.
func (o *Outcome) push(ctx context.Context, c clock, s Sender, p Plan, data bool) {
	const every = int64(time.Second / cancelsPerSecond)
	between := max(int64(p.Work)/2, 1)
	start := c.now()
	cancel, more := start+every, start
	for cancel < start+int64(p.Duration) && ctx.Err() == nil {
		if !data {
			c.until(cancel)
		}
		now := c.now()
		if now >= cancel {
			o.offer(s, Message{Due: cancel, Lane: Cancel})
			cancel += every
		}
		if data && now >= more {
			o.offer(s, Message{Due: more})
			more += between
		}
	}
}

func (o *Outcome) offer(s Sender, m Message) {
	o.Offered++
	if !s.Offer(m) {
		o.Refused++
	}
}
