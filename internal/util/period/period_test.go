package period_test

import (
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market"
)

// current is still 28 February in UTC.
var current = time.Date(2027, 3, 1, 5, 0, 0, 0, time.FixedZone("", 9*3600))

var accepted = map[string]string{
	"now":                             "2027-02-28T20:00:00Z",
	"NOW":                             "2027-02-28T20:00:00Z",
	"Today":                           "2027-03-01T00:00:00+09:00",
	" yesterday ":                     "2027-02-28T00:00:00+09:00",
	"2027-01":                         "2027-01-01T00:00:00+09:00",
	"2027/2":                          "2027-02-01T00:00:00+09:00",
	"feb 2027":                        "2027-02-01T00:00:00+09:00",
	"AUGUST  2026":                    "2026-08-01T00:00:00+09:00",
	"2027-01-31":                      "2027-01-31T00:00:00+09:00",
	"2027/1/5":                        "2027-01-05T00:00:00+09:00",
	"5 oct 2026":                      "2026-10-05T00:00:00+09:00",
	"August 5, 2026 9:30":             "2026-08-05T09:30:00+09:00",
	"1950-01-03":                      "1950-01-03T00:00:00+09:00",
	"2027-01-01 09:30":                "2027-01-01T09:30:00+09:00",
	"2027-01-01T09:30:15.25":          "2027-01-01T09:30:15.25+09:00",
	"2027-01-01T09:30Z":               "2027-01-01T09:30:00Z",
	"2027-01-01t09:30:00z":            "2027-01-01T09:30:00Z",
	"2027-01-01 9:30 utc":             "2027-01-01T09:30:00Z",
	"2027-01-01T09:30-05:00":          "2027-01-01T14:30:00Z",
	"2027-01-01 09:30 +0530":          "2027-01-01T04:00:00Z",
	"2027-01-01 09:30:00+02":          "2027-01-01T07:30:00Z",
	"2027-01-01T09:30:00,5+01:00":     "2027-01-01T08:30:00.5Z",
	"2005":                            "2005-01-01T00:00:00+09:00",
	"20050301":                        "2005-03-01T00:00:00+09:00",
	"20240131093000":                  "2024-01-31T09:30:00+09:00",
	"34200000000000":                  "1970-01-01T09:30:00Z",
	"1493132400000000001":             "2017-04-25T15:00:00.000000001Z",
	"1970-01-01T00:00:00Z":            "1969-12-31T23:59:59.999999999Z", // 0 would mean no limit
	"9999-12-31T23:59:59.99999-23:00": "2262-04-11T23:47:16.854775807Z",
}

func TestLimitsAsPeopleTypeThem(t *testing.T) {
	for text, want := range accepted {
		l, err := period.Parse(text)
		at, errWant := time.Parse(time.RFC3339, want)
		if got := l.At(current); err != nil || errWant != nil || got != market.StampOf(at) {
			t.Errorf("%q: got %s and errors %v, %v; want %s", text, got, err, errWant, want)
		}
	}
}

func TestSkippedTimeMeansTheChangeOfClocks(t *testing.T) {
	for _, c := range []struct{ zone, text, want string }{
		{"America/Santiago", "2024-09-08", "2024-09-08T01:00:00-03:00"},
		{"Africa/Cairo", "2024-04-26", "2024-04-26T01:00:00+03:00"},
		{"America/New_York", "2024-03-10 02:30", "2024-03-10T03:00:00-04:00"},
		{"Europe/Berlin", "2024-03-31 02:30", "2024-03-31T03:00:00+02:00"},
		{"Europe/Berlin", "2024-03-31 03:30", "2024-03-31T03:30:00+02:00"},
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		l, err := period.Parse(c.text)
		if got := l.At(current.In(zone)).Time().In(zone).Format(time.RFC3339); err != nil || got != c.want {
			t.Errorf("%s in %s: got %s and error %v, want %s", c.text, c.zone, got, err, c.want)
		}
	}
}

func TestErrorNamesFlagValueAndForms(t *testing.T) {
	for _, text := range []string{
		" ", "never", "03/04/2024", "930", "1200", "202001", "20200230", "01032005", "20122005", "1705017600", "2027-13", "2027-02-30", "jan", "09:30",
		"2027-01 09:30", "2027-01-01T25:00", "2027-01-01T09", "2027-01-01 09:30 EST", "2027-01-01T09:30+99",
		"1705017600000", "1705017600000000",
	} {
		_, err := period.ParseFlags("", text)
		if err == nil || !strings.HasPrefix(err.Error(), "--until is "+strconv.Quote(text)+", want a date such as") {
			t.Errorf("%q: got error %v", text, err)
		}
	}
}

// The report command sends String to the node, which must find the same instant.
func FuzzParse(f *testing.F) {
	f.Add("")
	for text := range accepted {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := period.Parse(text)
		if err != nil {
			return
		}
		again, err := period.Parse(l.String())
		if at := l.At(current); err != nil || again.At(current) != at || (at == 0) != (text == "") {
			t.Errorf("%q is %s, and its String %q is %s with error %v", text, at, l, again.At(current), err)
		}
	})
}
