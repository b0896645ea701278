package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

func (o *order) setTerms(req *Request) {
	o.cl0, o.side, o.typ, o.tif, o.px, o.stop, o.post = req.ClOrdID, req.Side, req.Type, req.TIF, req.Price, req.StopPx, req.PostOnly
	o.qty, o.trim, o.bracket, o.takeProfit = req.Qty, req.Trim, req.Bracket, req.TakeProfit
}

// validateOrder sets the symbol of o and returns a reject code and text. The text is empty if the
// order is valid.
func (h *exchangeState) validateOrder(a *account, o *order, sym market.Symbol) (Reason, string) {
	i, ok := h.indexOf(sym)
	if !ok {
		return OrderUnknownSymbol, "unknown symbol " + string(sym)
	}
	o.sym = i
	c := h.symbols[i].c
	var no Refusals
	if a.session != nil { // background orders are exempt
		no = h.cfg.Refuses
	}
	switch {
	case slices.Contains(no.Types, o.typ):
		return OrderUnsupported, fmt.Sprintf("unsupported: %v", o.typ)
	case slices.Contains(no.TIFs, o.tif):
		return OrderUnsupported, fmt.Sprintf("unsupported: %v", o.tif)
	case o.tif == market.AtClose && h.whyNoClose(i) != "":
		return OrderUnsupported, h.whyNoClose(i)
	case o.post && no.PostOnly:
		return OrderUnsupported, "unsupported: post_only"
	case o.typ == market.Stop && o.tif != market.Day && o.tif != market.GTC:
		return OrderUnsupported, fmt.Sprintf("unsupported: stop %v", o.tif)
	case o.post && !o.mayRest():
		return OrderUnsupported, fmt.Sprintf("unsupported: post_only %v %v", o.typ, o.tif)
	case o.post && o.typ == market.Stop:
		return OrderUnsupported, "unsupported: post_only stop"
	case !h.open:
		return OrderClosed, "not open"
	case o.qty < c.MinQty || o.qty > c.MaxQty || o.qty <= 0 || !c.OnLot(o.qty):
		return OrderQuantity, fmt.Sprintf("quantity %v, want %v to %v in multiples of %v", o.qty, c.MinQty, c.MaxQty, c.Lot)
	case len(a.open) >= h.cfg.MaxOpenPerAccount:
		return OrderOverLimit, fmt.Sprintf("%d open orders, want below %d", len(a.open), h.cfg.MaxOpenPerAccount)
	}
	if why := validatePrices(c, o.typ, o.px, o.stop); why != "" {
		return OrderOther, why
	}
	if reason, why := h.checkPhase(o); why != "" {
		return reason, why
	}
	if o.post {
		if why := h.takesLiquidity(i, o.side, o.px); why != "" {
			return OrderOther, why
		}
	}
	if !h.exposureFits(a, i, o.qty, max(o.px, o.stop)) {
		return OrderOverLimit, "exposure would overflow"
	}
	if why := h.validateSize(a, o); why != "" {
		return OrderQuantity, why
	}
	if h.cfg.Admit != nil && a.session != nil {
		if why := h.cfg.Admit(a.id, c.Instrument, o.side, o.qty, o.px); why != "" {
			return OrderOverLimit, why
		}
	}
	switch paper, ok := h.matcher.(*paperCore); {
	case !ok || a.session == nil:
	case paper.books[i].delisted:
		return OrderUnknownSymbol, reasonDelisted
	case h.cfg.BuyingPower != nil && !paper.admit(o):
		return OrderOverLimit, ReasonCash
	}
	return 0, ""
}

// validateSize returns a reject text, or "" if o meets its listing's MinNotional and WholeShorts.
func (h *exchangeState) validateSize(a *account, o *order) string {
	if a.session == nil { // background orders are exempt
		return ""
	}
	least := h.symbols[o.sym].minValue
	if least.Sign() > 0 {
		best, _ := h.matcher.takes(o.sym, o.side, 0)
		value, err := h.symbols[o.sym].c.Worth(cmp.Or(o.px, o.stop, best), o.qty, false)
		if err == nil && value.Sign() > 0 && value.Cmp(least) < 0 {
			return fmt.Sprintf("below the minimum value: %v, want at least %v", value, least)
		}
	}
	if h.symbols[o.sym].wholeShorts && o.side == market.Sell {
		if short := o.qty - max(0, a.pos[o.sym]); short > 0 && short%market.Unit != 0 {
			return fmt.Sprintf("short sale of %v, want a whole number", short)
		}
	}
	return ""
}

// validatePrices returns a reject text, or "" if the prices are valid for the order type.
func validatePrices(c market.Contract, typ market.OrderType, px, stop market.Price) string {
	switch {
	case (typ == market.Limit || (typ == market.Stop && px != 0)) && (px <= 0 || !c.OnTick(px)):
		return fmt.Sprintf("price %v, want a positive multiple of %v", px, c.Tick)
	case typ == market.Market && px != 0:
		return fmt.Sprintf("price %v is not allowed on a market order", px)
	case typ == market.Stop && (stop <= 0 || !c.OnTick(stop)):
		return fmt.Sprintf("stop price %v, want a positive multiple of %v", stop, c.Tick)
	case typ != market.Stop && stop != 0:
		return fmt.Sprintf("stop price %v is not allowed on a %v order", stop, typ)
	}
	return ""
}

// takesLiquidity returns a reject text if a post-only order at px would trade, or "".
func (h *exchangeState) takesLiquidity(sym int, side market.Side, px market.Price) string {
	if against, ok := h.matcher.takes(sym, side, px); ok {
		return fmt.Sprintf("post_only: price %v would trade against %v", px, against)
	}
	return ""
}

// exposureFits reports whether the account's worst-case position and notional value can be computed
// without overflow after adding more open quantity.
func (h *exchangeState) exposureFits(a *account, sym int, more market.Qty, px market.Price) bool {
	long, err1 := add3(a.pos[sym], a.buys[sym], more)
	short, err2 := add3(-a.pos[sym], a.sells[sym], more)
	_, err3 := h.symbols[sym].c.Worth(max(px, h.symbols[sym].last), max(long, short), true)
	return err1 == nil && err2 == nil && err3 == nil
}

func add3(a, b, c market.Qty) (market.Qty, error) {
	ab, err := a.Add(b)
	if err != nil {
		return 0, err
	}
	return ab.Add(c)
}

// indexOf returns the index of a symbol, and whether it is listed.
func (h *exchangeState) indexOf(sym market.Symbol) (int, bool) {
	if i := h.lastSymbol; i < len(h.symbols) && h.symbols[i].sym == sym {
		return i, true
	}
	i, listed := h.bySymbol[sym]
	h.lastSymbol = i
	return i, listed
}
