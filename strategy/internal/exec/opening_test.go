package exec

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/run"
)

func TestHeldCancelIsSentBeforeTheOpen(t *testing.T) {
	open := time.Date(2026, 3, 2, 14, 30, 0, 0, time.UTC)
	for night, want := range map[time.Duration]time.Duration{
		65 * time.Hour: 10 * time.Minute, 8 * time.Minute: 2 * time.Minute, time.Second: 10 * time.Second,
	} {
		if got := open.Sub(cancelTime(open.Add(-night), open)); got != want {
			t.Errorf("a cancel from %v before the open is sent %v before it, want %v", night, got, want)
		}
	}
}

func sampleOpeningEntry() []byte {
	o := opening.Order{State: opening.Sent, Closes: 1, Since: 4, Anchor: 5, Final: "a", NoEntry: "b"}
	o.Intent = risk.Intent{Instrument: market.MustListed("SIM", "A"), Side: market.Sell, Qty: 2, Price: 3}
	return coding.EncodeEntry("", &openingEntry{orders: []opening.Order{o}}, codeOpeningEntry).Value
}

func TestWaitingOrdersKeepTheirFormat(t *testing.T) {
	const want = "0100000105414053494d04000004060000000000000000000000000000000000000000000202080a0161016200"
	if got := hex.EncodeToString(sampleOpeningEntry()); got != want {
		t.Errorf("the entry is %s, want %s", got, want)
	}
}

// Earlier releases delete every entry under commit.Targets that they do not resume, and decode only
// those that are named for an instrument.
func TestEarlierReleasesDropWaitingOrders(t *testing.T) {
	name, isTarget := strings.CutPrefix(run.OpeningKeys+market.MustListed("SIM", "A").String(), commit.Targets)
	if i, err := market.ParseInstrument(name); !isTarget || err == nil {
		t.Errorf("the key %q is not deleted, or is read as a target in %s", name, i)
	}
}

func FuzzWaitingOrders(f *testing.F) {
	f.Add(sampleOpeningEntry())
	f.Fuzz(func(t *testing.T, b []byte) { checkEntry(t, b, codeOpeningEntry) })
}
