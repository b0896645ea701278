package strategy

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/timers"
)

func sampleEntries() [][]byte {
	i, d := market.MustListed("SIM", "A"), risk.Cause{1}
	leg := request.Order{Intent: risk.Intent{Instrument: i, Side: market.Sell, Qty: 2, Price: 3}, After: d}
	target := storedTarget{requestedAt: 4, position: 5, weighted: true}
	target.qty, target.first, target.final, target.within = 6, 7, request.EndedLate, bounds{8, 9}
	requests := storedRequests{laterLegs: []request.Order{leg}}
	return [][]byte{
		coding.EncodeEntry("", &target, codeStoredTarget).Value,
		coding.EncodeEntry("", &timers.StoredTimer{Due: 1, Period: 2, FromStart: true, At: 0, Session: true, AtClose: false, Calendar: "XNYS", Fired: 3, Reduces: true}, timers.CodeStoredTimer).Value,
		coding.EncodeEntry("", &requests, codeStoredRequests).Value,
	}
}

// Entries share their coders with recordings, so a new version of those must not change them.
func TestEntriesKeepTheirFormat(t *testing.T) {
	for n, want := range []string{
		"0c0a00000000000e08000000000000000000000000000100046c61746500001012000000",
		"020401010004584e5953060001",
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
		checkEntry(t, b, codeStoredTarget)
		checkEntry(t, b, timers.CodeStoredTimer)
		checkEntry(t, b, codeStoredRequests)
	})
}

func checkEntry[T any](t *testing.T, b []byte, code func(*coding.Coder, *T)) {
	entry := coding.EncodeEntry("", new(T), code)
	entry.Value = b
	if v, ok := coding.DecodeEntry(noMemory{}, entry, code); ok {
		entry = coding.EncodeEntry("", &v, code)
		if again, ok := coding.DecodeEntry(noMemory{}, entry, code); !ok || !bytes.Equal(coding.EncodeEntry("", &again, code).Value, entry.Value) {
			t.Errorf("%+v changes when it is stored again", v)
		}
	}
}
