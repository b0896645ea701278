package load

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/meter"
)

// Steady sends at a fixed rate without blocking, and records the delay from each message's
// scheduled time until it is handled. It uses the Plan fields Rate, Pace, Burst, Capacity, Work,
// Warmup, Duration and Seed.
//
// A sender or receiver that falls behind prolongs the run. AchievedRate therefore covers the time
// from the end of the warm-up until the last message is handled, and at least Duration.
func Steady(ctx context.Context, d Driver, p Plan) (Outcome, error) {
	schedule, err := NewSchedule(p.Pace, p.Rate/float64(max(p.Burst, 1)), p.Seed)
	if err != nil {
		return Outcome{}, err
	}
	o := Outcome{Latencies: NewLatencies()}
	c := clock{}
	begin := int64(p.Warmup)
	var handled atomic.Uint64
	var due, measured, last int64 // messages due and handled after the warm-up; time of the last
	r, err := d.Open(ctx, Setup{Capacity: p.Capacity, Handle: func(m Message) {
		work(p.Work)
		last = c.now()
		if last >= begin {
			measured++
		}
		if m.Due >= begin {
			o.Latencies.Record(last - m.Due)
		}
		handled.Add(1)
	}})
	if err != nil {
		return Outcome{}, err
	}
	met := meter.Start()
	c.start = time.Now()
	err = r.Senders(1, func(_ int, s Sender) {
		due = o.send(ctx, c, s, schedule, p)
	})
	sent := c.now()
	settle(&handled, o.Offered-o.Refused)
	o.Cost = Cost(met.Stop())
	o.Handled, o.Dropped = handled.Load(), r.Dropped()
	err = cmp.Or(err, r.Close(), ctx.Err())
	o.OfferedRate = perSecond(due, int64(p.Duration))
	o.AchievedRate = perSecond(measured, max(int64(p.Duration), sent-begin, last-begin))
	return o, err
}

// send offers messages on schedule, and returns how many were due after the warm-up.
func (o *Outcome) send(ctx context.Context, c clock, s Sender, schedule *Schedule, p Plan) (due int64) {
	end := int64(p.Warmup + p.Duration)
	burst := max(p.Burst, 1)
	m := Message{}
	var refused uint64 // not counted in o, whose cache line the receiver reads
	for m.Due = schedule.Next(); m.Due < end && ctx.Err() == nil; m.Due = schedule.Next() {
		c.until(m.Due)
		for range burst {
			m.Seq++
			if !s.Offer(m) {
				refused++
			}
		}
		if m.Due >= int64(p.Warmup) {
			due += int64(burst)
		}
	}
	o.Offered = m.Seq
	o.Refused = refused
	return due
}

// settle gives the receiver time to handle what it has accepted.
func settle(handled *atomic.Uint64, accepted uint64) {
	for deadline := time.Now().Add(time.Second); handled.Load() < accepted && time.Now().Before(deadline); {
		pause(time.Millisecond)
	}
}
