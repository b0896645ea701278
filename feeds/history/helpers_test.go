package history_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// write creates files from pairs of name and content, and returns their paths.
func write(t testing.TB, pairs ...string) (paths []string) {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(pairs); i += 2 {
		paths = append(paths, filepath.Join(dir, pairs[i]))
		if err := os.WriteFile(paths[i/2], []byte(pairs[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

// at formats a time in UTC, without a clock at midnight.
func at(t market.Timestamp) string {
	return strings.TrimSuffix(time.Unix(0, int64(t)).UTC().Format("2006-01-02T15:04:05.999999999"), "T00:00:00")
}

func rowText(r *history.Row) string {
	switch r.Kind {
	case history.Bars:
		return fmt.Sprintf("%s %s %s %s %s %s %s %s\n", r.Symbol, at(r.Start), at(r.Time), r.Open, r.High, r.Low, r.Close, r.Qty)
	case history.Trades:
		return fmt.Sprintf("%s %s %s@%s %+d\n", r.Symbol, at(r.Time), r.Qty, r.Price, r.Aggressor.Sign())
	default:
		return fmt.Sprintf("%s %s %s@%s %s@%s\n", r.Symbol, at(r.Time), r.BidQty, r.Bid, r.AskQty, r.Ask)
	}
}

// drain returns the rows of r as text, one a line. It fails t if they break the order that Row
// promises.
func drain(t testing.TB, r *history.Reader) (string, error) {
	t.Helper()
	var out strings.Builder
	var last market.Timestamp
	ends := map[int]market.Timestamp{}
	for {
		row, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out.String(), r.Close()
		} else if err != nil {
			return out.String(), errors.Join(err, r.Close())
		}
		if out.Len() > 0 && row.Time < last || !row.Symbol.Valid() {
			t.Fatalf("after a row at %s: %s", last, rowText(row))
		}
		if end, seen := ends[row.Series]; row.Kind == history.Bars {
			if row.Start >= row.Time || seen && row.Start < end || row.Low > min(row.Open, row.Close) || row.High < max(row.Open, row.Close) {
				t.Fatalf("after a bar that ends at %s: %s", end, rowText(row))
			}
			ends[row.Series] = row.Time
		}
		last = row.Time
		out.WriteString(rowText(row))
	}
}

// read returns the rows of the files as text. It fails t unless Open, Inspect and Summary.Open
// agree.
func read(t testing.TB, paths []string, o history.Options) (string, history.Summary, error) {
	t.Helper()
	var rows string
	r, err := history.Open(t.Context(), paths, o)
	if err == nil {
		rows, err = drain(t, r)
	}
	s, inspectErr := history.Inspect(t.Context(), paths, o)
	if (err == nil) != (inspectErr == nil) {
		t.Fatalf("Open gives %v, and Inspect gives %v", err, inspectErr)
	}
	if err != nil {
		return rows, s, inspectErr
	}
	if r, err = s.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	if again, err := drain(t, r); err != nil || again != rows || s.Rows != int64(strings.Count(rows, "\n")) {
		t.Fatalf("Open gives\n%sInspect counts %d rows, and its Open gives %v and\n%s", rows, s.Rows, err, again)
	}
	return rows, s, nil
}

// example is a set of files and what reading them gives.
type example struct {
	name    string
	files   []string // pairs of name and content
	options history.Options
	want    string // the rows
	format  string
	notice  string // part of a notice; without it there must be none
	err     string // part of the error
}

// namesOption reports whether err names a flag that settles how to read a file.
func namesOption(err error) bool {
	return strings.Contains(strings.NewReplacer("--bad-rows", "", "--format-", "").Replace(err.Error()), " --")
}

func one(content string) []string { return []string{"X.csv", content} }

func check(t *testing.T, examples []example) {
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			got, s, err := read(t, write(t, e.files...), e.options)
			if e.err != "" {
				_, located := errors.AsType[*history.Error](err)
				if !located || !strings.Contains(err.Error(), e.err) || errors.Is(err, history.ErrAmbiguous) != namesOption(err) {
					t.Fatalf("got error %v after rows\n%swant a history.Error with %q that is ambiguous if it names a flag", err, got, e.err)
				}
				return
			}
			if err != nil || got != e.want || e.format != "" && s.Format != e.format {
				t.Fatalf("got error %v, format %q and rows\n%swant format %q and\n%s", err, s.Format, got, e.format, e.want)
			}
			if notices := strings.Join(s.Notices, "\n"); !strings.Contains(notices, e.notice) || e.notice == "" && notices != "" {
				t.Errorf("got notices %q, want %q", notices, e.notice)
			}
		})
	}
}

func zone(t testing.TB, name string) *time.Location {
	z, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return z
}
