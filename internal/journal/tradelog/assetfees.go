package tradelog

import "github.com/failshut/failshut/market"

// AssetFee is a fee as the venue charged it, in an asset other than the instrument's currency.
type AssetFee struct {
	Amount market.Notional // negative for a rebate
	Asset  string
}

// Charge is the AssetFee of an Execution. It is a record of its own, which an older release skips.
// Its Asset is empty if a correction has restated the fee in the instrument's currency.
type Charge struct {
	AssetFee
	Account market.Account
	Order   market.ClOrdID
	Exec    string
	At      market.Timestamp // when this member booked it
}

// charges holds the latest Charge of each fill of one account, from any member.
type charges map[fillID]*Charge

func (all charges) add(v *Charge) {
	id := fillID{v.Order, v.Exec}
	if last := all[id]; last == nil || last.At <= v.At {
		all[id] = v
	}
}

// attach gives each fill its AssetFee.
func (all charges) attach(bookings []booking) {
	for _, b := range bookings {
		if v := all[fillID{b.Order, b.Exec}]; v != nil && v.Asset != "" {
			b.AssetFee = &v.AssetFee
		}
	}
}
