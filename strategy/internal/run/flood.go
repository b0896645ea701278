package run

import "time"

// A strategy floods if it has more than floodLimit refusals within floodWindow.
const (
	floodLimit  = 10_000
	floodWindow = int64(10 * time.Second)
)

// Flood detects a strategy that keeps sending orders which are refused, so that the shell can end
// its run. It records the times of the last floodLimit refusals. The zero value is ready to use.
type Flood struct {
	at   []int64 // a ring once it is full
	next int     // index of the oldest entry
	over bool
}

// Add records a refusal. Successive values of now must not decrease.
func (f *Flood) Add(now int64) {
	if len(f.at) < floodLimit {
		f.at = append(f.at, now)
		return
	}
	f.over = f.over || now-f.at[f.next] < floodWindow
	f.at[f.next] = now
	f.next = (f.next + 1) % floodLimit
}

// Exceeded reports whether there have ever been too many refusals.
func (f *Flood) Exceeded() bool { return f.over }
