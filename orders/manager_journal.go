package orders

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// ErrJournal indicates that the journal rejected a record. New orders are refused, but cancels
// still work.
var ErrJournal = errors.New("orders: cannot append to the journal")

// append writes an input to the journal without waiting for the disk.
func (m *Manager) append(in Input) (journal.LSN, error) {
	if m.discards() {
		return 0, nil
	}
	k, body, err := encode(m.buf[:0], m.deps.Options.Account, m.now.Mono, in)
	m.buf = body
	if err != nil {
		return 0, err
	}
	lsn, err := m.deps.Log.Append(k, versionOf(in), body)
	if err != nil {
		m.journalState(err)
		return 0, fmt.Errorf("%w: %w", ErrJournal, err)
	}
	m.rows.at = stamp{lsn, m.now.Wall}
	return lsn, nil
}

// journalState calls Events.JournalDead the first time that it finds the journal has failed.
func (m *Manager) journalState(err error) {
	if s := m.deps.Log.State(); s != journal.OK && !m.dead {
		m.dead = true
		if m.deps.Events.JournalDead != nil {
			m.deps.Events.JournalDead(s, err)
		}
	}
}

// record journals and applies in, and reports whether the journal took it.
func (m *Manager) record(in Input) bool {
	_, err := m.append(in)
	if err == nil {
		m.step(in)
	}
	return err == nil
}

// recordAnyway applies in even if the journal has failed, in which case the account stays closed.
func (m *Manager) recordAnyway(in Input) {
	_, _ = m.append(in)
	m.step(in)
}

func (m *Manager) lastRecord() journal.LSN { return m.rows.at.lsn }

// secured returns the last record that is on disk here and on every standby that must have it.
func (m *Manager) secured() journal.LSN { return m.replicated(m.deps.Log.Watermark()) }

// replicated lowers the LSN of a durable record to what the standbys have acknowledged.
func (m *Manager) replicated(durable journal.LSN) journal.LSN {
	if m.deps.Replicated == nil {
		return durable
	}
	return min(durable, m.deps.Replicated())
}

// awaited returns the value for Deps.Awaits. An order that was sent ahead counts too, because a copy
// without it is not complete.
func (m *Manager) awaited() journal.LSN {
	if m.ahead != 0 && m.ahead <= m.secured() {
		m.ahead = 0
	}
	lsn := max(m.ahead, m.commits.awaited(), m.swaps.awaited())
	durable := m.deps.Log.Watermark() // an order that waits for the local disk gains nothing if a copy is dropped
	if n := sort.Search(len(m.pending), func(i int) bool { return m.pending[i].lsn > durable }); n > 0 {
		lsn = max(lsn, m.pending[n-1].lsn)
	}
	for i := range m.replies {
		lsn = max(lsn, m.replies[i].LSN)
	}
	return lsn
}

// awaitsStandbys reports whether an order of k is on disk, and waits only for the standbys.
func (m *Manager) awaitsStandbys(k exitKey) bool {
	durable := m.deps.Log.Watermark()
	return slices.ContainsFunc(m.pending, func(p pending) bool {
		o := m.machine.byID(p.id)
		return o != nil && o.exitKey() == k && p.lsn <= durable && p.lsn > m.replicated(durable)
	})
}

// The next inbound sequence number comes from the newest journalled message. Messages must
// therefore be journalled in order: a skipped fill would never be requested again after a restart.
// While messages wait for room in the journal no order is sent, because a crash could lose the fill
// that prompted it.

// maxBacklog is how many messages may wait for room in the journal. Beyond that the Manager stops
// journalling messages, and its successor requests a resend.
const maxBacklog = 1024

// journalInbound journals a venue message in arrival order. It returns the LSN, or 0 if the message
// was not appended.
func (m *Manager) journalInbound(in Inbound) journal.LSN {
	m.flushBacklog()
	if m.overflowed || m.discarding {
		return 0
	}
	if len(m.backlog) == 0 {
		if lsn, err := m.append(in); err == nil {
			return lsn
		}
	}
	switch {
	case m.deps.Log.State() != journal.OK:
	case len(m.backlog) == maxBacklog:
		m.overflowed = true
	default:
		m.backlog = append(m.backlog, in)
		m.commits.onBacklog(true)
	}
	return 0
}

// flushBacklog journals waiting messages, oldest first, until an append fails.
func (m *Manager) flushBacklog() {
	for len(m.backlog) > 0 {
		if _, err := m.append(m.backlog[0]); err != nil {
			return
		}
		m.backlog[0] = nil
		m.backlog = m.backlog[1:]
		m.commits.onBacklog(m.overflowed || len(m.backlog) > 0)
	}
}

// hasBacklog reports whether any venue message has not been journalled.
func (m *Manager) hasBacklog() bool {
	m.flushBacklog()
	return m.overflowed || len(m.backlog) > 0
}

// backlogRecovered reports whether the journal accepts records again after the backlog overflowed,
// so that the Manager should restart.
func (m *Manager) backlogRecovered() bool {
	if !m.overflowed || m.partial != nil {
		return false
	}
	_, err := m.append(Timeout{}) // a no-op record
	return err == nil
}

// In horizon mode an order is sent as soon as its record is queued, under an ID that is already
// reserved on disk (see Reserve). Four cases still wait for the disk: a held order, because
// only its record proves that it was not sent; a replace, because recovery must link it to its
// order; an order that stops depend on (see stops.dependOn); and any order while
// no ID block is durable.
//
// Recovery searches a block from its last record on (see reconcile.probeIDs). An ID is therefore used only
// if the one before it has reached the venue or has a durable record.

// idBlock is a block of client order IDs that this Manager reserved.
type idBlock struct {
	Reserve
	next, last uint64
	lsn        journal.LSN // of the Reserve record, or of a later order that was not sent
}

// nextReservedID returns the next reserved ID, which stays free until the order is journalled. ok is false if
// the order must wait for the disk.
func (m *Manager) nextReservedID(held bool) (id market.ClOrdID, ok bool) {
	if m.deps.Block == 0 || held {
		return "", false
	}
	for len(m.blocks) > 0 && m.blocks[0].next > m.blocks[0].last { // every ID used from this block is journalled
		m.closeBlock(m.blocks[0].Reserve)
		m.blocks = append(m.blocks[:0], m.blocks[1:]...)
	}
	m.reserveIDs()
	if len(m.blocks) == 0 || m.blocks[0].lsn > m.secured() {
		return "", false
	}
	id, err := MakeID(m.deps.Log.Group(), m.deps.Log.Epoch(), m.blocks[0].next)
	return id, err == nil
}

// abandon uses no further ID of b, because recovery may find no trace of the last one.
func (b *idBlock) abandon() { b.next = b.last + 1 }

// abandonIfRetired abandons b if m has retired its last order.
func (b *idBlock) abandonIfRetired(m *Machine) {
	group, epoch, first, _ := ParseID(b.From)
	if last, _ := MakeID(group, epoch, b.next-1); b.next > first && m.byID(last) == nil {
		b.abandon()
	}
}

// reserveIDs journals a new block when at most half a block remains.
func (m *Manager) reserveIDs() {
	size := uint64(min(m.deps.Block, maxBlock))
	left := uint64(0)
	for i := range m.blocks {
		left += m.blocks[i].last + 1 - m.blocks[i].next
	}
	if size == 0 || left > size/2 || m.deps.Log.State() != journal.OK {
		return
	}
	first := m.deps.Log.NextBlock(size)
	b := idBlock{next: first, last: first + size - 1}
	var errFrom, errTo error
	b.From, errFrom = MakeID(m.deps.Log.Group(), m.deps.Log.Epoch(), b.next)
	b.To, errTo = MakeID(m.deps.Log.Group(), m.deps.Log.Epoch(), b.last)
	if errFrom != nil || errTo != nil {
		return // IDs are exhausted, so all requests will be refused
	}
	lsn, err := m.append(b.Reserve)
	if err != nil {
		return // the queue is full; the next order retries
	}
	b.lsn = lsn
	m.blocks = append(m.blocks, b)
	m.step(b.Reserve)
}

// closeBlock records that every ID used from r is journalled. If the append fails, recovery looks
// the IDs up at the venue.
func (m *Manager) closeBlock(r Reserve) {
	r.Done = true
	m.record(r)
}

// endOldBlocks precedes the Crash of a start, so that it has the same effect in a standby's
// journal, whatever the epoch there. It closes the blocks of an earlier manager in this process,
// whose records are all durable by now, and has the IDs of any other block looked up.
func (m *Manager) endOldBlocks() {
	lostRecords := func(b block) bool {
		return m.machine.copied || b.group != m.deps.Log.Group() || b.epoch != m.deps.Log.Epoch()
	}
	for _, b := range slices.Clone(m.machine.blocks) {
		from, errFrom := MakeID(b.group, b.epoch, b.from)
		to, errTo := MakeID(b.group, b.epoch, b.to)
		if errFrom == nil && errTo == nil && !lostRecords(b) && m.partial == nil {
			m.closeBlock(Reserve{From: from, To: to})
		}
	}
	if slices.ContainsFunc(m.machine.blocks, lostRecords) {
		m.recordAnyway(Timeout{ID: lookUpID})
	}
}

// Close prepares the Manager for shutdown. It refuses orders that are still waiting for a share of
// a risk limit. It releases client order IDs that were reserved but not used, so that the next run
// need not look them up at the venue. After Close, no order is sent before its journal record is on
// disk.
func (m *Manager) Close() {
	m.commits.close()
	m.dropDeferred(func(*risk.Intent) bool { return true }, Reason(risk.CodeNoCapacity))
	clear(m.swaps.barriers)
	clear(m.swaps.underWay)
	m.dropFallbacks()
	for i := range m.blocks {
		m.closeBlock(m.blocks[i].Reserve)
	}
	m.blocks, m.deps.Block = nil, 0
}

// discarder is a Log that can declare that no record will be read again, as in a backtest. The
// Manager then neither encodes records nor waits for them, and stops updating its blotter.
type discarder interface{ Discarding() bool }

func discards(l Log) bool {
	v, ok := l.(discarder)
	return ok && v.Discarding()
}

// sendUnjournalled sends the requests that wait for a record which was discarded.
func (m *Manager) sendUnjournalled() {
	for len(m.pending) > 0 && m.discards() {
		m.durable(math.MaxUint64)
	}
}

// backtestUnpacked is the number of requests, at most 40 MB, that a backtest keeps before it packs any
// order. Most are then retired first, which saves encoding and decoding them.
const backtestUnpacked = 1 << 15

// postponesPacking reports whether the closed orders of a backtest are too few to pack.
func (m *Manager) postponesPacking() bool {
	return m.discarding && m.machine.ids.Len() < backtestUnpacked
}
