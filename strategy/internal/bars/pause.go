package bars

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// This file lets the crash tests of package strategytest simulate a pause, in which a strategy
// misses trades but is not restarted.

// OpenSlots is a copy of the open bars, by builder and place.
type OpenSlots [][]barSlot

// CopyOpen returns a copy of the slots of each builder.
func (bs *Set) CopyOpen() (slots OpenSlots) {
	for _, b := range bs.builders {
		slots = append(slots, slices.Clone(b.slots))
	}
	return slots
}

// RewindOpen takes the open bars that are due after the given time back to a result of CopyOpen,
// which may be from another run on the same data.
func (bs *Set) RewindOpen(slots OpenSlots, after market.Timestamp) {
	// The pause has lost trades, so the bars that began before now are partial.
	bs.health[0].since = market.StampOf(bs.run.Now)
	for n, b := range bs.builders[:min(len(slots), len(bs.builders))] {
		for place, old := range slots[n] {
			switch slot := &b.slots[place]; {
			case slot.isOpen && slot.due <= after: // it is complete, and only waits for its delivery
			// Restore the copy, unless its bar has been delivered since.
			case old.isOpen && (slot.bar.End <= old.bar.Start || slot.isOpen && slot.bar.Start == old.bar.Start):
				b.begin(uint16(place), &old.bar)
				old.grid = slot.grid
				*slot = old
				bs.noteDue(slot.due, slot.deadline())
			default:
				slot.isOpen = false
			}
		}
		b.prune()
	}
	bs.Schedule()
}
