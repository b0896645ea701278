package exec

import (
	"encoding/hex"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
)

func sampleFailedExits() []byte {
	all := map[failedKey]failedExit{
		{market.MustListed("SIM", "A"), stopExit}: {side: market.Sell, keep: 3, since: 4, reason: "a"},
	}
	return coding.EncodeEntry("", &all, codeFailedExits).Value
}

func TestMissedExitsKeepTheirFormat(t *testing.T) {
	const want = "010105414053494d040406080161"
	if got := hex.EncodeToString(sampleFailedExits()); got != want {
		t.Errorf("the entry is %s, want %s", got, want)
	}
}

func FuzzMissedExits(f *testing.F) {
	f.Add(sampleFailedExits())
	f.Fuzz(func(t *testing.T, b []byte) { checkEntry(t, b, codeFailedExits) })
}
