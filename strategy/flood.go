package strategy

import (
	"time"

	"github.com/failshut/failshut/actors"
)

// EndFlood is the exit reason of a strategy that was stopped because more than 10,000 of its
// requests were refused within 10 seconds. Such a flood slows down the other strategies on its
// account.
const EndFlood actors.Reason = "flood"

const (
	floodLimit  = 10_000
	floodWindow = int64(10 * time.Second)
)

// flood records the times of the last floodLimit refusals. The zero value is ready to use.
type flood struct {
	at   []int64 // a ring once it is full
	next int     // index of the oldest entry
	over bool
}

// add records a refusal. Successive values of now must not decrease.
func (f *flood) add(now int64) {
	if len(f.at) < floodLimit {
		f.at = append(f.at, now)
		return
	}
	f.over = f.over || now-f.at[f.next] < floodWindow
	f.at[f.next] = now
	f.next = (f.next + 1) % floodLimit
}

// end returns the exit error if the limit was exceeded, and nil otherwise.
func (f *flood) end() error {
	if !f.over {
		return nil
	}
	return actors.ExitWith(EndFlood)
}
