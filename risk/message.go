package risk

import "github.com/failshut/failshut/market"

// Message is a message for the [Holder], which renews the node's right to trade. Send one with
// [Engine.Tell]. Only types in this package implement it.
type Message interface{ riskMessage() }

// JournalState is the health of the order journal. Any state other than JournalOK blocks new orders
// on all accounts.
type JournalState uint8

// The states of the journal.
const (
	JournalUnknown JournalState = iota
	JournalOK
	JournalDead    // a write failed; the node must be restarted
	JournalCorrupt // a record before the end of the journal is unreadable
)

// Stall classifies how long the current journal commit has been waiting for the disk.
type Stall uint8

// The severity levels of a delayed journal write.
const (
	StallNone  Stall = iota
	StallSlow        // new orders are refused; live orders remain
	StallStuck       // the gates close and live orders are cancelled
)

// Journal is a [Message] that carries the state of the order journal. The Group and Epoch fields
// identify the journal; JournalOK is ignored without them.
//
// The Full field means that free disk space is below the minimum. Trading then stops, which cancels
// live orders and so limits further writes, but the node keeps reporting positions. Neither Full
// nor Stall activates a kill switch: trading resumes when the condition ends.
type Journal struct {
	State  JournalState
	Full   bool
	Scarce bool // disk space is low; accounts keep their capacity but request no more
	Stall  Stall
	Group  string
	Epoch  uint32
}

// Session is a [Message] that notifies the risk engine that an account's venue session is up or
// down. An accepted logon is taken as proof that nodes that previously traded the account are
// disconnected.
type Session struct {
	Account market.Account
	Up      bool
}

// Reconciled is a [Message] that carries the result of comparing the journal with the venue after a
// logon. The account can start trading if there are no orders in an unknown state and no
// differences. After that, a difference stops new orders for the account, while an unknown order
// affects only its instrument.
type Reconciled struct {
	Account     market.Account
	Epoch       uint32 // epoch of the journal that was compared
	Digest      uint64 // hash of the order manager's state
	Unknown     int
	Differences []string
}

// Tripped is a message that makes the [Holder] replicate a locally activated kill switch to the
// cluster. Engine.Trip sends it.
type Tripped struct{ ID string }

// Reset is a message that asks the [Holder] to clear active kill switches. The holder calls the
// Done callback once with the outcome, and Done must not block. If the holder is killed or
// replaced, Done may never be called, so wait with a timeout.
type Reset struct {
	Request ResetRequest
	Done    func(ResetResult)
}

// SetLimit is a message that asks the [Holder] to change a risk limit. Its Done callback receives
// the outcome, under the same rules as in [Reset].
type SetLimit struct {
	Request LimitRequest
	Done    func(LimitResult)
}

// Wake is a message that prompts the [Holder] to re-evaluate its state, for example after a log
// entry is applied.
type Wake struct{}

// Renew is the timer message that makes the [Holder] renew the trading lease, the node's
// time-limited right to trade.
type Renew struct{}

// Leading is a [Message] that notifies the risk engine that this node has gained or lost cluster
// leadership.
type Leading struct {
	Term uint64
	Yes  bool
}

// Stop is a [Message] that blocks new orders on all accounts for a graceful shutdown. The block
// lasts until the process exits. Unlike a kill switch, it needs no reset after a restart.
type Stop struct{}

func (Journal) riskMessage()    {}
func (Session) riskMessage()    {}
func (Reconciled) riskMessage() {}
func (Tripped) riskMessage()    {}
func (Reset) riskMessage()      {}
func (SetLimit) riskMessage()   {}
func (Wake) riskMessage()       {}
func (Renew) riskMessage()      {}
func (Leading) riskMessage()    {}
func (Stop) riskMessage()       {}
