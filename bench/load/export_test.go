package load

import "testing"

// NeverSpin makes senders sleep instead of spinning, which would not advance a virtual clock.
func NeverSpin(t *testing.T) {
	was := sleepAbove
	sleepAbove = 0
	t.Cleanup(func() { sleepAbove = was })
}
