package supervision

import (
	"context"
	"strconv"

	"github.com/failshut/failshut/actors"
)

// outsideKey is the context key used by OutsideOf.
type outsideKey struct{}

// OutsideOf returns the handle that a child's Start function or a shutdown step ([Phase]) must use
// to sleep and read the actor system's clock. It returns false if ctx was not passed to one of
// those functions.
func OutsideOf(ctx context.Context) (actors.Outside, bool) {
	out, ok := ctx.Value(outsideKey{}).(actors.Outside)
	return out, ok
}

func (p Phase) run(ctx context.Context, out actors.Outside) error {
	if p.Run == nil {
		return nil
	}
	return p.Run(context.WithValue(ctx, outsideKey{}, out))
}

// runPhase starts shutdown phase n, counted from 1, in the background.
func (k *treeActor) runPhase(n int) {
	p := k.tree.o.Phases[n-1]
	ctx, cancel := context.WithCancel(k.tree.life.Context())
	k.phase, k.phaseN, k.cancel = "phase"+strconv.Itoa(n), n, cancel
	err := k.tree.life.Run(k.phase, func(_ context.Context, out actors.Outside) error { return p.run(ctx, out) })
	if err != nil {
		k.enqueue(phaseEnded{n, "error"})
	}
}

// phaseEnded handles the return of a shutdown phase. It ignores a phase that has already timed out.
func (k *treeActor) phaseEnded(x actors.Exit) {
	if x.Part != k.phase {
		return
	}
	reason := Reason(x.Reason)
	switch x.Reason {
	case actors.ReasonNormal:
		reason = ""
	case actors.ReasonCrash:
		reason = Panicked
	case actors.ReasonShutdown, actors.ReasonError, actors.ReasonGoexit, actors.ReasonHung, actors.ReasonKilled, actors.ReasonAbandoned:
	}
	k.decide(phaseEnded{k.phaseN, reason})
}
