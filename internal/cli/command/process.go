package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/failshut/failshut/supervision"
)

// Signals buffers the stop and trip signals. Commands subscribe before startup, so that an early
// signal is neither lost nor fatal.
type Signals struct{ end, trip chan os.Signal }

// NotifySignals subscribes to the signals. The caller must call Stop.
func NotifySignals() Signals {
	s := Signals{end: make(chan os.Signal, 4), trip: make(chan os.Signal, 1)}
	signal.Notify(s.end, os.Interrupt, syscall.SIGTERM)
	signal.Notify(s.trip, syscall.SIGUSR1)
	return s
}

// Stop ends the subscription.
func (s Signals) Stop() {
	signal.Stop(s.end)
	signal.Stop(s.trip)
}

// IgnoreSignals keeps the signals from ending the process until restore is called. In another
// program's process it subscribes to them instead, because signal.Ignore would remove that
// program's handlers for good. It skips those that the program ignores, because a subscription
// would end that for good.
func (env *Env) IgnoreSignals(signals ...os.Signal) (restore func()) {
	if env.OwnsProcess {
		signal.Ignore(signals...)
		return func() {} // the process exits after the command
	}
	discarded := make(chan os.Signal, 1)
	for _, s := range signals {
		if !signal.Ignored(s) {
			signal.Notify(discarded, s)
		}
	}
	return func() { signal.Stop(discarded) }
}

// Process is a long-running server that signals control.
type Process interface {
	Trip()
	Ended() <-chan supervision.Result
	Shutdown()
	Skip()
}

// AwaitShutdown waits until d exits, and starts a graceful shutdown when ctx is done. Until then,
// SIGUSR1 trips the kill switch. The first SIGINT or SIGTERM cancels ctx, the second skips the
// remaining shutdown phases, and the third makes AwaitShutdown return at once.
func AwaitShutdown(ctx context.Context, d Process, signals Signals) (supervision.Result, error) {
	if result, ended := serve(ctx, d, signals); ended {
		return result, nil
	}
	d.Shutdown()
	asked := 0
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		asked = 1 // the deadline counts as the first signal
	}
	for {
		select {
		case result := <-d.Ended():
			return result, nil
		case <-signals.end:
		}
		switch asked++; asked {
		case 2:
			d.Skip()
		case 3:
			return supervision.Result{}, WithExit(ExitInterrupted, errors.New("interrupted"))
		}
	}
}

// tripWait is how long a stop waits for a kill switch that is being written to disk.
const tripWait = time.Second

// serve handles SIGUSR1 until d exits or ctx is done. A kill switch is written on a goroutine of its
// own, so that a hung disk cannot disable the other signals.
func serve(ctx context.Context, d Process, signals Signals) (_ supervision.Result, ended bool) {
	trip := signals.trip
	var written <-chan struct{} // nil unless a write is in progress
	for {
		select {
		case result := <-d.Ended():
			awaitTrip(written)
			return result, true
		case <-ctx.Done():
			awaitTrip(written)
			return supervision.Result{}, false
		case <-trip:
			trip = nil
			written = startTrip(d)
		case <-written:
			trip = signals.trip
			written = nil
		}
	}
}

func startTrip(d Process) (written <-chan struct{}) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.Trip()
	}()
	return done
}

func awaitTrip(written <-chan struct{}) {
	if written == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), tripWait)
	defer cancel()
	select {
	case <-written:
	case <-ctx.Done():
	}
}

// DescribeShutdown explains why a shutdown was not clean.
func DescribeShutdown(r supervision.Result, unreconciled []string) string {
	why := []string{fmt.Sprintf("unclean shutdown (exit reason: %s)", r.Reason)}
	for _, p := range r.Phases {
		if p.OK {
			continue
		}
		why = append(why, fmt.Sprintf("phase %s: %s", p.Name, p.Reason))
		if p.Name == "confirm" {
			why = append(why, "the venue did not confirm that all orders are cancelled, so check it for open orders")
		}
	}
	if len(r.Unstopped) > 0 {
		why = append(why, fmt.Sprintf("actors that failed to stop: %v", r.Unstopped))
	}
	for _, u := range unreconciled {
		why = append(why, "not reconciled with the venue: "+u)
	}
	return strings.Join(why, "; ")
}
