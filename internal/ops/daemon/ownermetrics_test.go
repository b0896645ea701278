package daemon

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/fitness"
)

func TestTakeoverStaysInMetricsAfterTheAccountMovesBack(t *testing.T) {
	at := time.Date(2026, 3, 2, 15, 0, 0, 0, time.UTC)
	takeover := &fitness.Change{From: "n1", To: "n2", Kind: fitness.Failed, At: at.Format(time.RFC3339Nano)}
	back := &fitness.Change{From: "n2", To: "n1", Kind: fitness.Moved, At: takeover.At}
	var n1, n2 recentTakeovers
	for _, tt := range []struct {
		after        time.Duration
		latest, want *fitness.Change
	}{{0, nil, nil}, {time.Second, takeover, takeover}, {8 * time.Second, back, takeover}, {5 * time.Minute, back, nil}} {
		if got := n2.observe("n2", "A1", tt.latest, at.Add(tt.after)); got != tt.want {
			t.Errorf("after %v n2 shows %+v, want %+v", tt.after, got, tt.want)
		}
		if got := n1.observe("n1", "A1", tt.latest, at.Add(tt.after)); got != nil {
			t.Errorf("after %v n1 shows %+v, want no takeover", tt.after, got)
		}
	}
}

func TestYieldIsATakeoverOnlyIfItHelps(t *testing.T) {
	at := time.Date(2026, 3, 2, 15, 0, 0, 0, time.UTC)
	yield := &fitness.Change{Kind: fitness.Yielded, At: at.Format(time.RFC3339Nano), Index: 7}
	for _, tt := range []struct {
		first fitness.Report
		lasts time.Duration
		want  bool
	}{
		{fitness.Report{Venues: []string{"X"}}, 5 * time.Second, true},
		{fitness.Report{Venues: []string{"X"}}, time.Minute, false},
		{fitness.Report{Pending: true}, time.Minute, true}, // a slow start
		{fitness.Report{Pending: true, Strategies: []string{"s"}}, time.Minute, false},
	} {
		var r recentTakeovers
		if r.counts("A1", yield, tt.first, at.Add(tt.lasts)) {
			t.Errorf("%+v: it counts before the node trades", tt)
		}
		if got := r.counts("A1", yield, fitness.Report{}, at.Add(tt.lasts)); got != tt.want {
			t.Errorf("%+v: it counts is %t", tt, got)
		}
	}
}
