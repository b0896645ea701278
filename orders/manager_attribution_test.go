package orders_test

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// placeAttributed places the bench's first order.
func (b *committing) placeAttributed(a attribution.Order) {
	batch := batchOf([]byte("0"), 1)
	place := batch.Requests[0].(orders.Place)
	place.Intent.Attribution = a
	batch.Requests[0] = place
	b.push(batch)
	b.commit()
}

func TestAttributionSurvivesReplayCheckpointsPagesAndCopies(t *testing.T) {
	want := attribution.Order{Cause: attribution.TakeProfit, Bid: 99e9, Ask: 101e9}
	b := newCommitting(t)
	b.placeAttributed(want)
	all := b.written()
	checkpoint := asRecords(t, stateAfter(t, all), journal.MaxPart)
	_, copied := copyOf(t, replayOf(checkpoint), journal.LSN(len(all)))
	for name, records := range map[string][]journal.Record{
		"replay": all, "checkpoint": checkpoint, "copy": numberedAfter(0, copied),
	} {
		plain, packed := orders.AttributionsIn(stateAfter(t, records), account)
		if !slices.Equal(plain, []attribution.Order{want}) || !slices.Equal(packed, plain) {
			t.Errorf("%s: got %v, and %v from a page; want %v", name, plain, packed, want)
		}
	}
}

func TestOrderWithoutQuoteGetsTheCurrentOne(t *testing.T) {
	b := newCommitting(t, func(d *orders.Deps) {
		d.DecisionQuote = func(market.Instrument) (bid, ask market.Price, ok bool) { return 7e9, 8e9, true }
	})
	b.placeAttributed(attribution.Order{Cause: attribution.Operator})
	got, _ := orders.AttributionsIn(stateAfter(t, b.written()), account)
	if want := (attribution.Order{Cause: attribution.Operator, Bid: 7e9, Ask: 8e9}); got[0] != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAttributionWaitsForOlderMembers(t *testing.T) {
	b := newCommitting(t, func(d *orders.Deps) { d.OlderMembers = func() bool { return true } })
	b.placeAttributed(attribution.Order{Cause: attribution.Signal, Bid: 99e9, Ask: 101e9})
	for _, r := range b.written() {
		if r.Version > 4 {
			t.Errorf("record %d has version %d, want at most 4", r.LSN, r.Version)
		}
	}
	if got, _ := orders.AttributionsIn(stateAfter(t, b.written()), account); got[0] != (attribution.Order{}) {
		t.Errorf("got %v, want it unknown", got)
	}
}

func TestReplaceKeepsTheAttribution(t *testing.T) {
	want := attribution.Order{Cause: attribution.Signal, Bid: 99e9, Ask: 101e9}
	b := newCommitting(t)
	b.placeAttributed(want)
	placed := b.wire.placed[0]
	b.handle(orders.ReplaceOrder{ID: placed.ID, Qty: placed.Qty + market.Unit})
	b.commit()
	got, _ := orders.AttributionsIn(stateAfter(t, b.written()), account)
	if len(b.wire.replaced) != 1 || !slices.Equal(got, []attribution.Order{want}) {
		t.Errorf("got %v after %d replaces, want %v after one", got, len(b.wire.replaced), want)
	}
}
