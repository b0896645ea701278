package fix

import (
	"sync"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/market"
)

// maxRecent is the number of sent messages to remember. A session Reject identifies its message
// only by sequence number.
const maxRecent = 4096

// recent is a ring buffer of sent messages, indexed by sequence number.
type recent struct {
	mu   sync.Mutex
	last [maxRecent]sentMessage
}

type sentMessage struct {
	seq      int
	logon    uint64
	id       market.ClOrdID    // ClOrdID of the message
	msgType  string            // empty for an order
	harmless *quickfix.Message // set for cancels and status requests, which are safe to repeat
}

func newRecent() *recent { return &recent{} }

func (r *recent) put(d sentMessage) {
	if d.seq < 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last[d.seq%maxRecent] = d
}

// get returns the message sent under seq, or the zero value.
func (r *recent) get(seq int) sentMessage {
	if seq < 0 {
		return sentMessage{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if d := r.last[seq%maxRecent]; d.seq == seq {
		return d
	}
	return sentMessage{}
}

// forget drops every entry, because a sequence reset gives the numbers to other messages.
func (r *recent) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.last[:])
}

// between returns the cancels and status requests of the given logon with sequence numbers in
// [from, to).
func (r *recent) between(from, to int, logon uint64) (out []*quickfix.Message) {
	for seq := max(from, to-maxRecent); seq < to; seq++ {
		if d := r.get(seq); d.harmless != nil && d.logon == logon {
			out = append(out, d.harmless)
		}
	}
	return out
}
