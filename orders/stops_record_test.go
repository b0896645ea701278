package orders_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func newestFormats(t *testing.T, b *bench) (record, state uint8) {
	all := (&committing{bench: b}).written()
	for _, r := range all {
		record = max(record, r.Version)
	}
	return record, orders.StateVersionOf(stateAfter(t, all), account)
}

// adjustBy adds so many shares to the strategy's position.
func (b *bench) adjustBy(shares market.Qty) {
	b.handle(orders.AdjustPosition{Reply: func(orders.Signed) {}, Adjustment: orders.Adjustment{
		Key: "T1", Instrument: acme, Strategy: strategy, Qty: shares * market.Unit, Price: 50 * dollar, By: "ann", Why: "test",
	}})
	b.commit()
}

func (b *bench) wantUnprotected(shares market.Qty) {
	b.t.Helper()
	var got market.Qty
	for _, u := range b.manager.Status().Unprotected {
		got += u.Qty
	}
	if got != shares*market.Unit {
		b.t.Errorf("unprotected: %+v, want %d shares", b.manager.Status().Unprotected, int(shares))
	}
}

func TestProtectionIsJournalledOnlyOnceEveryOwnerReadsIt(t *testing.T) {
	older := true
	b, stop := stopBench(t, func(d *orders.Deps) { d.OlderOwners = func() bool { return older } })
	entry := intent(3)
	entry.Protect = 45 * dollar
	b.handle(orders.Place{Intent: entry})
	if e := b.last(); e.Kind != orders.EventRefused || e.Reason != "MIXED_BUILDS" {
		t.Errorf("the entry ended with %+v, want MIXED_BUILDS", e)
	}
	b.adjustBy(4)
	b.tickFor(time.Second)
	b.wantUnprotected(4)
	if record, state := newestFormats(t, b); record > 5 || state > 10 {
		t.Errorf("record version %d and state version %d beside an older owner", record, state)
	}

	older = false
	b.tickFor(time.Second)
	if record, state := newestFormats(t, b); record != 6 || state != 11 {
		t.Errorf("record version %d and state version %d after the upgrade, want 6 and 11", record, state)
	}
	b.restart()
	b.logOn(stopReport(stop, orders.ExecNew, orders.StatusNew))
	b.tickFor(time.Second)
	b.wantUnprotected(4)
}

func TestProtectionSurvivesCheckpointsAndCopies(t *testing.T) {
	b, _ := stopBench(t)
	b.adjustBy(4)
	entry := intent(3)
	entry.Protect = 45 * dollar
	b.handle(orders.Place{Intent: entry})
	b.commit()
	all := (&committing{bench: b}).written()
	want := orders.ProtectionsIn(stateAfter(t, all), account)
	checkpoint := asRecords(t, stateAfter(t, all), journal.MaxPart)
	_, copied := copyOf(t, replayOf(checkpoint), journal.LSN(len(all)))
	for name, records := range map[string][]journal.Record{"checkpoint": checkpoint, "copy": numberedAfter(0, copied)} {
		if got := orders.ProtectionsIn(stateAfter(t, records), account); got != want || want == "map[]" {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
