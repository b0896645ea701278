package node

import (
	"testing"
	"time"

	"github.com/failshut/failshut/venues"
)

func TestAdapterIsOfflineUnlessBanned(t *testing.T) {
	for name, c := range map[string]struct {
		status          venues.Status
		reachable, want bool
	}{
		"healthy":            {venues.Status{Up: true}, true, false},
		"no route":           {venues.Status{}, false, true},
		"no order stream":    {venues.Status{Up: true, NoStream: true}, true, true},
		"banned":             {venues.Status{BannedFor: time.Minute}, false, false},
		"banned, and polled": {venues.Status{Up: true, NoStream: true, BannedFor: time.Minute}, true, false},
	} {
		if got := adapterOffline(c.status, c.reachable); got != c.want {
			t.Errorf("%s: offline is %t, want %t", name, got, c.want)
		}
	}
}
