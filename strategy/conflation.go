package strategy

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Box returns the mailbox configuration for a strategy with the given numbers of contracts and
// feeds. It is mailbox.DefaultConfig with conflation enabled for market data, and room for order
// events in all contracts.
func Box(contracts, feeds int) mailbox.Config {
	c := mailbox.DefaultConfig("strategy")
	data := &c.Lanes[mailbox.Data-1]
	c.MaxKeys = feeds*(2*contracts+1) + 3 // per feed: two streams per contract, plus the channel; gotBarClose, gotSignals and gotArrivals
	data.Policy, data.Cap = mailbox.Conflate, data.Cap+c.MaxKeys
	reports := &c.Lanes[mailbox.Reports-1]
	reports.Cap = max(reports.Cap, 4*contracts) // orders in all contracts can fill at once, with several events each
	return c
}

// Options returns the options for spawning a strategy's actor with the given mailbox configuration.
// They set message priorities, conflate queued quotes and book updates, and withhold any trade or
// quote that has crashed the strategy twice.
func Options(box mailbox.Config) []actors.Option {
	return []actors.Option{
		actors.WithBox(box), actors.WithLane(Lane), actors.WithConflation(describe, gapOf), actors.WithQuarantine(poisonAfter, fingerprint),
	}
}

// poisonAfter is how many crashes a trade or quote may cause before it is quarantined.
const poisonAfter = 2

// fingerprint identifies a trade or quote, so that it is recognized when the feed resends it. Other
// messages return 0 and are never quarantined here: a crash on a timer or gate change is the
// strategy's fault, and order events are tracked through EventAcker.
func fingerprint(m Message) uint64 {
	var id uint64
	switch m.kind {
	case gotTrade:
		id = m.tradeID()
	case gotQuote:
	default:
		return 0
	}
	const odd = 0x9e3779b97f4a7c15
	h := uint64(m.kind)<<32 | uint64(m.feed)<<16 | uint64(m.place)
	for _, x := range [...]uint64{uint64(m.quote.Epoch), m.quote.Seq, id} {
		h = (h ^ x) * odd
		h ^= h >> 29
	}
	return h | 1
}

// describe classifies a feed message for conflation. Quotes and book notifications replace queued
// ones. Trades, bars and state changes are never merged, and nothing is merged across a barrier.
func describe(m Message) mailbox.Description { return m.describe() }

func (m *Message) describe() mailbox.Description {
	key, kind, snapshot := m.key(), mailbox.Event, false
	switch m.kind {
	case gotQuote, gotBook, gotBarClose:
		kind = mailbox.State
	case gotSignals: // a barrier has a reserved slot
		key, kind = signalsKey, mailbox.Barrier
	case gotArrivals:
		key, kind = signalsKey+1, mailbox.Barrier
	case gotBarrier:
		kind, snapshot = mailbox.Barrier, m.live
	default:
	}
	return mailbox.Description{Key: key, Seq: m.seq, Kind: kind, Snapshot: snapshot}
}

// gapOf returns the message that takes the place of dropped data. The sequence number of the last
// dropped message identifies the gap.
func gapOf(k mailbox.Key, _, to uint64) Message {
	return Message{kind: gotGap, feed: uint8(k >> 17), place: placeOf(k), book: k>>16&1 == 1, seq: to} //nolint:gosec // unpacks Message.key
}

// signalsKey is the key of gotSignals, which no feed message has.
const signalsKey = mailbox.Key(1) << 32

// key identifies the stream that a feed message belongs to.
func (m *Message) key() mailbox.Key {
	k := mailbox.Key(m.feed)<<17 | mailbox.Key(m.place)
	if m.book {
		k |= 1 << 16
	}
	return k
}

func placeOf(k mailbox.Key) uint16 { return uint16(k) } //nolint:gosec // the low 16 bits
