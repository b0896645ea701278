package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	silentMax = time.Second      // a member is healthy if it has responded within this time
	lagMax    = 100              // a member is caught up if it lags by fewer entries than this
	steady    = 10 * time.Second // how long a member must be healthy and caught up to become a voter
)

// health tracks the followers' responses during the leader's current term.
type health struct {
	instant func() int64

	mu   sync.Mutex
	term uint64
	of   map[string]contact
}

type contact struct {
	at     int64  // monotonic time of the last response
	since  int64  // healthy and caught up continuously since this time
	stored uint64 // highest index known to be replicated
}

// answered records a member's response to AppendEntries. last is the leader's last log index.
func (h *health) answered(id string, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, last uint64) {
	if h.instant == nil || !resp.Success {
		return
	}
	now := h.instant()
	h.mu.Lock()
	defer h.mu.Unlock()
	if args.Term < h.term {
		return
	}
	if args.Term > h.term || h.of == nil {
		h.term, h.of = args.Term, map[string]contact{}
	}
	c, known := h.of[id]
	c.stored = max(c.stored, args.PrevLogEntry+uint64(len(args.Entries)))
	if !known || now-c.at > int64(silentMax) || c.stored+lagMax <= last {
		c.since = now
	}
	c.at = now
	h.of[id] = c
}

// lookup returns what is known about a member in the given term.
func (h *health) lookup(id string, term uint64) (c contact, now int64, ok bool) {
	if h.instant == nil {
		return contact{}, 0, false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	c, ok = h.of[id]
	return c, h.instant(), ok && h.term == term
}
