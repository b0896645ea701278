package bench_test

import (
	"testing"

	"github.com/failshut/failshut/bench"
)

func TestViewRoundsWithoutExponents(t *testing.T) {
	v := bench.Answer{
		Medians: []bench.Row{{Achieved: 1_234_567, P50: new(int64(12_345)), P99: new(int64(999_700))}},
		Targets: []bench.Target{{Text: "restart (ns)", Got: new(123_456_789.0), Wanted: 2e9, Met: new(true)}},
	}.DeskView()
	if r := v.Rows[0]; r.Rate != "1230000" || r.P50 != "12.3µs" || r.P99 != "1ms" {
		t.Errorf("row = %+v, want 1230000, 12.3µs and 1ms", r)
	}
	if want := (bench.ViewTarget{Text: "restart", Got: "123ms", Wanted: "2s", Met: "yes"}); v.Targets[0] != want {
		t.Errorf("target = %+v, want %+v", v.Targets[0], want)
	}
}
