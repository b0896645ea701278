package risk

import "github.com/failshut/failshut/market"

// Message is a message for the lease holder. Only types in this package implement it.
type Message interface{ riskMessage() }

// JournalState is the health of the order journal. Any state other than JournalOK closes the gates.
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

// Stall levels.
const (
	StallNone  Stall = iota
	StallSlow        // new orders are refused; live orders remain
	StallStuck       // the gates close and live orders are cancelled
)

// Journal reports the state of the order journal. Group and Epoch identify the journal; JournalOK
// is ignored without them.
//
// Full means that free disk space is below the minimum. The gates close, which cancels live orders
// and so limits further writes, but the node keeps reporting positions. Neither Full nor Stall sets
// a latch: trading resumes when the condition ends.
type Journal struct {
	State  JournalState
	Full   bool
	Scarce bool // disk space is low; accounts keep their capacity but request no more
	Stall  Stall
	Group  string
	Epoch  uint32
}

// Session reports that an account's venue session is up or down. An accepted logon is taken as
// proof that previous owners are disconnected.
type Session struct {
	Account market.Account
	Up      bool
}

// Reconciled reports the result of comparing the journal with the venue after a logon. The account
// can open if there are no orders in an unknown state and no differences. After that, a difference
// stops new orders for the account, while an unknown order affects only its instrument.
type Reconciled struct {
	Account     market.Account
	Epoch       uint32 // epoch of the journal that was compared
	Digest      uint64 // hash of the order manager's state
	Unknown     int
	Differences []string
}

// Tripped prompts the holder to replicate a latch that was set locally. Engine.Trip sends it.
type Tripped struct{ ID string }

// Reset asks the holder to clear latches. The holder calls Done once with the outcome, and Done
// must not block. If the holder is killed or replaced, Done may never be called, so wait with a
// timeout.
type Reset struct {
	Request ResetRequest
	Done    func(ResetResult)
}

// SetLimit asks the holder to change a limit. Done behaves as in Reset.
type SetLimit struct {
	Request LimitRequest
	Done    func(LimitResult)
}

// Wake prompts the holder to re-evaluate its state, for example after a log entry is applied.
type Wake struct{}

// Renew is the holder's lease renewal timer message.
type Renew struct{}

// Leading reports whether this node is the cluster leader.
type Leading struct {
	Term uint64
	Yes  bool
}

// Stop closes all gates for a graceful shutdown. It sets no latch, but the gates stay closed until
// the process exits.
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
