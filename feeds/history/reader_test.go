package history_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/testing/soak"
)

var seed = flag.Uint64("seed", 1, "seed of the random tests")

// stamped returns a file of equal bars at the given times.
func stamped(times ...string) string {
	return header + strings.Join(times, ",1,1,1,1,1\n") + ",1,1,1,1,1\n"
}

// spans returns the rows of a file from stamped, given the start and end of each.
func spans(pairs ...string) string {
	return "X " + strings.Join(pairs, " 1 1 1 1 1\nX ") + " 1 1 1 1 1\n"
}

func TestBarIsDeliveredAtItsClose(t *testing.T) {
	lastSeconds := spans("2024-01-12T00:00:57 2024-01-12T00:00:58", "2024-01-12T00:00:58 2024-01-12T00:00:59", "2024-01-12T00:00:59 2024-01-12T00:01:00")
	york := history.Options{Timezone: zone(t, "America/New_York")}
	check(t, []example{
		{name: "Friday and Monday", files: one(stamped("2024-01-12", "2024-01-15")), want: spans("2024-01-12 2024-01-13", "2024-01-15 2024-01-16")},
		{
			name: "starts with a gap", files: one(stamped("2024-01-12 15:55", "2024-01-15 09:30", "2024-01-15 09:35")),
			want: spans("2024-01-12T15:55:00 2024-01-12T16:00:00", "2024-01-15T09:30:00 2024-01-15T09:35:00", "2024-01-15T09:35:00 2024-01-15T09:40:00"),
		},
		{
			name: "day of 25 hours in a zone", files: one(stamped("2024-11-02", "2024-11-03")), options: york,
			want: spans("2024-11-02T04:00:00 2024-11-03T04:00:00", "2024-11-03T04:00:00 2024-11-04T05:00:00"),
		},
		{
			name: "day of 25 hours with offsets", files: one(stamped("2024-11-03 00:00-04:00", "2024-11-04 00:00-05:00")),
			want: spans("2024-11-03T04:00:00 2024-11-04T05:00:00", "2024-11-04T05:00:00 2024-11-05T05:00:00"),
		},
		{
			name: "day of 23 hours with offsets", files: one(stamped("2024-03-10 00:00-05:00", "2024-03-11 00:00-04:00")),
			want: spans("2024-03-10T05:00:00 2024-03-11T05:00:00", "2024-03-11T05:00:00 2024-03-12T04:00:00"),
		},
		{
			name: "repeated hour", files: one(stamped("2024-11-03 00:00", "2024-11-03 01:00", "2024-11-03 01:00", "2024-11-03 02:00")), options: york,
			want: spans("2024-11-03T04:00:00 2024-11-03T05:00:00", "2024-11-03T05:00:00 2024-11-03T06:00:00", "2024-11-03T06:00:00 2024-11-03T07:00:00", "2024-11-03T07:00:00 2024-11-03T08:00:00"),
		},
		{
			name: "repeated hour, newest first", files: one(stamped("2024-11-03 03:00", "2024-11-03 02:00", "2024-11-03 01:00", "2024-11-03 01:00")), options: york,
			want: spans("2024-11-03T05:00:00 2024-11-03T06:00:00", "2024-11-03T06:00:00 2024-11-03T07:00:00", "2024-11-03T07:00:00 2024-11-03T08:00:00", "2024-11-03T08:00:00 2024-11-03T09:00:00"),
		},
		{name: "repeated hour without a zone", files: one(stamped("2024-11-03 01:00", "2024-11-03 01:30", "2024-11-03 01:00", "2024-11-03 01:30")), err: "line 4: time 2024-11-03T01:00:00Z goes back from 2024-11-03T01:30:00Z on line 3; sort the rows by time; if these are local times and the clocks went back, set --timezone"},
		{name: "skipped hour", files: one(stamped("2024-03-10 01:30", "2024-03-10 02:30")), options: york, err: "line 3: time \"2024-03-10 02:30\" does not exist in America/New_York"},
		{
			name: "weeks with a holiday", files: one(stamped("2024-01-08", "2024-01-16", "2024-01-22", "2024-01-29")),
			want: spans("2024-01-08 2024-01-15", "2024-01-16 2024-01-23", "2024-01-23 2024-01-29", "2024-01-29 2024-02-05"),
		},
		{
			name: "weeks and a partial one", files: one(stamped("2024-01-01", "2024-01-08", "2024-01-15", "2024-01-16")), notice: "within the previous bar was skipped",
			want: spans("2024-01-01 2024-01-08", "2024-01-08 2024-01-15", "2024-01-15 2024-01-22"),
		},
		{name: "months", files: one(stamped("2023-02-01", "2023-03-01", "2023-04-03")), want: spans("2023-02-01 2023-03-01", "2023-03-01 2023-04-01", "2023-04-03 2023-05-01")},
		{name: "months without a day", files: one(stamped("2024-01", "2024-02")), want: spans("2024-01-01 2024-02-01", "2024-02-01 2024-03-01")},
		{
			name: "months in Tokyo, stamped in UTC", files: one(stamped("2023-01-31T15:00Z", "2023-02-28T15:00Z")),
			want: spans("2023-01-31T15:00:00 2023-02-28T15:00:00", "2023-02-28T15:00:00 2023-03-31T15:00:00"),
		},
		{name: "months stamped at their end", files: one(stamped("2024-01-31", "2024-02-29")), options: history.Options{BarTime: "end"}, want: spans("2024-01-01 2024-02-01", "2024-02-01 2024-03-01")},
		{
			name: "only a close time", files: one(strings.Replace(stamped("2024-01-12 09:00:59.999", "2024-01-12 09:01:59.999"), "Date", "close_time", 1)),
			want: spans("2024-01-12T09:00:00 2024-01-12T09:01:00", "2024-01-12T09:01:00 2024-01-12T09:02:00"),
		},
		{
			name: "open and close time", files: one("open_time,close_time," + stamped("1705017600,1705017659", "1705021200,1705021320")[5:]),
			want: spans("2024-01-12 2024-01-12T00:01:00", "2024-01-12T01:00:00 2024-01-12T01:02:00"),
		},
		{
			name:  "seconds with open and close time",
			files: one("open_time,close_time," + stamped("1705017657,1705017658", "1705017658,1705017659", "1705017659,1705017660")[5:]),
			want:  lastSeconds,
		},
		{name: "seconds with only a close time", files: one("close_time," + stamped("1705017658", "1705017659", "1705017660")[5:]), want: lastSeconds},
		{name: "seconds, newest first", files: one("close_time," + stamped("1705017660", "1705017659", "1705017658")[5:]), want: lastSeconds},
		{name: "last instants of seconds", files: one("close_time," + stamped("1705017657999", "1705017658999", "1705017659999")[5:]), want: lastSeconds},
		{name: "seconds that begin with an ambiguous close time", files: one("close_time,close\n1705017659,1\n1705017660,2\n1705017661,3\n"), err: "line 3"},
		{name: "one date", files: one(stamped("2024-01-12")), want: spans("2024-01-12 2024-01-13")},
		{name: "one time", files: one(stamped("2024-01-12 09:00")), err: "set --interval"},
		{name: "one time and the option", files: one(stamped("2024-01-12 09:00")), options: history.Options{Interval: time.Hour}, want: spans("2024-01-12T09:00:00 2024-01-12T10:00:00")},
		{name: "one time and the file name", files: []string{"X_H4.csv", stamped("2024-01-12 08:00")}, want: spans("2024-01-12T08:00:00 2024-01-12T12:00:00")},
		{
			name: "the data overrules the file name", files: []string{"X-1m.csv", stamped("2024-01-12 08:00", "2024-01-12 09:00")},
			want: spans("2024-01-12T08:00:00 2024-01-12T09:00:00", "2024-01-12T09:00:00 2024-01-12T10:00:00"),
		},
		{
			name: "interval too long", files: one(stamped("2024-01-12 08:00", "2024-01-12 08:01", "2024-01-12 08:02")), options: history.Options{Interval: time.Hour},
			err: "line 3: the bar at 2024-01-12T08:01:00Z starts before the one on line 2 ends",
		},
	})
}

func TestFilesMergeByDeliveryTime(t *testing.T) {
	const trades = "time,price,size\n"
	trade := func(second, price int) string { return fmt.Sprintf("%d,%d,1\n", 1705017600+second, price) }
	check(t, []example{
		{
			name: "a day after its hours", files: []string{"D.csv", stamped("2024-01-12"), "H.csv", stamped("2024-01-12T22:00Z", "2024-01-12T23:00Z", "2024-01-13T00:00Z")},
			want: "H 2024-01-12T22:00:00 2024-01-12T23:00:00 1 1 1 1 1\nD 2024-01-12 2024-01-13 1 1 1 1 1\nH 2024-01-12T23:00:00 2024-01-13 1 1 1 1 1\nH 2024-01-13 2024-01-13T01:00:00 1 1 1 1 1\n",
		},
		{name: "parts in any order", files: []string{"X-2024-02.csv", header + row2 + row3, "X-2024-01.csv", header + row1}, want: bars},
		{name: "an empty part", files: []string{"X-1.csv", header, "X-2.csv", plain}, want: bars, notice: "files without rows were skipped (X-1.csv)"},
		{name: "overlapping parts", files: []string{"X-1.csv", header + row1 + row2, "X-2.csv", header + row2 + row3}, want: bars, notice: "duplicate rows were skipped (X-2.csv, line 2)"},
		{name: "parts that disagree", files: []string{"X-1.csv", plain, "X-2.csv", stamped("2024-01-16")}, err: "X-1.csv line 4"},
		{name: "two bar lengths", files: []string{"X-1d.csv", plain, "X-1h.csv", stamped("2024-01-15 09:00", "2024-01-15 10:00")}, err: "overlaps the one on"},
		{name: "with and without zone", files: []string{"A.csv", stamped("2024-01-15T09:00Z", "2024-01-15T10:00Z"), "B.csv", stamped("2024-01-15 09:00", "2024-01-15 10:00")}, err: "B.csv: line 2: the times have no zone"},
		{
			name: "overlapping trades", files: []string{"X-1.csv", trades + trade(1, 5) + trade(2, 6) + trade(2, 7), "X-2.csv", trades + trade(2, 7) + trade(2, 8) + trade(3, 9)}, notice: "duplicate rows",
			want: "X 2024-01-12T00:00:01 1@5 +0\nX 2024-01-12T00:00:02 1@6 +0\nX 2024-01-12T00:00:02 1@7 +0\nX 2024-01-12T00:00:02 1@8 +0\nX 2024-01-12T00:00:03 1@9 +0\n",
		},
		{name: "interleaved trades", files: []string{"X-1.csv", trades + trade(1, 5) + trade(3, 6), "X-2.csv", trades + trade(2, 7)}, err: "X-1.csv: line 3: the trades of X overlap in time"},
		{name: "equal trades without an ID", files: one(trades + trade(1, 5) + trade(1, 5)), want: strings.Repeat("X 2024-01-12T00:00:01 1@5 +0\n", 2), notice: "were kept (X.csv, line 3)"},
		{
			name: "equal trades with IDs", files: one("id," + trades + "7," + trade(1, 5) + "8," + trade(1, 5) + "7," + trade(1, 5)),
			want: strings.Repeat("X 2024-01-12T00:00:01 1@5 +0\n", 2), notice: "duplicate rows were skipped (X.csv, line 4)",
		},
	})
}

func TestGapsLeaveOutWeekendsUnlessTheSymbolTradesThen(t *testing.T) {
	for _, c := range []struct {
		days    []string
		gaps    int64
		longest string
	}{
		{[]string{"2024-01-11", "2024-01-12", "2024-01-15", "2024-01-17"}, 1, "2024-01-16 2024-01-17"},
		{[]string{"2024-01-11", "2024-01-12", "2024-01-15", "2024-01-16", "2024-01-17", "2024-01-19", "2024-01-20"}, 2, "2024-01-13 2024-01-15"},
	} {
		_, s, err := read(t, write(t, one(stamped(c.days...))...), history.Options{})
		if err != nil || s.Gaps != c.gaps || s.LongestGaps[0].From.Format("2006-01-02 ")+s.LongestGaps[0].To.Format(time.DateOnly) != c.longest {
			t.Errorf("%v: got %d gaps %v and error %v, want %d and the longest %s", c.days, s.Gaps, s.LongestGaps, err, c.gaps, c.longest)
		}
	}
}

// A table of several symbols gives the same bars however it is sorted or split, and dropping its
// end does not change the bars before that.
func TestRowOrderAndLaterRowsDoNotChangeBars(t *testing.T) {
	t.Logf("-seed %d", *seed)
	rng := rand.New(rand.NewPCG(*seed, 0))
	for range soak.N(4, 200) {
		var byTime []string
		for minute := range 250 + rng.IntN(100) {
			for _, symbol := range []string{"A", "B", "C"} {
				if rng.IntN(4) > 0 {
					byTime = append(byTime, fmt.Sprintf("%s,%d,%d.25,%d\n", symbol, 1705017600+60*minute, 1+rng.IntN(99), rng.IntN(1e6)))
				}
			}
		}
		rowsOf := func(parts ...[]string) []string {
			var pairs []string
			for i, part := range parts {
				pairs = append(pairs, fmt.Sprint(i, ".csv"), "symbol,time,close,volume\n"+strings.Join(part, ""))
			}
			rows, _, err := read(t, write(t, pairs...), history.Options{})
			if err != nil {
				t.Fatal(err)
			}
			return slices.Sorted(strings.Lines(rows))
		}
		reversed := func(lines []string) []string {
			lines = slices.Clone(lines)
			slices.Reverse(lines)
			return lines
		}
		want, bySymbol, cut := rowsOf(byTime), slices.Sorted(slices.Values(byTime)), 100+rng.IntN(len(byTime)-200)
		for name, parts := range map[string][][]string{
			"newest first": {reversed(byTime)}, "by symbol": {bySymbol}, "by symbol, newest first": {reversed(bySymbol)},
			"overlapping parts": {reversed(byTime[cut-20:]), byTime[:cut]},
		} {
			if !slices.Equal(rowsOf(parts...), want) {
				t.Fatalf("%s: other bars than in order of time", name)
			}
		}
		for _, row := range rowsOf(byTime[:cut]) {
			if _, found := slices.BinarySearch(want, row); !found {
				t.Fatalf("the first %d rows give a bar that the whole file does not: %s", cut, row)
			}
		}
	}
}

// minuteBars writes n bars in the form of a Yahoo download.
func minuteBars(t testing.TB, n int, newestFirst bool) []string {
	b := []byte("Datetime,Open,High,Low,Close,Adj Close,Volume\n")
	for i := range n {
		if newestFirst {
			i = n - 1 - i
		}
		b = time.Unix(1e9+60*int64(i), 0).UTC().AppendFormat(b, time.DateTime)
		b = fmt.Appendf(b, ",%[1]d.25,%[1]d.75,%[1]d.01,%[1]d.5,%[1]d.123456,%d\n", 100+i*7919%900, i*31%100000)
	}
	return write(t, "X.csv", string(b))
}

func TestReadingDoesNotAllocatePerRow(t *testing.T) {
	for _, newestFirst := range []bool{false, true} {
		r, err := history.Open(t.Context(), minuteBars(t, 5000, newestFirst), history.Options{})
		if err != nil {
			t.Fatal(err)
		}
		allocations := testing.AllocsPerRun(2, func() {
			for range 1500 {
				if _, err := r.Next(); err != nil {
					t.Fatal(err)
				}
			}
		})
		if err := r.Close(); err != nil || allocations > 5 {
			t.Errorf("newest first %v: %v allocations for 1500 rows, error %v", newestFirst, allocations, err)
		}
	}
}

func TestLargeNewestFirstFileGoesThroughATemporaryFile(t *testing.T) {
	const n = 5000
	paths, temp := minuteBars(t, n, true), t.TempDir()
	history.SetSpoolMemory(t, 10_000)
	t.Setenv("TMPDIR", temp)
	got, _, err := read(t, paths, history.Options{})
	want, _, _ := read(t, minuteBars(t, n, false), history.Options{})
	if left, _ := os.ReadDir(temp); err != nil || got != want || len(left) > 0 {
		t.Errorf("got error %v, the same rows: %v, files left: %v", err, got == want, left)
	}
	t.Setenv("TMPDIR", temp+"/missing")
	if _, err := history.Inspect(t.Context(), paths, history.Options{}); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("without a temporary directory: got %v", err)
	}
}

func TestCancelStopsReading(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	rows := 0
	_, err := history.Scan(ctx, minuteBars(t, 5000, false), history.Options{}, func(*history.Row) {
		rows++
		cancel()
	})
	if !errors.Is(err, context.Canceled) || rows > 2000 {
		t.Errorf("got %v after %d rows", err, rows)
	}
}

func TestMissingFileAndDirectoryAreErrors(t *testing.T) {
	if _, err := history.Open(t.Context(), []string{"missing.csv"}, history.Options{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: got %v", err)
	}
	if _, err := history.Open(t.Context(), []string{t.TempDir()}, history.Options{}); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("directory: got %v", err)
	}
}

func BenchmarkCSV(b *testing.B) {
	const n = 200_000
	for _, newestFirst := range []bool{false, true} {
		paths := minuteBars(b, n, newestFirst)
		run := func(name string, pass func() error) {
			b.Run(fmt.Sprintf("%s/newestFirst=%v", name, newestFirst), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := pass(); err != nil && !errors.Is(err, io.EOF) {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(n*b.N)/b.Elapsed().Seconds(), "rows/s")
			})
		}
		run("Open", func() error {
			r, err := history.Open(b.Context(), paths, history.Options{})
			if err != nil {
				return err
			}
			for err == nil {
				_, err = r.Next()
			}
			return errors.Join(err, r.Close())
		})
		run("Inspect", func() error {
			_, err := history.Inspect(b.Context(), paths, history.Options{})
			return err
		})
	}
}
