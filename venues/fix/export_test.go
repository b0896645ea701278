package fix

import (
	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/venues/sim"
)

// Instead has what clients ask for taken by take and not by the exchange, and the engine run with more settings than an acceptor has.
func (a *Acceptor) Instead(take func(*quickfix.Message, quickfix.SessionID) quickfix.MessageRejectError, settings map[string]string) {
	a.handle, a.extra = take, settings
}

// Store returns what the engine takes for the store of a session.
func (a *Acceptor) Store(id sim.SessionID) quickfix.MessageStore { return a.clients[id].store }

// Gone is closed once the engine has let go of the last connection of a session.
func (a *Acceptor) Gone(id sim.SessionID) <-chan struct{} {
	if c := a.clients[id].conn.Load(); c != nil {
		return c.over
	}
	none := make(chan struct{})
	close(none)
	return none
}

// Tap passes every raw message, sent or received, to f. Call it before Run.
func (a *Acceptor) Tap(f func(raw []byte)) { a.tap = f }
