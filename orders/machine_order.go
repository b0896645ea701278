package orders

import (
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// order holds an order's quantities, working state, requests and reasons for being UNKNOWN. Its
// Status is derived from these and never stored.
type order struct {
	New                  // as created; Qty and Price stay the original terms
	cause     risk.Cause // idempotency key
	ttl       time.Duration
	oid       string
	qty       market.Qty
	px        market.Price
	execs     []execution
	aliases   []alias // further ids of corrected executions
	parked    []correction
	cum       market.Qty
	cost      product    // Σ qty·px of the live executions
	greatest  market.Qty // highest CumQty reported
	worst     market.Qty // cum + leaves of the last report that was neither late nor pending
	reqs      []request
	why       Reason
	w         working
	doubts    doubt
	foreign   bool
	signed    bool // an operator accepted this foreign order
	recovered bool // a reserved ID that was found at the venue and must be cancelled
	paper     bool
	arrived   bool // the venue reported it, or a report of it may be lost: absence does not end it
	closing   bool
	again     bool // retry the cancel once no replace is pending
	stuck     bool
	tries     int8 // cancels sent again
	absents   int8
	absentAt  int64 // monotonic time of the last Absent answer that counted
	round     uint32
	named     uint32 // last mass status round that named it
	synthetic market.Qty
	lostAs    lostState // set by lostOrders, and not journalled

	difference uint64 // Difference.Number of a foreign order, otherwise 0

	attribution attribution.Order // of its first request; a replace keeps it

	serial        uint64 // position in the order of creation
	seen          seenReports
	replaceCauses []risk.Cause
	execKeys      []execKey // its keys in Machine.execs, some of which may have passed to other orders
	ownsOID       bool      // while it is packed: no later order has reused its OrderID

	blotterEntry

	// The fields that retire reads for every order share a cache line with those below.
	phantom bool // placeholder for a reserved ID that may have been used
	packed  bool // a temporary copy of an order in the archive

	// Bookkeeping with which settle reports changes after each input.
	touched, asking         bool
	listed                  bool  // in Machine.live
	inBook                  bool  // in stopBook.live
	leaving                 bool  // being retired
	over                    int64 // wall time of the first new day that found it closed, 0 for none
	heard                   int64 // monotonic time of the last venue message about the order
	toldUnknown, toldClosed bool
	toldDoubt               bool
	toldQty                 market.Qty
	toldPrice               market.Price
}

// orderRoom holds an order and all that a typical one collects, to allocate them together.
type orderRoom struct {
	order
	reqs     [1]request
	execs    [1]execution
	seen     [2]seenReport
	execKeys [1]execKey
}

// use returns the order in v, which must be zero.
func (v *orderRoom) use() *order {
	o := &v.order
	o.reqs, o.execs, o.seen.few, o.execKeys = v.reqs[:0], v.execs[:0], v.seen[:0], v.execKeys[:0]
	return o
}

func newOrder() *order { return new(orderRoom).use() }

// working is the order's state at the venue.
type working uint8

const (
	wSent working = iota + 1
	wWorking
	wStopped
	wSuspended
	wDoneForDay
	wCalculated
	wCanceled
	wRejected
	wExpired
)

func (w working) ended() bool { return w >= wCanceled }

type requestKind uint8

const (
	kindNew requestKind = iota + 1
	kindCancel
	kindReplace
)

// evidence is the known progress of a request.
type evidence uint8

const (
	journalled evidence = iota + 1
	sent
	acked
	unknown
	accepted
	rejected
	unsent // definitely never sent
	lost   // proven never to have arrived
	gone   // the venue repeatedly reported it as unknown
	moot   // the order ended first
)

var evidenceNames = [...]string{
	"invalid", "journalled", "sent", "acked", "unknown", "accepted", "rejected", "unsent", "lost", "absent", "moot",
}

func (e evidence) open() bool { return e >= journalled && e <= unknown }

type request struct {
	id, orig market.ClOrdID
	qty      market.Qty
	px       market.Price
	stop     market.Price // stop price of a replace
	kind     requestKind
	ev       evidence
	held     bool
	again    bool  // an automatic cancel retry
	due      int64 // monotonic deadline for sending a replace; 0 for none
}

// doubt is the set of reasons why an order is UNKNOWN.
type doubt uint16

const (
	doubtContradiction doubt = 1 << iota
	doubtCrash
	doubtCumBehind
	doubtDisconnect
	doubtForgot
	doubtMismatch
	doubtMissingFill
	doubtNewDay
	doubtQuiet
)

// doubtNames are in the order of the bits, which is alphabetical.
var doubtNames = [...]string{
	"contradiction", "crash", "cum_behind", "disconnect", "forgot", "mismatch", "missing_fill", "newday", "quiet",
}

type execution struct {
	id        string
	nth       uint64 // arrival order among all executions of the account
	qty       market.Qty
	px        market.Price
	fee       market.Notional
	time      market.Timestamp // 0 if unknown; a correction keeps it
	day       int32
	gone      bool
	synthetic bool
	stocked   bool // included in the carried-forward position
	feeStated bool // the venue is known to have reported the whole fee
}

type alias struct {
	id  string
	idx int
}

// correction is a bust or correction that came before its execution.
type correction struct {
	id, ref string
	qty     market.Qty
	px      market.Price
	bust    bool
	fee     market.Notional
	hasFee  bool
}

func (o *order) ended() bool { return o.w.ended() }
func (o *order) gtc() bool   { return o.TIF == market.GTC }

// isManual reports whether o was placed outside Failshut, so that only an operator may cancel it.
// An order with the ID of another node or an earlier journal is ours. So is one whose cancel has
// been requested.
func (o *order) isManual() bool {
	if !o.foreign || o.closing {
		return false
	}
	_, _, _, ours := ParseID(o.ID)
	return !ours
}

// first returns the request that created the order, nil for a foreign order.
func (o *order) first() *request {
	if len(o.reqs) > 0 && o.reqs[0].kind == kindNew {
		return &o.reqs[0]
	}
	return nil
}

func (o *order) requestOf(id market.ClOrdID, k requestKind) *request {
	for i := range o.reqs {
		if o.reqs[i].id == id && o.reqs[i].kind == k {
			return &o.reqs[i]
		}
	}
	return nil
}

// openOf returns the newest open request of kind k, or nil.
func (o *order) openOf(k requestKind) *request {
	for i := len(o.reqs) - 1; i >= 0; i-- {
		if o.reqs[i].kind == k && o.reqs[i].ev.open() {
			return &o.reqs[i]
		}
	}
	return nil
}

func (o *order) anyOpen() bool {
	for i := range o.reqs {
		if o.reqs[i].ev.open() {
			return true
		}
	}
	return false
}

func (o *order) has(k requestKind, e evidence) bool {
	for i := range o.reqs {
		if o.reqs[i].kind == k && o.reqs[i].ev == e {
			return true
		}
	}
	return false
}

// inForce returns the id the venue's own reports use: the last one accepted.
func (o *order) inForce() market.ClOrdID {
	for _, v := range slices.Backward(o.reqs) {
		if v.ev == accepted && v.kind != kindCancel {
			return v.id
		}
	}
	return o.ID
}

// stopPrice returns the stop price in force or, if pending is set, that of the latest pending
// replace.
func (o *order) stopPrice(pending bool) market.Price {
	if o.Type != market.Stop {
		return 0
	}
	for i := len(o.reqs) - 1; i >= 0; i-- {
		if r := &o.reqs[i]; r.stop != 0 && (r.ev == accepted || pending && r.ev.open()) {
			return r.stop
		}
	}
	return o.StopPrice
}

// adoptStopPrice makes a reported stop price the one in force, so that a later replace keeps it.
func (o *order) adoptStopPrice(reported market.Price) {
	if reported == 0 || o.Type != market.Stop {
		return
	}
	for i := len(o.reqs) - 1; i >= 0; i-- {
		if r := &o.reqs[i]; r.stop != 0 && r.ev == accepted {
			r.stop = reported
			return
		}
	}
	o.StopPrice = reported
}

// next returns the OrigClOrdID of the next request: the last id of the order
// that was not rejected; a pending one counts. A cancel's id never becomes the
// order's.
func (o *order) next() market.ClOrdID {
	for i := len(o.reqs) - 1; i >= 0; i-- {
		r := &o.reqs[i]
		if r.kind != kindCancel && (r.ev.open() || r.ev == accepted) {
			return r.id
		}
	}
	return o.ID
}

// openQty reports whether q is the quantity of an open replace.
func (o *order) openQty(q market.Qty) bool {
	for i := range o.reqs {
		r := &o.reqs[i]
		if r.kind == kindReplace && r.ev.open() && r.qty == q {
			return true
		}
	}
	return false
}

func (o *order) today(day int32) market.Qty {
	var sum market.Qty
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone && e.day == day {
			sum += e.qty
		}
	}
	return sum
}

func (o *order) avg() market.Price { return o.cost.div(o.cum) }

// execIndex finds a live or removed execution by any id of its chain.
func (o *order) execIndex(id string) int {
	for i, v := range slices.Backward(o.execs) {
		if v.id == id {
			return i
		}
	}
	for _, v := range slices.Backward(o.aliases) {
		if v.id == id {
			return v.idx
		}
	}
	return -1
}

func sumQty(a, b market.Qty) market.Qty {
	if b > 0 && a > math.MaxInt64-b {
		return math.MaxInt64
	}
	if b < 0 && a < math.MinInt64-b {
		return math.MinInt64
	}
	return a + b
}

// product is a signed 128-bit sum of quantities times prices, at 1e-18. A sum
// of live quantities below 2^63 times prices below 2^63 stays below 2^126, so
// it cannot overflow while the quantities are checked.
type product struct {
	hi int64
	lo uint64
}

// add adds q·p. A negative q subtracts.
func (s *product) add(q market.Qty, p market.Price) {
	hi, lo := bits.Mul64(magnitude(int64(q)), magnitude(int64(p)))
	var carry uint64
	if (q < 0) != (p < 0) {
		s.lo, carry = bits.Sub64(s.lo, lo, 0)
		h, _ := bits.Sub64(uint64(s.hi), hi, carry)
		s.hi = int64(h)
		return
	}
	s.lo, carry = bits.Add64(s.lo, lo, 0)
	h, _ := bits.Add64(uint64(s.hi), hi, carry)
	s.hi = int64(h)
}

// div returns the sum divided by q, rounded half away from zero. It returns 0 on overflow or if q
// is not positive.
func (s product) div(q market.Qty) market.Price {
	if q <= 0 {
		return 0
	}
	neg := s.hi < 0
	hi, lo := uint64(s.hi), s.lo
	if neg {
		var borrow uint64
		lo, borrow = bits.Sub64(0, lo, 0)
		hi, _ = bits.Sub64(0, hi, borrow)
	}
	d := uint64(q)
	if hi >= d {
		return 0
	}
	quo, rem := bits.Div64(hi, lo, d)
	if rem >= d-rem {
		quo++
	}
	if quo > 1<<63-1 {
		return 0
	}
	if neg {
		return -market.Price(quo)
	}
	return market.Price(quo)
}

func magnitude(v int64) uint64 {
	if v < 0 {
		return -uint64(v)
	}
	return uint64(v)
}

// scale returns v·num/den rounded half away from zero, and false on overflow
// or a zero den. num and den are not negative.
func scale(v, num, den int64) (int64, bool) {
	if den <= 0 || num < 0 {
		return 0, false
	}
	hi, lo := bits.Mul64(magnitude(v), uint64(num))
	d := uint64(den)
	if hi >= d {
		return 0, false
	}
	quo, rem := bits.Div64(hi, lo, d)
	if rem >= d-rem {
		quo++
	}
	if quo > 1<<63-1 {
		return 0, false
	}
	if v < 0 {
		return -int64(quo), true
	}
	return int64(quo), true
}

// expiryReason returns the Reason of the event with which o expires. Nobody has asked for the expiry of
// a GTC limit order, as when the venue takes it only as a day order. A stop is placed again anyway.
func (o *order) expiryReason() Reason {
	if o.TIF == market.GTC && o.Type == market.Limit && !o.foreign {
		return ReasonUnsolicited
	}
	return ReasonNone
}
