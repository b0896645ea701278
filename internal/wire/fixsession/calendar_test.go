package fixsession_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market/calendar"
)

func TestHoursFollowTheMarkets(t *testing.T) {
	newYork, err1 := calendar.Lookup("XNYS")
	london, err2 := calendar.Lookup("XLON")
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	var one, both fixsession.Settings
	one.Follow(newYork)
	both.Follow(calendar.Union(newYork, london))
	for at, want := range map[string][2]bool{
		"07-03 06:29": {false, false}, "07-03 06:30": {false, true}, "07-03 12:59": {false, true}, "07-03 13:00": {true, true},
		"07-03 17:29": {true, true}, "07-03 17:30": {false, false}, // a half day
		"07-04 15:59": {false, true}, "07-04 16:00": {false, false}, // a holiday in New York
		"07-06 15:00": {false, false},
	} {
		now, err := time.Parse("2006-01-02 15:04", "2024-"+at)
		if got := [2]bool{one.InHours(now.UnixNano()), both.InHours(now.UnixNano())}; err != nil || got != want {
			t.Errorf("at %s UTC: got %v (%v), want %v", at, got, err, want)
		}
	}
}
