package tradelog

import (
	"cmp"

	"github.com/failshut/failshut/market"
)

// Point is a place in an account's books. It is the same on every member.
type Point struct {
	Takeover uint64 // the latest takeover without a copy, after which Executed may count again from an earlier number
	Executed uint64 // executions so far
}

func (p Point) compare(o Point) int {
	return cmp.Or(cmp.Compare(p.Takeover, o.Takeover), cmp.Compare(p.Executed, o.Executed))
}

// Execution is one version of a fill. A bust or correction is another version with the same Point.
type Execution struct {
	Fill   // Time is 0 if the venue gave none, and Qty is 0 after a bust
	Point  Point
	At     market.Timestamp // when this member booked it
	Listed bool             // it was found in a checkpoint or a copy, so At is not its time
}

// Books holds an account's positions at a Point.
type Books struct {
	Account   market.Account
	Point     Point
	At        market.Timestamp
	Positions []Position
	Restated  bool // the fills before it may not add up to it

	owned bool // this member traded the account, so no later fill precedes At
}

// Restatement is a Split at a Point.
type Restatement struct {
	Split
	Point Point
}

// head is how far a member has derived an account. It is sent, and never stored.
type head struct {
	Books        // without positions
	current bool // the member keeps up with its journal
}

type listing struct {
	Contract
	instrument market.Instrument
}

// Record is an *Execution, *Charge, *Books, *Restatement, *Lapse or *Outage, or one of this package's own.
type Record interface {
	header() (kind, *market.Account) // the account is nil if the record concerns all
	code(*coder)
}

// kind is the stored type of a Record.
type kind uint8

const (
	kindExecution kind = iota + 1
	kindBooks
	kindRestatement
	kindLapse
	kindOutage
	kindMark
	kindListing
	kindHead
	kindCharge
)

func (v *Execution) header() (kind, *market.Account)   { return kindExecution, &v.Account }
func (v *Books) header() (kind, *market.Account)       { return kindBooks, &v.Account }
func (v *Restatement) header() (kind, *market.Account) { return kindRestatement, &v.Account }
func (v *Lapse) header() (kind, *market.Account)       { return kindLapse, &v.Account }
func (v *Outage) header() (kind, *market.Account)      { return kindOutage, &v.Account }
func (*Mark) header() (kind, *market.Account)          { return kindMark, nil }
func (*listing) header() (kind, *market.Account)       { return kindListing, nil }
func (v *head) header() (kind, *market.Account)        { return kindHead, &v.Account }
func (v *Charge) header() (kind, *market.Account)      { return kindCharge, &v.Account }

// newRecord returns nil for an unknown kind.
func newRecord(k kind) Record {
	switch k {
	case kindExecution:
		return new(Execution)
	case kindBooks:
		return new(Books)
	case kindRestatement:
		return new(Restatement)
	case kindLapse:
		return new(Lapse)
	case kindOutage:
		return new(Outage)
	case kindMark:
		return new(Mark)
	case kindListing:
		return new(listing)
	case kindHead:
		return new(head)
	case kindCharge:
		return new(Charge)
	}
	return nil
}
