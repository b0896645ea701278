package timers

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy/internal/coding"
)

func sampleEntry() commit.Entry {
	t := storedTimer{due: 1, period: 2, fromStart: true, session: true, calendar: "XNYS", fired: 3, reduces: true}
	return coding.EncodeEntry("", &t, codeStoredTimer)
}

// Entries share their coders with recordings, so a new version of those must not change them.
func TestStoredTimerKeepsItsFormat(t *testing.T) {
	const want = "020401010004584e5953060001"
	if got := hex.EncodeToString(sampleEntry().Value); got != want {
		t.Errorf("the entry is %s, want %s", got, want)
	}
}

// ignoredDamage is a log that does not suspend its strategy.
type ignoredDamage struct{ commit.Log }

func (ignoredDamage) Suspend(string, bool) {}

func FuzzStoredTimer(f *testing.F) {
	f.Add(sampleEntry().Value)
	f.Fuzz(func(t *testing.T, b []byte) {
		v, ok := coding.DecodeEntry(ignoredDamage{}, commit.Entry{Value: b}, codeStoredTimer)
		if !ok {
			return
		}
		entry := coding.EncodeEntry("", &v, codeStoredTimer)
		again, ok := coding.DecodeEntry(ignoredDamage{}, entry, codeStoredTimer)
		if !ok || !bytes.Equal(coding.EncodeEntry("", &again, codeStoredTimer).Value, entry.Value) {
			t.Errorf("%+v changes when it is stored again", v)
		}
	})
}
