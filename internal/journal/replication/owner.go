package replication

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

const (
	// StallAfter is how long orders wait for a standby before the owner proposes to unlist it. They wait
	// half as long if another listed standby keeps up.
	StallAfter = 500 * time.Millisecond

	// firstCopyWithin replaces StallAfter for a whole copy that follows a start. A small account
	// keeps that standby, and a large one does not delay its first order.
	firstCopyWithin = 100 * time.Millisecond

	abandonAfter = 5 * time.Second       // silence after which a stream is replaced
	reopenAfter  = 20 * time.Millisecond // delay before a new stream
	rejoinAfter  = time.Second           // delay after a stall or a failed copy
)

// OwnerConfig configures an Owner. Its functions are called under a lock, and must neither block nor
// call the Owner.
type OwnerConfig struct {
	Account  string
	Standbys []string     // the other nodes that can trade the account, unless the View says
	Now      func() int64 // monotonic time

	// Send sends a message to a node. Messages may be lost, but not reordered.
	Send func(to string, message []byte) error
	// Build starts to build a copy, and reports whether it could. The result goes to Owner.Install.
	Build func(Request) bool
	// Propose asks the Raft log to list exactly these standbys, each with its journal,
	// unless the account has changed since v. It replaces any earlier request.
	Propose func(v View, inSync map[string]JournalID)
	// Advanced is called when the result of Owner.Replicated has changed.
	Advanced func()
	// Listed is called when the Raft log has unlisted a standby, or lists one that has had a stream.
	Listed func(standby string, inSync bool, why string)
}

// Request asks for a copy of the account that covers at least the records up to Covers.
type Request struct {
	Covers    journal.LSN
	FilesOnly bool // the standby continues its records; the request must not wait behind a whole copy

	standby string
	stream  streamID
}

// Owner replicates an account while this node trades it. It is safe for concurrent use.
type Owner struct {
	cfg        OwnerConfig
	limits     limits
	replicated atomic.Uint64
	awaited    atomic.Uint64
	history    history // shared with the Standby

	mu       sync.Mutex
	log      Journal // nil while stopped
	view     View
	last     journal.LSN // no later record belongs to the account
	streams  uint64      // how many were opened
	peers    []*peer
	proposal map[string]JournalID // the last one at view.Revision, or nil
}

// peer is the owner's state for one standby.
type peer struct {
	name     string
	stream   *stream // nil if there is none
	openAt   int64   // earliest time of the next stream
	behindAt int64   // when it last had no stream that flows
	joinAt   int64   // earliest time at which orders may wait for it again
	first    bool    // it has had no stream that flows since Start

	mayContinue bool // it has not needed a whole copy since a Start that continued a history

	joining  bool        // orders wait for it, so that it can be listed
	from     journal.LSN // the last record that may have been released without it
	proposed bool        // a proposal at the current revision names it
	why      string      // why it was last dropped
}

// NewOwner returns an Owner that is stopped.
func NewOwner(cfg OwnerConfig) *Owner {
	o := &Owner{cfg: cfg, limits: limits{window, maxBatch}, history: history{ring: make([]retained, maxRetained)}}
	for _, name := range cfg.Standbys {
		o.peers = append(o.peers, &peer{name: name})
	}
	return o
}

// Start begins new streams. Call it once the order manager has recovered the account from log, with a
// view that is no older than the grant of the account.
func (o *Owner) Start(log Journal, v View) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stop()
	o.log, o.last = log, max(o.last, log.Watermark())
	at, _ := o.history.position(log)
	if !at.known() {
		o.history.set(log, origin(idOf(log), v, o.last))
	}
	for _, p := range o.peers {
		p.openAt, p.behindAt, p.first = 0, o.cfg.Now(), true
		p.mayContinue = v.Continues && at.known()
	}
	o.observe(v)
	o.advance()
}

// Stop ends all streams. No order is released until the next Start.
func (o *Owner) Stop() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stop()
	o.awaited.Store(0)
}

// stopBefore ends all streams if they predate the takeover taken.
func (o *Owner) stopBefore(taken uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if taken > o.view.Taken {
		o.stop()
	}
}

func (o *Owner) stop() {
	o.log = nil
	o.replicated.Store(0)
	for _, p := range o.peers {
		p.stream, p.joining = nil, false
	}
}

// Replicated returns the LSN up to which the account's orders may be released, as far as its standbys
// are concerned. Read it after the order's record was appended.
func (o *Owner) Replicated() journal.LSN { return journal.LSN(o.replicated.Load()) }

// Await sets the last record that an order or a reply waits for, or 0 if there is none.
func (o *Owner) Await(lsn journal.LSN) {
	if o.awaited.Swap(uint64(lsn)) != 0 || lsn == 0 || o.Replicated() != 0 {
		return
	}
	o.mu.Lock() // a standby has no current stream, so do not wait for the next tick
	defer o.mu.Unlock()
	if o.log != nil {
		o.propose(o.cfg.Now())
	}
}

// Append appends a record of the account to log, and sends it to the standbys.
func (o *Owner) Append(log Journal, k journal.Kind, version uint8, body []byte) (journal.LSN, error) {
	return o.add(log, log.Append, true, k, version, body)
}

// AppendQuietly is like Append, but leaves it to log.Wake and Flush to start the write and the send.
func (o *Owner) AppendQuietly(log *journal.Log, k journal.Kind, version uint8, body []byte) (journal.LSN, error) {
	return o.add(log, log.AppendQuietly, false, k, version, body)
}

// Flush sends the records that AppendQuietly has queued.
func (o *Owner) Flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.peers {
		o.pump(p)
	}
}

type appendFunc func(k journal.Kind, version uint8, body []byte) (journal.LSN, error)

func (o *Owner) add(
	log Journal, write appendFunc, send bool, k journal.Kind, version uint8, body []byte,
) (journal.LSN, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	lsn, err := write(k, version, body)
	if err != nil {
		if o.log == nil { // other nodes may apply an incomplete start of the order manager differently
			o.history.set(log, position{})
		}
		return 0, err
	}
	o.last = lsn
	r := journal.Record{LSN: lsn, Kind: k, Version: version, Body: bytes.Clone(body)}
	o.history.add(log, r)
	for _, p := range o.peers {
		s := p.stream
		if s == nil || s.state == opening {
			continue
		}
		if s.queue, s.queued = append(s.queue, r), s.queued+len(body); s.queued > maxQueued {
			o.reset(p, rejoinAfter, "it fell too far behind")
		}
		if send {
			o.pump(p)
		}
	}
	return lsn, nil
}

// SetFile sends the new content of a file, after it was stored locally. An empty body removes the
// file. The caller must not modify body.
func (o *Owner) SetFile(name string, body []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.peers {
		if s := p.stream; s != nil && s.state != opening {
			s.files[name] = file{name, body, s.files[name].sync}
			o.pump(p)
		}
	}
}

// Wanted reports whether a request still has a stream.
func (o *Owner) Wanted(r Request) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.peerOf(r.standby, r.stream) != nil
}

// Install completes a request. The records replace the standby's state of the account by the state at
// the LSN at. Without files, or without the records that it asked for, the request has failed.
func (o *Owner) Install(r Request, at journal.LSN, records []journal.Record, files map[string][]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch p := o.peerOf(r.standby, r.stream); {
	case p == nil:
	case files == nil || !r.FilesOnly && (len(records) == 0 || at < r.Covers):
		o.reset(p, rejoinAfter, "the account could not be copied")
	default:
		if !r.FilesOnly {
			p.stream.install(at, records)
		}
		p.stream.installFiles(files)
		o.pump(p)
	}
}

// Receive handles a standby's reply.
func (o *Owner) Receive(from string, m *Message) {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.peerOf(from, m.stream)
	if p == nil {
		return
	}
	switch s := p.stream; {
	case m.leaving:
		o.reset(p, rejoinAfter, "it is shutting down")
		p.behindAt = min(p.behindAt, o.cfg.Now()-int64(StallAfter)) // waiting for it would not help
	case m.seq == 0 && (s.state == building || s.state == copying):
		o.reset(p, rejoinAfter, "it could not store the copy") // each attempt costs a whole copy
	case m.seq == 0:
		o.reset(p, reopenAfter, "it ended the stream")
	case s.state != opening:
		s.acknowledge(m.seq)
	default:
		o.begin(p, m)
	}
	if p.first && p.stream.flows() {
		p.first = false
		if o.listed(p) {
			o.cfg.Listed(p.name, true, "")
		}
	}
	o.advance()
}

// begin handles the reply with which a standby accepts its stream. The stream continues from the
// standby's position if it can, and starts with a whole copy otherwise.
func (o *Owner) begin(p *peer, m *Message) {
	s := p.stream
	missing, continues := o.history.since(m.at)
	if !o.cfg.Build(Request{o.last, continues, p.name, s.id}) {
		return
	}
	s.acknowledge(m.seq)
	s.state, s.journal = building, m.journal
	p.mayContinue = p.mayContinue && continues
	if continues {
		s.continueWith(missing, o.last)
	}
}

// Tick applies the latest view and the timeouts. Call it several times within StallAfter.
func (o *Owner) Tick(v View) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if v.Taken > o.view.Taken {
		o.stop()
	}
	if o.log != nil {
		o.observe(v)
		o.advance()
	}
}

// Status describes one standby.
type Status struct {
	Node    string
	Listed  bool          // the Raft log lists it
	InSync  bool          // it is listed, and keeps up
	Drained bool          // it has received every record and file
	Lag     time.Duration // age of its oldest unacknowledged message, or time without a current stream
	Why     string        // why it is not in sync
}

// Status returns the state of each standby, or nil if the Owner is stopped.
func (o *Owner) Status() (out []Status) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.log == nil {
		return nil
	}
	for _, p := range o.peers {
		s := Status{Node: p.name, Listed: o.listed(p), Drained: p.stream != nil && p.stream.drained(), Lag: p.lag(o.cfg.Now())}
		s.InSync = s.Listed && !p.first && o.follows(p, o.cfg.Now())
		switch {
		case s.InSync:
		case !slices.Contains(o.view.Live, p.name):
			s.Why = whyNotLive
		case o.view.Provisional:
			s.Why = "it gets no copy until the first order or the reset after the takeover"
		case p.stream != nil && p.stream.state != opening && p.stream.age(o.cfg.Now()) < StallAfter:
			s.Why = "it is catching up"
		default:
			s.Why = cmp.Or(p.why, "it has not accepted a stream")
		}
		out = append(out, s)
	}
	return out
}

const whyNotLive = "it is not running, or a member runs an older release"

func (o *Owner) peerOf(name string, id streamID) *peer {
	for _, p := range o.peers {
		if p.name == name && p.stream != nil && p.stream.id == id {
			return p
		}
	}
	return nil
}

func (o *Owner) listed(p *peer) bool { return slices.Contains(o.view.InSync, p.name) }

func (o *Owner) streamsTo(p *peer) bool {
	return !o.view.Provisional && slices.Contains(o.view.Live, p.name)
}

// observe takes a view, unless it is older than the last. A new revision or takeover voids every
// earlier proposal.
func (o *Owner) observe(v View) {
	order := cmp.Or(cmp.Compare(v.Taken, o.view.Taken), cmp.Compare(v.Revision, o.view.Revision))
	if order < 0 {
		return
	}
	before := o.view
	o.view = v
	if o.updatePeers(); order == 0 {
		return
	}
	o.proposal = nil
	for _, p := range o.peers {
		p.proposed = false
		switch was, is := slices.Contains(before.InSync, p.name) && before.Taken == v.Taken, o.listed(p); {
		case is && !was && !p.first:
			o.cfg.Listed(p.name, true, "")
		case was && !is:
			o.cfg.Listed(p.name, false, cmp.Or(p.why, "it restarted, or its copy was not ready"))
		}
	}
}

func (o *Owner) standbys() []string {
	if o.view.Standbys == nil {
		return o.cfg.Standbys
	}
	return o.view.Standbys
}

// updatePeers follows a change of the standbys. It includes every listed node, standby or not: that node
// would take the account over with a stale copy if orders did not wait until it is unlisted.
func (o *Owner) updatePeers() {
	standbys := o.standbys()
	o.peers = slices.DeleteFunc(o.peers, func(p *peer) bool {
		return !slices.Contains(standbys, p.name) && !o.listed(p) && !p.proposed && p.stream == nil
	})
	for _, names := range [][]string{standbys, o.view.InSync} {
		for i, name := range names {
			if !slices.ContainsFunc(o.peers, func(p *peer) bool { return p.name == name }) {
				o.peers = slices.Insert(o.peers, min(i, len(o.peers)), &peer{name: name, behindAt: o.cfg.Now(), first: true})
			}
		}
	}
}

// advance moves each stream forward, and then updates the list and the released LSN.
func (o *Owner) advance() {
	now, released := o.cfg.Now(), journal.LSN(math.MaxUint64)
	for _, p := range o.peers {
		o.drive(p, now)
		if o.listed(p) || p.proposed || p.joining {
			released = min(released, p.acked())
		}
	}
	if o.replicated.Swap(uint64(released)) != uint64(released) {
		o.cfg.Advanced()
	}
	o.propose(now)
}

// drive opens, feeds or ends a standby's stream, and decides whether orders start or stop waiting for it.
func (o *Owner) drive(p *peer, now int64) {
	live := o.streamsTo(p)
	switch {
	case !live && p.stream != nil:
		o.reset(p, 0, whyNotLive)
	case p.stream != nil && p.stream.age(now) >= abandonAfter:
		o.reset(p, 0, "it did not respond")
	case live && p.stream == nil && now >= p.openAt:
		o.streams++
		p.stream = &stream{id: streamID{o.view.Taken, o.view.Incarnation, o.streams}, limits: o.limits, files: map[string]file{}}
	}
	o.pump(p)
	switch s := p.stream; {
	case !s.flows():
	case o.stalled(p, now):
		p.joining, p.joinAt, p.why = false, now+int64(rejoinAfter), "it did not acknowledge in time"
	case s.state == current && !p.joining && now >= p.joinAt && len(s.queue) == 0:
		p.joining, p.from = true, s.sentLSN()
	}
}

// pump sends what the window allows.
func (o *Owner) pump(p *peer) {
	for p.stream != nil {
		m, ok := p.stream.next(o.cfg.Now())
		if !ok {
			return
		}
		m.Account = o.cfg.Account
		if o.view.Continues {
			m.purpose = trackedStream
		}
		if p.stream.pastCopy() {
			m.at = o.history.before(len(p.stream.queue))
		}
		if o.cfg.Send(p.name, m.encode()) != nil {
			o.reset(p, reopenAfter, "it cannot be reached")
		}
	}
}

// reset ends a standby's stream. If the standby is listed, orders wait for the next one.
func (o *Owner) reset(p *peer, delay time.Duration, why string) {
	now := o.cfg.Now()
	if p.stream.flows() {
		p.behindAt = now - int64(p.stream.age(now))
	}
	p.stream, p.joining, p.openAt, p.why = nil, false, now+int64(delay), why
}

func (p *peer) acked() journal.LSN {
	if !p.stream.flows() {
		return 0
	}
	return p.stream.acked
}

func (p *peer) lag(now int64) time.Duration {
	if !p.stream.flows() {
		return time.Duration(now - p.behindAt)
	}
	return p.stream.age(now)
}
