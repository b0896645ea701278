package warmup

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/records"
)

func TestFailuresOfAnEarlierRunCountUntilTheBarsLoad(t *testing.T) {
	withRig(t, 1, func(r *rig) {
		var down atomic.Bool
		down.Store(true)
		r.fault = func(_ int32, w http.ResponseWriter, q *http.Request) bool {
			failing := down.Load()
			if failing {
				respond(503, "")(w, q)
			}
			return failing
		}
		notes := records.NewMemory()
		after := func(seconds int, want bool) {
			t.Helper()
			for range seconds {
				<-time.After(time.Second)
				if next, due := r.data.NextNote(notes); due {
					_, err := notes.Set(t.Context(), next.Key, next.Value, next.Revision)
					r.must(err)
				}
			}
			if o, got := r.data.Lasting(notes); got != want {
				t.Fatalf("at %v the outage is %+v and lasting: %t, want %t", time.Now(), o, got, want)
			}
		}
		r.load(1, sinceMonday)
		after(20, false)
		r.load(1, sinceMonday)
		after(5, false)
		after(10, true)
		if now, later := ExpiredNotes(notes, time.Now()), ExpiredNotes(notes, time.Now().Add(2*time.Minute)); len(now) != 0 || len(later) != 1 {
			t.Errorf("%d notes have expired now and %d in two minutes, want 0 and 1", len(now), len(later))
		}
		down.Store(false)
		after(31, false)
		down.Store(true)
		r.load(1, sinceMonday)
		after(5, false)
	})
}

func FuzzReadNote(f *testing.F) {
	f.Add("1720627830 1720627845")
	f.Fuzz(func(t *testing.T, value string) {
		now := july(10, 16, 11)
		if n, ok := readNote(value, now); ok && (n.latest < now.Unix()-90 || n.latest > now.Unix()+90) {
			t.Errorf("%q counts as recent", value)
		}
	})
}
