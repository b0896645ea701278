package twin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// splitEvents returns the venue's split, and the steps of docs/operations/position-mismatch.md. The
// operator repeats a step until it succeeds.
func (w *nodes) splitEvents() []event {
	r, split := w.run, w.run.Split
	if !r.hasSplit() {
		return nil
	}
	b, symbol, price := w.brokerOf(split.Symbol), r.Symbol(split.Symbol), split.price(r.lastOldPrice())
	o := &operator{nodes: w, account: market.Account(fmt.Sprint("A", split.Symbol%len(w.brokers)+1))}
	stopped, entered := r.splitNight()+stoppedAt, r.splitQuoted()+enterAfter
	if split.Stopped == After {
		stopped = r.splitNight() + quotedAt - 1
	}
	o.steps = []operatorStep{
		{"stop the account", stopped, o.stopAccount},
		{"enter the split", entered, o.enterSplit},
		{"reset the kill switches", entered + resetAfter, o.reset},
	}
	if split.Stopped == Never {
		o.steps = o.steps[1:]
	}
	events := []event{
		{r.splitNight() + splitAt, func() error {
			r.beforeSplit = w.Holding(split.Symbol)
			newShares, oldShares := split.shares()
			return b.Split(symbol, newShares, oldShares)
		}},
	}
	if !split.Late {
		events = append(events, event{r.splitQuoted(), func() error {
			b.ShowQuote(symbol, price, price+Tick)
			return nil
		}})
	}
	for after := stoppedAt; after <= resumedBy; after += 0.5 {
		events = append(events, event{r.splitNight() + after, func() error { return o.proceed(r.splitNight() + after) }})
	}
	return events
}

// operator follows the runbook for a split.
type operator struct {
	*nodes
	account market.Account
	steps   []operatorStep // those that remain
}

type operatorStep struct {
	name string
	from Beats
	do   func(ctx context.Context, owner *nodetest.Process) error
}

// proceed tries the next step if that is due. It returns an error if a step remains at the deadline.
func (o *operator) proceed(now Beats) error {
	if len(o.steps) > 0 && now >= o.steps[0].from {
		err := o.try(o.steps[0])
		o.run.got.addLine(line{now, o.run.Split.Symbol, fmt.Sprintf("operator: %s: error %v", o.steps[0].name, err)})
		if err == nil {
			o.steps = o.steps[1:]
		}
	}
	if len(o.steps) > 0 && now == o.run.splitNight()+resumedBy {
		return o.run.difference(o.run.Split.Symbol, now, "the operator could not "+o.steps[0].name)
	}
	return nil
}

func (o *operator) try(s operatorStep) error {
	owner := o.Owner(o.account)
	if owner == nil {
		return errors.New("no node owns the account")
	}
	ctx, cancel := context.WithTimeout(o.t.Context(), time.Second)
	defer cancel()
	return s.do(ctx, owner)
}

func (o *operator) accountScope() string { return fmt.Sprint(o.account, "/*/*") }

func (o *operator) symbolScope() string {
	return fmt.Sprint(o.account, "/*/", o.run.Symbol(o.run.Split.Symbol))
}

func (o *operator) stopAccount(_ context.Context, owner *nodetest.Process) error {
	for _, mode := range []risk.Mode{risk.Closed, risk.CancelOnly} {
		trip := control.TripRequest{Scope: o.accountScope(), Mode: mode.String(), Reason: "split", Who: "ann"}
		if _, err := owner.Admin.Trip(trip); err != nil {
			return err
		}
	}
	return nil
}

// cancelOrders runs the command that a refusal of the split names.
func (o *operator) cancelOrders(owner *nodetest.Process, advice string) error {
	trip := control.TripRequest{Scope: o.symbolScope(), Mode: risk.Closed.String(), Reason: "split", Who: "ann"}
	if !strings.Contains(advice, "failshut trip --scope '"+trip.Scope+"'") {
		return nil
	}
	if strings.Contains(advice, "--keep-stops=false") {
		trip.KeepStops = new(false)
	}
	_, err := owner.Admin.Trip(trip)
	return err
}

func (o *operator) enterSplit(ctx context.Context, owner *nodetest.Process) error {
	r := o.run
	_, err := owner.Admin.AdjustPosition(ctx, control.AdjustRequest{
		ID: "split", Account: string(o.account), Symbol: string(r.Symbol(r.Split.Symbol)), Split: r.Split.ratio(),
		Price: r.lastOldPrice().String(), EndBrackets: true, Reason: "split", Who: "ann",
	})
	if err != nil {
		return errors.Join(err, o.cancelOrders(owner, err.Error()))
	}
	return nil
}

func (o *operator) reset(ctx context.Context, owner *nodetest.Process) error {
	for _, scope := range []string{o.symbolScope(), o.accountScope()} {
		if !slices.ContainsFunc(owner.Risk.Latches(), func(l risk.Latch) bool { return strings.HasPrefix(l.Scope.String(), scope) }) {
			continue
		}
		if _, err := owner.Admin.Reset(ctx, control.ResetRequest{Scope: scope, Reason: "split", Who: "ann", Person: "ann"}); err != nil {
			return err
		}
	}
	return nil
}
