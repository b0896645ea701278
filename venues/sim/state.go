package sim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
)

// Input is an input to the exchange state machine: Open, Logon, Received, Ended, Arm, an Operation,
// Tick or Shut.
type Input interface{ simInput() }

// Open starts the trading day. It must be the first input.
type Open struct {
	Carried *Carryover // nil starts every account flat

	rules int // if read from an input log; 0 means currentRules
}

// currentRules is the revision of the exchange's behaviour for a new day; see exchangeState.rules.
const currentRules = 3

// Logon is the exchange [Input] for a client's logon; see [Port]. The state machine does not use
// Session.Send.
type Logon struct{ Session Session }

// Received is a request that the simulated exchange received from a client session. It is an
// [Input] to the exchange's state machine.
type Received struct {
	Session SessionID
	Request Request
}

// Ended is the exchange [Input] for a client's logout or disconnect; see [Port].
type Ended struct {
	Session SessionID
	Why     string
}

// Arm is the [Input] that replaces the set of faults that the exchange injects; an empty list
// removes them. The audit log records each fault that is removed or added.
//
// Arm is rejected if a fault is invalid, if the trading day is not open, or in paper trading.
// Nothing changes then, and the output is a [Refused] reply with an empty session ID.
type Arm struct{ Faults []Fault }

// Tick advances time and runs the timers that are due.
type Tick struct{}

// Shut ends the trading day. It logs out all sessions and writes the last record of the audit log.
type Shut struct{}

func (Open) simInput()     {}
func (Logon) simInput()    {}
func (Received) simInput() {}
func (Ended) simInput()    {}
func (Arm) simInput()      {}
func (Tick) simInput()     {}
func (Shut) simInput()     {}

// Output is an output of the exchange state machine: an audit log record ([Line]), a reply to a
// client ([Deliver]) or a [MarketEvent]. Process outputs in order, and write each audit log record
// before sending any later output.
type Output interface{ simOutput() }

// Deliver is the exchange output that sends a reply to a client session. A logon rejection, a
// logout confirmation ([LoggedOut]) or a disconnect ([Cut]) is the last reply on that connection.
type Deliver struct {
	Session SessionID
	Reply   Reply
	Logon   bool // the reply rejects a logon, not a request
}

func (Deliver) simOutput() {}

// matcher executes accepted orders. Engine matches them against each other, and the paper venue
// against a recorded book.
type matcher interface {
	enter(o *order)  // o was accepted and acknowledged
	remove(o *order) // o was cancelled or has expired

	cut(o *order, by market.Qty)  // o's quantity was reduced; it keeps its priority
	move(o *order, change func()) // removes o and calls change; the caller re-enters it

	// takes returns the price against which a new order at px would trade at once, if any.
	takes(sym int, side market.Side, px market.Price) (market.Price, bool)
}

// exchangeState is the deterministic state machine shared by Engine and Paper. It manages sessions,
// sequence numbers, accounts and orders, and produces the ledger lines.
//
// Resume replays a day and compares the ledger byte for byte, so text that ends up in a ledger line
// must never be reworded.
type exchangeState struct {
	cfg     Config
	matcher matcher
	engine  *Engine // nil for a paper venue
	paper   bool
	// noLedger is set if ledger lines have no reader. They are then not emitted.
	noLedger       bool
	reportPointers bool // see Outlets.ReportPointers
	now            market.Timestamp
	out            []Output
	open           bool
	shut           bool
	carried        Carryover
	// rules is the revision with which the day began, because replay must reproduce its ledger and
	// feed. Revision 1 writes ledger format 1, and has no split lines and no Quoting or PreOpenEnded
	// events. Revisions 1 and 2 record each skipped client sequence number as a gap fill.
	rules int

	lines, orderCount, tradeCount uint64
	bustCount, correctCount       uint64
	prefix                        string // makes order and execution IDs unique across runs
	execs, refs, priorities       uint64
	days, dayOrders               uint64 // day changes, and OrderIDs used today; see Broker

	symbols      []symbolState
	bySymbol     map[market.Symbol]int
	lastSymbol   int // the latest result of indexOf
	sessions     []*session
	bySession    keytable.Table[SessionID, *session]
	accounts     []*account
	byAccount    map[market.Account]*account
	byOID        keytable.Table[string, *order]
	timers       timers
	plan         *plan
	deferred     map[int][]*order // by symbol: the orders that wait for Config.BuyingPower
	faultAccount *account         // counterparty of injected fills; nil on a paper venue without such faults
	cause        cause
	spare        struct { // reused to avoid allocations
		recv    RecvLine
		send    SendLine
		report  Report
		planned *order
		accept  func() // accepts planned
	}
	slabs *slabs
	entry firing           // fault to apply to the order being accepted
	down  market.Timestamp // a restart fault rejects logons until this time
	skew  market.Timestamp // offset that a clock_skew fault adds to the reply time
}

// symbolState holds the contract and trading state of one symbol.
type symbolState struct {
	sym   market.Symbol
	c     market.Contract
	last  market.Price
	phase Phase

	reference   market.Price // values positions until the first trade
	minValue    market.Notional
	wholeShorts bool
	fees        market.Fees
}

// account holds orders and positions. pos, buys and sells are indexed by symbol.
type account struct {
	id               market.Account
	session          *session // nil for a background participant
	copies           []*session
	pos, buys, sells []market.Qty
	open             []*order // in arrival order
	byCl             keytable.Table[market.ClOrdID, *order]
	inherited        map[market.ClOrdID]*order // of the previous run; these IDs may be used again
	proceeds         market.Notional           // sales less purchases and fees, over all runs; kept only with SessionConfig.Cash
}

// cause identifies the request being processed and the fault that applies to its replies.
type cause struct {
	session *session
	n       uint64 // number of the recv line, or of the fault line if session is nil; 0 if none
	fault   firing
}

func newExchangeState(cfg Config, m matcher) *exchangeState {
	h := &exchangeState{
		cfg: cfg, matcher: m, slabs: &slabs{}, plan: newPlan(cfg.Seed, cfg.Faults), bySymbol: map[market.Symbol]int{},
		bySession: keytable.New[SessionID, *session](keytable.HashText), byAccount: map[market.Account]*account{}, byOID: keytable.New[string, *order](keytable.HashText),
		deferred: map[int][]*order{},
	}
	for _, l := range cfg.Listings {
		i := h.list(l.Contract)
		h.symbols[i].reference, h.symbols[i].minValue, h.symbols[i].wholeShorts = l.Reference, l.MinNotional, l.WholeShorts
		if l.Fees != nil {
			h.symbols[i].fees = *l.Fees
		}
	}
	for _, sc := range cfg.Sessions {
		s := &session{cfg: sc, in: 1, out: 1}
		if s.account = h.byAccount[sc.Account]; s.account == nil { // a drop copy shares the account
			s.account = h.addAccount(sc.Account)
		}
		if sc.DropCopy {
			s.account.copies = append(s.account.copies, s)
		} else {
			s.account.session = s
		}
		h.sessions = append(h.sessions, s)
		*h.bySession.Of(sc.ID) = s
	}
	return h
}

func (h *exchangeState) list(c market.Contract) int {
	sym := c.Instrument.Symbol()
	h.bySymbol[sym] = len(h.symbols)
	h.symbols = append(h.symbols, symbolState{sym: sym, c: c, phase: PhaseContinuous, fees: h.cfg.Fees})
	for _, a := range h.accounts {
		a.grow(len(h.symbols))
	}
	return len(h.symbols) - 1
}

func (h *exchangeState) addAccount(id market.Account) *account {
	a := &account{id: id, byCl: keytable.New[market.ClOrdID, *order](keytable.HashText)}
	a.grow(len(h.symbols))
	h.accounts = append(h.accounts, a)
	h.byAccount[id] = a
	return a
}

func (a *account) grow(n int) {
	for len(a.pos) < n {
		a.pos, a.buys, a.sells = append(a.pos, 0), append(a.buys, 0), append(a.sells, 0)
	}
}

// step runs the timers that are due and then applies one input.
func (h *exchangeState) step(now market.Timestamp, in Input) {
	h.now = max(h.now, now) // a clock that steps back does not reorder the ledger
	if _, opens := in.(Open); h.shut || (!h.open && !opens) {
		h.refuseShut(in)
		return
	}
	h.runTimers()
	switch in := in.(type) {
	case Open:
		h.begin(in)
	case Logon:
		h.logon(in.Session)
	case Received:
		h.receive(h.slabs.received.New(in))
	case Ended:
		h.ended(in)
	case Shut:
		h.end()
	case Arm:
		h.arm(in.Faults)
	case Operation:
		h.operate(in)
	case Tick:
	}
}

func (h *exchangeState) refuseShut(in Input) {
	switch in := in.(type) {
	case Logon:
		h.refuseLogon(in.Session.ID, ErrShut)
	case Received:
		h.refuse(in.Session, ErrShut)
	case Arm, Operation:
		h.refuse("", ErrShut)
	case Open, Ended, Tick, Shut:
	}
}

func (h *exchangeState) begin(in Open) {
	if h.open {
		return
	}
	h.open, h.rules = true, cmp.Or(in.rules, currentRules)
	h.plan.start = h.now
	h.scheduleFaults()
	h.prefix = strconv.FormatInt(int64(h.now), 36) + "-"
	l := &OpenLine{
		V: h.ledgerFormat(in.Carried), Seed: h.cfg.Seed, Config: digest(h.cfg), Plan: digest(h.cfg.Faults), Dedupe: h.cfg.Dedupe,
		COD: h.codWord(), Symbols: []string{}, Accounts: []string{}, Carried: in.Carried,
	}
	for _, s := range h.symbols {
		l.Symbols = append(l.Symbols, string(s.sym))
	}
	for _, s := range h.sessions {
		l.Accounts = append(l.Accounts, string(s.account.id))
	}
	slices.Sort(l.Accounts)
	h.line("open", l)
	h.inherit(in.Carried)
}

// ledgerFormat returns the lowest format that can hold the ledger of this run.
func (h *exchangeState) ledgerFormat(carried *Carryover) int {
	if slices.ContainsFunc(h.accounts, (*account).hasCash) || carried != nil && len(carried.Proceeds) > 0 {
		return 3
	}
	return min(h.rules, 2)
}

func (h *exchangeState) codWord() string {
	word := string(CODOff)
	for i, s := range h.sessions {
		if i > 0 && word != string(s.cfg.COD) {
			return "mixed"
		}
		word = string(s.cfg.COD)
	}
	return word
}

// end logs out every session and writes the last ledger line.
func (h *exchangeState) end() {
	for _, s := range h.sessions {
		if s.up {
			h.close(s, "logout", "shut", LoggedOut{})
		}
	}
	h.line("close", &CloseLine{
		Lines: h.lines + 1, Orders: h.orderCount, Trades: h.tradeCount, Busts: h.bustCount, Corrects: h.correctCount,
		PerAccount: h.closingPositions(),
	})
	h.shut = true
	h.timers = timers{}
}

func (h *exchangeState) emit(o Output) { h.out = append(h.out, o) }

// linesUnused reports whether neither a ledger nor a fault will read the lines of messages.
func (h *exchangeState) linesUnused() bool { return h.noLedger && len(h.plan.faults) == 0 }

// line numbers, timestamps and emits a ledger line, and returns its number.
func (h *exchangeState) line(kind string, l Line) uint64 {
	h.lines++
	if h.linesUnused() {
		return h.lines
	}
	*l.At() = Head{N: h.lines, T: int64(h.now), K: kind}
	if !h.noLedger {
		h.emit(l)
	}
	return h.lines
}

// exposure writes an ExposureLine for a client account. Background participants are skipped because
// they have no limits to verify.
func (h *exchangeState) exposure(a *account, sym int) {
	if h.cfg.BuyingPower != nil {
		h.hold(sym)
	}
	if a.session == nil || h.noLedger {
		return
	}
	l := &h.symbols[sym]
	top := l.last
	for _, o := range a.open {
		if o.sym == sym {
			top = max(top, o.px, o.stop)
		}
	}
	long, short := max(0, a.pos[sym]+a.buys[sym]), max(0, a.sells[sym]-a.pos[sym])
	worst, err := l.c.Worth(top, max(long, short), true)
	if err != nil {
		worst = market.MaxNotional()
	}
	var proceeds *market.Notional
	if a.hasCash() {
		proceeds = new(a.proceeds)
	}
	h.line("exposure", h.slabs.exposure.New(ExposureLine{
		Account: a.id, Sym: l.sym, Pos: a.pos[sym], OpenBuy: a.buys[sym], OpenSell: a.sells[sym],
		WorstLong: long, WorstShort: short, WorstNotional: worst, Proceeds: proceeds,
	}))
}

// timer is a scheduled function. Timers with equal times run in the order they were set.
type timer struct {
	at market.Timestamp
	task
}

type task interface{ run() }

type taskFunc func()

func (f taskFunc) run() { f() }

// timers is a sorted slice, which is fast enough because there are few timers.
type timers struct{ list []timer }

func (t *timers) add(at market.Timestamp, run func()) { t.insert(timer{at, taskFunc(run)}) }

func (t *timers) insert(v timer) {
	if n := len(t.list); n == 0 || t.list[n-1].at <= v.at {
		t.list = append(t.list, v)
		return
	}
	i, _ := slices.BinarySearchFunc(t.list, v.at, func(x timer, at market.Timestamp) int {
		if x.at <= at {
			return -1
		}
		return 1
	})
	t.list = slices.Insert(t.list, i, v)
}

func (t *timers) next() (market.Timestamp, bool) {
	if len(t.list) == 0 {
		return 0, false
	}
	return t.list[0].at, true
}

// pop removes and returns the earliest timer.
func (t *timers) pop() timer {
	first := t.list[0]
	if t.list[0] = (timer{}); len(t.list) == 1 {
		t.list = t.list[:0] // reuse the array
	} else {
		t.list = t.list[1:]
	}
	return first
}

func (h *exchangeState) after(d time.Duration, run func()) {
	h.timers.add(h.now+market.Timestamp(d), run)
}

func (h *exchangeState) runTimers() {
	for len(h.timers.list) > 0 && h.timers.list[0].at <= h.now {
		h.timers.pop().run()
	}
}
