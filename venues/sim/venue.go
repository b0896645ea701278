package sim

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
)

// Core is a deterministic exchange state machine, such as Engine.
type Core interface {
	// Step applies one input and returns outputs to process in order. The slice is valid until the
	// next Step.
	Step(now market.Timestamp, in Input) []Output
	// Next returns when the next Tick is due, or false if no timer is set.
	Next() (market.Timestamp, bool)
}

// Outlets holds the clock, audit log, market data callback and other external connections of a
// [Venue]. Each field is optional unless noted.
type Outlets struct {
	Ledger *Ledger                   // receives each line before the related message is sent
	Feed   func(MarketEvent)         // receives market data events in order
	Clock  func() market.Timestamp   // timestamps inputs; required to use the Venue as a Port
	Due    func(at market.Timestamp) // receives the time of the next Tick whenever it may have changed
	Line   func(Line)                // observes each ledger line; for tests and tools
	Inputs *InputLog                 // records each input before it is applied

	// ReportPointers lets a paper venue send a *Report, which must not be modified, in place of a Report.
	// A Gateway passes it on as an *orders.Report, which the receiver owns. It is runtime plumbing.
	ReportPointers bool
}

// Venue drives an exchange state machine ([Core]) and performs its outputs, always writing the
// audit log before sending. It starts no goroutines. Concurrent calls, and calls from its own
// callbacks, fail with ErrBusy.
type Venue struct {
	core     Core
	out      Outlets
	sends    keytable.Table[SessionID, func(Reply)]
	asked    map[SessionID]func(Reply) // callbacks of requested logons; copied to sends on Welcome
	busy     atomic.Bool               // a call is in progress
	err      error
	rejected error // why the current input was rejected, if it was
}

// ErrBusy reports a concurrent or reentrant call of a Venue. ErrTorn reports that a panic
// interrupted an input, which leaves the Venue unusable.
var (
	ErrBusy = errors.New("concurrent or reentrant call to the venue")
	ErrTorn = errors.New("venue state is inconsistent after a panic")
)

// NewVenue returns a Venue that runs core, the exchange's state machine. Call Open before any other
// input.
func NewVenue(core Core, out Outlets) *Venue {
	return &Venue{core: core, out: out, sends: keytable.New[SessionID, func(Reply)](keytable.HashText), asked: map[SessionID]func(Reply){}}
}

// Handle applies one input to the simulated exchange and performs its outputs. After a failed write
// to the audit log (ErrLedger) or the input log (ErrInputs), the exchange sends nothing more.
func (v *Venue) Handle(now market.Timestamp, in Input) error {
	return v.guarded(func() ([]Output, error) {
		v.rejected = nil
		if v.out.Inputs != nil {
			if err := v.out.Inputs.write(now, in); err != nil {
				return nil, err
			}
		}
		if l, ok := in.(Logon); ok {
			v.asked[l.Session.ID] = l.Session.Send
		}
		return v.core.Step(now, in), nil
	})
}

// guarded calls step and performs its outputs, unless the venue is busy or has failed. A panic
// leaves the venue failed with ErrTorn.
func (v *Venue) guarded(step func() ([]Output, error)) error {
	if !v.busy.CompareAndSwap(false, true) {
		return ErrBusy
	}
	defer v.busy.Store(false)
	if v.err != nil {
		return v.err
	}
	v.err = ErrTorn
	outs, err := step()
	if err == nil {
		err = v.dispatch(outs)
	}
	v.err = err
	v.due()
	return v.err
}

func (v *Venue) due() {
	if v.out.Due == nil {
		return
	}
	if at, ok := v.core.Next(); ok {
		v.out.Due(at)
	}
}

// perform processes outputs caused by market data. Any error is available from Err.
func (v *Venue) perform(outs []Output) {
	if len(outs) > 0 {
		_ = v.guarded(func() ([]Output, error) { return outs, nil })
	}
}

// Open starts the trading day.
func (v *Venue) Open(now market.Timestamp) error { return v.Handle(now, Open{}) }

// Tick runs the timers that are due.
func (v *Venue) Tick(now market.Timestamp) error { return v.Handle(now, Tick{}) }

// Shut ends the trading day and writes the last record of the audit log.
func (v *Venue) Shut(now market.Timestamp) error { return v.Handle(now, Shut{}) }

// Arm replaces the set of faults that the exchange injects; see the Arm type. ErrLedger, a failed
// audit log write, stops the exchange permanently. After any other error the faults are unchanged.
func (v *Venue) Arm(now market.Timestamp, faults []Fault) error {
	if err := v.Handle(now, Arm{faults}); err != nil {
		return err
	}
	return v.rejected
}

// Operate applies an exchange operator's action, such as a halt or a trade bust. ErrLedger, a
// failed audit log write, stops the exchange permanently. After any other error nothing has
// changed.
func (v *Venue) Operate(now market.Timestamp, op Operation) error {
	if err := v.Handle(now, op); err != nil {
		return err
	}
	return v.rejected
}

// Next returns when the next Tick is due, or false if no timer is set.
func (v *Venue) Next() (market.Timestamp, bool) { return v.core.Next() }

// Logon opens a session; see Port.
func (v *Venue) Logon(s Session) error {
	if s.Send == nil {
		return fmt.Errorf("logon of %q: Session.Send is nil", s.ID)
	}
	return v.Handle(v.out.Clock(), Logon{s})
}

// Receive submits a request; see Port. It returns ErrNotLoggedOn if the session is not logged on.
// An error guarantees that the request was not applied. Receive therefore returns nil if the
// request was applied but the audit log write failed.
func (v *Venue) Receive(id SessionID, r Request) error {
	if v.busy.Load() {
		return ErrBusy
	}
	if v.err != nil {
		return v.err
	}
	err := v.Handle(v.out.Clock(), Received{id, r})
	switch {
	case errors.Is(err, ErrBusy):
		return err
	case err != nil:
		return nil // the next call returns the error
	}
	return v.rejected
}

// Err returns the error that stopped the venue (ErrLedger, ErrInputs or ErrTorn), or nil.
func (v *Venue) Err() error { return v.err }

// Logout ends a session; see Port.
func (v *Venue) Logout(id SessionID, why string) error {
	return v.Handle(v.out.Clock(), Ended{id, why})
}

func (v *Venue) dispatch(outs []Output) error {
	for _, o := range outs {
		switch o := o.(type) {
		case Deliver:
			if err := v.flush(); err != nil {
				return err
			}
			v.deliver(o)
		case *Deliver:
			if err := v.flush(); err != nil {
				return err
			}
			v.deliver(*o)
		case MarketEvent:
			if v.out.Feed == nil {
				continue
			}
			if err := v.flush(); err != nil {
				return err
			}
			v.out.Feed(o)
		case Line:
			if v.out.Ledger != nil {
				if err := v.out.Ledger.Write(o); err != nil {
					return err
				}
			}
			if v.out.Line != nil {
				v.out.Line(o)
			}
		}
	}
	return v.flush()
}

func (v *Venue) flush() error {
	if v.out.Ledger == nil {
		return nil
	}
	return v.out.Ledger.Flush()
}

// deliver passes a reply to its session. A logon's Send callback is active from Welcome until the
// connection ends.
func (v *Venue) deliver(d Deliver) {
	switch b := d.Reply.Body.(type) {
	case Welcome:
		*v.sends.Of(d.Session) = v.asked[d.Session]
	case Refused:
		if send := v.asked[d.Session]; d.Logon && send != nil {
			delete(v.asked, d.Session)
			send(d.Reply)
			return
		}
		v.rejected = b.Err
	case Cut, LoggedOut:
		defer v.sends.Delete(d.Session)
	}
	if send := v.sends.Get(d.Session); send != nil {
		send(d.Reply)
	}
}
