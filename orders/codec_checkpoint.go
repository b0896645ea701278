package orders

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/market"
)

// CrashCheckpoint identifies the point between writing two journal checkpoint records, at which
// tests can inject a crash. The checkpoint writer uses it; [Manager] does not.
const CrashCheckpoint = 15

// Checkpoint computes a snapshot of every account's order state from journal records, independently
// of the running order managers. Pass each record to [Checkpoint.Fold], then write out the chunks
// from [Checkpoint.Parts]. It is not safe for concurrent use.
type Checkpoint struct {
	options  func(market.Account) Options
	accounts map[market.Account]*accountState
	loading  map[market.Account][]byte // parts read so far from an earlier checkpoint
	at       journal.LSN
}

// NewCheckpoint returns an empty Checkpoint. The options function must return the Options that each
// account's Manager uses; nil selects the defaults.
func NewCheckpoint(options func(market.Account) Options) *Checkpoint {
	return &Checkpoint{options: options, accounts: map[market.Account]*accountState{}, loading: map[market.Account][]byte{}}
}

// At returns the log sequence number of the last record applied, or 0.
func (c *Checkpoint) At() journal.LSN { return c.at }

// Accounts returns the accounts in the checkpoint, sorted.
func (c *Checkpoint) Accounts() []market.Account { return slices.Sorted(maps.Keys(c.accounts)) }

// Digest returns a hash of the account's order state (see [Machine.Digest]), or false if the
// account has no records.
//
// Deprecated: It serves only the tests of this package.
func (c *Checkpoint) Digest(a market.Account) ([32]byte, bool) {
	p := c.accounts[a]
	if p == nil {
		return [32]byte{}, false
	}
	return p.m.Digest(), true
}

// Fold applies the next journal record to the checkpoint's state. Pass the records of any earlier
// checkpoint first, then all later records in order. It returns ErrRecord for an unreadable record
// or a gap, after which the Checkpoint must be discarded.
func (c *Checkpoint) Fold(r journal.Record) error {
	switch {
	case c.at == 0 && r.Kind == journal.KindCheckpoint:
		return c.load(r)
	case r.LSN != c.at+1:
		return fmt.Errorf("%w: gap in the journal: record %d follows record %d", ErrRecord, r.LSN, c.at)
	}
	if isOrders(r) {
		account, now, in, err := decode(r)
		if err != nil {
			return err
		}
		if err := c.stateOf(account).fold(r.Epoch, now, in); err != nil {
			return err
		}
	}
	c.at = r.LSN
	return nil
}

func (c *Checkpoint) stateOf(a market.Account) *accountState {
	p := c.accounts[a]
	if p == nil {
		p = newAccountState(c.optionsOf(a))
		c.accounts[a] = p
	}
	return p
}

func (c *Checkpoint) optionsOf(a market.Account) Options {
	var o Options
	if c.options != nil {
		o = c.options(a)
	}
	o.Account, o.SessionOpen, o.NextID = a, false, nil
	return o
}

// load takes a part of an earlier checkpoint.
func (c *Checkpoint) load(r journal.Record) error {
	account, b, covers, err := partOf(r)
	if err != nil {
		return err
	}
	if covers == 0 {
		c.loading[account] = append(c.loading[account], b...)
		return nil
	}
	for a, b := range c.loading {
		if err := c.stateOf(a).load(b); err != nil {
			return fmt.Errorf("account %s: %w", a, err)
		}
	}
	c.loading, c.at = map[market.Account][]byte{}, covers
	return nil
}

// Parts yields the encoded state in chunks of at most min(size, journal.MaxPart) bytes, each for
// one account. It verifies each state by decoding it; after an error, discard all chunks. A chunk
// is valid only until the next iteration.
func (c *Checkpoint) Parts(size int) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		var buf []byte
		c.partsOf(c.Accounts(), size, func(a market.Account) []byte {
			buf = c.accounts[a].encode(buf[:0])
			return buf
		})(yield)
	}
}

// freeze is like Parts, but encodes the state at once. The result may be used on another goroutine,
// while c takes further records.
func (c *Checkpoint) freeze() iter.Seq2[[]byte, error] {
	states := map[market.Account][]byte{}
	for a, p := range c.accounts {
		states[a] = p.encode(nil)
	}
	return c.partsOf(c.Accounts(), journal.MaxPart, func(a market.Account) []byte { return states[a] })
}

// partsOf verifies and cuts the encoded states of the accounts. Of c, it uses only the options.
func (c *Checkpoint) partsOf(accounts []market.Account, size int, encoded func(market.Account) []byte) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, a := range accounts {
			state, decoded := encoded(a), newAccountState(c.optionsOf(a))
			decoded.verifyOnly = true
			if err := decoded.load(state); err != nil {
				yield(nil, fmt.Errorf("account %s: %w", a, err))
				return
			}
			if !cut(a, state, min(size, journal.MaxPart), yield) {
				return
			}
		}
		if len(accounts) == 0 {
			yield(partHead(nil, ""), nil) // a checkpoint needs at least one part
		}
	}
}

// cut yields one account's state in parts of at most size bytes.
func cut(a market.Account, state []byte, size int, yield func([]byte, error) bool) bool {
	part := partHead(nil, a)
	head := len(part)
	for piece := range slices.Chunk(state, max(1, size-head)) {
		part = append(part[:head], piece...)
		if !yield(part, nil) {
			return false
		}
	}
	return true
}

// partHead appends the header of a part, which is the account name.
func partHead(b []byte, a market.Account) []byte {
	c := coder{Codec: binenc.Codec{Buf: b}}
	code(&c, &a)
	return c.Buf
}

// partOf decodes a checkpoint record. It returns the account and bytes of a part or, for the final
// record, the last LSN covered.
func partOf(r journal.Record) (a market.Account, state []byte, covers journal.LSN, err error) {
	p, err := journal.PartOf(r)
	switch {
	case err != nil:
		return "", nil, 0, fmt.Errorf("%w: %w", ErrRecord, err)
	case p.Last:
		return "", nil, p.Covers, nil
	}
	c := coder{Codec: binenc.Codec{Buf: p.Bytes, Reading: true}}
	if code(&c, &a); c.Err != nil {
		return "", nil, 0, fmt.Errorf("%w: lsn %d: %w", ErrRecord, r.LSN, c.Err)
	}
	return a, c.Buf, 0, nil
}

// A standby keeps a copy of an account in its own journal: a series of copyPart records, and then the
// owner's later records unchanged. The last part replaces the account's state, so an incomplete copy
// leaves the previous one intact.

// copyPartSize leaves room in a record for the account's name and the other fields.
const copyPartSize = journal.MaxBody - 512

// copyPart is the journal record of one part of an encoded accountState.
type copyPart struct {
	offset int
	data   string
	last   bool
}

func (copyPart) input() {}

// Copy replays the account o.Account from records, at least up to the durable record covers. It returns
// the last record that it read, and the records that give another journal the same state of the account.
// Copy is runtime plumbing for standbys.
//
// The account's later records can follow those, up to the next start of its order manager.
func Copy(o Options, records iter.Seq2[journal.Record, error], covers journal.LSN) (at journal.LSN, parts []journal.Record, err error) {
	m, err := replayUpTo(o, records, covers, nil)
	if err != nil {
		return 0, nil, err
	}
	stored := m.machine.commits
	m.machine.commits = commitStore{} // they go first, in records that an older release skips
	state := (&accountState{m: m.machine, nextIn: m.nextIn}).encode(nil)
	var inputs []Input
	if !stored.empty() {
		for payload, offset := stored.encodeCopy(state), 0; offset < len(payload); offset += copyPartSize {
			inputs = append(inputs, partAt("", payload, offset))
		}
	}
	for offset := 0; offset < len(state); offset += copyPartSize {
		end := min(offset+copyPartSize, len(state))
		inputs = append(inputs, copyPart{offset, string(state[offset:end]), end == len(state)})
	}
	for _, in := range inputs {
		k, body, err := encode(nil, o.Account, 0, in)
		if err != nil {
			return 0, nil, err
		}
		parts = append(parts, journal.Record{Kind: k, Version: plainRecordVersion, Body: body})
	}
	return m.read, parts, nil
}

// takePart collects a part of a copy, and replaces the state at the last one.
func (p *accountState) takePart(v copyPart) error {
	if v.offset == 0 {
		p.m.incoming = nil
	}
	if v.offset != len(p.m.incoming) {
		return fmt.Errorf("%w: a copy of the account continues at byte %d, want %d", ErrRecord, v.offset, len(p.m.incoming))
	}
	p.m.incoming = append(p.m.incoming, v.data...)
	if !v.last {
		return nil
	}
	next := newAccountState(p.m.opt)
	if err := next.load(p.m.incoming); err != nil {
		return err
	}
	if err := next.m.commits.adopt(p.m.commits.incoming, p.m.incoming); err != nil {
		return err
	}
	next.m.copied, next.m.partial, next.m.watched = true, p.m.partial, p.m.watched
	*p = *next
	return nil
}
