package stoplevels

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

var sample = Level{
	Strategy: "s1", Instrument: market.MustListed("SIM", "ACME"), Side: market.Sell, TIF: market.GTC,
	Qty: market.Unit, Stop: 97e9, Limit: 96e9, Net: -market.Unit, LiftedAt: 1, Expires: 2,
}

func TestStoreKeepsTheLatestLevelsThatFit(t *testing.T) {
	var writes, warnings int
	s := &Store{Account: "A1", Records: records.NewMemory(), Trusted: func() bool { return true }, Full: func() { warnings++ }}
	s.Propose = func(r records.Record, _ func(error)) {
		if writes++; writes == 1 {
			return // lost
		}
		if _, err := s.Records.Set(t.Context(), r.Key, r.Value, r.Revision); err != nil {
			t.Error(err)
		}
	}
	var now int64
	fit := records.MaxValue / len(encode([]Level{sample}))
	for _, n := range []int{1, 1000, 0, 2} {
		levels := slices.Repeat([]Level{sample}, n)
		for range 3 {
			now += writeEvery
			s.Save(levels, false, now)
		}
		if got := s.Load(); !slices.Equal(got, levels[:min(n, fit)]) {
			t.Errorf("loaded %d of %d levels, want %d", len(got), n, min(n, fit))
		}
	}
	s.Trusted = func() bool { return false }
	if writes != 5 || warnings != 1 || s.Load() != nil {
		t.Errorf("%d writes, %d warnings and the untrusted levels %v; want 5, 1 and none", writes, warnings, s.Load())
	}
}

func TestUrgentChangeFollowsThePreviousWriteAtOnce(t *testing.T) {
	var writes []func(error)
	s := &Store{Account: "A1", Records: records.NewMemory(), Wake: func() {}}
	s.Propose = func(r records.Record, done func(error)) {
		writes = append(writes, func(err error) {
			if err == nil {
				_, err = s.Records.Set(t.Context(), r.Key, r.Value, r.Revision)
			}
			done(err)
		})
	}
	levels := []Level{sample}
	move := func() uint64 {
		levels[0].Stop++
		s.Save(levels, true, 1)
		return s.Latest(sample.Instrument)
	}
	check := func(change uint64, saved bool, proposed int) {
		t.Helper()
		if s.Save(levels, false, 1); s.Saved(sample.Instrument, change) != saved || len(writes) != proposed {
			t.Fatalf("change %d: saved %t after %d writes, want %t after %d", change, !saved, len(writes), saved, proposed)
		}
	}
	first, second := move(), move()
	check(first, false, 1)
	writes[0](nil)
	check(first, true, 2)
	check(second, false, 2)
	writes[1](records.ErrUnsupported)
	check(second, true, 2)
}

func FuzzDecode(f *testing.F) {
	f.Add(encode([]Level{sample}) + "{}\n[")
	f.Fuzz(func(t *testing.T, text string) {
		if levels := decode(text); !slices.Equal(decode(encode(levels)), levels) {
			t.Errorf("%v does not survive a round trip", levels)
		}
	})
}
