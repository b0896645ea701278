package orders

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The venue does not know which strategy placed a stop. A takeover gives a stop to a strategy if its journal
// says so, or if no other position fits. It is then an inherited stop of that strategy. Any other stop that
// the account's positions need belongs to no strategy until an operator has settled whose it is.

// stopRoom is what stops can still close of an account's positions.
type stopRoom struct {
	positions map[positionKey]market.Qty
	used      map[exitKey]market.Qty
}

func (r *stopRoom) free(k exitKey) market.Qty {
	return opposing(r.positions[k.positionKey], k.side) - r.used[k]
}

// freeInAccount is like free for all strategies together.
func (r *stopRoom) freeInAccount(i market.Instrument, side market.Side) market.Qty {
	free := closableIn(r.positions, i, side)
	for k, qty := range r.used {
		if k.instrument == i && k.side == side {
			free -= qty
		}
	}
	return free
}

// freeInPositions is like freeInAccount, but a position without a strategy offsets none.
func (r *stopRoom) freeInPositions(i market.Instrument, side market.Side) market.Qty {
	free := r.free(exitKey{positionKey{instrument: i}, side})
	for k := range r.positions {
		if k.instrument == i && k.strategy != "" {
			free = sumQty(free, r.free(exitKey{k, side}))
		}
	}
	return free
}

// mayChangeOwner reports whether the stop o can go to another strategy. Its guard needs an ID that is never
// reused. Its executions move with it, which only a takeover makes up for.
func (t *takeover) mayChangeOwner(o *order) bool {
	_, _, _, ours := ParseID(o.ID)
	return ours && (o.cum == 0 || t.machine.takingOver && !slices.ContainsFunc(o.execs, func(e execution) bool { return e.stocked }))
}

// ownersOf returns the strategies whose position the stop o could protect, from the least to the most room.
func (t *takeover) ownersOf(o *order, room *stopRoom) (owners []exitKey) {
	for position := range room.positions {
		k := exitKey{position, o.Side}
		if k.instrument == o.Instrument && k.strategy != "" && room.free(k) > 0 && (k.strategy == o.Strategy || t.mayChangeOwner(o)) {
			owners = append(owners, k)
		}
	}
	slices.SortFunc(owners, func(a, b exitKey) int {
		return cmp.Or(cmp.Compare(room.free(a), room.free(b)), cmp.Compare(a.strategy, b.strategy))
	})
	return owners
}

// ownerOf chooses the strategy of the stop o. ok is false if o protects nothing.
func (t *takeover) ownerOf(o *order, room *stopRoom) (strategy string, ok bool) {
	qty, _ := o.held()
	owners, inAccount := t.ownersOf(o, room), room.freeInAccount(o.Instrument, o.Side)
	fits := slices.IndexFunc(owners, func(k exitKey) bool { return room.free(k) >= qty })
	shrinks := t.guards() && inAccount > 0 && len(owners) > 0 // a smaller stop then takes its place
	switch {
	case qty > inAccount && !shrinks && (fits < 0 || !t.stopProvesPosition(o.Instrument)):
		return "", false
	case t.staysWithOwner(o, room):
		return o.Strategy, true
	case fits >= 0 && fits == len(owners)-1 && !t.fitsUnassignedPosition(o, room):
		return owners[fits].strategy, true
	case qty <= inAccount && (o.Strategy == "" || t.mayChangeOwner(o)):
		return "", true
	case fits >= 0:
		return "", t.stopProvesPosition(o.Instrument) && qty <= room.freeInPositions(o.Instrument, o.Side)
	case shrinks:
		return owners[len(owners)-1].strategy, true
	}
	return "", false
}

// fitsUnassignedPosition reports whether the stop o may be that of another strategy's entry which the ledger
// lacks.
func (t *takeover) fitsUnassignedPosition(o *order, room *stopRoom) bool {
	qty, _ := o.held()
	return t.stopProvesPosition(o.Instrument) && qty <= room.free(exitKey{positionKey{instrument: o.Instrument}, o.Side})
}

// staysWithOwner reports whether the journal has an owner for the stop o, whose position it fits.
func (t *takeover) staysWithOwner(o *order, room *stopRoom) bool {
	qty, _ := o.held()
	if o.Strategy == "" {
		return !t.machine.takingOver && qty <= min(room.free(o.exitKey()), room.freeInAccount(o.Instrument, o.Side))
	}
	return qty <= room.free(o.exitKey())
}

// assignStops gives an owner to each stop that needs one, and cancels those of ours that protect
// nothing. It reports whether every other stop has its owner. A takeover assigns none until the
// others are gone.
func (t *takeover) assignStops(positions map[positionKey]market.Qty) bool {
	room := &stopRoom{positions, map[exitKey]market.Qty{}}
	stops, owners := t.stopsToAssign(room), map[*order]string{}
	settled := true
	for _, o := range stops {
		if strategy, ok := t.ownerOf(o, room); ok {
			qty, _ := o.held()
			room.used[exitKey{positionKey{strategy, o.Instrument}, o.Side}] += qty
			owners[o] = strategy
		} else if !o.isManual() {
			settled = false
			if t.host.cancelDue(o) {
				t.host.retryCancel(o)
			}
		}
	}
	if t.machine.takingOver && !settled {
		return false
	}
	for _, o := range stops {
		owner, kept := owners[o]
		if !kept || !t.machine.takingOver && owner == "" || t.staysInBracket(o, owner, positions) {
			continue
		}
		if _, ok := t.host.giveStop(o, owner); !ok {
			return false
		}
	}
	return settled
}

// stopsToAssign returns the stops that need an owner, the clearest cases first: a larger stop fits fewer
// positions. It enters the others in room.
func (t *takeover) stopsToAssign(room *stopRoom) (stops []*order) {
	protective := t.stops.protective()
	for _, o := range t.machine.sweep() {
		switch qty, _ := o.held(); {
		case o.closing, o.isManual() && !protective[o]:
		case t.machine.takingOver || o.isUnassignedStop():
			stops = append(stops, o)
		case o.Type == market.Stop:
			room.used[o.exitKey()] += qty
		}
	}
	certainty := map[*order]int{}
	for _, o := range stops {
		if t.staysWithOwner(o, room) {
			certainty[o] = 2
		} else if slices.ContainsFunc(t.ownersOf(o, room), func(k exitKey) bool { return room.free(k) >= o.leaves() }) {
			certainty[o] = 1
		}
	}
	slices.SortStableFunc(stops, func(a, b *order) int {
		return cmp.Or(cmp.Compare(certainty[b], certainty[a]), cmp.Compare(b.leaves(), a.leaves()))
	})
	return stops
}

// reviewUnassignedStops gives a stop without a strategy to the only one that is left for it, and
// cancels it once it could open a position.
func (t *takeover) reviewUnassignedStops() {
	if t.reviewsUnassignedStops() && t.machine.Accepts() && slices.ContainsFunc(t.machine.sweep(), (*order).isUnassignedStop) {
		t.assignStops(t.positions)
		t.stops.guardLiveStops()
		t.holdForDoubtfulStops()
	}
}

// reversesAtVenue reports whether an order could open a position at the venue, although it reduces its
// strategy's. replaces is the order that it amends, or nil.
func (t *takeover) reversesAtVenue(in *risk.Intent, qty market.Qty, replaces *order) bool {
	room, limited := t.roomAtVenue(exitKeyOf(in), func(o *order) bool { return o != replaces })
	return limited && qty > room && !flattens(in)
}
