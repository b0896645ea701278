package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/supervision"
)

// signals are what a process is told from outside, from before it starts: none is lost, and none ends it in another way.
type signals struct{ end, trip chan os.Signal }

func takeSignals() signals {
	s := signals{end: make(chan os.Signal, 4), trip: make(chan os.Signal, 1)}
	signal.Notify(s.end, os.Interrupt, syscall.SIGTERM)
	signal.Notify(s.trip, syscall.SIGUSR1)
	return s
}

func (s signals) leave() {
	signal.Stop(s.end)
	signal.Stop(s.trip)
}

// process is what signals speak to.
type process interface {
	Trip()
	Ended() <-chan supervision.Result
	Shutdown()
	Skip()
}

// untilEnded waits for the first reason to stop, and then for the tree; SIGUSR1 trips meanwhile, and the process stays up.
// The first signal ends ctx, as the end of its time does; the next skips what is left of the phases, and one more ends the
// process at once. Signals are those since the process began, so that three within a moment are three.
func untilEnded(ctx context.Context, d process, signals signals) (supervision.Result, error) {
	for waiting := true; waiting; {
		select {
		case result := <-d.Ended():
			return result, nil
		case <-signals.trip:
			d.Trip()
		case <-ctx.Done():
			waiting = false
		}
	}
	d.Shutdown()
	asked := 0
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		asked = 1 // the end of the time stands for the first signal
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
			return supervision.Result{}, endWith(ExitInterrupted, errors.New("interrupted"))
		}
	}
}

// unfinished says in what a tree's end was no orderly one.
func unfinished(r supervision.Result, unheard []string) string {
	why := []string{fmt.Sprintf("the tree ended with %s", r.Reason)}
	for _, p := range r.Phases {
		if !p.OK {
			why = append(why, fmt.Sprintf("phase %s: %s", p.Name, p.Reason))
		}
	}
	if len(r.Unstopped) > 0 {
		why = append(why, fmt.Sprintf("unstopped %v", r.Unstopped))
	}
	for _, u := range unheard {
		why = append(why, "unheard "+u)
	}
	return strings.Join(why, "; ")
}

// bootFailed gives the code of a start that failed.
func bootFailed(err error) error {
	var locked *journal.LockedError
	switch {
	case errors.Is(err, datadir.ErrLocked), errors.Is(err, datadir.ErrUsed), errors.As(err, &locked):
		return endWith(ExitPrecondition, err)
	}
	return endWith(ExitFailure, err)
}
