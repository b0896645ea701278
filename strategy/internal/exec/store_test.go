package exec

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/target"
)

func sampleEntries() [][]byte {
	i, d := market.MustListed("SIM", "A"), risk.Cause{1}
	leg := request.Order{Intent: risk.Intent{Instrument: i, Side: market.Sell, Qty: 2, Price: 3}, After: d}
	want := target.Stored{RequestedAt: 4, Position: 5, Weighted: true}
	want.Qty, want.First, want.Final, want.Within = 6, 7, request.EndedLate, target.Bounds{Bps: 8, Time: 9}
	requests := storedRequests{dependents: []request.Order{leg}}
	return [][]byte{
		coding.EncodeEntry("", &want, target.CodeStored).Value,
		coding.EncodeEntry("", &requests, codeStoredRequests).Value,
	}
}

// Entries share their coders with recordings, so a new version of those must not change them.
func TestEntriesKeepTheirFormat(t *testing.T) {
	for n, want := range []string{
		"0c0a00000000000e08000000000000000000000000000100046c61746500001012000000",
		"000100000105414053494d04000004060000000000000000000000000000000101000000000000000000000000" +
			"00000000000000000000000000000000000000000000",
	} {
		if got := hex.EncodeToString(sampleEntries()[n]); got != want {
			t.Errorf("entry %d is %s, want %s", n, got, want)
		}
	}
}

func FuzzEntries(f *testing.F) {
	for _, b := range sampleEntries() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		checkEntry(t, b, target.CodeStored)
		checkEntry(t, b, codeStoredRequests)
	})
}

func checkEntry[T any](t *testing.T, b []byte, code func(*coding.Coder, *T)) {
	entry := coding.EncodeEntry("", new(T), code)
	entry.Value = b
	if v, ok := coding.DecodeEntry(ignoredDamage{}, entry, code); ok {
		entry = coding.EncodeEntry("", &v, code)
		if again, ok := coding.DecodeEntry(ignoredDamage{}, entry, code); !ok ||
			!bytes.Equal(coding.EncodeEntry("", &again, code).Value, entry.Value) {
			t.Errorf("%+v changes when it is stored again", v)
		}
	}
}

// ignoredDamage is a log that does not suspend its strategy.
type ignoredDamage struct{ commit.Log }

func (ignoredDamage) Suspend(string, bool) {}
