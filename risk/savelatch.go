package risk

import "fmt"

// SaveLatch stores an activated kill switch for a node that is not running, so that its next
// [Engine] starts with it. The ID must begin with "t-", contain only letters, digits, '-', '_' and
// '.', and never have been reset in the cluster. It returns ErrInvalid for an invalid latch.
func SaveLatch(store TripStore, l Latch) error {
	l.By, l.Reason = clip(l.By), clip(l.Reason)
	body := encodeTrip(l)
	if _, err := decodeTrip(body); err != nil {
		return fmt.Errorf("%w: save kill switch %q: %w", ErrInvalid, l.ID, err)
	}
	return store.Write(tripName(l.ID), body)
}
