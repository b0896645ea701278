package orders

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Kinds of the records that this package writes.
const (
	KindIntent   journal.Kind = 16 + iota // a Create or a Change
	KindArmed                             // an Arm
	KindEvidence                          // a venue message, or a cancel that was sent
	KindVerdict                           // a local decision, such as a timeout or a manual resolution
	KindLink                              // a Link
	KindDay                               // a NewDay
	KindReserve                           // a Reserve, durable before the first of its ids is used
)

// Record versions. Version 2 adds the tags from tagMissed on, version 3 those from tagChangeStop on
// and the flags in the order type, version 4 those from tagStop on, version 5 those from
// tagDated on, version 6 tagProtection, and version 7 tagFallback. Older tags have the same layout
// in all versions.
const (
	recordVersion       = 7
	levelRecordVersion  = 6
	datedRecordVersion  = 5
	plainRecordVersion  = 4 // written for every other tag, so that older standbys can read it
	oldestRecordVersion = 1
)

// ErrRecord indicates a journal record that cannot be decoded.
var ErrRecord = errors.New("orders: unreadable journal record")

// tag says which input a record holds. The numbers are on disk and never change.
type tag byte

const (
	tagCreate tag = iota + 1
	tagChange
	tagArm
	tagUnsent
	tagTimeout
	tagAskAll
	tagNewDay
	tagCancelSent
	tagReport
	tagCancelReject
	tagBusinessReject
	tagSessionReject
	tagAnswer
	tagMassEnd
	tagMassCancelAck
	tagLink
	tagCrash
	tagHandOver
	tagReserve
	tagResolve
	tagAccept
	tagDay // a NewDay with fields; tagNewDay is the zero NewDay
	tagTakeOver
	tagInherit
	tagMissed
	tagAdjusted
	tagMismatches
	tagChangeStop // a Change with a stop price
	tagExits
	tagReportFee // a Report with a fee
	tagAnswerFee // an Answer with a fee
	tagCursor
	tagReportCharge // a Report with a fee taken from a holding
	tagReportStop   // a Report with a stop price
	tagAnswerStop   // an Answer with a stop price
	tagStop
	tagCopy
	tagTakeoverOnce
	tagStopAssigned
	tagLots
	tagStopCancel
	tagExitsTrail // an exitsSet with a trailing distance
	tagCommit
	tagDated // a time and whether the fee is an estimate, followed by the tag and fields of a Report
	tagCreateAttributed
	tagProtection
	tagFallback
)

// coder reads or writes one record body. Sharing the code keeps both directions consistent.
type coder struct {
	binenc.Codec
	scratch *scratch // may be nil; only for reading
}

// encode appends the account, the monotonic time and the input to buf, and returns the record's
// kind and body.
func encode(buf []byte, account market.Account, now int64, in Input) (journal.Kind, []byte, error) {
	c := coder{Codec: binenc.Codec{Buf: buf}}
	k, t := kindOf(in)
	if t == 0 {
		return 0, buf, fmt.Errorf("%w: type %T has no journal encoding", ErrRecord, in)
	}
	code(&c, &account)
	c.int(&now)
	if at := timeOf(in); at != 0 {
		c.Buf = append(c.Buf, byte(tagDated))
		number64(&c, &at)
		estimated := in.(Report).feeEstimated
		c.bool(&estimated)
	}
	c.Buf = append(c.Buf, byte(t))
	c.input(t, in)
	return k, c.Buf, c.Err
}

// timeOf returns the time of the execution in an input, or 0.
func timeOf(in Input) market.Timestamp {
	if r, ok := in.(Report); ok {
		return r.Time
	}
	return 0
}

// versionOf returns the lowest record version that can represent in.
func versionOf(in Input) uint8 {
	if valueIn[Create](in).attribution.Cause != attribution.Unknown || timeOf(in) != 0 {
		return datedRecordVersion
	}
	switch in.(type) {
	case protectionSet:
		return levelRecordVersion
	case fallbackSet:
		return recordVersion
	}
	return plainRecordVersion
}

// decode reads what encode wrote.
func decode(r journal.Record) (account market.Account, now int64, in Input, err error) {
	return decodeWith(nil, r)
}

// decodeWith is decode with a scratch, which may be nil.
func decodeWith(s *scratch, r journal.Record) (account market.Account, now int64, in Input, err error) {
	if r.Version < oldestRecordVersion || r.Version > recordVersion {
		return "", 0, nil, fmt.Errorf("%w: record %d: format version %d, want %d to %d", ErrRecord, r.LSN, r.Version, oldestRecordVersion, recordVersion)
	}
	c := coder{Codec: binenc.Codec{Buf: r.Body, Reading: true}, scratch: s}
	code(&c, &account)
	c.int(&now)
	var t tag
	small(&c, &t)
	if t == tagDated {
		c.scratch = nil // the strings of a fill are kept for long
		in = c.datedReport()
	} else {
		in = c.input(t, nil)
	}
	switch {
	case c.Err != nil:
		return "", 0, nil, fmt.Errorf("%w: lsn %d: %w", ErrRecord, r.LSN, c.Err)
	case in == nil:
		return "", 0, nil, fmt.Errorf("%w: record %d: unknown record type %d", ErrRecord, r.LSN, t)
	case len(c.Buf) != 0:
		return "", 0, nil, fmt.Errorf("%w: record %d: %d trailing bytes", ErrRecord, r.LSN, len(c.Buf))
	}
	return account, now, in, nil
}

// datedReport reads what follows tagDated.
func (c *coder) datedReport() Input {
	var at market.Timestamp
	var estimated bool
	var t tag
	number64(c, &at)
	c.bool(&estimated)
	small(c, &t)
	r, ok := c.input(t, nil).(Report)
	if !ok || at == 0 {
		c.Failf("record type %d cannot have the time %d", t, at)
	}
	r.Time = at
	r.feeEstimated = estimated
	return r
}

func kindOf(in Input) (journal.Kind, tag) {
	switch v := in.(type) {
	case Create, *Create:
		if valueIn[Create](in).attribution.Cause != attribution.Unknown {
			return KindIntent, tagCreateAttributed
		}
		return KindIntent, tagCreate
	case Change:
		if v.StopPrice != 0 {
			return KindIntent, tagChangeStop
		}
		return KindIntent, tagChange
	case exitsSet:
		if v.Trail != 0 {
			return KindVerdict, tagExitsTrail
		}
		return KindVerdict, tagExits
	case stopSet:
		return KindVerdict, tagStop
	case stopCancelSet:
		return KindVerdict, tagStopCancel
	case protectionSet:
		return KindVerdict, tagProtection
	case fallbackSet:
		return KindVerdict, tagFallback
	case copyPart:
		return KindVerdict, tagCopy
	case commitPart:
		return kindCommit, tagCommit
	case Arm:
		return KindArmed, tagArm
	case HandOver, *HandOver:
		return KindVerdict, tagHandOver
	case Unsent:
		return KindVerdict, tagUnsent
	case Timeout:
		return KindVerdict, tagTimeout
	case AskAll:
		return KindVerdict, tagAskAll
	case Crash:
		return KindVerdict, tagCrash
	case NewDay:
		if v == (NewDay{}) {
			return KindDay, tagNewDay
		}
		return KindDay, tagDay
	case Reserve:
		return KindReserve, tagReserve
	case Resolve:
		return KindVerdict, tagResolve
	case Accept:
		return KindVerdict, tagAccept
	case TakeOver:
		return KindVerdict, tagTakeOver
	case takeoverOnce:
		return KindVerdict, tagTakeoverOnce
	case stopAssigned:
		return KindVerdict, tagStopAssigned
	case lotsBooked:
		return KindVerdict, tagLots
	case Inherit:
		return KindVerdict, tagInherit
	case mismatchesFound:
		return KindVerdict, tagMismatches
	case adjusted:
		return KindVerdict, tagAdjusted
	case Missed:
		return KindEvidence, tagMissed
	case cancelSent:
		return KindEvidence, tagCancelSent
	case Cursor:
		return KindEvidence, tagCursor
	case Report:
		if v.charge != nil {
			return KindEvidence, tagReportCharge
		}
		if v.StopPrice != 0 {
			return KindEvidence, tagReportStop
		}
		if v.HasFee {
			return KindEvidence, tagReportFee
		}
		return KindEvidence, tagReport
	case CancelReject:
		return KindEvidence, tagCancelReject
	case BusinessReject:
		return KindEvidence, tagBusinessReject
	case SessionReject:
		return KindEvidence, tagSessionReject
	case Answer:
		if v.report.StopPrice != 0 {
			return KindEvidence, tagAnswerStop
		}
		if v.report.HasFee {
			return KindEvidence, tagAnswerFee
		}
		return KindEvidence, tagAnswer
	case MassEnd:
		return KindEvidence, tagMassEnd
	case MassCancelAck:
		return KindEvidence, tagMassCancelAck
	case Link:
		return KindLink, tagLink
	default:
		return 0, 0
	}
}

// input reads or writes the fields of the input with tag t. in is nil when reading.
func (c *coder) input(t tag, in Input) Input {
	switch t {
	case tagCreate, tagCreateAttributed:
		v := valueIn[Create](in)
		c.create(&v)
		if t == tagCreateAttributed {
			c.attribution(&v.attribution)
		}
		if c.scratch != nil {
			c.scratch.create = v
			return &c.scratch.create
		}
		return coded(c, in, &v)
	case tagCommit:
		v, _ := in.(commitPart)
		c.commitPart(&v)
		return coded(c, in, &v)
	case tagChange:
		return with(c, in, c.change)
	case tagArm:
		return with(c, in, func(v *Arm) { code(c, &v.ID) })
	case tagHandOver:
		v := valueIn[HandOver](in)
		code(c, &v.ID)
		if c.scratch != nil {
			c.scratch.handOver = v
			return &c.scratch.handOver
		}
		return coded(c, in, &v)
	case tagUnsent:
		return with(c, in, func(v *Unsent) { code(c, &v.ID); code(c, &v.Reason) })
	case tagTimeout:
		return with(c, in, func(v *Timeout) { code(c, &v.ID) })
	case tagAskAll:
		return AskAll{}
	case tagCrash:
		return Crash{}
	case tagNewDay:
		return NewDay{}
	case tagReserve:
		return with(c, in, func(v *Reserve) { code(c, &v.From); code(c, &v.To); c.bool(&v.Done) })
	case tagCancelSent:
		return with(c, in, c.cancelSent)
	case tagAnswer:
		return with(c, in, c.answer)
	case tagReport, tagReportFee:
		v, _ := in.(Report)
		if c.report(&v); t == tagReportFee {
			c.fee(&v)
		}
		if c.scratch != nil {
			c.scratch.report = v
			return &c.scratch.report
		}
		return coded(c, in, &v)
	case tagAnswerFee:
		return with(c, in, func(v *Answer) { c.answer(v); c.fee(&v.report) })
	default:
		return c.other(t, in)
	}
}

func (c *coder) other(t tag, in Input) Input {
	switch t {
	case tagCancelReject:
		return with(c, in, func(v *CancelReject) {
			c.origin(&v.Origin)
			code(c, &v.ID)
			code(c, &v.Orig)
			code(c, &v.OrderID)
			small(c, &v.Status)
			number64(c, &v.Reason)
			code(c, &v.Text)
		})
	case tagBusinessReject:
		return with(c, in, func(v *BusinessReject) { c.refusal(&v.Origin, &v.ID, &v.Reason, &v.Text) })
	case tagSessionReject:
		return with(c, in, func(v *SessionReject) { c.refusal(&v.Origin, &v.ID, &v.Reason, &v.Text) })
	case tagCursor:
		return with(c, in, func(v *Cursor) { c.origin(&v.Origin) })
	case tagReportStop:
		return with(c, in, func(v *Report) { c.report(v); c.stopAndFee(v) })
	case tagAnswerStop:
		return with(c, in, func(v *Answer) { c.answer(v); c.stopAndFee(&v.report) })
	case tagReportCharge:
		return with(c, in, c.chargedReport)
	case tagMassEnd:
		return with(c, in, func(v *MassEnd) { c.origin(&v.Origin); number64(c, &v.Count) })
	case tagMassCancelAck:
		return with(c, in, func(v *MassCancelAck) { c.origin(&v.Origin); c.bool(&v.Accepted) })
	case tagResolve:
		return with(c, in, c.resolve)
	case tagAccept:
		return with(c, in, func(v *Accept) {
			c.uint(&v.Difference)
			code(c, &v.By)
			code(c, &v.Why)
		})
	case tagDay:
		return with(c, in, func(v *NewDay) { c.int(&v.At); number64(c, &v.Keep); c.bool(&v.Civil) })
	case tagChangeStop:
		return with(c, in, func(v *Change) { c.change(v); number64(c, &v.StopPrice) })
	case tagExits:
		return with(c, in, func(v *exitsSet) { c.key(&v.entry); c.exits(&v.Exits) })
	case tagExitsTrail:
		return with(c, in, func(v *exitsSet) { c.key(&v.entry); c.exits(&v.Exits); number64(c, &v.Trail) })
	case tagStop:
		return with(c, in, func(v *stopSet) { c.key(&v.key); c.stop(&v.stop) })
	case tagStopCancel:
		return with(c, in, func(v *stopCancelSet) { c.key(&v.key); c.stopCancel(&v.stopCancel) })
	case tagProtection:
		return with(c, in, func(v *protectionSet) { c.exitKey(&v.key); c.protection(&v.protection) })
	case tagFallback:
		return with(c, in, func(v *fallbackSet) { c.key(&v.key); c.fallback(&v.fallback) })
	case tagCopy:
		return with(c, in, func(v *copyPart) { number64(c, &v.offset); code(c, &v.data); c.bool(&v.last) })
	case tagMismatches:
		return with(c, in, c.mismatches)
	case tagMissed:
		return with(c, in, func(v *Missed) { c.origin(&v.Origin); code(c, &v.Why) })
	case tagAdjusted:
		return with(c, in, func(v *adjusted) { c.adjustment(&v.Adjustment); code(c, &v.id); code(c, &v.owner) })
	case tagLink:
		return with(c, in, func(v *Link) { c.origin(&v.Origin); small(c, &v.Event); code(c, &v.Why) })
	default:
		return c.takeover(t, in)
	}
}

func (c *coder) takeover(t tag, in Input) Input {
	switch t {
	case tagTakeOver:
		return with(c, in, func(v *TakeOver) { c.uint(&v.Number) })
	case tagTakeoverOnce:
		return takeoverOnce{}
	case tagStopAssigned:
		return with(c, in, func(v *stopAssigned) { c.ref(&v.of); code(c, &v.strategy); number64(c, &v.stopPrice); small(c, &v.tif) })
	case tagLots:
		return with(c, in, func(v *lotsBooked) { c.inherit((*Inherit)(v)) })
	case tagInherit:
		return with(c, in, c.inherit)
	default:
		return nil
	}
}

// with reads or writes a T. It allocates, so input avoids it for the most frequent records.
func with[T Input](c *coder, in Input, fields func(*T)) Input {
	v, _ := in.(T)
	fields(&v)
	return coded(c, in, &v)
}

// valueIn returns the T that in holds or points to, or else the zero value.
func valueIn[T Input](in Input) T {
	if p, ok := any(in).(*T); ok {
		return *p
	}
	v, _ := in.(T)
	return v
}

// coded returns the input that was read into v, or the one that was written.
func coded[T Input](c *coder, in Input, v *T) Input {
	if !c.Reading {
		return in
	}
	return *v
}

func (c *coder) create(v *Create) {
	c.order(&v.New)
	c.cause(&v.Cause)
	number64(c, &v.TTL)
	c.bool(&v.Held)
}

// attribution reads or writes a cause and, unless that is unknown, the quote.
func (c *coder) attribution(v *attribution.Order) {
	small(c, &v.Cause)
	if v.Cause != attribution.Unknown {
		number64(c, &v.Bid)
		number64(c, &v.Ask)
	}
}

// Extensions of the stored side byte: the value for a short sale, and a flag that an extra field
// follows.
const (
	soldShort = market.Sell + 1
	inParts   = market.Side(16)
)

// side reads or writes a side, its short-sale marker and the flag for an extra field.
func (c *coder) side(v *market.Side, short, part *bool) {
	word := *v
	if *short && word == market.Sell {
		word = soldShort
	}
	if *part {
		word |= inParts
	}
	small(c, &word)
	*part = word&inParts != 0
	if word &^= inParts; word == soldShort {
		word, *short = market.Sell, true
	}
	*v = word
}

// Flags in the stored order type.
const (
	postOnly   = market.OrderType(0x80)
	reduceOnly = market.OrderType(0x40)
)

func (c *coder) orderType(v *New) {
	word := v.Type
	if v.PostOnly {
		word |= postOnly
	}
	if v.ReduceOnly {
		word |= reduceOnly
	}
	small(c, &word)
	v.Type, v.PostOnly, v.ReduceOnly = word&^(postOnly|reduceOnly), word&postOnly != 0, word&reduceOnly != 0
}

func (c *coder) key(v *idempotencyKey) {
	code(c, &v.strategy)
	c.cause(&v.cause)
}

func (c *coder) exits(v *Exits) {
	number64(c, &v.StopLoss)
	number64(c, &v.TakeProfit)
}

// stop stores guardedStop.moves as PostOnly, which no stop order has, so that an older node reads the
// record. Such a node keeps the stop at its previous prices.
func (c *coder) stop(v *guardedStop) {
	day, n := int64(v.day), v.New
	n.PostOnly = v.moves
	c.order(&n)
	v.moves = n.PostOnly
	n.PostOnly = false
	v.New = n
	c.int(&day)
	v.day = int32(day)
	c.bool(&v.confirm)
	c.bool(&v.again)
	c.bool(&v.cancelled)
}

func (c *coder) stopCancel(v *stopCancel) {
	number64(c, &v.liftedAt)
	c.bool(&v.final)
}

func (c *coder) order(v *New) {
	code(c, &v.ID)
	code(c, &v.Account)
	code(c, &v.Strategy)
	c.instrument(&v.Instrument)
	part := v.Short || v.Parent != (risk.Cause{}) // older builds reject the extra bytes instead of misreading the side
	c.side(&v.Side, &v.Short, &part)
	c.orderType(v)
	small(c, &v.TIF)
	number64(c, &v.Qty)
	number64(c, &v.Price)
	number64(c, &v.StopPrice)
	c.int(&v.Decided)
	if part {
		c.cause(&v.Parent)
	}
}

func (c *coder) change(v *Change) {
	code(c, &v.ID)
	c.ref(&v.Of)
	number64(c, &v.Qty)
	number64(c, &v.Price)
	c.bool(&v.Held)
	c.cause(&v.Cause)
	c.int(&v.Due)
}

func (c *coder) cancelSent(v *cancelSent) {
	c.ref(&v.Of)
	code(c, &v.ID)
	code(c, &v.Orig)
	c.bool(&v.Queued)
	c.bool(&v.Again)
}

func (c *coder) resolve(v *Resolve) {
	c.ref(&v.Of)
	small(c, &v.As)
	number64(c, &v.Qty)
	number64(c, &v.Price)
	code(c, &v.By)
	code(c, &v.Why)
}

func (c *coder) mismatches(v *mismatchesFound) {
	s := stateCoder{coder: *c}
	list(&s, (*[]PositionMismatch)(v), func(p *PositionMismatch) {
		s.instrument(&p.Instrument)
		number64(&s.coder, &p.Own)
		number64(&s.coder, &p.Venue)
	})
	*c = s.coder
}

func (c *coder) adjustment(v *Adjustment) {
	code(c, &v.Key)
	c.instrument(&v.Instrument)
	code(c, &v.Strategy)
	number64(c, &v.Qty)
	number64(c, &v.Price)
	number64(c, &v.Mark)
	c.int(&v.NewShares)
	c.int(&v.OldShares)
	code(c, &v.By)
	code(c, &v.Why)
}

func (c *coder) inherit(v *Inherit) {
	n := len(v.Lots)
	number64(c, &n)
	if c.Reading && (n < 0 || n > len(c.Buf)) {
		c.Failf("invalid lot count %d", n)
		return
	}
	if c.Reading {
		v.Lots = make([]Lot, n)
	}
	for i := range v.Lots {
		c.lot(&v.Lots[i])
	}
}

func (c *coder) lot(l *Lot) {
	code(c, &l.ID)
	code(c, &l.Strategy)
	c.instrument(&l.Instrument)
	small(c, &l.Side)
	number64(c, &l.Qty)
	number64(c, &l.Price)
}

func (c *coder) chargedReport(v *Report) {
	c.report(v)
	if c.bool(&v.HasFee); v.HasFee {
		c.fee(v)
	}
	if c.Reading {
		v.charge = new(Lot)
	}
	c.lot(v.charge)
}

func (c *coder) answer(v *Answer) {
	code(c, &v.id)
	code(c, &v.oid)
	small(c, &v.kind)
	if v.kind == found {
		c.report(&v.report)
	}
}

func (c *coder) report(v *Report) {
	c.origin(&v.Origin)
	code(c, &v.ID)
	code(c, &v.Orig)
	code(c, &v.OrderID)
	code(c, &v.ExecID)
	code(c, &v.ExecRef)
	small(c, &v.Type)
	small(c, &v.Status)
	c.instrument(&v.Instrument)
	more := v.Short
	c.side(&v.Side, &v.Short, &more)
	for _, q := range []*market.Qty{&v.Qty, &v.Cum, &v.Leaves, &v.LastQty, &v.DayQty, &v.DayCum} {
		number64(c, q)
	}
	for _, p := range []*market.Price{&v.LastPx, &v.Price, &v.Avg} {
		number64(c, p)
	}
	c.bool(&v.HasAvg)
	c.bool(&v.HasDay)
	number64(c, &v.Reason)
	small(c, &v.Restate)
	code(c, &v.Text)
	c.bool(&v.Paper)
	if more {
		c.bool(&v.Short) // makes older builds reject the record
	}
}

func (c *coder) stopAndFee(v *Report) {
	number64(c, &v.StopPrice)
	if c.bool(&v.HasFee); v.HasFee {
		c.fee(v)
	}
}

func (c *coder) fee(v *Report) {
	v.HasFee = true
	c.notional(&v.Fee)
	c.bool(&v.Maker)
}

func (c *coder) notional(v *market.Notional) {
	hi, lo := v.Words()
	c.int(&hi)
	c.uint(&lo)
	*v = market.NotionalFromWords(hi, lo)
}

func (c *coder) origin(v *Origin) {
	code(c, &v.Session)
	c.uint(&v.Seq)
	c.bool(&v.PossDup)
	c.bool(&v.PossResend)
	number64(c, &v.Recv)
}

func (c *coder) refusal(o *Origin, id *market.ClOrdID, reason *int, why *string) {
	c.origin(o)
	code(c, id)
	number64(c, reason)
	code(c, why)
}

func (c *coder) ref(v *Ref) {
	code(c, &v.ID)
	code(c, &v.OrderID)
}

func (c *coder) instrument(v *market.Instrument) {
	s := v.String()
	code(c, &s)
	if !c.Reading || c.Err != nil || s == "" {
		return
	}
	i, err := market.ParseInstrument(s)
	if err != nil {
		c.Err = err
	}
	*v = i
}

func code[S ~string](c *coder, s *S) {
	if c.scratch == nil {
		binenc.String(&c.Codec, s)
	} else if n := c.Len(0); c.Err == nil {
		*s = S(c.scratch.string(c.Buf[:n]))
		c.Buf = c.Buf[n:]
	}
}

func number64[N ~int64 | ~int](c *coder, v *N) { binenc.Int(&c.Codec, v) }
func (c *coder) int(v *int64)                  { binenc.Int(&c.Codec, v) }
func (c *coder) cause(v *risk.Cause)           { c.Fixed(v[:]) }

// small reads or writes one raw byte.
func small[N ~uint8](c *coder, v *N) {
	b := [1]byte{byte(*v)}
	if c.Fixed(b[:]); c.Reading {
		*v = N(b[0])
	}
}

// bool differs from binenc's Bool in that it reads any nonzero byte as true.
func (c *coder) bool(v *bool) {
	n := byte(0)
	if *v {
		n = 1
	}
	small(c, &n)
	*v = n != 0
}

func (c *coder) uint(v *uint64) {
	n := int64(*v)
	c.int(&n)
	*v = uint64(n)
}
