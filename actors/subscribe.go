package actors

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/mailbox"
)

// SubscribeDeadLetters spawns an actor that is notified of every message that was accepted but
// never handled (a dead letter). Delivery is asynchronous, so the subscriber never delays a sender.
// Its mailbox must have only the [mailbox.Data] queue, with the DropOldest policy; the default
// capacity is 1,024. The subscriber's own dead letters are counted but not published. It returns
// the same errors as Spawn.
func SubscribeDeadLetters(s *System, sp Spec[DeadLetter]) (Ref[DeadLetter], error) {
	if sp.Box.Lanes == (mailbox.Config{}).Lanes {
		sp.Box = mailbox.One(deadLettersKept, mailbox.DropOldest)
	}
	for i, l := range sp.Box.Lanes {
		if l.Cap > 0 && (mailbox.Lane(i+1) != mailbox.Data || l.Policy != mailbox.DropOldest) {
			return Ref[DeadLetter]{}, fmt.Errorf("%w: subscriber %s: mailbox lane %s: policy = %s, want a single data lane with policy drop_oldest",
				ErrConfig, sp.Name, mailbox.Lane(i+1), l.Policy)
		}
	}
	ref, err := Spawn(s, sp)
	if err != nil {
		return ref, err
	}
	d := &s.dead
	d.mu.Lock()
	d.subscribers = append(slices.Clone(d.subscribers), ref)
	d.mu.Unlock()
	return ref, nil
}

// publish sends l to the subscribers and removes those that have ended.
func (d *deadLetters) publish(subscribers []Ref[DeadLetter], l DeadLetter) {
	gone := 0
	for _, ref := range subscribers {
		if ref.port.cell.over.Load() {
			gone++
			continue
		}
		_ = ref.Tell(l) // a subscriber that is starting or stopping misses it
	}
	if gone > 0 {
		d.mu.Lock()
		d.subscribers = slices.DeleteFunc(slices.Clone(d.subscribers), func(r Ref[DeadLetter]) bool { return r.port.cell.over.Load() })
		d.mu.Unlock()
	}
}

// subscribed reports whether c is one of the subscribers.
func subscribed(subscribers []Ref[DeadLetter], c *cell) bool {
	return slices.ContainsFunc(subscribers, func(r Ref[DeadLetter]) bool { return r.port.cell == c })
}
