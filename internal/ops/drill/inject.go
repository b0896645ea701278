package drill

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/ops/drill/result"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// faultWait limits how long a fault on the strategies may take to have an effect. Such a fault fires
// on a strategy's next message, so on a busy machine the next command could replace it before then.
const faultWait = 10 * time.Second

// injection is the progress of one fault. from and to are zero until it starts and ends.
type injection struct {
	fault
	id       string
	from, to time.Time
	planned  bool // timed by the exchange
	victims  []*nodeProcess
	owned    []market.Account // by the victims when the fault began
	firings  int

	killed, restarted int // workers, after a leak
}

func (f *injection) active() bool { return !f.from.IsZero() && f.to.IsZero() }

// recentOnStrategies reports whether f is a fault on the user's strategies that began within faultWait.
func (f *injection) recentOnStrategies() bool {
	return (f.Inject == injectSlow || f.Inject == injectPanic || f.onChildren()) && time.Since(f.from) < faultWait
}

// schedule starts the clock of the faults. The exchange times the entries of its plan itself.
func (r *runner) schedule(ctx context.Context) error {
	var plan []sim.Fault
	for i, f := range r.Faults {
		id := strconv.Itoa(i + 1)
		entries, err := f.plan(id)
		if err != nil {
			return err
		}
		plan = append(plan, entries...)
		r.injections = append(r.injections, &injection{fault: f, id: id, planned: len(entries) > 0})
	}
	err := r.bed.exchange.Arm(ctx, plan)
	r.steady = time.Now() // not earlier, so that the exchange has begun a fault when the runner does
	return err
}

// advance ends and starts the faults that are due.
func (r *runner) advance(ctx context.Context) error {
	var errs []error
	for _, f := range r.injections {
		began := f.from
		if f.planned {
			began = r.steady.Add(f.At)
		}
		if f.active() && time.Since(began) >= f.For && !r.awaitsEffect(f) {
			errs = append(errs, r.remove(f))
		}
	}
	for _, f := range r.injections {
		if f.from.IsZero() && time.Since(r.steady) >= f.At && !r.blocked(f) {
			r.scrapeBeforeFault(ctx)
			errs = append(errs, r.inject(f))
		}
	}
	return errors.Join(errs...)
}

// blocked reports whether f must wait for a conflicting fault, which a late runner has not ended or a
// late node has not applied.
func (r *runner) blocked(f *injection) bool {
	return f.onProcess() && slices.ContainsFunc(r.injections, func(o *injection) bool {
		return o.active() && o.onProcess() || r.awaitsEffect(o)
	})
}

// awaitsEffect reports whether a recent fault on the strategies has yet to fire. One without a duration
// must also have been detected, because a later restart would count for the next fault.
func (r *runner) awaitsEffect(f *injection) bool {
	if !f.recentOnStrategies() {
		return false
	}
	if _, delay := r.detected(f); f.For == 0 && delay == nil {
		return true
	}
	return !slices.ContainsFunc(r.bed.nodes, func(n *nodeProcess) bool {
		return strings.Contains(n.output(), firedMessage(f.id))
	})
}

// scrapeBeforeFault collects the reactions so far, so that none counts as a detection of the next
// fault. If another fault began after the last sample, they need a new one to count for that fault.
func (r *runner) scrapeBeforeFault(ctx context.Context) {
	if slices.ContainsFunc(r.injections, func(f *injection) bool { return f.from.After(r.last().began) }) {
		r.samples = append(r.samples, r.observer.sample(ctx, r.bed.nodes))
	}
	r.monitor.scrape(ctx, r.bed.nodes, r.last())
}

func (r *runner) inject(f *injection) (err error) {
	f.from = time.Now()
	if f.For == 0 {
		f.to = f.from
	}
	r.event(f.from, result.EventFault, "drill", "injected "+f.String())
	if f.Inject == injectKill || f.onOneNode() {
		f.victims = r.victims(f.Target)
		f.owned = slices.DeleteFunc(r.accounts(), func(a market.Account) bool {
			return !slices.ContainsFunc(f.victims, func(n *nodeProcess) bool { return n.ID == r.observer.owners[a] })
		})
	}
	switch f.Inject {
	case injectStallDisk:
		for _, n := range f.victims {
			err = errors.Join(err, n.send(&strategyFault{Disk: f.id}))
		}
		return err
	case injectKill:
		f.firings = len(f.victims)
		for _, n := range f.victims {
			n.kill()
		}
		return nil
	case injectBlockLog:
		return r.blockLogs(f.id)
	case injectRejectExit:
		return r.requestExits()
	case injectLeak:
		return r.startLeaks(f)
	case injectOverload:
		return r.broadcast(&strategyFault{Overload: f.id})
	case injectKillChildren, injectHangChildren:
		return r.broadcast(&strategyFault{ID: f.id, Children: f.Inject})
	case injectSlow, injectPanic:
		return r.broadcast(&strategyFault{ID: f.id, Delay: f.Delay, Panic: f.Inject == injectPanic})
	default:
		return r.armProxy()
	}
}

func (r *runner) remove(f *injection) (err error) {
	f.to = time.Now()
	r.event(f.to, result.EventFault, "drill", "removed "+f.String())
	switch f.Inject {
	case injectKill:
		for _, n := range f.victims {
			err = errors.Join(err, n.start())
		}
		return err
	case injectBlockLog:
		return r.blockLogs("")
	case injectSlow, injectOverload, injectStallDisk:
		return r.broadcast(&strategyFault{})
	default:
		return r.armProxy()
	}
}

func (r *runner) armProxy() error {
	var script []faultproxy.Fault
	for _, f := range r.injections {
		if f.active() {
			script = append(script, f.script(r.bed.links)...)
		}
	}
	return r.bed.proxy.Arm(script)
}

func (r *runner) broadcast(f *strategyFault) (err error) {
	for _, n := range r.bed.nodes {
		err = errors.Join(err, n.send(f))
	}
	return err
}

// victims selects nodes by the last known leader. A majority spares the leader, which is the harder
// case: it has to notice that it is alone.
func (r *runner) victims(target string) []*nodeProcess {
	var leader, followers []*nodeProcess
	for _, n := range r.bed.nodes {
		if n.ID == r.observer.leader {
			leader = append(leader, n)
		} else {
			followers = append(followers, n)
		}
	}
	switch {
	case target == "leader" || len(followers) == 0:
		return leader
	case target == "follower":
		return followers[:1]
	}
	return followers
}

// countFirings collects the evidence that each fault took effect: killed processes, affected
// messages at the proxy or the exchange, affected strategies and blocked writes.
func (r *runner) countFirings() {
	for _, f := range r.injections {
		f.firings += r.bed.traffic.firingsOf(f.id)
		if f.leaks() {
			r.readWorkerKills(f)
		}
	}
	for _, n := range r.bed.nodes {
		log := n.output()
		for _, f := range r.injections {
			f.firings += strings.Count(log, firedMessage(f.id))
		}
	}
}
