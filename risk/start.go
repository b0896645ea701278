package risk

import (
	"context"
	"fmt"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
)

// HolderName is the lease holder's child name in the risk supervisor.
const HolderName = "holder"

// HolderOptions configures the supervised lease holder.
type HolderOptions struct {
	// Log returns the replicated log, after its snapshot has been restored into the engine's
	// Machine. It is called on every start of the holder, and an error fails that start.
	Log func() (Log, error)
	// Build is recorded in the log.
	Build string
	// Boot returns the nanoseconds since system boot, including suspended time. Leave it nil if no
	// such clock exists or time is virtual.
	Boot func() int64
	// CheckConfig keeps nodes closed whose configuration differs from the cluster's. It may be nil.
	CheckConfig ConfigCheck
}

// StartHolder returns the start function for a lease holder of class supervision.RiskClass. The
// child reports ready as soon as the replica is restored, without waiting for a leader or for the
// gates to open.
func StartHolder(e *Engine, o HolderOptions) supervision.StartFunc {
	return func(_ context.Context, b *supervision.StartContext) error {
		if o.Log == nil {
			return fmt.Errorf("%w: HolderOptions.Log is nil", ErrInvalid)
		}
		log, err := o.Log()
		if err != nil {
			return fmt.Errorf("get replicated log for the lease holder: %w", err)
		}
		h := NewHolder(e, log, o.Build)
		h.config.check = o.CheckConfig
		a, err := NewActor(b.System(), h, o.Boot)
		if err != nil {
			return err
		}
		ref, err := supervision.Spawn[Message](b, a, actors.WithBox(HolderBox()), actors.WithLane(LaneOf))
		if err != nil {
			return err
		}
		b.Run(func(ctx context.Context, out actors.Outside) error { return a.Propose(ctx, out, ref) })
		supervision.WhenUp[Message](b, Wake{}) // pick up state reported while the mailbox was suspended
		return b.Ready(supervision.CaughtUp)
	}
}

// Spec returns a rest_for_one supervisor with the lease holder as its only child. The caller may
// change the default restart intensity, backoff and timeouts.
func Spec(e *Engine, o HolderOptions) supervision.Spec {
	holder := supervision.DefaultChild(HolderName, StartHolder(e, o))
	holder.Class = supervision.RiskClass
	s := supervision.DefaultSpec("risk", holder)
	s.Strategy = supervision.RestForOne
	return s
}

// LaneOf returns the mailbox lane for a message. State changes and lease renewals have the highest
// priority, followed by results, operator requests and wake-ups.
func LaneOf(m Message) mailbox.Lane {
	switch m.(type) {
	case Stop, Tripped, Journal, Session, Leading, Renew, Tick:
		return mailbox.Control
	case Reconciled, proposed:
		return mailbox.Reports
	case Reset, SetLimit:
		return mailbox.Commands
	case Wake:
		return mailbox.Data
	}
	return mailbox.Data
}

// HolderBox returns the holder's mailbox configuration. When full, the lane for results blocks and
// the others reject.
func HolderBox() mailbox.Config {
	return mailbox.Config{Class: "risk", Lanes: [4]mailbox.LaneConfig{
		{Cap: 1024, Policy: mailbox.Reject},
		{Cap: proposalsBound, Policy: mailbox.Block},
		{Cap: 256, Policy: mailbox.Reject},
		{Cap: 64, Policy: mailbox.Reject},
	}}
}
