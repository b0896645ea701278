package load

import (
	"runtime"
	"sync"
	"time"
)

// floorTick is the sampling interval of the open-loop noise floor.
const floorTick = int64(time.Microsecond)

// Floor measures the machine's scheduling noise by reading the clock in a loop on every core for d.
// For open-loop workloads it records how late each microsecond tick is observed. If closed is true
// it records the gaps between readings instead, because a closed-loop workload sends nothing during
// a stall. A latency below the floor at the same percentile is not meaningful.
func Floor(d time.Duration, closed bool) *Latencies {
	all := NewLatencies()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			own := NewLatencies()
			look := own.lateness
			if closed {
				look = own.gaps
			}
			look(clock{time.Now()}, int64(d))
			mu.Lock()
			defer mu.Unlock()
			all.Merge(own)
		})
	}
	wg.Wait()
	return all
}

// lateness records how late each tick is seen.
func (l *Latencies) lateness(c clock, end int64) {
	for due, now := floorTick, int64(0); now < end; {
		now = c.now()
		for ; due <= now; due += floorTick {
			l.Record(now - due)
		}
	}
}

// gaps records the time between readings.
func (l *Latencies) gaps(c clock, end int64) {
	for last := c.now(); last < end; {
		now := c.now()
		l.Record(now - last)
		last = now
	}
}
