package signals

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// maxRetained limits the pairs of publisher and topic whose last signal a node keeps.
	maxRetained = 16_384
	// maxOrigins is the number of runs of nodes whose position a retained signal remembers.
	maxOrigins = 4
	// A subscriber no longer receives a retained signal after maxCrashes crashes that each came
	// within crashWindow of starting with it. Its state may crash a later handler.
	maxCrashes  = 2
	crashWindow = 10 * time.Minute
)

// retained is the last signal of one publisher on one topic. A publisher is known by its name, so a
// signal from its new node replaces that from its old one.
type retained struct {
	last    *Message
	from    uint64         // Endpoint.id of the publisher, or 0 on another node
	origins []origin       // oldest first
	crashes map[string]int // blamed on last, by subscriber
}

// origin is the latest signal seen from one run of a node.
type origin struct {
	node string
	run  uint64
	rank rank
}

// past reports whether m is not a current signal.
func (m *Message) past() bool { return m.Retained || m.Warmup }

// find returns the entry of a publisher and topic, or nil. The caller holds b.mu.
func (b *Bus) find(name, topic string) *retained {
	for _, r := range b.retained[topic] {
		if r.last.Strategy == name {
			return r
		}
	}
	return nil
}

// retain makes m the last signal of its publisher if it is newer, and reports whether it did. The
// caller holds b.mu.
func (b *Bus) retain(m *Message, from uint64) bool {
	r := b.find(m.Strategy, m.Topic)
	switch {
	case r == nil && b.streams == maxRetained:
		if !b.full {
			b.full = true
			b.cfg.Log.Warn("too many topics; new subscribers will not receive the last signal on further ones, and their warm-up signals are dropped",
				"event", "signals", "strategy", m.Strategy, "topic", m.Topic, "limit", maxRetained)
		}
		return false
	case r == nil:
		r = &retained{last: m}
		b.retained[m.Topic], b.streams = append(b.retained[m.Topic], r), b.streams+1
	case !r.precedes(m):
		return false
	}
	r.last, r.from, r.crashes = m, from, nil
	r.origins = append(slices.DeleteFunc(r.origins, func(o origin) bool { return o.sent(m) }), origin{m.Node, m.Run, m.rank()})
	if len(r.origins) > maxOrigins {
		r.origins = slices.Delete(r.origins, 0, 1)
	}
	return true
}

func (o origin) sent(m *Message) bool { return o.node == m.Node && o.run == m.Run }

// precedes reports whether m is newer than r. Clocks decide only where numbers cannot, and never
// against a current signal.
func (r *retained) precedes(m *Message) bool {
	n := slices.IndexFunc(r.origins, func(o origin) bool { return o.sent(m) })
	switch {
	case n >= 0 && !m.rank().after(r.origins[n].rank):
		return false
	case m.Warmup && m.Time.Before(r.last.Time):
		return false
	case m.Retained:
		return n == len(r.origins)-1 || m.Time.After(r.last.Time)
	default:
		return true
	}
}

// Retained returns the last signal of each publisher on each topic, marked Retained, oldest first.
func (b *Bus) Retained() []Message {
	b.mu.Lock()
	all := make([]Message, 0, b.streams)
	for _, entries := range b.retained {
		for _, r := range entries {
			all = append(all, *r.last)
			all[len(all)-1].Retained = true
		}
	}
	b.mu.Unlock()
	slices.SortFunc(all, func(x, y Message) int { return cmp.Or(x.Time.Compare(y.Time), cmp.Compare(x.Topic, y.Topic)) })
	return all
}

// Configured reports whether the node's config file has a strategy with the given name.
func (b *Bus) Configured(name string) bool { return slices.Contains(b.cfg.Strategies, name) }

// Forget drops the last signal of a publisher on topic, if it came from the given node.
func (b *Bus) Forget(node, name, topic string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.find(name, topic)
	if r == nil || r.last.Node != node {
		return
	}
	b.streams--
	if b.retained[topic] = slices.DeleteFunc(b.retained[topic], func(x *retained) bool { return x == r }); len(b.retained[topic]) == 0 {
		delete(b.retained, topic)
	}
}

// warmupTime returns the Time for a warm-up signal from data of the given time. It returns false if
// an earlier run of the strategy has published a later signal, which subscribers must keep.
func (e *Endpoint) warmupTime(topic string, at time.Time) (time.Time, bool) {
	e.bus.mu.Lock()
	defer e.bus.mu.Unlock()
	if r := e.bus.find(e.name, topic); r != nil && at.Before(r.last.Time) {
		return r.last.Time, r.from == e.id
	}
	return at, true
}

// queueRetained queues the last signals on topic. The caller holds bus.mu.
func (e *Endpoint) queueRetained(topic string) {
	for _, r := range e.bus.retained[topic] {
		switch name := r.last.Strategy; {
		case name == e.name:
		case r.crashes[e.name] >= maxCrashes:
			e.bus.cfg.Log.Warn("the last signal is withheld, because the strategy crashed after receiving it",
				"event", "signals", "strategy", e.name, "topic", topic, "publisher", name)
		default:
			e.initial = append(e.initial, r.last)
		}
	}
}

// succeed takes over from the strategy's previous run. The caller holds bus.mu.
func (e *Endpoint) succeed(old *Endpoint) {
	if old.handling != nil {
		e.blame(old.handling, maxCrashes)
	}
	if e.started.Sub(old.started) < crashWindow {
		e.suspects = old.initial[:old.taken]
	}
}

// NoteCrash records that the strategy's previous run crashed. Call it before Subscribe.
func (e *Endpoint) NoteCrash() {
	e.bus.mu.Lock()
	defer e.bus.mu.Unlock()
	for _, m := range e.suspects {
		e.blame(m, 1)
	}
	e.suspects = nil
}

// blame counts crashes against m, if it is still retained. The caller holds bus.mu.
func (e *Endpoint) blame(m *Message, crashes int) {
	r := e.bus.find(m.Strategy, m.Topic)
	if r == nil || r.last != m {
		return
	}
	if r.crashes == nil {
		r.crashes = map[string]int{}
	}
	r.crashes[e.name] += crashes
}

// Link says that a subscriber subscribes to a topic on which a publisher has published.
type Link struct{ Publisher, Subscriber string }

// Links returns the links between this node's strategies, in no order.
func (b *Bus) Links() (links []Link) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, topics := range b.published {
		for topic := range topics {
			for _, e := range b.subscribers[topic] {
				if l := (Link{name, e.name}); name != e.name && !slices.Contains(links, l) {
					links = append(links, l)
				}
			}
		}
	}
	return links
}

// Unpublished returns the topics that have a subscriber and on which no strategy of this node has
// published, sorted.
func (b *Bus) Unpublished() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	silent := maps.Clone(b.subscribers)
	for _, topics := range b.published {
		for topic := range topics {
			delete(silent, topic)
		}
	}
	return slices.Sorted(maps.Keys(silent))
}
