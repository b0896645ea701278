package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// copyOpen returns the slots of each builder.
func (bs *bars) copyOpen() (slots [][]barSlot) {
	for _, b := range bs.builders {
		slots = append(slots, slices.Clone(b.slots))
	}
	return slots
}

// rewindOpen takes the open bars that are due after the given time back to a result of copyOpen, which may
// be from another run on the same data.
func (bs *bars) rewindOpen(slots [][]barSlot, after market.Timestamp) {
	bs.health[0].since = market.StampOf(bs.run.Now)
	for n, b := range bs.builders[:min(len(slots), len(bs.builders))] {
		for place, old := range slots[n] {
			switch slot := &b.slots[place]; {
			case slot.isOpen && slot.due <= after:
			case old.isOpen && (slot.bar.End <= old.bar.Start || slot.isOpen && slot.bar.Start == old.bar.Start):
				b.begin(uint16(place), &old.bar)
				old.grid = slot.grid
				*slot = old
				bs.expect(slot.due, slot.deadline())
			default:
				slot.isOpen = false
			}
		}
		b.prune()
	}
	bs.schedule()
}
