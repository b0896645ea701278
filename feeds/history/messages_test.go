package history

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/textfile"
)

// timedText reads text as JSON lines or as a series, and describes the result.
func timedText(t *testing.T, text string, o Options) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	read := ReadSeries
	if strings.HasPrefix(text, "{") {
		read = ReadMessages
	}
	all, notices, err := read(t.Context(), path, o)
	if err != nil {
		return strings.ReplaceAll(err.Error(), path, "f")
	}
	var out []string
	for _, m := range all {
		line := fmt.Sprintf("%s %d", m.Time.Time().UTC().Format("2006-01-02T15:04"), m.Line)
		if m.Topic != "" {
			line += fmt.Sprintf(" %s/%s %s", m.Strategy, m.Topic, m.Data)
		}
		for _, c := range m.Cells {
			if !c.Time {
				line += fmt.Sprintf(" %s=%s", c.Column, c.Plain)
			}
		}
		out = append(out, line)
	}
	return strings.ReplaceAll(strings.Join(append(out, notices...), "; "), path+": ", "")
}

var timedFiles = []struct{ text, want string }{
	{"date,rate\n2024-01-03,5.5\n2024-01-02,-.25\n", "2024-01-03T05:00 3 rate=-0.25; 2024-01-04T05:00 2 rate=5.5"},
	{"Rates;2024\n\nDatum;Zins\n13.01.2024;1.234,50\n14.01.2024;.\n;\n", "2024-01-14T05:00 4 Zins=1234.5; rows without a value are skipped (1)"},
	{"2024-01-02T10:00:00Z\t1e-3\n", "2024-01-02T10:00 1 column2=0.001"},
	{"when,data\n1704189600,7\n", "2024-01-02T10:00 2 data=7"},
	{",time,data\n0,1704189600000,7\n", "2024-01-02T10:00 2 data=7"},
	{"Date,Time,v\n2024-01-02,09:30,1\n", "2024-01-02T14:30 2 v=1; times without a zone are read in America/New_York"},
	{"time,v\n2024-11-03 01:30,1\n", "2024-11-03T06:30 2 v=1; times without"},
	{"month,v\n2024-01,1\n", "2024-02-01T05:00 2 v=1"},
	{"date,v\n2024-01-02 00:00:00+09:00,1\n2024-01-03 00:00:00+09:00,2\n", "2024-01-02T15:00 2 v=1; 2024-01-03T15:00 3 v=2; every time is midnight"},
	{"date,v\n2024-01-01,1\n2024-02-01,2\n", "2024-01-02T05:00 2 v=1; 2024-02-02T05:00 3 v=2; every date is the first of a month"},
	{"date,release_date,v\n2024-01-01,2024-02-13,1\n", "2024-02-14T05:00 2 date= v=1; several columns have times"},
	{"date,v\n03/04/2024,1\n", `read f: line 2: date "03/04/2024" is ambiguous; set --date-order`},
	{"date,v\n2024-13-01,1\n2024-01-02,1\n", `read f: line 2: time "2024-13-01" is not a date or time`},
	{"date,v\n2024-01-02,1\nsoon,1\n", `read f: line 3: time "soon" is not a date or time`},
	{"date,v\n2024-01-02,1\n2024-01-03,1,2\n", "read f: line 3: the row has 3 cells, want 2"},
	{"time,v\n2024-03-10 02:30,1\n", `read f: line 2: time "2024-03-10 02:30" does not exist in America/New_York`},
	{"month,v\nMar 2021,1\n", "2021-04-01T04:00 2 v=1"},
	{"Date,v\nMar-21,1\n", "read f: none of the first rows has both a time and a value; want columns such as date,value, with times such as 2021-"},
	{"Date,v\n2021-02,1\nMar-21,1\n", `read f: line 3: time "Mar-21" is not a date or time; want a form such as 2021-`},
	{"date,caf\xe9 \x80\x9f\n2024-01-02,1\n", `read f: line 1: "date,caf\xe9 \x80\x9f" has bytes that are not valid text; set --encoding`},
	{"date,name\n2024-01-02,caf\xe9\n", `read f: line 2: "caf\xe9" has bytes that are not valid text; set --encoding`},
	{"{\"time\": \"2024-01-02\", \"topic\": \"a\", \"data\": \"caf\xe9\"}", "read f: line 1: the line is not UTF-8"},
	{"a,b\n1,2\n", "read f: none of the first rows has both a time and a value"},
	{
		`{"time": "2024-01-02", "topic": "a", "data": {"x": 1}}` + "\r\n\n" + `{"time": 1704189600, "topic": "b", "strategy": "s"}`,
		`2024-01-02T10:00 3 s/b ; 2024-01-03T05:00 1 /a {"x": 1}`,
	},
	{`{"time": "2024-01-02", "topic": "a", "date": 1}`, `read f: line 1: json: unknown field "date"`},
	{`{"time": "2024-01-02", "topic": "a"}` + "\n" + `{"topic": "a"}`, "read f: line 2: time is missing"},
	{`{"time": "2024-01-02", "topic": "a"},`, "read f: line 1: text follows the object"},
}

func TestMessagesAndSeriesAreKnownAtTheirTime(t *testing.T) {
	york, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range timedFiles {
		if got := timedText(t, c.text, Options{Timezone: york}); !strings.HasPrefix(got, c.want) {
			t.Errorf("%q:\n got %s\nwant %s", c.text, got, c.want)
		}
	}
}

func fuzzTimed(f *testing.F, series bool) {
	for _, c := range timedFiles {
		f.Add([]byte(c.text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		list, file := &MessageList{text: &textStore{}}, &timedFile{days: newMessageDays(Options{}, &Summary{})}
		if _, err := list.add(t.Context(), file, bytes.NewReader(text), series); err != nil {
			return
		}
		all, _, err := decodeAll(list, nil)
		if err != nil && checkDecoded(textfile.String(string(text))) == nil { // a cell is checked when it is used
			t.Fatal(err)
		}
		for _, m := range all {
			if m.Line < 1 || int64(m.Time) < earliest-2*day || int64(m.Time) > latest+33*day || m.Topic == "" && len(m.Cells) < 2 {
				t.Errorf("invalid message %+v", m)
			}
		}
	})
}

func FuzzMessages(f *testing.F) { fuzzTimed(f, false) }

func FuzzSeries(f *testing.F) { fuzzTimed(f, true) }
