package history

import (
	"fmt"
	"testing"
)

// FuzzPlainClock checks the fast path for a time of day against the general parser.
func FuzzPlainClock(f *testing.F) {
	for _, s := range []string{"00:00:00", "23:59:59Z", "24:00:00", "24:00:01", "12:60:00", "12:00:60", "1a:00:00", "/0:00:00", "12:00:00z", "12:00:0", ""} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		clock, zoned, ok := plainClock(b)
		if !ok {
			return
		}
		var want stamp
		if err := new(timeFormat).addClock(&want, b); err != nil || want != (stamp{wall: clock, zoned: zoned, clock: true}) {
			t.Errorf("plainClock(%q) = %d, %t; addClock gives %+v, %v", b, clock, zoned, want, err)
		}
	})
}

func TestPlainClockReadsEverySecondOfADay(t *testing.T) {
	for s := range int64(24 * 3600) {
		text := fmt.Appendf(nil, "%02d:%02d:%02d", s/3600, s/60%60, s%60)
		if clock, zoned, ok := plainClock(text); !ok || zoned || clock != s*second {
			t.Fatalf("plainClock(%q) = %d, %t, %t; want %d, false, true", text, clock, zoned, ok, s*second)
		}
	}
}
