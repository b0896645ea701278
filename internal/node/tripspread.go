package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A trip has to reach every node without a leader, a quorum or a journal. So whoever has a latch tells all others of it, at once and then again and again, until each has said that it
// is done there: its venues have been heard after the latch, and no order lives that it closes. Who hears of it does the same, so that one way around a broken link is enough. The
// log has it too, as soon as there is a leader, and only the log forgets it.

// How far a node is with a trip, as a TripAck says it.
const (
	tripHeard     uint8 = 1
	tripConfirmed uint8 = 2
)

// ack is what another node last said of a trip.
type ack struct {
	link.TripAck
	at market.Timestamp // when it said so
}

// moment is when a trip came to this node, and when this node first saw it in the log.
type moment struct {
	here      risk.Reading
	committed int64 // Instant; 0: not yet
}

// spread tells the others until ctx ends.
func (p *Peers) spread(ctx context.Context, out actors.Outside) error {
	for {
		for _, l := range p.n.Desk.Latches() {
			p.tell(l)
		}
		p.forget()
		if err := out.Until(ctx, out.Now().Add(p.n.plan.TripResend)); err != nil {
			return err
		}
	}
}

// tell sends a latch to every node that has not confirmed it. What does not leave now leaves later.
func (p *Peers) tell(l risk.Latch) {
	if p.link == nil {
		return
	}
	for _, other := range p.link.Peers() {
		if p.ackOf(l.ID, other.Node).State == tripConfirmed {
			continue
		}
		_ = p.link.Send(other.Node, link.Trip{
			ID: l.ID, Scope: l.Scope.String(), Mode: uint8(l.Mode), By: l.By, Reason: l.Reason, Origin: l.Origin, At: int64(l.At), Relayed: l.Origin != p.id,
		})
	}
}

// Trip sets a latch of another node, and says how far it is here.
func (p *Peers) Trip(_ context.Context, from string, t link.Trip) link.TripAck {
	scope, err := risk.ParseScope(t.Scope, false)
	l := risk.Latch{ID: t.ID, Scope: scope, Mode: risk.Mode(t.Mode), By: t.By, Reason: t.Reason, Origin: t.Origin, At: market.Timestamp(t.At)}
	if err == nil {
		_, err = p.n.Desk.Hear(l)
	}
	if err != nil {
		p.n.log.Error("a trip of another node", "event", "trip", "trip", t.ID, "from", from, "err", err)
	}
	return p.standing(t.ID)
}

// TripQuery says how far a trip is here.
func (p *Peers) TripQuery(_ context.Context, _ string, q link.TripQuery) link.TripAck {
	return p.standing(q.ID)
}

// TripAck notes how far another node is.
func (p *Peers) TripAck(from string, a link.TripAck) {
	p.mu.Lock()
	if p.acks[a.ID] == nil {
		p.acks[a.ID] = map[string]ack{}
	}
	p.acks[a.ID][from] = ack{a, market.Timestamp(p.n.Now().Wall)}
	p.mu.Unlock()
	p.n.stirred()
}

func (p *Peers) ackOf(id, node string) ack {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acks[id][node]
}

// begun returns when a trip came to this node, which is now for one that it has not heard of.
func (p *Peers) begun(id string) (m moment, fresh bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, known := p.since[id]
	if !known {
		m = moment{here: p.n.Now()}
		p.since[id] = m
	}
	return m, !known
}

// standing is how far this node is with a trip. Of one that it does not hold, because it was reset or could not be read, it has nothing to say.
func (p *Peers) standing(id string) link.TripAck {
	all := p.n.Desk.Latches()
	i := slices.IndexFunc(all, func(l risk.Latch) bool { return l.ID == id })
	if i < 0 {
		return link.TripAck{ID: id, At: p.n.Now().Wall}
	}
	m, fresh := p.begun(id)
	if fresh { // it is from an earlier life: nobody has asked the venues since
		p.n.onTrip(all[i])
	}
	live := p.n.liveIn(all[i].Scope)
	a := link.TripAck{ID: id, State: tripHeard, LiveOrders: uint64(live), Drained: live == 0, At: p.n.Now().Wall} //nolint:gosec // a count
	if p.n.quiet(all[i].Scope, all[i].Mode, m.here) {
		a.State = tripConfirmed
	}
	return a
}

// forget drops what is known of trips that were reset.
func (p *Peers) forget() {
	held := map[string]bool{}
	for _, l := range p.n.Desk.Latches() {
		held[l.ID] = true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.acks, func(id string, _ map[string]ack) bool { return !held[id] })
	now := p.n.Now().Mono
	maps.DeleteFunc(p.since, func(id string, m moment) bool { return !held[id] && now-m.here.Mono > int64(time.Minute) }) // one that is about to be set is not held yet
}

// others is how far every other member is with a trip. One that says nothing is ASSUMED to be shut when the trip has been in the log for longer than any
// permission lives: none is renewed past it, whatever the node itself knows.
func (p *Peers) others(id string) (out []TripNode) {
	if p.link == nil {
		return nil
	}
	assumed, up := p.outlived(id), map[string]bool{}
	for _, other := range p.link.Peers() {
		up[other.Node] = other.Up
	}
	ttl := market.Timestamp(p.n.plan.Risk.Permission.TTL)
	for _, other := range p.members() {
		if other.Node == p.id {
			continue
		}
		t, a := TripNode{Node: other.Node, State: TripPending}, p.ackOf(id, other.Node)
		silent := a.State == 0 || !up[other.Node] && market.Timestamp(p.n.Now().Wall)-a.at > ttl
		switch {
		case a.State == tripConfirmed:
			t.State = TripConfirmed
		case assumed && silent:
			t.State = TripAssumed
		}
		if a.State != 0 {
			at := a.at.String()
			t.AckedAt, t.LiveOrders, t.Drained = &at, int(a.LiveOrders), a.Drained //nolint:gosec // a count
		}
		out = append(out, t)
	}
	return out
}

// outlived reports whether every permission from before a trip has ended. It counts from when this replica had the trip, which is after it was committed; a thousandth is for clocks
// that run at another speed.
func (p *Peers) outlived(id string) bool {
	if !p.n.Desk.Committed(id) {
		return false
	}
	m, _ := p.begun(id)
	now := p.n.Now().Mono
	if m.committed == 0 {
		m.committed = now
		p.mu.Lock()
		p.since[id] = m
		p.mu.Unlock()
	}
	ttl := p.n.plan.Risk.Permission.TTL
	return time.Duration(now-m.committed) > ttl+ttl/1000
}
