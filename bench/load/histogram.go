package load

import (
	"fmt"
	"io"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// The histogram's range in nanoseconds, and its number of significant digits.
const (
	minLatency = 1
	maxLatency = int64(10e9)
	digits     = 3
)

// Latencies is a histogram of durations from 1 ns to 10 s, with three significant digits. Values
// outside that range are clamped. It is not safe for concurrent use.
type Latencies struct{ h *hdrhistogram.Histogram }

// NewLatencies returns an empty histogram.
func NewLatencies() *Latencies { return &Latencies{hdrhistogram.New(minLatency, maxLatency, digits)} }

// Record adds a latency in nanoseconds. It does not allocate.
func (l *Latencies) Record(ns int64) {
	_ = l.h.RecordValue(min(max(ns, minLatency), maxLatency)) // it cannot fail inside the range
}

// Merge adds the samples of o to l.
func (l *Latencies) Merge(o *Latencies) { l.h.Merge(o.h) }

// MarshalText returns the histogram in HdrHistogram's compressed base64 encoding, so that runs in
// separate processes can be merged.
func (l *Latencies) MarshalText() ([]byte, error) {
	return l.h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
}

// UnmarshalText replaces l with a histogram that MarshalText has encoded.
func (l *Latencies) UnmarshalText(text []byte) error {
	h, err := hdrhistogram.Decode(text)
	if err != nil {
		return fmt.Errorf("decode the histogram: %w", err)
	}
	l.h = h
	return nil
}

// Count returns the number of samples.
func (l *Latencies) Count() int64 { return l.h.TotalCount() }

// At returns the latency, in nanoseconds, at a percentile between 0 and 100.
func (l *Latencies) At(percentile float64) int64 { return l.h.ValueAtQuantile(percentile) }

// Max returns the highest latency, in nanoseconds.
func (l *Latencies) Max() int64 { return l.h.Max() }

// Percentiles summarizes a latency distribution, in nanoseconds.
type Percentiles struct {
	P50, P90, P99, P999, P9999, Max int64
}

// Percentiles returns a summary of the histogram, or false if it is empty.
func (l *Latencies) Percentiles() (Percentiles, bool) {
	if l.Count() == 0 {
		return Percentiles{}, false
	}
	return Percentiles{l.At(50), l.At(90), l.At(99), l.At(99.9), l.At(99.99), l.Max()}, true
}

// Point is the latency at one percentile.
type Point struct {
	Percentile float64 // 0 to 100
	Ns         int64
}

// Curve returns the cumulative distribution, with points closer together towards the tail.
func (l *Latencies) Curve() []Point {
	var out []Point
	for _, b := range l.h.CumulativeDistributionWithTicks(5) {
		out = append(out, Point{b.Quantile, b.ValueAt})
	}
	return out
}

// WriteHgrm writes the distribution in HdrHistogram's text format, in microseconds.
func (l *Latencies) WriteHgrm(w io.Writer) error {
	if _, err := l.h.PercentilesPrint(w, 5, 1000); err != nil {
		return fmt.Errorf("write the histogram: %w", err)
	}
	return nil
}
