package orders

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// OutputKind is the action that an [Output] requests. The zero value is invalid.
type OutputKind uint8

// Kinds of outputs.
const (
	OutEvent      OutputKind = iota + 1 // deliver Event to listeners
	OutFlag                             // report Flag for Event.Order
	OutPlace                            // send New
	OutReplace                          // send Replace
	OutCancel                           // send Cancel
	OutAsk                              // send Question
	OutMassCancel                       // send a mass cancel of Scope
	OutHold                             // pass Held to the gate
	OutExecute                          // pass the execution in Event (Exec, signed LastQty, LastPx) to the gate
	OutRecord                           // append Record to the journal
)

// posted says whether an output goes to the gate.
func (k OutputKind) posted() bool { return k == OutHold || k == OutExecute }

// Output is an action that the caller of Machine.Step must perform. It is valid until the next
// step.
type Output struct {
	Kind   OutputKind
	Flag   Flag
	Event  Event
	Held   risk.Held // set for OutHold
	Unsent bool      // for OutHold: the order was never sent, so release its reservation
	Record Input
	scope  Scope
	send   send
}

// send is what New, Replace, Cancel and Question have in common.
type send struct {
	order New
	orig  market.ClOrdID
	oid   string
	mass  bool
}

// New returns the order to send to the venue when the output's kind is [OutPlace].
func (o Output) New() New { return o.send.order }

// Replace returns the cancel/replace request to send when the output's kind is [OutReplace].
func (o Output) Replace() Replace {
	n := &o.send.order
	return Replace{
		ID: n.ID, Orig: o.send.orig, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument,
		Side: n.Side, Type: n.Type, TIF: n.TIF, Qty: n.Qty, Price: n.Price, Short: n.Short,
		StopPrice: n.StopPrice, PostOnly: n.PostOnly,
	}
}

// Cancel returns the cancel request to send when the output's kind is [OutCancel].
func (o Output) Cancel() Cancel {
	n := &o.send.order
	return Cancel{
		ID: n.ID, Orig: o.send.orig, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument,
		Side: n.Side, Qty: n.Qty, Short: n.Short,
	}
}

// Question returns the status or position request to send when the output's kind is [OutAsk].
func (o Output) Question() Question {
	n := &o.send.order
	return Question{
		Mass: o.send.mass, ID: n.ID, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument, Side: n.Side,
		Short: n.Short,
	}
}

// Scope returns the selection of orders to cancel when the output's kind is [OutMassCancel].
func (o Output) Scope() Scope { return o.scope }
