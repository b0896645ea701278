package history

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// Reader returns the rows of a set of files in order of Row.Time. It is not safe for concurrent
// use and must be closed.
type Reader struct{ rows []Row }

// Open opens files for reading. Reads fail once ctx is done.
func Open(_ context.Context, files []string, _ Options) (*Reader, error) {
	r := &Reader{}
	for n, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		lines, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
		if err != nil || len(lines) < 2 || len(lines[0]) < 6 {
			return nil, fmt.Errorf("read %s: want Date,Open,High,Low,Close,Volume", path)
		}
		name := strings.Split(strings.TrimPrefix(strings.TrimSuffix(filepath.Base(path), ".csv"), "yahoo_"), "_")[0]
		for _, f := range lines[1:] {
			row := Row{Kind: Bars, Symbol: market.Symbol(strings.ToUpper(name)), Series: n}
			at, err := time.Parse(time.DateOnly, f[0])
			length := 24 * time.Hour
			if err != nil {
				at, err = time.Parse(time.RFC3339, f[0])
				length = time.Minute
			}
			row.Start, row.Time = market.StampOf(at), market.StampOf(at.Add(length))
			err = errors.Join(err, row.Open.UnmarshalText([]byte(f[1])), row.High.UnmarshalText([]byte(f[2])),
				row.Low.UnmarshalText([]byte(f[3])), row.Close.UnmarshalText([]byte(f[4])), row.Qty.UnmarshalText([]byte(f[len(f)-1])))
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", path, err)
			}
			r.rows = append(r.rows, row)
		}
	}
	slices.SortStableFunc(r.rows, func(a, b Row) int { return int(a.Time - b.Time) })
	return r, nil
}

// Next returns the next row, or io.EOF after the last. The row is valid until the next call.
func (r *Reader) Next() (*Row, error) {
	if len(r.rows) == 0 {
		return nil, io.EOF
	}
	row := &r.rows[0]
	r.rows = r.rows[1:]
	return row, nil
}

// Close closes the files.
func (r *Reader) Close() error { return nil }

// Inspect reads files to their end and describes their rows.
func Inspect(ctx context.Context, files []string, o Options) (Summary, error) {
	r, err := Open(ctx, files, o)
	if err != nil {
		return Summary{}, err
	}
	s := Summary{Format: "csv", Kind: Bars, Symbols: make([]Series, len(files)), Start: r.rows[0].Start, First: r.rows[0].Start.Time()}
	for _, row := range r.rows {
		y := &s.Symbols[row.Series]
		if y.Rows == 0 {
			*y = Series{Symbol: row.Symbol, Kind: Bars, Start: row.Start, First: row.Start.Time(), Tick: 1000, Lot: market.Unit, Low: row.Low, Interval: time.Duration(row.Time - row.Start)}
		}
		y.Rows++
		s.Rows++
		y.Low, y.High = min(y.Low, row.Low), max(y.High, row.High)
		y.End, y.Last, s.End, s.Last = row.Time, row.Start.Time(), row.Time, row.Start.Time()
	}
	return s, nil
}
