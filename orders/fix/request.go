package fix

import (
	"fmt"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// orderRequest is a NewOrderSingle (35=D) or an OrderCancelReplaceRequest (35=G). A new order has the
// fields of a replace, apart from Orig and OrderID.
type orderRequest struct {
	msgType string
	orders.Replace
}

func newRequest(n *orders.New) orderRequest {
	return orderRequest{fix44.MsgNewOrderSingle, orders.Replace{
		ID: n.ID, Account: n.Account, Instrument: n.Instrument, Side: n.Side, Type: n.Type, TIF: n.TIF, Qty: n.Qty,
		Price: n.Price, Short: n.Short, StopPrice: n.StopPrice, PostOnly: n.PostOnly,
	}}
}

// orderBody holds the body of an orderRequest in tag order. Fields without a value are not sent.
type orderBody [14]fix44.Field

// symbolAt is the index of Symbol in an orderBody.
const symbolAt = 9

// orderNumbers holds the formatted numbers of an orderRequest.
type orderNumbers struct{ qty, price, stopPrice, transactTime string }

// body returns the request's fields, or ErrUnsupported for a value with no FIX code. The caller
// formats the numbers, so that they can stay on its stack.
func (r *orderRequest) body(n orderNumbers) (orderBody, error) {
	ordType, okT := fix44.OrderTypes.Word(r.Type)
	tif, okF := fix44.TIFs.Word(r.TIF)
	if !okT || !okF {
		return orderBody{}, fmt.Errorf("%w: type %v, time in force %v", ErrUnsupported, r.Type, r.TIF)
	}
	if r.Type == market.Stop && r.Price != 0 {
		ordType = fix44.StopLimit
	}
	var execInst, locate string
	if r.PostOnly { // a replace that omits ExecInst clears it
		execInst = fix44.PostOnly
	}
	if r.Short && r.msgType == fix44.MsgNewOrderSingle {
		locate = "N" // the risk gate has already checked the locate
	}
	symbol, side := instrumentFields(r.Instrument, r.Side, r.Short)
	return orderBody{
		{Tag: fix44.Account, Value: string(r.Account)},
		{Tag: fix44.ClOrdID, Value: string(r.ID)},
		{Tag: fix44.ExecInst, Value: execInst},
		{Tag: fix44.OrderID, Value: r.OrderID},
		{Tag: fix44.OrderQty, Value: n.qty},
		{Tag: fix44.OrdType, Value: ordType},
		{Tag: fix44.OrigClOrdID, Value: string(r.Orig)},
		{Tag: fix44.Price, Value: n.price},
		{Tag: fix44.Side, Value: side},
		symbolAt: {Tag: fix44.Symbol, Value: symbol},
		{Tag: fix44.TimeInForce, Value: tif},
		{Tag: fix44.TransactTime, Value: n.transactTime},
		{Tag: fix44.StopPx, Value: n.stopPrice},
		{Tag: fix44.LocateReqd, Value: locate},
	}, nil
}

// appendPrice appends p unless it is 0.
func appendPrice(b []byte, p market.Price) []byte {
	if p != 0 {
		b, _ = p.AppendText(b) // never fails
	}
	return b
}

// message returns the request in the form that quickfixgo sends.
func (r *orderRequest) message(now market.Timestamp) (*quickfix.Message, error) {
	m := message(r.msgType)
	body, err := r.body(orderNumbers{r.Qty.String(), string(appendPrice(nil, r.Price)), string(appendPrice(nil, r.StopPrice)), stamp(now)})
	for _, f := range body {
		setOptional(m, quickfix.Tag(f.Tag), f.Value)
	}
	return m, err
}
