package orders_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

// boughtOnce returns a bench that keeps closed orders for keep, and has one under the key 1.
func boughtOnce(t *testing.T, keep time.Duration) *bench {
	b := keeping(t, keep)
	b.place(1)
	b.commit()
	b.hear(fill(b.wire.placed[0], "E1", 10*market.Unit, 10*market.Unit))
	b.commit()
	return b
}

func TestRepeatRenewsItsKey(t *testing.T) {
	for name, c := range map[string]struct {
		keepDays, everyDays int
		restarts            bool
	}{
		"daily":            {keepDays: 1, everyDays: 1},
		"weekly":           {keepDays: 7, everyDays: 7},
		"through restarts": {keepDays: 2, everyDays: 2, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := boughtOnce(t, time.Duration(c.keepDays)*24*time.Hour)
			for range 4 {
				for range c.everyDays {
					b.night()
				}
				b.place(1)
				b.commit()
				if c.restarts {
					b.restart()
					b.connect()
				}
			}
			if len(b.wire.placed) != 1 {
				t.Fatalf("placed %d orders under one key, want 1", len(b.wire.placed))
			}
			for range c.keepDays + 1 {
				b.night()
			}
			b.place(1)
			b.commit()
			if len(b.wire.placed) != 2 {
				t.Errorf("placed %d orders, want a second one after the unused key has expired; %+v", len(b.wire.placed), b.last())
			}
		})
	}
}

func TestRepeatsOfAKeyAddOneRecordADay(t *testing.T) {
	b := boughtOnce(t, 7*24*time.Hour)
	b.night()
	b.commit()
	before := b.log.Watermark()
	for range 100 {
		b.place(1)
		b.commit()
	}
	if added := b.log.Watermark() - before; added != 1 {
		t.Errorf("100 repeats added %d records, want 1", added)
	}
}
