package risk

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/market"
)

// CommandVersion is the newest encoding version of the replicated log commands that every cluster
// writes. Each command is written in the lowest version that can represent it, so that older builds can
// read it if possible. A [Move] and the list of [Standbys] use newer versions, once every member can.
const CommandVersion = 4

// handOverVersion is the version of the handOver command.
const handOverVersion = 5

// standbyVersion is the version of the commands from kindInSync to kindWithdraw.
const standbyVersion = 6

// commitsVersion adds keepCopies. A node of this version reads the state of strategies from the order
// journal.
const commitsVersion = 7

// fillTimesVersion adds no command. A node of this version reads order records with the time of an
// execution, and replication messages with positions.
const fillTimesVersion = 8

// protectionsVersion adds no command. A node of this version reads order records with the protection
// of a position.
const protectionsVersion = 9

// announcedVersion is what this build registers with. It adds no command. A node of this version reads
// the record of the fallback of a stop.
const announcedVersion = 10

// baseCommandVersion is the command version that all compatible builds can read.
const baseCommandVersion = 3

// maxCommand is the maximum size of an encoded command in bytes.
const maxCommand = 64 << 10

// errUnknownCommand reports a command that this build cannot interpret. It freezes the ledger, and
// its text becomes part of the ledger's state.
var errUnknownCommand = errors.New("the Raft log has a risk command of an unknown type or version, possibly from a newer release")

type kind uint8

// Command kinds. The numbers are stored in the log and must not change.
const (
	kindSeed kind = iota + 1
	kindHello
	kindSync
	kindFence
	kindReconcile
	kindSetLimit
	kindTrip
	kindReset
	kindTermOpen
	kindPhase
	kindOrphan
	kindAdopt
	kindDigest
	kindLost
	kindHandOver
	kindInSync
	kindSetParams
	kindTogether
	kindSetRecord
	kindSetLimits
	kindAttest
	kindWithdraw
	kindKeepCopies
	kindEnd
)

var kindNames = [kindEnd]string{
	kindSeed: "seed", kindHello: "hello", kindSync: "sync", kindFence: "fence", kindReconcile: "reconcile",
	kindSetLimit: "set_limit", kindTrip: "trip", kindReset: "reset", kindTermOpen: "term_open", kindPhase: "phase",
	kindOrphan: "orphan", kindAdopt: "adopt", kindDigest: "digest",
	kindLost: "lost", kindHandOver: "hand_over", kindInSync: "in_sync", kindSetParams: "set_params", kindTogether: "together",
	kindSetRecord: "set_record", kindSetLimits: "set_limits", kindAttest: "attest", kindWithdraw: "withdraw",
	kindKeepCopies: "keep_copies",
}

func (k kind) String() string {
	if k == 0 || k >= kindEnd {
		return "unknown"
	}
	return kindNames[k]
}

// header holds the fields common to all commands.
type header struct {
	actor string // the proposer: node, or node/operator
	key   string // idempotency key
	at    int64  // the proposer's wall time in nanoseconds
}

// body is the kind-specific part of a command.
type body interface {
	kind() kind
	encode(e *encoder)
	decode(d *decoder)
}

type seed struct {
	limits []Limit
	hash   string
}

type hello struct {
	node, group string
	epoch       uint32
	nonce       uint64
	accounts    []string
	build       string
	version     uint64 // greatest command version the node reads
}

// move is an amount of one capacity measure in one scope for one account.
type move struct {
	account string
	scope   Scope
	measure Measure
	amount  market.Notional

	cell int32 // index in the sender's plan, for returns; not encoded
}

type syncUp struct {
	node     string
	inc      uint64
	seq      uint64
	sentTerm uint64
	asks     []move
	returns  []move
	posts    []move // position updates, signed
	want     bool   // the sender requests a lease
	absolute bool   // posts are totals instead of changes (version 3)
}

// proof is the reason why an account's previous owner can no longer send orders.
type proof uint8

const (
	proofSessionTaken proof = iota + 1 // our logon replaced the only session, or followed an operator fence
	proofSessionEnded
	proofVenueKill
	proofOperator // an operator's assertion; always rejected
)

type fence struct {
	account   string
	inc       uint64 // the current incarnation minus 1; all up to this one are fenced
	proof     proof
	reference string
}

// fact is the reconciled position and open quantity of one strategy in one instrument.
type fact struct {
	strategy, instrument string
	pos, buys, sells     market.Qty
	longCost, shortCost  market.Notional // notional charged for the position
	long, short          market.Notional // worst-case notional, including live orders
}

type reconcile struct {
	account     string
	inc         uint64
	fenceIndex  uint64
	reference   string
	facts       []fact
	unknown     uint64
	differences []string
	signedBy    string
}

type setLimit struct {
	limit   Limit
	reason  string
	by      string
	expect  uint64
	expires int64 // log time at which the change reverts; 0 for never (version 2)
}

// version returns the lowest version that can represent c.
func version(c body) uint64 {
	switch c := c.(type) {
	case *setLimit:
		if c.expires != 0 {
			return 2
		}
	case *syncUp:
		if c.absolute {
			return 3
		}
	case *orphan, *adopt, *digest:
		return 3
	case *lost:
		return 4
	case *handOver:
		return handOverVersion
	case *keepCopies:
		return commitsVersion
	}
	if c.kind() >= kindInSync {
		return standbyVersion
	}
	return 1
}

type trip struct{ latch Latch }

type reset struct {
	scope  Scope
	ids    []string
	reason string
	by     string
	expect uint64
}

type termOpen struct {
	term   uint64
	leader string
}

type phase struct {
	term  uint64
	scope Scope
	mode  Mode
	auto  bool   // policy allows reopening without an operator
	first bool   // policy also allows the first opening
	by    string // the operator who consented, if any
}

// orphan evicts an unresponsive node. Its accounts' capacity stays charged until they are fenced
// and reconciled.
type orphan struct {
	node string
	inc  uint64
	seq  uint64 // the node's last sync; a later one cancels the eviction
	why  string
}

// adopt transfers an account from an evicted node to a live one.
type adopt struct {
	account  string
	node     string
	inc      uint64 // the new owner's incarnation
	expected string // the previous owner
}

// digest carries the leader's hash of the state at a log index, for each replica to compare with
// its own.
type digest struct {
	index  uint64
	layout uint64 // snapshot version; hashes of different versions are not comparable
	sum    string
}

// lost reports an account's loss for the trading day.
type lost struct {
	account string
	inc     uint64
	dailyLoss
}

// handOver transfers an account from a live node that has left the venue to another live node.
type handOver struct {
	account string
	inc     uint64 // the owner's incarnation
	taken   uint64 // the account's latest takeover, so that a late duplicate cannot move it again
	to      string
	toInc   uint64
	loss    dailyLoss // the owner's final figure; zero if it has none
}

func (seed) kind() kind      { return kindSeed }
func (hello) kind() kind     { return kindHello }
func (syncUp) kind() kind    { return kindSync }
func (fence) kind() kind     { return kindFence }
func (reconcile) kind() kind { return kindReconcile }
func (setLimit) kind() kind  { return kindSetLimit }
func (trip) kind() kind      { return kindTrip }
func (reset) kind() kind     { return kindReset }
func (termOpen) kind() kind  { return kindTermOpen }
func (phase) kind() kind     { return kindPhase }
func (orphan) kind() kind    { return kindOrphan }
func (adopt) kind() kind     { return kindAdopt }
func (digest) kind() kind    { return kindDigest }
func (lost) kind() kind      { return kindLost }
func (handOver) kind() kind  { return kindHandOver }

// encodeCommand writes version, kind, header and body. A command above 64 KiB is ErrInvalid.
func encodeCommand(h header, c body) ([]byte, error) { return encodeWithin(maxCommand, h, c) }

// encodeWithin is encodeCommand with a limit of most bytes.
func encodeWithin(most int, h header, c body) ([]byte, error) {
	e := &encoder{}
	e.uint(version(c))
	e.uint(uint64(c.kind()))
	e.string(h.actor)
	e.string(h.key)
	e.int(h.at)
	c.encode(e)
	if len(e.Buf) > most {
		return nil, fmt.Errorf("%w: command %s of %d bytes, want at most %d", ErrInvalid, c.kind(), len(e.Buf), most)
	}
	return e.Buf, nil
}

// decodeCommand reverses encodeCommand. It returns errUnknownCommand for an unsupported kind or
// version, and ErrInvalid for malformed input.
func decodeCommand(b []byte) (header, body, error) { return decodeWithin(maxCommand, b) }

// decodeWithin is decodeCommand with a limit of most bytes.
func decodeWithin(most int, b []byte) (header, body, error) {
	if len(b) > most {
		return header{}, nil, fmt.Errorf("%w: command of %d bytes is too large", ErrInvalid, len(b))
	}
	d := newDecoder(b)
	v, k := d.uint(), d.uint()
	c := newBody(k)
	if v == 0 || v > commitsVersion || v > CommandVersion && c != nil && v != version(c) {
		return header{}, nil, fmt.Errorf("%w: command version is %d, want at most %d", errUnknownCommand, v, CommandVersion)
	}
	if c == nil {
		return header{}, nil, fmt.Errorf("%w: kind %d", errUnknownCommand, k)
	}
	h := header{d.string(), d.string(), d.int()}
	c.decode(d)
	if s, ok := c.(*setLimit); ok && v == 2 {
		s.expires = d.int()
	}
	if s, ok := c.(*syncUp); ok && v == 3 {
		s.absolute = true
	}
	if err := d.end(); err != nil {
		return h, c, err
	}
	if version(c) != v {
		return h, c, fmt.Errorf("%w: command %s of version %d, want %d", ErrInvalid, c.kind(), v, version(c))
	}
	return h, c, nil
}

func newBody(k uint64) body {
	if k >= uint64(kindEnd) {
		return nil
	}
	switch kind(k) {
	case kindSeed:
		return &seed{}
	case kindHello:
		return &hello{}
	case kindSync:
		return &syncUp{}
	case kindFence:
		return &fence{}
	case kindReconcile:
		return &reconcile{}
	case kindSetLimit:
		return &setLimit{}
	case kindTrip:
		return &trip{}
	case kindReset:
		return &reset{}
	case kindTermOpen:
		return &termOpen{}
	case kindPhase:
		return &phase{}
	case kindOrphan:
		return &orphan{}
	case kindAdopt:
		return &adopt{}
	case kindDigest:
		return &digest{}
	case kindLost:
		return &lost{}
	case kindHandOver:
		return &handOver{}
	case kindInSync:
		return &setInSync{}
	case kindSetParams:
		return &setParams{}
	case kindTogether:
		return &together{}
	case kindSetRecord:
		return &setRecord{}
	case kindSetLimits:
		return &setLimits{}
	case kindAttest:
		return &attest{}
	case kindWithdraw:
		return &withdraw{}
	case kindKeepCopies:
		return &keepCopies{}
	case kindEnd:
	}
	return nil
}
