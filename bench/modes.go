package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/bench/load"
)

// mailboxMode defines one workload.
type mailboxMode struct {
	name    string
	closed  bool // closed loop: each message is sent after the previous one is handled
	notes   []string
	systems []load.Driver // the channel comes first, because it is the baseline
	cases   func(ctx context.Context, cfg MailboxConfig) ([]mailboxCase, error)
	run     func(ctx context.Context, d load.Driver, p load.Plan) (load.Outcome, error)
	fill    func(r *Row, o load.Outcome)
	targets func(medians []Row) []Target
}

// Workload parameters.
const (
	dataCapacity   = 8192 // default capacity of the data lane
	cancelCapacity = 65_536
	burstSize      = 10_000
	quotedKeys     = 1000
	wakeRate       = 1000.0
	slowHandler    = 2 * time.Microsecond
	fastHandler    = time.Microsecond
)

var (
	parked    = []load.Driver{load.Channel{}, Failshut{}, Failshut{Where: Pinned}}
	withSpin  = append(slices.Clip(parked), Failshut{Where: PinnedSpin})
	withLoop  = append(slices.Clip(parked), Failshut{Where: OneGoroutine})
	fullSpeed = "senders block while the queue is full; ns/op is elapsed time divided by messages handled"
	openLoop  = "open loop at a constant rate: latency is measured from each message's scheduled send time"
)

var mailboxModes = []mailboxMode{
	{"throughput", false, []string{fullSpeed}, parked, atFullSpeed(1, 4), load.Throughput, fullSpeedRow, throughputTargets},
	{
		"busy", false,
		[]string{fullSpeed, "other processes keep every core but one busy"},
		parked,
		atFullSpeed(1), besideBusyProcesses, fullSpeedRow, busyTargets,
	},
	{
		"pingpong", true,
		[]string{"latencies are whole round trips, two messages each"},
		withLoop,
		oneCase("pair", load.Plan{}), load.PingPong, noExtraFigures, pingPongTargets,
	},
	{"steady", false, []string{openLoop}, withSpin, steadyCases, load.Steady, noExtraFigures, noTargets},
	{
		"wake", false,
		[]string{openLoop, "one message each millisecond: the receiver sleeps between them"},
		withSpin,
		oneCase("1000/s", load.Plan{Rate: wakeRate, Pace: load.Constant, Capacity: dataCapacity}), load.Steady, noExtraFigures, wakeTargets,
	},
	{"fanin", false, []string{fullSpeed}, parked, atFullSpeed(1, 4, 16, 64, 1000), load.Throughput, fanInRow, fanInTargets},
	{
		"overload", false,
		[]string{"one sender at full speed, 2 µs of work per message; latency is the age of a message when handled"},
		parked,
		oneCase("2 µs", load.Plan{Capacity: dataCapacity, Work: slowHandler}), load.Overload, overloadRow, overloadTargets,
	},
	{
		"cancel", false,
		[]string{"100 cancels per second while data arrives at twice the handler's capacity; idle p99 is measured without data"},
		parked,
		oneCase("full", load.Plan{Capacity: cancelCapacity, Work: fastHandler}), load.CancelLane, cancelRow, cancelTargets,
	},
	{
		"conflate", false,
		[]string{
			"one sender cycles through quotes for 1,000 instruments at full speed, 2 µs of work each; ns/op is per quote sent",
			"latency is the age of a quote when handled; \"behind\" counts instruments whose last quote was lost",
		},
		[]load.Driver{load.Channel{}, Failshut{}, Failshut{Conflates: true}},
		oneCase("1000 keys", load.Plan{Keys: quotedKeys, Capacity: dataCapacity, Work: slowHandler}), load.Conflate, conflateRow, conflateTargets,
	},
	{
		"suspended", false,
		[]string{"the receiver is still starting; ns/op is per refused message, and p50 is the time from resuming to the first message handled"},
		parked,
		oneCase("starting", load.Plan{Capacity: dataCapacity}), load.Suspended, offeredRow, suspendedTargets,
	},
	{
		"burst", false,
		[]string{openLoop, "bursts of 10,000 messages, ten times per second"},
		parked,
		oneCase("10000", load.Plan{Rate: 10 * burstSize, Pace: load.Constant, Capacity: 2 * burstSize, Burst: burstSize}), load.Steady, noExtraFigures, noTargets,
	},
}

func (c MailboxConfig) plan(p load.Plan) load.Plan {
	p.Warmup, p.Duration, p.Seed = c.Warmup, c.Duration, c.Seed
	return p
}

func oneCase(name string, p load.Plan) func(context.Context, MailboxConfig) ([]mailboxCase, error) {
	return func(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
		return []mailboxCase{{name, cfg.plan(p)}}, nil
	}
}

func atFullSpeed(senders ...int) func(context.Context, MailboxConfig) ([]mailboxCase, error) {
	return func(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
		var out []mailboxCase
		for _, n := range senders {
			name := fmt.Sprintf("%d senders", n)
			if n == 1 {
				name = "1 sender"
			}
			out = append(out, mailboxCase{name, cfg.plan(load.Plan{Senders: n, Capacity: dataCapacity})})
		}
		return out, nil
	}
}

// steadyCases returns one case at cfg.Rate or, by default, three at fractions of the slowest
// system's capacity. Latencies are not comparable once a system is overloaded.
func steadyCases(ctx context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
	plan := func(rate float64) load.Plan {
		return cfg.plan(load.Plan{Rate: rate, Pace: load.Constant, Capacity: dataCapacity})
	}
	if cfg.Rate > 0 {
		return []mailboxCase{{fmt.Sprintf("%.0f/s", cfg.Rate), plan(cfg.Rate)}}, nil
	}
	slowest := 0.0
	for _, d := range parked {
		o, err := load.Throughput(ctx, d, load.Plan{Senders: 1, Capacity: dataCapacity, Warmup: cfg.Warmup / 2, Duration: cfg.Duration / 2})
		if err != nil {
			return nil, fmt.Errorf("measure the capacity of %s: %w", d.Name(), err)
		}
		if slowest == 0 || o.AchievedRate < slowest {
			slowest = o.AchievedRate
		}
	}
	if slowest <= 0 {
		return nil, fmt.Errorf("%w: a system handled no messages with duration %s; use a longer duration", ErrMailbox, cfg.Duration)
	}
	var out []mailboxCase
	for _, share := range []int{10, 50, 80} {
		rate := slowest * float64(share) / 100
		out = append(out, mailboxCase{fmt.Sprintf("%d%% of capacity", share), plan(rate)})
	}
	return out, nil
}

func noExtraFigures(*Row, load.Outcome) {}

func fullSpeedRow(r *Row, o load.Outcome) {
	if o.Handled > 0 { // 0 ns would meet every upper bound
		r.NsPerOp = new(o.NsPerOp())
	}
}

// offeredRow reports costs per offered message instead of per handled message.
func offeredRow(r *Row, o load.Outcome) {
	r.NsPerOp = new(1e9 / o.OfferedRate)
	r.AllocsPerOp = float64(o.Allocs) / float64(o.Offered)
	r.BytesPerOp = float64(o.Bytes) / float64(o.Offered)
	r.Overloaded = false // overload is intended in these modes
}

func conflateRow(r *Row, o load.Outcome) {
	offeredRow(r, o)
	r.Behind = &o.Behind
}

func fanInRow(r *Row, o load.Outcome) {
	fullSpeedRow(r, o)
	r.Starved = &o.Starved
}

func overloadRow(r *Row, o load.Outcome) {
	r.Goodput, r.AgeBound, r.Memory = &o.Goodput, &o.AgeBound, &o.MemoryGrowth
}

func cancelRow(r *Row, o load.Outcome) {
	if o.Idle != nil && o.Idle.Count() > 0 {
		r.IdleP99 = new(o.Idle.At(99))
	}
}
