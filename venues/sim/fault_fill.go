package sim

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/failshut/failshut/market"
)

// fillable reports whether o exists and a fault can fill it.
func (h *exchangeState) fillable(o *order) bool { return o != nil && h.canForceFill(o) }

// canForceFill reports whether the account that faults trade from can take the other side of o
// without overflow.
func (h *exchangeState) canForceFill(o *order) bool {
	if h.faultAccount == nil {
		return false
	}
	more, err := o.qty.Add(h.symbols[o.sym].c.MaxQty)
	if err != nil {
		return false
	}
	_, err = h.faultAccount.pos[o.sym].Add(market.Qty(o.side.Opposite().Sign()) * more)
	return err == nil
}

// forceFill executes q of o at its limit or stop price, even beyond its open quantity. It creates
// an opposite order so that positions still sum to zero. by is the number of the ledger line that
// caused the fill.
func (h *exchangeState) forceFill(o *order, q market.Qty, by uint64) {
	defer func(was cause) { h.cause = was }(h.cause)
	h.cause = cause{n: by}
	h.accept(h.faultAccount, &order{
		cl0: market.ClOrdID("fault" + strconv.FormatUint(h.refs+1, 10)), sym: o.sym, side: o.side.Opposite(), typ: market.Limit,
		tif: market.IOC, px: cmp.Or(o.px, o.stop), qty: q, target: o,
	})
}

// lots rounds q up to whole lots, capped at o's open quantity. A q of 0 means the whole open
// quantity.
func (h *exchangeState) lots(o *order, q market.Qty) market.Qty {
	if q == 0 || q >= o.leaves() {
		return o.leaves()
	}
	if over := q % h.symbols[o.sym].c.Lot; over != 0 {
		q += h.symbols[o.sym].c.Lot - over
	}
	return min(q, o.leaves())
}

// arm replaces all faults, or changes nothing if any is invalid.
func (h *exchangeState) arm(faults []Fault) {
	if err := h.armable(faults); err != nil {
		h.refuse("", err)
		return
	}
	for _, f := range h.plan.faults {
		h.line("fault", &FaultLine{ID: f.ID, Kind: string(f.Kind), Target: "disarmed"})
	}
	h.plan.arm(h.now, faults)
	h.scheduleFaults()
	for _, f := range faults {
		h.line("fault", &FaultLine{ID: f.ID, Kind: string(f.Kind), Target: "armed"})
	}
}

func (h *exchangeState) armable(faults []Fault) error {
	if h.paper && len(faults) > 0 {
		return fmt.Errorf("paper venue: cannot inject %d faults at run time; set them in its configuration", len(faults))
	}
	return errors.Join(h.cfg.faultErrors(faults)...)
}
