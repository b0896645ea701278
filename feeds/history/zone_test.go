package history_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
)

func TestZoneFollowsTheOffsetsOfTheRows(t *testing.T) {
	york := stamped("2024-03-07 00:00-05:00", "2024-03-08 00:00-05:00", "2024-03-11 00:00-04:00", "2024-11-01 00:00-04:00", "2024-11-04 00:00-05:00")
	tokyo := stamped("2024-03-08 00:00+09:00", "2024-03-11 00:00+09:00")
	const changing, utc = "-05:00 -05:00 -04:00 -05:00 ", "+00:00 +00:00 +00:00 +00:00 "
	offsets := func(z *time.Location) (text string) {
		for _, date := range []string{"1990-01-01", "2024-03-09", "2024-03-11", "2024-11-04"} {
			midnight, _ := time.ParseInLocation(time.DateOnly, date, z)
			text += midnight.Format("-07:00 ")
		}
		return text
	}
	for _, c := range []struct {
		name          string
		files         []string
		option        *time.Location
		first, shared string
	}{
		{"no zone", one(plain), nil, utc, utc},
		{"one offset", one(tokyo), nil, "+09:00 +09:00 +09:00 +09:00 ", "+09:00 +09:00 +09:00 +09:00 "},
		{"daylight saving time", one(york), nil, changing, changing},
		{"the option wins", one(tokyo), zone(t, "America/New_York"), changing, changing},
		{"symbols agree", []string{"A.csv", york, "B.csv", stamped("2024-07-01 00:00-04:00", "2024-07-02 00:00-04:00")}, nil, changing, changing},
		{"symbols disagree", []string{"A.csv", york, "B.csv", tokyo}, nil, changing, utc},
		{"neighbouring zones", []string{"A.csv", york, "B.csv", stamped("2024-07-01 00:00-05:00", "2024-07-02 00:00-05:00")}, nil, changing, utc},
		{"offsets of no zone", one(stamped("2024-01-12 09:00+09:00", "2024-01-12 01:00Z", "2024-01-12 02:00Z")), nil, utc, utc},
	} {
		s, err := history.Inspect(t.Context(), write(t, c.files...), history.Options{Timezone: c.option})
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if first, shared := offsets(s.Symbols[0].Zone), offsets(s.Zone); first != c.first || shared != c.shared {
			t.Errorf("%s: got %s for the first symbol and %s for all, want %s and %s", c.name, first, shared, c.first, c.shared)
		}
	}
}
