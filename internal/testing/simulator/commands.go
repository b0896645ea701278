package simulator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/venuetest"
)

const (
	accountScope   = string(account) + "/*/*"
	commandReason  = "simulation"
	commandWaitMS  = 5000
	commandTimeout = 10 * time.Second
	tightLoss      = 0.01 // the spread of one entry exceeds it
)

func operationOn(target string) control.Operation {
	return control.Operation{Reason: commandReason, Target: target, Who: "ann"}
}

// completed returns an error unless a command has done all of its work.
func completed[T any](response T, done bool, err error) error {
	if err == nil && !done {
		return fmt.Errorf("incomplete: %+v", response)
	}
	return err
}

// command sends that of t to the owner. One about a strategy names the first program.
func (r *run) command(owner *nodetest.Process, t *trouble) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), commandTimeout)
	defer cancel()
	admin, first := owner.Admin, operationOn(r.Programs[0].Name)
	if t.Aim == AtTime && !r.holdsPosition() && r.now() < t.At+aimFor {
		return errNotYet
	}
	switch t.Incident {
	case LossLimit:
		return setLossLimit(ctx, owner, tightLoss)
	case ReduceOnlySwitch:
		return trip(owner, risk.ReduceOnly)
	case KillSwitch:
		return trip(owner, risk.Closed)
	case Flatten:
		return completed(admin.Flatten(ctx, control.FlattenRequest{Operation: operationOn(""), Scope: accountScope, WaitMS: commandWaitMS}))
	case CancelOrders:
		return r.cancelOrder(ctx, owner, t)
	case StopStrategy:
		return stopStrategy(ctx, owner, first)
	case SetParams:
		return completed(admin.SetParams(ctx, control.ParamsRequest{Operation: first, Params: "unused: 3"}))
	case MoveAccount:
		standby := r.outages.victimOf(Kills)
		if standby == "" || standby == owner.ID {
			return errNotYet
		}
		return completed(admin.Move(ctx, control.MoveRequest{Account: string(account), To: standby, Reason: commandReason}))
	default:
		panic(fmt.Sprint("no command for ", t.Incident))
	}
}

// stopStrategy needs only the owner's confirmation, because those of other members travel over a link
// that the rig lacks.
func stopStrategy(ctx context.Context, owner *nodetest.Process, op control.Operation) error {
	// Only a repeat is confirmed in virtual time, where the venue's list is no newer than the stop.
	if _, _, err := owner.Admin.StopStrategy(ctx, control.StopRequest{Operation: op, WaitMS: 1}); err != nil {
		return err
	}
	change, _, err := owner.Admin.StopStrategy(ctx, control.StopRequest{Operation: op, WaitMS: commandWaitMS})
	pending := slices.ContainsFunc(change.Warnings, func(text string) bool {
		return strings.HasPrefix(text, "node "+owner.ID+" has not confirmed")
	})
	return completed(change, change.Stopped && !pending, err)
}

func trip(owner *nodetest.Process, mode risk.Mode) error {
	_, err := owner.Admin.Trip(control.TripRequest{Scope: accountScope, Mode: mode.String(), Reason: commandReason, Who: "ann"})
	return err
}

// setLossLimit sets the lower level of the daily loss limit, and the upper one just above it. The lower
// level may never exceed the upper one.
func setLossLimit(ctx context.Context, owner *nodetest.Process, loss float64) error {
	lower := func() error { return setLimit(ctx, owner, "daily_loss_reduce", loss) }
	upper := func() error { return setLimit(ctx, owner, "daily_loss_close", loss+lossMargin) }
	steps := []func() error{lower, upper}
	if loss > tightLoss {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// setLimit gets a second operator's approval if the change needs one.
func setLimit(ctx context.Context, owner *nodetest.Process, measure string, value float64) error {
	for _, who := range []string{"ann", "bob"} {
		result, err := owner.Admin.SetLimit(ctx, control.LimitRequest{
			Scope: accountScope, Measure: measure, Value: fmt.Sprint(value), Reason: commandReason, Who: who, Person: who,
		})
		if err != nil || result.Approval == nil {
			return err
		}
	}
	return fmt.Errorf("two operators could not set %s to %v", measure, value)
}

// cancelOrder cancels the venue's oldest open order, and notes it in t.
func (r *run) cancelOrder(ctx context.Context, owner *nodetest.Process, t *trouble) error {
	all := r.broker.Exchange.State().Orders
	i := slices.IndexFunc(all, func(o venuetest.Order) bool { // an operator must have had time to list it
		return o.Status.Open() && time.Since(o.Created) > inFlight
	})
	if i < 0 {
		return errNotYet
	}
	t.Order = all[i].OrigClientID
	return completed(owner.Admin.CancelOrder(ctx, control.CancelRequest{Operation: operationOn(t.Order), WaitMS: commandWaitMS}))
}

// resume undoes a command as its runbook says. It may be repeated after an error.
func (r *run) resume(owner *nodetest.Process, x Incident) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), commandTimeout)
	defer cancel()
	if x == Flatten || x == StopStrategy {
		return r.startStrategies(ctx, owner)
	}
	if x == LossLimit {
		if err := setLossLimit(ctx, owner, cash); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(owner.Risk.Latches(), func(l risk.Latch) bool { return l.Scope.String() == accountScope }) {
		return nil
	}
	_, err := owner.Admin.Reset(ctx, control.ResetRequest{Scope: accountScope, Reason: commandReason, Who: "ann", Person: "ann"})
	return err
}

func (r *run) startStrategies(ctx context.Context, owner *nodetest.Process) error {
	for _, l := range owner.Risk.Latches() {
		if name := l.Scope.Strategy; len(owner.Stops(name)) > 0 {
			if err := completed(owner.Admin.StartStrategy(ctx, operationOn(name))); err != nil {
				return err
			}
		}
	}
	return nil
}
