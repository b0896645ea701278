package stoplevels

import (
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

var sample = Level{
	Strategy: "s1", Instrument: market.MustListed("SIM", "ACME"), Side: market.Sell, TIF: market.GTC,
	Qty: market.Unit, Stop: 97e9, Limit: 96e9, Net: -market.Unit, LiftedAt: 1, Expires: 2,
}

var bid = Order{ID: "7", Instrument: sample.Instrument, Side: market.Buy, Open: 2 * market.Unit, Cum: market.Unit}

// memoryStore returns a store whose writes succeed at once.
func memoryStore(t *testing.T) *Store {
	s := &Store{Account: "A1", Records: records.NewMemory(), Trusted: func() bool { return true }, Full: func() {}}
	s.Propose = func(r records.Record, _ func(error)) {
		if _, err := s.Records.Set(t.Context(), r.Key, r.Value, r.Revision); err != nil {
			t.Error(err)
		}
	}
	return s
}

func TestFullRecordLosesOrdersBeforeLevels(t *testing.T) {
	s := memoryStore(t)
	s.Save(State{[]Level{sample, sample}, slices.Repeat([]Order{bid}, 1000)}, true, 1)
	got := s.Load()
	if n := len(got.Orders); !slices.Equal(got.Levels, []Level{sample, sample}) || n < 200 || n == 1000 || got.Orders[0] != bid {
		t.Errorf("loaded %d levels and %d orders, want both levels and the orders that fit", len(got.Levels), n)
	}
}

// A released node reads every line as a level.
func TestReaderOfVersion1SkipsOrders(t *testing.T) {
	text := encode(State{[]Level{sample}, []Order{bid}})
	lines := strings.Split(text, "\n")
	var levels []Level
	for _, line := range lines {
		levels = append(levels, decode(line).Levels...)
	}
	if len(lines) != 4 || !slices.Equal(levels, []Level{sample}) {
		t.Errorf("the levels in %q are %+v, want only the stop", text, levels)
	}
}

func TestRecordLagsUntilItHasTheOrdersThatDidNotWait(t *testing.T) {
	s, state := memoryStore(t), State{Levels: []Level{sample}}
	check := func(when string, want bool) {
		t.Helper()
		if got := s.Lags(sample.Instrument); got != want {
			t.Errorf("%s: Lags = %t, want %t", when, got, want)
		}
	}
	check("at the start", true)
	s.Save(state, false, 1)
	s.Save(state, false, 2)
	check("after the first write", false)
	s.Skip(sample.Instrument)
	state.Orders = []Order{bid}
	s.Save(state, false, 3)
	check("before the next write is due", true)
	s.Save(state, false, 2*writeEvery)
	s.Save(state, false, 2*writeEvery)
	check("after that write", false)
	state.Orders = nil
	s.Save(state, false, 2*writeEvery)
	check("after an order has ended", false)
	s.Restart()
	check("after a change of owner", true)
	s.Save(state, true, 3*writeEvery)
	s.Save(state, false, 3*writeEvery)
	check("after the new owner's write", false)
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
	fit := records.MaxValue / len(encode(State{Levels: []Level{sample}}))
	for _, n := range []int{1, 1000, 0, 2} {
		levels := slices.Repeat([]Level{sample}, n)
		for range 3 {
			now += writeEvery
			s.Save(State{Levels: levels}, false, now)
		}
		if got := s.Load().Levels; !slices.Equal(got, levels[:min(n, fit)]) {
			t.Errorf("loaded %d of %d levels, want %d", len(got), n, min(n, fit))
		}
	}
	s.Trusted = func() bool { return false }
	if writes != 5 || warnings != 1 || s.Load().Levels != nil {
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
		s.Save(State{Levels: levels}, true, 1)
		return s.Latest(sample.Instrument)
	}
	check := func(change uint64, saved bool, proposed int) {
		t.Helper()
		if s.Save(State{Levels: levels}, false, 1); s.Saved(sample.Instrument, change) != saved || len(writes) != proposed {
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
	f.Add(encode(State{[]Level{sample}, []Order{bid}}) + "{}\n[")
	f.Fuzz(func(t *testing.T, text string) {
		if s := decode(text); !decode(encode(s)).equal(s) {
			t.Errorf("%v does not survive a round trip", s)
		}
	})
}
