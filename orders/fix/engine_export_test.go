package fix

import (
	"sync/atomic"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Callbacks are the seven that the engine calls.
var Callbacks = []string{"OnCreate", "OnLogon", "OnLogout", "ToAdmin", "ToApp", "FromAdmin", "FromApp"}

// BeginPanicking begins a life in which one callback panics, the first time that it is called.
func (e *Engine) BeginPanicking(callback string) (*Life, error) {
	return e.begin(deps{app: &panicking{Application: &app{e: e}, at: callback}, stores: e.store, persist: "N"})
}

// panicking is called by the engine's goroutine and, in ToApp, by the one that sends.
type panicking struct {
	quickfix.Application
	at  string
	has atomic.Bool
}

func (p *panicking) call(callback string) {
	if p.at == callback && p.has.CompareAndSwap(false, true) {
		panic("of a test")
	}
}

func (p *panicking) OnCreate(id quickfix.SessionID) { p.call("OnCreate"); p.Application.OnCreate(id) }
func (p *panicking) OnLogon(id quickfix.SessionID)  { p.call("OnLogon"); p.Application.OnLogon(id) }
func (p *panicking) OnLogout(id quickfix.SessionID) { p.call("OnLogout"); p.Application.OnLogout(id) }

func (p *panicking) ToAdmin(m *quickfix.Message, id quickfix.SessionID) {
	p.call("ToAdmin")
	p.Application.ToAdmin(m, id)
}

func (p *panicking) ToApp(m *quickfix.Message, id quickfix.SessionID) error {
	p.call("ToApp")
	return p.Application.ToApp(m, id)
}

func (p *panicking) FromAdmin(m *quickfix.Message, id quickfix.SessionID) quickfix.MessageRejectError {
	p.call("FromAdmin")
	return p.Application.FromAdmin(m, id)
}

func (p *panicking) FromApp(m *quickfix.Message, id quickfix.SessionID) quickfix.MessageRejectError {
	p.call("FromApp")
	return p.Application.FromApp(m, id)
}

// BeginWithout begins a life that lacks belts of "nothing is sent again": with forget off, messages are kept as quickfixgo keeps them; with veto off, everything
// that the engine wants to send leaves.
func (e *Engine) BeginWithout(forget, veto bool) (*Life, error) {
	p := deps{app: &app{e: e}, stores: e.store, persist: "N"}
	if !forget {
		p.stores, p.persist = &keeping{store: e.store, sent: map[int][]byte{}}, "Y"
	}
	if !veto {
		p.app = willing{p.app}
	}
	return e.begin(p)
}

type willing struct{ quickfix.Application }

func (w willing) ToApp(m *quickfix.Message, id quickfix.SessionID) error {
	_ = w.Application.ToApp(m, id) // whatever it has against that
	return nil
}

// keeping is a store that has what was sent.
type keeping struct {
	*store
	sent map[int][]byte
}

func (k *keeping) Create(quickfix.SessionID) (quickfix.MessageStore, error) { return k, nil }

func (k *keeping) SaveMessageAndIncrNextSenderMsgSeqNum(seq int, m []byte) error {
	k.sent[seq] = m
	return k.IncrNextSenderMsgSeqNum()
}

func (k *keeping) IterateMessages(from, to int, f func([]byte) error) error {
	for seq := from; seq <= to; seq++ {
		if m, ok := k.sent[seq]; ok {
			if err := f(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// Force gives the engine an order as if nobody had looked whether the link is up.
func (e *Engine) Force(n orders.New, now market.Timestamp) error {
	m, err := encodeNew(&n, now)
	if err != nil {
		return err
	}
	return quickfix.SendToTarget(m, e.id)
}
