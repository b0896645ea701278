package actors

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/mailbox"
)

// subscriber is an actor that receives dead letters. It is not a Ref; see DESIGN.md on build time.
type subscriber struct {
	cell *cell
	tell func(DeadLetter) error
}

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
	d.subscribers = append(slices.Clone(d.subscribers), subscriber{ref.port.cell, ref.Tell})
	d.mu.Unlock()
	return ref, nil
}

// publish sends l to the subscribers and removes those that have ended.
func (d *deadLetters) publish(subscribers []subscriber, l DeadLetter) {
	gone := 0
	for _, s := range subscribers {
		if s.cell.over.Load() {
			gone++
			continue
		}
		_ = s.tell(l) // a subscriber that is starting or stopping misses it
	}
	if gone > 0 {
		d.mu.Lock()
		d.subscribers = slices.DeleteFunc(slices.Clone(d.subscribers), func(s subscriber) bool { return s.cell.over.Load() })
		d.mu.Unlock()
	}
}

// subscribed reports whether c is one of the subscribers.
func subscribed(subscribers []subscriber, c *cell) bool {
	return slices.ContainsFunc(subscribers, func(s subscriber) bool { return s.cell == c })
}
