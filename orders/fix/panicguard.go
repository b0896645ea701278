package fix

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/quickfixgo/quickfix"
)

// errCallback wraps a panic in a quickfixgo callback.
var errCallback = errors.New("fix: a FIX session callback panicked")

// panicGuard recovers panics in callbacks, which quickfixgo runs on its own goroutines. A panic
// then stops only that session, not the process.
type panicGuard struct {
	within quickfix.Application
	fail   func(error)
}

var _ quickfix.Application = panicGuard{}

func (b panicGuard) guard(where string) {
	if r := recover(); r != nil {
		b.fail(fmt.Errorf("%w: %s: %v\n%s", errCallback, where, r, debug.Stack()))
	}
}

// OnCreate implements quickfix.Application.
func (b panicGuard) OnCreate(id quickfix.SessionID) {
	defer b.guard("OnCreate")
	b.within.OnCreate(id)
}

// OnLogon implements quickfix.Application.
func (b panicGuard) OnLogon(id quickfix.SessionID) {
	defer b.guard("OnLogon")
	b.within.OnLogon(id)
}

// OnLogout implements quickfix.Application.
func (b panicGuard) OnLogout(id quickfix.SessionID) {
	defer b.guard("OnLogout")
	b.within.OnLogout(id)
}

// ToAdmin implements quickfix.Application.
func (b panicGuard) ToAdmin(m *quickfix.Message, id quickfix.SessionID) {
	defer b.guard("ToAdmin")
	b.within.ToAdmin(m, id)
}

// ToApp implements quickfix.Application. If it panics, the message is not sent.
func (b panicGuard) ToApp(m *quickfix.Message, id quickfix.SessionID) (err error) {
	err = quickfix.ErrDoNotSend
	defer b.guard("ToApp")
	return b.within.ToApp(m, id)
}

// FromAdmin implements quickfix.Application.
func (b panicGuard) FromAdmin(m *quickfix.Message, id quickfix.SessionID) quickfix.MessageRejectError {
	defer b.guard("FromAdmin")
	return b.within.FromAdmin(m, id)
}

// FromApp implements quickfix.Application.
func (b panicGuard) FromApp(m *quickfix.Message, id quickfix.SessionID) quickfix.MessageRejectError {
	defer b.guard("FromApp")
	return b.within.FromApp(m, id)
}
