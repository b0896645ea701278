package sim

import (
	"strconv"

	"github.com/failshut/failshut/market"
)

// lineEncoder writes the ledger lines that every order causes, without reflection or allocation.
// Its output must equal that of encoding/json, because a resumed day compares the ledger byte for
// byte.
type lineEncoder struct {
	buf     []byte
	unusual bool // the line has a value that needs escaping or is invalid
}

// encode appends line to buf. It returns false for a line that encoding/json must encode instead.
func (e *lineEncoder) encode(buf []byte, line Line) ([]byte, bool) {
	e.buf, e.unusual = buf, false
	switch l := line.(type) {
	case *RecvLine:
		e.recv(l)
	case *OrderLine:
		e.order(l)
	case *SendLine:
		e.send(l)
	case *ExposureLine:
		e.exposure(l)
	default:
		return nil, false
	}
	return append(e.buf, "}\n"...), !e.unusual
}

func (e *lineEncoder) head(h *Head) {
	e.buf = strconv.AppendUint(append(e.buf, `{"n":"`...), h.N, 10)
	e.buf = append(strconv.AppendInt(append(e.buf, `","t":"`...), h.T, 10), '"')
	e.text("k", h.K)
}

func (e *lineEncoder) recv(l *RecvLine) {
	e.head(&l.Head)
	e.text("session", string(l.Session))
	e.text("account", string(l.Account))
	e.number("seq", l.Seq)
	e.text("msg", l.Msg)
	if l.PossDup {
		e.buf = append(e.buf, `,"possdup":true`...)
	}
	if l.PossResend {
		e.buf = append(e.buf, `,"possresend":true`...)
	}
	e.optionalText("cl", string(l.Cl))
	e.optionalText("orig", string(l.Orig))
	e.optionalText("oid", l.OID)
	e.optionalText("sym", string(l.Sym))
	if l.Side != 0 {
		e.text("side", l.Side.String())
	}
	if l.Type != 0 {
		e.text("type", l.Type.String())
	}
	if l.TIF != 0 {
		e.text("tif", l.TIF.String())
	}
	if l.Qty != 0 {
		e.qty("qty", l.Qty)
	}
	e.optionalPrice("px", l.Px)
	if l.Sent != 0 {
		e.buf = append(strconv.AppendInt(e.open("sent"), l.Sent, 10), '"')
	}
	e.optionalText("text", l.Text)
	e.text("fate", l.Fate)
	e.optionalText("fault", l.Fault)
}

func (e *lineEncoder) order(l *OrderLine) {
	e.head(&l.Head)
	e.text("oid", l.OID)
	e.text("account", string(l.Account))
	e.text("cl0", string(l.Cl0))
	e.text("cl", string(l.Cl))
	e.unusual = e.unusual || l.IDs == nil
	e.buf = append(e.buf, `,"ids":[`...)
	for i, id := range l.IDs {
		if i > 0 {
			e.buf = append(e.buf, ',')
		}
		e.close(append(e.buf, '"'), string(id))
	}
	e.buf = append(e.buf, ']')
	e.text("sym", string(l.Sym))
	e.text("side", l.Side.String())
	e.text("type", l.Type.String())
	e.text("tif", l.TIF.String())
	e.optionalPrice("px", l.Px)
	e.qty("qty", l.Qty)
	e.qty("cum", l.Cum)
	e.qty("leaves", l.Leaves)
	e.optionalPrice("avg", l.Avg)
	e.text("status", l.Status.String())
	e.number("priority", l.Priority)
	e.optionalNumber("by", l.By)
	e.optionalText("why", l.Why)
}

func (e *lineEncoder) send(l *SendLine) {
	e.head(&l.Head)
	e.text("session", string(l.Session))
	e.text("account", string(l.Account))
	e.optionalNumber("seq", l.Seq)
	e.text("msg", l.Msg)
	e.optionalText("cl", string(l.Cl))
	e.optionalText("orig", string(l.Orig))
	e.optionalText("oid", l.OID)
	e.optionalText("exec", l.Exec)
	e.optionalText("ref", l.Ref)
	if l.Type != 0 {
		e.text("type", l.Type.String())
	}
	if l.Status != 0 {
		e.text("status", l.Status.String())
	}
	e.optionalQty("qty", l.Qty)
	e.optionalQty("cum", l.Cum)
	e.optionalQty("leaves", l.Leaves)
	if l.Last != 0 {
		e.qty("last", l.Last)
	}
	e.optionalPrice("last_px", l.LastPx)
	e.optionalPrice("avg", l.Avg)
	if l.Reason != nil {
		e.buf = strconv.AppendInt(append(e.buf, `,"reason":`...), int64(*l.Reason), 10)
	}
	e.optionalNumber("answers", l.Answers)
	e.optionalNumber("copy", l.Copy)
	e.text("fate", l.Fate)
	e.optionalText("fault", l.Fault)
}

func (e *lineEncoder) exposure(l *ExposureLine) {
	e.head(&l.Head)
	e.text("account", string(l.Account))
	e.text("sym", string(l.Sym))
	e.qty("pos", l.Pos)
	e.qty("open_buy", l.OpenBuy)
	e.qty("open_sell", l.OpenSell)
	e.qty("worst_long", l.WorstLong)
	e.qty("worst_short", l.WorstShort)
	e.decimal(l.WorstNotional.AppendText(e.open("worst_notional")))
	if l.Proceeds != nil {
		e.decimal(l.Proceeds.AppendText(e.open("proceeds")))
	}
}

// open returns the buffer with a key and the opening quote of its value.
func (e *lineEncoder) open(key string) []byte {
	return append(append(append(e.buf, `,"`...), key...), `":"`...)
}

// close ends a string value. A parenthesis marks an invalid enumeration value, as in "side(9)".
func (e *lineEncoder) close(buf []byte, s string) {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '(' {
			e.unusual = true
		}
	}
	e.buf = append(append(buf, s...), '"')
}

func (e *lineEncoder) decimal(buf []byte, err error) {
	e.buf, e.unusual = append(buf, '"'), e.unusual || err != nil
}

func (e *lineEncoder) text(key, s string)           { e.close(e.open(key), s) }
func (e *lineEncoder) qty(key string, q market.Qty) { e.decimal(q.AppendText(e.open(key))) }

func (e *lineEncoder) number(key string, n uint64) {
	e.buf = append(strconv.AppendUint(e.open(key), n, 10), '"')
}

func (e *lineEncoder) optionalText(key, s string) {
	if s != "" {
		e.text(key, s)
	}
}

func (e *lineEncoder) optionalNumber(key string, n uint64) {
	if n != 0 {
		e.number(key, n)
	}
}

func (e *lineEncoder) optionalQty(key string, q *market.Qty) {
	if q != nil {
		e.qty(key, *q)
	}
}

func (e *lineEncoder) optionalPrice(key string, p market.Price) {
	if p != 0 {
		e.decimal(p.AppendText(e.open(key)))
	}
}
