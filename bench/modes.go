package bench

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"strconv"
	"time"

	"github.com/failshut/failshut/bench/load"
)

// mailboxMode defines one workload.
type mailboxMode struct {
	name    string
	sends   sendStyle
	notes   []string
	systems func(size int) []load.Driver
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
	burstRate      = 10 // bursts per second
	quotedKeys     = 1000
	wakeRate       = 1000.0
	slowHandler    = 2 * time.Microsecond
	fastHandler    = time.Microsecond
)

// Notes that several modes share.
const (
	fullSpeed = "senders wait while the queue is full; ns/op is elapsed time divided by messages handled"
	tellRetry = "\"failshut tell\" is an actor in the worker pool whose senders yield and repeat Tell instead of blocking"
	openLoop  = "open loop at a constant rate: a spinning sender's latency counts from each message's scheduled send time"
	twoPacers = "a \"sleeping\" sender sleeps between messages, as a feed's reader does, and latency counts from its wake-up; " +
		"the other sender spins, and its latency includes Linux's timer slack unless the receiver also spins"
)

var mailboxModes = []mailboxMode{
	{"throughput", waits, []string{fullSpeed, tellRetry}, withTell, atFullSpeed(1, 4), load.Throughput, fullSpeedRow, throughputTargets},
	{
		"busy", waits,
		[]string{fullSpeed, tellRetry, "other processes keep every core but one busy"},
		withTell,
		atFullSpeed(1), besideBusyProcesses, fullSpeedRow, busyTargets,
	},
	{
		"pingpong", replies,
		[]string{"latencies are whole round trips, two messages each"},
		withLoop,
		oneCase("pair", load.Plan{}), load.PingPong, noExtraFigures, pingPongTargets,
	},
	{"steady", offers, []string{openLoop, twoPacers}, withSpin, steadyCases, steadyIfCoresSuffice, noExtraFigures, noTargets},
	{
		"wake", offers,
		[]string{openLoop, twoPacers, "one message each millisecond: the receiver sleeps between them"},
		withSpin,
		wakeCases, load.Steady, noExtraFigures, wakeTargets,
	},
	{"fanin", waits, []string{fullSpeed, tellRetry}, withTell, atFullSpeed(1, 4, 16, 64, 1000), load.Throughput, fanInRow, fanInTargets},
	{
		"overload", offers,
		[]string{"sending at full speed, 2 µs of work per message; latency is the age of a message when handled"},
		parked,
		oneCase("2 µs", load.Plan{Capacity: dataCapacity, Work: slowHandler}), load.Overload, overloadRow, overloadTargets,
	},
	{
		"cancel", offers,
		[]string{
			"100 cancels per second while data arrives at twice the handler's capacity; idle p99 is measured without data",
			"latencies are those of the cancels; \"refused\" also counts data",
		},
		parked,
		oneCase("full", load.Plan{Capacity: cancelCapacity, Work: fastHandler}), load.CancelLane, cancelRow, cancelTargets,
	},
	{
		"conflate", offers,
		[]string{
			"one sender cycles through quotes for 1,000 instruments at full speed, 2 µs of work each; ns/op is per quote sent",
			"latency is the age of a quote when handled; \"behind\" counts instruments whose last quote was lost",
		},
		withConflation,
		oneCase("1000 keys", load.Plan{Keys: quotedKeys, Capacity: dataCapacity, Work: slowHandler}), load.Conflate, conflateRow, conflateTargets,
	},
	{
		"suspended", offers,
		[]string{"the receiver is still starting; ns/op is per refused message, and p50 is the time from resuming to the first message handled"},
		parked,
		oneCase("starting", load.Plan{Capacity: dataCapacity}), load.Suspended, offeredRow, suspendedTargets,
	},
	{
		"burst", offers,
		[]string{openLoop, "ten bursts per second; the case is the number of messages in each"},
		withProtoactor,
		burstCases, load.Steady, noExtraFigures, noTargets,
	},
}

func (c MailboxConfig) plan(p load.Plan) load.Plan {
	p.Warmup, p.Duration, p.Seed = c.Warmup, c.Duration, c.Seed
	return c.Workload.apply(p)
}

func oneCase(name string, p load.Plan) func(context.Context, MailboxConfig) ([]mailboxCase, error) {
	return func(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
		return []mailboxCase{{name, cfg.plan(p)}}, nil
	}
}

func atFullSpeed(senders ...int) func(context.Context, MailboxConfig) ([]mailboxCase, error) {
	return func(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
		counts := senders
		if cfg.Workload.Senders > 0 {
			counts = []int{cfg.Workload.Senders}
		}
		var out []mailboxCase
		for _, n := range counts {
			name := fmt.Sprintf("%d senders", n)
			if n == 1 {
				name = "1 sender"
			}
			out = append(out, mailboxCase{name, cfg.plan(load.Plan{Senders: n, Capacity: dataCapacity})})
		}
		return out, nil
	}
}

// sleepingCase ends the name of a case whose sender sleeps.
const sleepingCase = " sleeping"

// bothSenders returns a case with a spinning sender, and the same with a sleeping one.
func bothSenders(name string, p load.Plan) []mailboxCase {
	sleeping := p
	sleeping.Sleeps = true
	return []mailboxCase{{name, p}, {name + sleepingCase, sleeping}}
}

func wakeCases(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
	return bothSenders("1000/s", cfg.plan(load.Plan{Rate: wakeRate, Pace: load.Constant, Capacity: dataCapacity})), nil
}

func burstCases(_ context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
	n := cmp.Or(cfg.Workload.Burst, burstSize)
	p := load.Plan{Rate: burstRate * float64(n), Pace: load.Constant, Capacity: 2 * n, Burst: n}
	return []mailboxCase{{strconv.Itoa(n), cfg.plan(p)}}, nil
}

// steadyIfCoresSuffice is load.Steady, unless several spinning senders would leave the receiver no
// core. Such a run would measure only the scheduler's time slice.
func steadyIfCoresSuffice(ctx context.Context, d load.Driver, p load.Plan) (load.Outcome, error) {
	if !p.Sleeps && p.Senders > 1 && p.Senders >= runtime.GOMAXPROCS(0) {
		return load.Outcome{}, load.ErrNoSpareCore
	}
	return load.Steady(ctx, d, p)
}

// steadyCases returns the cases at cfg.Rate or, by default, at three fractions of the capacity of
// the slowest parked system. Latencies are not comparable once a system is overloaded.
func steadyCases(ctx context.Context, cfg MailboxConfig) ([]mailboxCase, error) {
	plan := func(rate float64) load.Plan {
		return cfg.plan(load.Plan{Rate: rate, Pace: load.Constant, Capacity: dataCapacity})
	}
	if cfg.Rate > 0 {
		return bothSenders(fmt.Sprintf("%.0f/s", cfg.Rate), plan(cfg.Rate)), nil
	}
	slowest := 0.0
	probe := cfg.Workload.apply(load.Plan{Senders: 1, Capacity: dataCapacity, Warmup: cfg.Warmup / 2, Duration: cfg.Duration / 2})
	for _, d := range parked(cfg.Workload.Size) {
		o, err := load.Throughput(ctx, d, probe)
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
		out = append(out, bothSenders(fmt.Sprintf("%d%% of capacity", share), plan(rate))...)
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
