package mailbox

import "sync/atomic"

// Events holds optional hooks for metrics and logging. They are called synchronously without the
// mailbox lock and must not block. If one panics, all of the mailbox's hooks are permanently
// disabled.
type Events struct {
	// Refused is called when a message is rejected.
	Refused func(class string, l Lane, r Reason)
	// Dropped is called when n accepted messages in one lane are dropped.
	Dropped func(class string, l Lane, r Reason, n int)
	// Gapped is called when a conflating lane loses a key's Events in the range [from, to]. Further
	// Events for the key are rejected until a snapshot.
	Gapped func(class string, k Key, from, to uint64)
	// KeysExhausted is called the first time a key is rejected because of MaxKeys.
	KeysExhausted func(class string)
}

// hooks wraps Events with panic recovery.
type hooks struct {
	Events
	off atomic.Bool
}

func (h *hooks) refused(class string, l Lane, r Reason) {
	if h.Refused == nil || h.off.Load() {
		return
	}
	defer h.guard()
	h.Refused(class, l, r)
}

func (h *hooks) dropped(class string, l Lane, r Reason, n int) {
	if h.Dropped == nil || h.off.Load() {
		return
	}
	defer h.guard()
	h.Dropped(class, l, r, n)
}

func (h *hooks) gapped(class string, k Key, from, to uint64) {
	if h.Gapped == nil || h.off.Load() {
		return
	}
	defer h.guard()
	h.Gapped(class, k, from, to)
}

func (h *hooks) keysExhausted(class string) {
	if h.KeysExhausted == nil || h.off.Load() {
		return
	}
	defer h.guard()
	h.KeysExhausted(class)
}

func (h *hooks) guard() {
	if recover() != nil {
		h.off.Store(true)
	}
}
