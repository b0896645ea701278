package notify

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/failshut/failshut/internal/util/records"
)

// Keys of the outboxes, which end with the receiver's name. They are in another area than the alerts,
// whose space they therefore cannot take.
const (
	outboxKey  = "trades/"
	fillsKey   = outboxKey + "fills/"
	summaryKey = outboxKey + "summary/"
)

// tally counts the fills or summaries that a receiver may not have got. The content of a message
// leaves its record before it is sent, so that no other process can repeat it, and counts as missed
// until the delivery is confirmed.
type tally struct {
	Dropped uint64 `json:"dropped,omitempty"`
	ClaimID string `json:"claim_id,omitempty"`
	Claimed uint64 `json:"claimed,omitempty"` // includes what that message reports as missed
}

func (t *tally) missed() uint64 { return t.Dropped + t.Claimed }

// claim notes that a message has n items, and reports the missed ones.
func (t *tally) claim(id string, n uint64) {
	*t = tally{ClaimID: id, Claimed: t.missed() + n}
}

// claimNotice completes m with only the number of missed items, which must not wait for the next item.
// It returns nil if there are none.
func (t *tally) claimNotice(m message, items string) *message {
	if t.missed() == 0 {
		return nil
	}
	m.Title = missedText(t.missed(), items)
	m.addMissed(t.missed(), items)
	t.claim(m.ID, 0)
	return &m
}

func (t *tally) confirm(id string) {
	if t.ClaimID == id {
		*t = tally{Dropped: t.Dropped}
	}
}

// edit applies change to a record, again after each conflict, and writes the result if it differs.
func edit[R any](ctx context.Context, s *stream, key string, change func(*R)) (err error) {
	for range 5 {
		var r R
		_, revision := s.read(key, &r)
		before := encode(r)
		change(&r)
		after := encode(r)
		if bytes.Equal(before, after) {
			return nil
		}
		if err = s.set(ctx, key, pack(after), revision); !errors.Is(err, records.ErrConflict) {
			break
		}
	}
	return err
}

// dropUnusedOutboxes deletes the outboxes that no node's report names. Otherwise a receiver that opts
// in again would get the fills of the meantime.
func (s *stream) dropUnusedOutboxes(ctx context.Context) error {
	unused := s.store.List(outboxKey) // before the reports, because a node writes its report first
	if len(unused) == 0 {
		return nil
	}
	for _, r := range s.reports() {
		unused = slices.DeleteFunc(unused, func(o records.Record) bool { return slices.Contains(r.Outboxes, o.Key) })
	}
	for _, o := range unused {
		if err := s.set(ctx, o.Key, "", o.Revision); err != nil {
			return err
		}
	}
	return nil
}
