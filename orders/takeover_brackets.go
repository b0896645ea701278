package orders

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// A takeover drops all brackets, because another node may have closed their positions and opened new
// ones. After a restore, a bracket continues if the stop order that the backup has for it is still open:
// every exit of a bracket fills or cancels that order.

// backupBrackets returns the records that bring the brackets back if a restore is about to drop them.
func (t *takeover) backupBrackets() (sets []exitsSet) {
	if !t.machine.takingOver || !t.restoring() {
		return nil
	}
	for _, key := range slices.SortedFunc(maps.Keys(t.machine.brackets), compareKeys) {
		if exits := t.machine.brackets[key]; exits.StopLoss != 0 {
			sets = append(sets, exitsSet{key, exits})
		}
	}
	return sets
}

// staysInBracket reports whether o, which the takeover would give to owner, is the stop of a bracket
// that continues. Beside a position without a strategy, only an assigned stop proves its position.
func (t *takeover) staysInBracket(o *order, owner string, positions map[positionKey]market.Qty) bool {
	return t.machine.takingOver && o.Type == market.Stop && owner == o.Strategy &&
		t.machine.brackets[idempotencyKey{o.Strategy, o.Parent}] != Exits{} &&
		positions[positionKey{instrument: o.Instrument}] == 0
}

// settleBrackets follows the assignment of the stops. It ends the brackets that have none left, and gives
// the others the level of their stop, which may have moved since the backup.
func (t *takeover) settleBrackets() {
	levels := map[idempotencyKey]market.Price{}
	for _, o := range t.machine.sweep() {
		if o.Type == market.Stop && o.Parent != noCause {
			levels[idempotencyKey{o.Strategy, o.Parent}] = o.stopPrice(false)
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(t.machine.brackets), compareKeys) {
		switch exits := t.machine.brackets[key]; levels[key] {
		case 0:
			t.host.recordAnyway(exitsSet{entry: key})
		case exits.StopLoss:
		default:
			exits.StopLoss = levels[key]
			t.host.recordAnyway(exitsSet{key, exits})
		}
	}
}
