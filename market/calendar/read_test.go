package calendar_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market/calendar"
)

const (
	tokyo = `# Open on weekdays, with lunch.
timezone Asia/Tokyo
mon-fri 09:00-11:30 12:30-15:30
2025-01-01 closed
2025-12-30 9:00-11:30 # a half day
`
	overnight = "timezone America/Chicago\nyears 2024\nMon,Tuesday-fri 17:00-16:00\n2024-07-04 17:00-12:00\n"
	schedule  = `,open,break_start,break_end,close
2024-01-04,2024-01-04 00:00:00+00:00,2024-01-04 02:30:00+00:00,2024-01-04 03:30:00+00:00,2024-01-04 06:00:00+00:00
2024-01-05,2024-01-05 09:00:00+09:00,,,2024-01-05 02:30:00+00:00
2024-01-09,2024-01-09T00:00:00Z,,,2024-01-09T03:00:00Z
`
)

func read(t testing.TB, text string) *calendar.Calendar {
	t.Helper()
	c, err := calendar.Read(strings.NewReader(text), "mine")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestReadGivesSessions(t *testing.T) {
	for _, tc := range [][3]string{
		{tokyo, "2025-01-01", "closed"},
		{tokyo, "2025-01-04", "closed"},
		{tokyo, "2025-01-06", "06T00:00 06T02:30 06T03:30 06T06:30"},
		{"\uFEFF" + strings.ReplaceAll(tokyo, "\n", "\r\n"), "2025-12-30", "30T00:00 30T02:30"},
		{"\xff\xfe" + strings.Join(strings.Split(tokyo, ""), "\x00") + "\x00", "2025-12-30", "30T00:00 30T02:30"},
		{"\xfe\xff\x00" + strings.Join(strings.Split(tokyo, ""), "\x00"), "2025-12-30", "30T00:00 30T02:30"},
		{"# T\xf4ky\xf4 in Windows-1252\n" + tokyo, "2025-12-30", "30T00:00 30T02:30"},
		{overnight, "2024-03-11", "10T22:00 11T21:00"},
		{overnight, "2024-07-04", "03T22:00 04T17:00"},
		{"timezone UTC\nsun-thu 18:00-24:00", "2024-03-10", "10T18:00 11T00:00"},
		{schedule, "2024-01-04", "04T00:00 04T02:30 04T03:30 04T06:00"},
		{strings.ReplaceAll(schedule, ",", ";"), "2024-01-05", "05T00:00 05T02:30"},
		{schedule, "2024-01-08", "closed"},
		{schedule, "2024-01-12", "12T00:00 12T02:30 12T03:30 12T06:00"},
		{schedule, "2024-01-13", "closed"},
	} {
		if got := hoursOn(t, read(t, tc[0]), tc[1]); got != tc[2] {
			t.Errorf("%q on %s: got %s, want %s", tc[0], tc[1], got, tc[2])
		}
	}
}

func TestReadFindsKnownDates(t *testing.T) {
	at := utc(t, "2030-01-01 00:00")
	for text, want := range map[string]string{
		tokyo: "2025-01-01 to 2025-12-31", overnight: "2024-01-01 to 2024-12-31", schedule: "2024-01-04 to 2024-01-09",
	} {
		if got := read(t, text).Warning(at, at); !strings.Contains(got, "mine is known only from "+want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestTradingPausesDuringBreak(t *testing.T) {
	c := read(t, tokyo)
	for at, want := range map[string]string{"02:29": "00:00", "02:30": "", "03:30": "03:30", "06:30": ""} {
		since, ok := c.Trading(utc(t, "2025-01-06 "+at))
		if ok != (want != "") || ok && since.UTC().Format("15:04") != want {
			t.Errorf("at %s: got %v, %v; want %q", at, since, ok, want)
		}
	}
}

var badFiles = map[string]string{
	"":                                        "no time zone",
	"timezone UTC\nmon closed":                "no weekly hours",
	"timezone EST5":                           `line 1: unknown time zone "EST5"`,
	"t\x00i\x00":                              "UTF-16",
	tokyo + "timezone UTC":                    "line 6: timezone is given twice",
	tokyo + "years 2026-2025":                 `line 6: years "2026-2025"`,
	tokyo + "fri 09:00-10:00":                 "line 6: Friday is already on line 3",
	tokyo + "holiday 2025-01-02":              `line 6: "holiday" is not timezone`,
	tokyo + "2025-02-30 closed":               `line 6: "2025-02-30" is not a valid date`,
	tokyo + "2025-01-01 closed":               "line 6: 2025-01-01 is already on line 4",
	tokyo + "2025-01-02":                      `line 6: hours "" are not`,
	tokyo + "sat 9:00-25:00":                  `line 6: hours "9:00-25:00" are not`,
	tokyo + "sat 09:30-04:00pm":               `line 6: hours "09:30-04:00pm" are not`,
	tokyo + "sat 15:00-12:00":                 "line 6: the session opens before the previous day's closes (line 3)",
	tokyo + "sat 1:00-5:00 4:00-6:00":         "line 6: hours \"1:00-5:00 4:00-6:00\" overlap",
	"open,close\n":                            "line 1: header",
	"date,open,close\n":                       "no sessions",
	"date,open,close\n2024-01-04,101.5,102":   `line 2: open "101.5" is not a time`,
	schedule + "2024-01-10,2024-01-10T00:00Z": "line 5: the row has 2 fields",
	schedule + "2024-01-08,2024-01-08T00:00Z,,,2024-01-08T03:00Z": "line 5: the session of 2024-01-08 does not follow",
	schedule + "2024-01-10,2024-01-10T04:00Z,,,2024-01-10T03:00Z": "line 5: close 2024-01-10T03:00Z is not after",
	schedule + "2024-01-10,2024-01-10T00:00Z,,,2025-01-10T03:00Z": "line 5: close 2025-01-10T03:00Z is too far",
}

func TestReadNamesPlaceAndCause(t *testing.T) {
	for text, want := range badFiles {
		_, err := calendar.Read(strings.NewReader(text), "mine")
		if err == nil || !strings.HasPrefix(err.Error(), "read calendar mine: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// FuzzRead checks that the sessions of every accepted file are in order and consistent with At.
func FuzzRead(f *testing.F) {
	for _, text := range []string{tokyo, overnight, schedule, "timezone America/New_York\nsat-sun 02:30-02:15"} {
		f.Add(text)
	}
	for text := range badFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := calendar.Read(strings.NewReader(text), "fuzz")
		if err != nil {
			return
		}
		var previous calendar.Session
		for date := utc(t, "2023-12-20 00:00"); date.Year() < 2025; date = date.Add(24 * time.Hour) {
			s, ok := c.On(date.Date())
			if !ok {
				continue
			}
			at, _ := c.At(s.Open)
			if !s.Open.Before(s.Close) || s.Open.Before(previous.Close) || at != s || c.Previous(s.Close) != s {
				t.Fatalf("session %+v after %+v; at its open, got %+v", s, previous, at)
			}
			previous = s
		}
	})
}
