package sim

import "github.com/failshut/failshut/market"

// Line is one record of the simulated exchange's audit log: a pointer to an OpenLine, OrderLine,
// TradeLine and so on. In JSON, keys follow field order, decimals and 64-bit integers are strings,
// and absent values are omitted.
type Line interface {
	Output
	// At returns the line's header.
	At() *Head
}

// Head is the header of every record in the simulated exchange's audit log.
type Head struct {
	N uint64 `json:"n,string"` // consecutive line number, from 1
	T int64  `json:"t,string"` // venue time in Unix nanoseconds
	K string `json:"k"`        // line kind, such as "order"
}

// At returns h itself. It gives access to the common header of any audit log record ([Line]) that
// embeds Head.
func (h *Head) At() *Head { return h }

func (h *Head) simOutput() {}

// OpenLine is the first record of the simulated exchange's audit log. It describes the exchange's
// configuration.
type OpenLine struct {
	Head
	V        int      `json:"v"`
	Seed     uint64   `json:"seed,string"`
	Config   string   `json:"config"` // SHA-256, hexadecimal
	Plan     string   `json:"plan"`   // SHA-256 of the fault plan
	Dedupe   Dedupe   `json:"dedupe"`
	COD      string   `json:"cod"` // cancel-on-disconnect policy, or "mixed"
	Symbols  []string `json:"symbols"`
	Accounts []string `json:"accounts"` // client accounts only

	Carried *Carryover `json:"carried,omitempty"` // from the previous run; since format 2
}

// LinkLine records a session event, such as a logon or a disconnect.
type LinkLine struct {
	Head
	Session SessionID      `json:"session"`
	Account market.Account `json:"account,omitempty"`
	Event   string         `json:"event"` // logon logout disconnect refused resend_request gap_fill seq_reset cod
	InSeq   uint64         `json:"in_seq,string,omitempty"`
	OutSeq  uint64         `json:"out_seq,string,omitempty"`
	From    uint64         `json:"from,string,omitempty"`
	To      uint64         `json:"to,string,omitempty"`
	Why     string         `json:"why,omitempty"`
}

// Values of RecvLine.Fate, the outcome of a received message.
const (
	FateApplied          = "applied"
	FateRejected         = "rejected"
	FateRefusedDuplicate = "refused_duplicate"
	FateAppliedDuplicate = "applied_duplicate"
	FateDropped          = "dropped"
	FateUnknownOrder     = "unknown_order"
	FateMalformed        = "malformed"
)

// RecvLine records a received message and its outcome.
type RecvLine struct {
	Head
	Session    SessionID        `json:"session"`
	Account    market.Account   `json:"account"`
	Seq        uint64           `json:"seq,string"`
	Msg        string           `json:"msg"`
	PossDup    bool             `json:"possdup,omitempty"`
	PossResend bool             `json:"possresend,omitempty"`
	Cl         market.ClOrdID   `json:"cl,omitempty"`
	Orig       market.ClOrdID   `json:"orig,omitempty"`
	OID        string           `json:"oid,omitempty"`
	Sym        market.Symbol    `json:"sym,omitempty"`
	Side       market.Side      `json:"side,omitzero"`
	Type       market.OrderType `json:"type,omitzero"`
	TIF        market.TIF       `json:"tif,omitzero"`
	Qty        market.Qty       `json:"qty,omitzero"`
	Px         market.Price     `json:"px,omitzero"`
	Sent       int64            `json:"sent,string,omitempty"`
	Text       string           `json:"text,omitempty"`
	Fate       string           `json:"fate"`
	Fault      string           `json:"fault,omitempty"`
}

// OrderLine records the state of an order after a change.
type OrderLine struct {
	Head
	OID      string           `json:"oid"`
	Account  market.Account   `json:"account"`
	Cl0      market.ClOrdID   `json:"cl0"`
	Cl       market.ClOrdID   `json:"cl"`
	IDs      []market.ClOrdID `json:"ids"`
	Sym      market.Symbol    `json:"sym"`
	Side     market.Side      `json:"side"`
	Type     market.OrderType `json:"type"`
	TIF      market.TIF       `json:"tif"`
	Px       market.Price     `json:"px,omitzero"`
	Qty      market.Qty       `json:"qty"`
	Cum      market.Qty       `json:"cum"`
	Leaves   market.Qty       `json:"leaves"`
	Avg      market.Price     `json:"avg,omitzero"`
	Status   OrdStatus        `json:"status"`
	Priority uint64           `json:"priority,string"`
	By       uint64           `json:"by,string,omitempty"` // number of the recv or fault line that caused it, if any
	Why      string           `json:"why,omitempty"`
}

// Party is one side of a trade.
type Party struct {
	OID     string         `json:"oid"`
	Account market.Account `json:"account"`
	Cl      market.ClOrdID `json:"cl"`
	Exec    string         `json:"exec"`
}

// TradeLine is the audit log record of a trade. In paper trading there is no counterparty, so only
// one side is set.
type TradeLine struct {
	Head
	ID        string        `json:"id"`
	Sym       market.Symbol `json:"sym"`
	Qty       market.Qty    `json:"qty"`
	Px        market.Price  `json:"px"`
	Buy       *Party        `json:"buy,omitempty"`
	Sell      *Party        `json:"sell,omitempty"`
	Aggressor market.Side   `json:"aggressor,omitzero"`
}

// CorrectionLine is the audit log record of a trade bust (kind "bust") or correction (kind
// "correct"). Each side of the trade gets its own record. A stock split also writes these records,
// for the executions of open orders.
type CorrectionLine struct {
	Head
	Exec    string         `json:"exec"`
	Ref     string         `json:"ref"`
	OID     string         `json:"oid"`
	Account market.Account `json:"account"`
	Sym     market.Symbol  `json:"sym"`
	Side    market.Side    `json:"side"`
	OldQty  market.Qty     `json:"old_qty"`
	OldPx   market.Price   `json:"old_px"`
	Qty     market.Qty     `json:"qty"`
	Px      market.Price   `json:"px"`
}

// SplitLine records the change that a stock split makes to a position. It excludes executions of
// open orders, which each get a [CorrectionLine].
type SplitLine struct {
	Head
	Account market.Account `json:"account"`
	Sym     market.Symbol  `json:"sym"`
	By      int64          `json:"by,string"`
	Qty     market.Qty     `json:"qty"` // signed
}

// Values of SendLine.Fate, the outcome of an outgoing message.
const (
	FateSent       = "sent"
	FateDelayed    = "delayed" // a later line records it as sent or held
	FateHeld       = "held"    // stored for the next logon
	FateDuplicated = "duplicated"
	FateResent     = "resent"
)

// SendLine records an outgoing application message and whether it was sent.
type SendLine struct {
	Head
	Session SessionID      `json:"session"`
	Account market.Account `json:"account"`
	Seq     uint64         `json:"seq,string,omitempty"` // absent if dropped or delayed
	Msg     string         `json:"msg"`
	Cl      market.ClOrdID `json:"cl,omitempty"`
	Orig    market.ClOrdID `json:"orig,omitempty"`
	OID     string         `json:"oid,omitempty"`
	Exec    string         `json:"exec,omitempty"`
	Ref     string         `json:"ref,omitempty"`
	Type    ExecType       `json:"type,omitzero"`
	Status  OrdStatus      `json:"status,omitzero"`
	Qty     *market.Qty    `json:"qty,omitempty"`
	Cum     *market.Qty    `json:"cum,omitempty"`
	Leaves  *market.Qty    `json:"leaves,omitempty"`
	Last    market.Qty     `json:"last,omitzero"`
	LastPx  market.Price   `json:"last_px,omitzero"`
	Avg     market.Price   `json:"avg,omitzero"`
	Reason  *Reason        `json:"reason,omitempty"`
	Answers uint64         `json:"answers,string,omitempty"` // line number of the request
	Copy    uint64         `json:"copy,string,omitempty"`    // for a duplicate, line number of the original
	Fate    string         `json:"fate"`
	Fault   string         `json:"fault,omitempty"`
}

// ExposureLine is the audit log record of an account's worst-case exposure in one symbol after a
// change. WorstLong is the long position if all open buys and no sells were filled, and WorstShort
// is the reverse; neither is negative. WorstNotional is the value of the larger of the two, rounded
// up. It uses the highest price among the last trade and the account's open orders.
type ExposureLine struct {
	Head
	Account       market.Account  `json:"account"`
	Sym           market.Symbol   `json:"sym"`
	Pos           market.Qty      `json:"pos"`
	OpenBuy       market.Qty      `json:"open_buy"`
	OpenSell      market.Qty      `json:"open_sell"`
	WorstLong     market.Qty      `json:"worst_long"`
	WorstShort    market.Qty      `json:"worst_short"`
	WorstNotional market.Notional `json:"worst_notional"`
	// Proceeds is the account's sales less its purchases and fees, if it has cash; since format 3.
	Proceeds *market.Notional `json:"proceeds,omitempty"`
}

// PhaseLine is the audit log record of a symbol's trading phase, such as continuous trading or a
// halt.
type PhaseLine struct {
	Head
	Sym   market.Symbol `json:"sym"`
	Phase string        `json:"phase"`
}

// FaultLine is the audit log record of an injected fault that fired. Adding or removing a fault at
// run time also writes one, with Firing 0 and Target "armed" or "disarmed".
type FaultLine struct {
	Head
	ID     string `json:"id"`
	Kind   string `json:"kind"`
	Firing uint64 `json:"firing,string"`
	Target string `json:"target"`
	Drawn  string `json:"drawn,omitempty"` // random number from 0 to 1, for a probabilistic fault
}

// MarkLine records a symbol's best bid, best ask and last trade price.
type MarkLine struct {
	Head
	Sym  market.Symbol `json:"sym"`
	Bid  market.Price  `json:"bid,omitzero"`
	Ask  market.Price  `json:"ask,omitzero"`
	Last market.Price  `json:"last,omitzero"`
}

// CloseLine is the last record of the simulated exchange's audit log. It is missing if the exchange
// was killed. The Lines field counts all records, including this one. CRC32C is the checksum of all
// preceding bytes, as eight hexadecimal digits.
type CloseLine struct {
	Head
	Lines      uint64                                          `json:"lines,string"`
	Orders     uint64                                          `json:"orders,string"`
	Trades     uint64                                          `json:"trades,string"`
	Busts      uint64                                          `json:"busts,string"`
	Corrects   uint64                                          `json:"corrects,string"`
	PerAccount map[market.Account]map[market.Symbol]market.Qty `json:"per_account"` // non-zero positions
	CRC32C     string                                          `json:"crc32c"`
}
