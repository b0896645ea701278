package feeds_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// signer appends its name for each trade.
type signer struct {
	feeds.Discard
	name string
	log  *string
}

func (s signer) Trade(feeds.Trade) { *s.log += s.name }

func TestFanoutCallsListedAndCatchAllSubscribersOnceInOrder(t *testing.T) {
	x, y, z := market.MustListed("SIM", "X"), market.MustListed("SIM", "Y"), market.MustListed("SIM", "Z")
	var log string
	to := func(name string, instruments ...market.Instrument) feeds.Subscriber {
		return feeds.Subscriber{Name: name, Kinds: feeds.Trades, Instruments: instruments, Sink: signer{name: name, log: &log}}
	}
	f, err := feeds.NewFanout(to("a", x, x), to("b"), to("c", y, x))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range map[market.Instrument]string{x: "abc", y: "bc", z: "b"} {
		log = ""
		if f.Trade(feeds.Trade{Instrument: i}); log != want {
			t.Errorf("%s went to %q, want %q", i, log, want)
		}
	}
}
