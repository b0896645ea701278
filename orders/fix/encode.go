package fix

import (
	"cmp"
	"time"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// stamp formats t in fix44.StampLayout.
func stamp(t market.Timestamp) string { return string(appendStamp(nil, t)) }

// appendStamp avoids time.AppendFormat, which takes a seventh of a direct write.
func appendStamp(to []byte, t market.Timestamp) []byte {
	at := time.Unix(0, int64(t)).UTC()
	year, month, day := at.Date()
	hour, minute, second := at.Clock()
	to = append(to, fix44.StampLayout...)
	b := to[len(to)-len(fix44.StampLayout):]
	put := func(digits []byte, n int) {
		for i := len(digits) - 1; i >= 0; i-- {
			digits[i], n = byte('0'+n%10), n/10
		}
	}
	put(b[:8], year*10_000+int(month)*100+day)
	put(b[9:11], hour)
	put(b[12:14], minute)
	put(b[15:17], second)
	put(b[18:], at.Nanosecond()/1e6)
	return to
}

// message returns an empty message of the given type.
func message(msgType string) *quickfix.Message {
	m := quickfix.NewMessage()
	m.Header.SetString(fix44.MsgType, msgType)
	return m
}

// setOptional sets a field unless v is empty.
func setOptional[V ~string](m *quickfix.Message, tag quickfix.Tag, v V) {
	if v != "" {
		m.Body.SetString(tag, string(v))
	}
}

// instrumentFields returns Symbol and Side, with placeholders if they are unknown.
func instrumentFields(i market.Instrument, s market.Side, short bool) (symbol, side string) {
	symbol, side = fix44.AnySymbol, fix44.AnySide
	if i.Valid() {
		symbol = string(i.Symbol())
	}
	if v, ok := fix44.Sides.Word(s); ok {
		side = v
	}
	if short && s == market.Sell {
		side = fix44.SellShort
	}
	return symbol, side
}

func setInstrument(m *quickfix.Message, i market.Instrument, s market.Side, short bool) {
	symbol, side := instrumentFields(i, s, short)
	m.Body.SetString(fix44.Symbol, symbol)
	m.Body.SetString(fix44.Side, side)
}

// encodeCancel builds an OrderCancelRequest (35=F). FIX requires OrigClOrdID, so an order without
// one gets NONE.
func encodeCancel(c *orders.Cancel, now market.Timestamp) *quickfix.Message {
	m := message(fix44.MsgOrderCancelRequest)
	m.Body.SetString(fix44.ClOrdID, string(c.ID))
	orig := string(c.Orig)
	orig = cmp.Or(orig, fix44.None)
	m.Body.SetString(fix44.OrigClOrdID, orig)
	setOptional(m, fix44.OrderID, c.OrderID)
	setOptional(m, fix44.Account, c.Account)
	setInstrument(m, c.Instrument, c.Side, c.Short)
	m.Body.SetString(fix44.TransactTime, stamp(now))
	m.Body.SetString(fix44.OrderQty, c.Qty.String())
	return m
}

// encodeMassCancel builds an OrderMassCancelRequest (35=q) for the account or one instrument.
func encodeMassCancel(s orders.Scope, id string, now market.Timestamp) *quickfix.Message {
	m := message(fix44.MsgOrderMassCancelRequest)
	m.Body.SetString(fix44.ClOrdID, id)
	kind := "7" // all orders
	if s.Instrument.Valid() {
		kind = "1" // orders for one security
		m.Body.SetString(fix44.Symbol, string(s.Instrument.Symbol()))
	}
	m.Body.SetString(fix44.MassCancelRequestType, kind)
	m.Body.SetString(fix44.TransactTime, stamp(now))
	return m
}

// encodeQuestion builds an order status (35=H), mass status (35=AF) or position (35=AN) request.
func encodeQuestion(q *orders.Question, id string, now market.Timestamp) *quickfix.Message {
	if q.Positions {
		return encodePositionRequest(q.Account, id, now)
	}
	if q.Mass {
		m := message(fix44.MsgOrderMassStatusRequest)
		m.Body.SetString(fix44.MassStatusReqID, id)
		m.Body.SetString(fix44.MassStatusReqType, "7") // all orders
		setOptional(m, fix44.Account, q.Account)
		return m
	}
	m := message(fix44.MsgOrderStatusRequest)
	clOrdID := string(q.ID)
	clOrdID = cmp.Or(clOrdID, fix44.None)
	m.Body.SetString(fix44.ClOrdID, clOrdID)
	setOptional(m, fix44.OrderID, q.OrderID)
	setOptional(m, fix44.Account, q.Account)
	m.Body.SetString(fix44.OrdStatusReqID, id)
	setInstrument(m, q.Instrument, q.Side, q.Short)
	return m
}
