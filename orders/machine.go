package orders

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
)

// BlockUnknown selects which new orders are refused while the state of an earlier order at the
// venue is unknown.
type BlockUnknown uint8

// Values of BlockUnknown. The default refuses orders in the same instrument.
const (
	BlockInstrument BlockUnknown = iota
	BlockAccount
	BlockNone
)

// ExecKey states where the venue's execution IDs are unique, for example across the whole account.
// If a fill nevertheless reuses the ID of another order's fill, it is still booked and
// [FlagExecIDReused] is raised.
type ExecKey uint8

// Values of ExecKey. By default an ExecID is unique within the account.
const (
	ExecByAccount ExecKey = iota
	ExecBySymbol
	ExecBySymbolDay
)

// Options describes a venue's behaviour and the account's policies. [NewMachine] fills in the
// defaults.
type Options struct {
	Account        market.Account
	ReplaceFilled  bool          // a replace may increase the quantity of a filled order
	CancelAccepted bool          // cancels use the last accepted ClOrdID, ignoring pending replaces
	AbsentNeeded   int           // Absent answers that end an order, default 2
	AbsentSpacing  time.Duration // minimum time between counted Absent answers, default 2 s
	NoMassStatus   bool          // the venue has no mass status: each open order is queried
	NoOrderStatus  bool          // the venue has no order status request: the Manager cancels orders whose reports may be lost
	NoMassCancel   bool          // the venue has no mass cancel: only single cancels are sent
	NoResend       bool          // the venue does not resend missed reports: every logon implies Missed
	NoReplace      bool          // the venue has no cancel/replace request: the Manager refuses replaces
	RequestsExpire bool          // the venue rejects old requests, and says Absent only after that time
	BlockUnknown   BlockUnknown
	ExecKey        ExecKey
	SessionOpen    bool                  // starts with an open session; for scripts and tests
	NextID         func() market.ClOrdID // generates IDs for cancel retries; nil disables retries

	// Lot, if not nil, returns an instrument's lot size. Only [Stock.Opened] depends on it. It must be safe
	// for concurrent use.
	Lot func(market.Instrument) market.Qty

	progress func() // if not nil, called for each page of packed orders that is read
}

// session is the state of the account's venue session.
type session uint8

const (
	sessionDown session = iota
	sessionRecovering
	sessionReconciling
	sessionOpen
)

var sessionNames = [...]string{"down", "recovering", "reconciling", "open"}

type execKey struct {
	id  string
	sym market.Instrument
	day int32
}

// Machine is the deterministic order state machine of one venue account. It keeps closed orders in
// memory, to match late reports, until a [NewDay] input removes them. It is not safe for concurrent
// use.
type Machine struct {
	opt            Options
	orders         []*order // those that are not packed, in order of creation
	archive        archive
	created        uint64   // serial number of the next order; each replace skips one
	live           []*order // those not closed, and some that closed since the last sweep
	ids            keyTable[market.ClOrdID]
	oids           keyTable[string]
	causes         keyTable[idempotencyKey]
	execs          keyTable[execKey] // the last order filled under each ExecID
	executed       uint64            // executions so far
	pos            map[market.Instrument]market.Qty
	unknown        map[market.Instrument]int
	unknowns       int
	foreigns       int    // live orders that were discovered at the venue
	lastDifference uint64 // last Difference.Number assigned
	changes        uint64 // counts changes to the sets of UNKNOWN and foreign orders
	lists          uint64 // complete mass status replies so far
	session        session
	listWhole      bool
	listing        bool
	answers        int
	round          uint32
	day            int32
	dayStart       int64 // wall time of the last new day
	carried        map[positionKey]*carried
	lastSpent      market.ClOrdID    // the latest ID that raised spent, or empty
	spent          map[string]idRank // highest retired ID of each ID group
	epoch          uint32            // journal epoch being replayed or written
	blocks         []block           // reserved IDs that may have been used without a record
	phantoms       int               // placeholder orders for reserved IDs
	sought         int               // placeholders still being looked up at the venue
	now            int64
	folding        bool
	partial        bool // records are missing: never opens, and never assumes an order was unsent
	touched        []*order
	takeover       uint64   // latest takeover number, or 0
	takingOver     bool     // positions have not been loaded since the takeover
	watched        bool     // a blotterBuilder consumes the next two fields
	changed        []*order // orders changed by the last step
	retired        bool     // the last step retired orders
	out            []Output

	adjustments map[string]Adjustment    // applied adjustments, by key
	brackets    map[idempotencyKey]Exits // by the key of the entry order
	stops       map[idempotencyKey]guardedStop
	stopCancels map[idempotencyKey]stopCancel
	protections map[exitKey]protection
	fallbacks   map[idempotencyKey]fallback
	mismatches  mismatchesFound // not yet cleared by a position report
	reset       bool            // Missed came during this logon's replay: the numbers restarted by configuration

	books       *stopBooks // nil without a Manager
	listsOrders bool       // the books are in use

	takeoverOnce  bool                             // see the record of that name
	takeoverFills map[market.Instrument]market.Qty // signed; see noteTakeoverFill
	hadStop       map[positionKey]bool             // the latest takeover found a stop for the position

	commits commitStore
	dated   bool // a report has had a time, so the state needs the stored formats that have times

	hasProtections bool // the journal has had such a record, so the state needs the format that has them

	copied   bool   // the state is another node's, and no order manager of this node has started since
	incoming []byte // the parts so far of a copy that will replace the state
}

// NewMachine returns an order state machine that has no orders and treats the venue session as
// disconnected.
func NewMachine(opt Options) *Machine {
	if opt.AbsentNeeded <= 0 {
		opt.AbsentNeeded = 2
	}
	opt.AbsentNeeded = min(opt.AbsentNeeded, math.MaxInt8)
	opt.AbsentSpacing = cmp.Or(opt.AbsentSpacing, 2*time.Second)
	m := &Machine{
		opt: opt, ids: newKeyTable(keytable.HashText[market.ClOrdID]), oids: newKeyTable(keytable.HashText[string]),
		causes: newKeyTable(idempotencyKey.hash), execs: newKeyTable(execKey.hash),
		pos: map[market.Instrument]market.Qty{}, unknown: map[market.Instrument]int{},
		carried: map[positionKey]*carried{}, spent: map[string]idRank{},
		adjustments: map[string]Adjustment{}, brackets: map[idempotencyKey]Exits{}, stops: map[idempotencyKey]guardedStop{},
		commits:       newCommitStore(),
		stopCancels:   map[idempotencyKey]stopCancel{},
		protections:   map[exitKey]protection{},
		fallbacks:     map[idempotencyKey]fallback{},
		takeoverFills: map[market.Instrument]market.Qty{}, hadStop: map[positionKey]bool{},
	}
	if opt.SessionOpen {
		m.session, m.listWhole = sessionOpen, true
	}
	return m
}

// Step applies one input at the monotonic time now and returns the actions for the caller to
// perform. The next call reuses the slice. Invalid input produces an event or a flag, not a panic.
// A report on a known order allocates only to store its execution.
func (m *Machine) Step(now int64, in Input) []Output {
	for i := range m.out {
		m.out[i].reset()
	}
	m.out, m.now = m.out[:0], now
	takingOver := m.takingOver
	switch v := in.(type) {
	case *Report:
		m.report(v)
	case Report:
		m.report(&v)
	case CancelReject:
		m.cancelReject(&v)
	case BusinessReject:
		m.reject(v.ID, v.Text)
	case SessionReject:
		m.reject(v.ID, v.Text)
	case Answer:
		m.answer(&v)
	case MassEnd:
		m.massEnd(v.Count)
	case Cursor:
		if v.Session == noListCursor && m.listing {
			m.askEach()
		}
	case MassCancelAck:
		m.massCancelAck(v.Accepted)
	case Missed:
		m.reset = m.session == sessionRecovering
		m.missed()
	case Link:
		m.takingOver = m.takingOver || m.repeatsTakeover() && v.sequenceRestarted() && !m.reset
		m.reset = false
		m.link(v.Event)
	default:
		m.local(in)
	}
	m.settle()
	if len(m.commits.strategies) > 0 && !takingOver {
		m.commits.collect(m.out)
	}
	return m.out
}

// local applies an input that did not come from the venue.
func (m *Machine) local(in Input) {
	switch v := in.(type) {
	case *Create:
		m.create(v)
	case *HandOver:
		m.handOver(v.ID, in)
	case Create:
		m.create(&v)
	case Arm:
		m.arm(v.ID)
	case HandOver:
		m.handOver(v.ID, in)
	case Change:
		m.change(&v)
	case Withdraw:
		m.withdraw(v)
	case Unsent:
		m.unsent(v)
	case Timeout:
		switch v.ID {
		case reconciliationID:
			m.openLate()
		case lookUpID:
			m.copied = true
		default:
			m.renew(v.ID)
		}
		m.timeout(v.ID)
	case Quiet:
		if o := m.find(v.Of); o != nil {
			m.ask(o)
		}
	case Ask:
		m.question(v.Of)
	case AskAll:
		m.askAll()
	case WithdrawAll:
		m.withdrawAll(v.Scope)
	case NewDay:
		m.newDay(v)
	case Crash:
		m.commits.restart(m.epoch)
		m.crash()
	case Reserve:
		m.reserve(v)
	case Resolve:
		m.resolve(&v)
	case Accept:
		m.accept(&v)
	case TakeOver:
		m.takeover, m.takingOver, m.takeoverOnce = v.Number, true, false
		m.commits.loseAll(commit.LostTakeover)
	case takeoverOnce:
		m.takeOverOnce()
	case stopAssigned:
		m.assignStop(&v)
	case lotsBooked:
		m.bookAll(v.Lots)
	case Inherit:
		m.inherit(&v)
	case mismatchesFound:
		m.mismatches = v
	case adjusted:
		m.adjust(&v)
	case exitsSet:
		m.setExits(v)
	case stopSet:
		m.setStop(v)
	case stopCancelSet:
		m.setStopCancel(v)
	case protectionSet:
		m.hasProtections = true
		m.setProtection(v.key, v.protection)
	case fallbackSet:
		m.setFallback(v)
	case cancelSent:
		m.foldCancel(v)
	}
}

// Fold replays an input that was read back from the journal. It updates the order state without
// sending or recording anything.
func (m *Machine) Fold(now int64, in Input) {
	m.compact()
	m.folding = true
	m.Step(now, in)
	m.folding = false
}

func (m *Machine) find(r Ref) *order {
	if r.ID != "" {
		if o := m.byID(r.ID); o != nil {
			return o
		}
	}
	if r.OrderID != "" {
		return m.byOrderID(r.OrderID)
	}
	return nil
}

func (m *Machine) touch(o *order) {
	if !o.touched {
		o.touched = true
		m.touched = append(m.touched, o)
	}
}

// ask schedules one status request for o at the end of the step, if the session is up.
func (m *Machine) ask(o *order) {
	o.asking = true
	m.touch(o)
}

func (m *Machine) doubt(o *order, d doubt) {
	o.doubts |= d
	m.touch(o)
}

// output adds an output. The caller may modify it through the result until the next one is added.
func (m *Machine) output(k OutputKind) *Output {
	m.out = slices.Grow(m.out, 1)[:len(m.out)+1] // zero, because Step clears what it has used
	o := &m.out[len(m.out)-1]
	o.Kind = k
	return o
}

func (m *Machine) flag(f Flag, o *order, request market.ClOrdID) {
	out := m.output(OutFlag)
	out.Flag, out.Event.Request = f, request
	m.describeIn(&out.Event, 0, o)
}

// event emits an event about o. The result is valid like that of output.
func (m *Machine) event(k EventKind, o *order) *Event {
	e := &m.output(OutEvent).Event
	m.describeIn(e, k, o)
	return e
}

func (m *Machine) describe(k EventKind, o *order, request market.ClOrdID) Event {
	e := Event{Request: request}
	m.describeIn(&e, k, o)
	return e
}

func (m *Machine) describeIn(e *Event, k EventKind, o *order) {
	e.Kind, e.Replay = k, m.folding
	if o != nil {
		e.Order, e.OrderID, e.Cause, e.Strategy = o.ID, o.oid, o.cause, o.Strategy
		e.Instrument, e.Side, e.Paper = o.Instrument, o.Side, o.paper
		e.Qty, e.Cum, e.Leaves, e.Price = o.qty, o.cum, o.leaves(), o.px
		e.Status, e.StopPrice = o.status(), o.stopPrice(false)
		if k == EventFill && o.Type != market.Stop && len(m.stops) > 0 { // it may close a stop that the market had passed
			e.StopPrice = m.stops[idempotencyKey{o.Strategy, o.cause}].StopPrice
		}
	}
}

func (m *Machine) refuse(id market.ClOrdID, o *order, why Reason) {
	e := m.event(EventRefused, o)
	e.Request, e.Reason = id, why
}

func (m *Machine) record(in Input) {
	if !m.folding {
		m.output(OutRecord).Record = in
	}
}
