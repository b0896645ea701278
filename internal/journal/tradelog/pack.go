package tradelog

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/market"
)

// Pack encodes h for a client of the admin API. JSON would take most of the time of a report. The
// encoding is permanent: a later release may only append to it.
func (h *History) Pack() []byte {
	const usualFill = 96
	c := &coder{Codec: binenc.Codec{Buf: make([]byte, 0, usualFill*len(h.Fills))}}
	h.code(c)
	return c.Buf
}

// Unpack decodes the result of Pack.
func Unpack(b []byte) (*History, error) {
	c := &coder{
		Codec: binenc.Codec{Buf: b, Reading: true}, names: map[string]string{}, instruments: map[string]market.Instrument{},
	}
	h := &History{Contracts: map[market.Instrument]Contract{}}
	h.code(c)
	c.Buf = nil // what a later release has appended
	return h, c.End(errRecord)
}

func (h *History) code(c *coder) {
	numbers(c, &h.From, &h.To)
	var listings []listing
	for _, i := range slices.SortedFunc(maps.Keys(h.Contracts), market.Instrument.Compare) {
		listings = append(listings, listing{h.Contracts[i], i})
	}
	codeList(c, &listings, func(v *listing) { v.code(c) })
	if c.Reading {
		for _, l := range listings {
			h.Contracts[l.instrument] = l.Contract
		}
	}
	codeList(c, &h.Opening, c.packPosition)
	codeList(c, &h.Closing, c.packPosition)
	codeList(c, &h.Fills, c.packFill)
	codeList(c, &h.Splits, func(v *Split) {
		c.packKey(&v.Key)
		numbers(c, &v.Time)
		numbers(c, &v.NewShares, &v.OldShares)
		numbers(c, &v.Qty)
		fills := int64(v.Fills)
		numbers(c, &fills)
		v.Fills = int(fills)
	})
	codeList(c, &h.Marks, func(v *Mark) { v.code(c) })
	codeList(c, &h.Days, func(v *Day) {
		numbers(c, &v.Start)
		c.packAccount(&v.Account)
		c.name(&v.Strategy)
		c.name(&v.Currency)
		for _, n := range [...]*market.Notional{&v.Realised, &v.Fees, &v.Unrealised, &v.PnL} {
			c.notional(n)
		}
		c.Bool(&v.Estimated)
	})
	codeList(c, &h.Lapses, func(v *Lapse) {
		c.packAccount(&v.Account)
		v.code(c)
	})
	codeList(c, &h.Outages, func(v *Outage) {
		c.packAccount(&v.Account)
		v.code(c)
	})
	codeList(c, &h.Gaps, func(v *Gap) {
		c.packAccount(&v.Account)
		numbers(c, &v.From, &v.To)
		c.name(&v.Reason)
	})
	codeList(c, &h.Unreachable, c.name)
	if c.Reading && len(c.Buf) == 0 { // an older release ends here
		return
	}
	c.packAssetFees(h.Fills)
	codeList(c, &h.Candles, func(v *Candles) {
		c.instrument(&v.Instrument)
		codeList(c, &v.List, func(k *Candle) {
			numbers(c, &k.Start, &k.End)
			numbers(c, &k.Open, &k.High, &k.Low, &k.Close)
		})
	})
	if c.Reading && len(c.Buf) == 0 {
		return
	}
	codeList(c, &h.PriceTimes, func(v *PriceTime) {
		c.instrument(&v.Instrument)
		numbers(c, &v.Limit, &v.Priced)
	})
}

func (c *coder) packAssetFees(fills []Fill) {
	for i := range fills {
		f := &fills[i]
		has := f.AssetFee != nil
		c.Bool(&has)
		if !has {
			continue
		}
		if c.Reading {
			f.AssetFee = new(AssetFee)
		}
		f.AssetFee.code(c)
	}
}

func codeList[T any](c *coder, list *[]T, code func(*T)) {
	n := c.Len(len(*list))
	if c.Reading && n > 0 {
		const leastBytes = 8 // of nearly every element; it bounds what a wrong length allocates
		*list = make([]T, 0, min(n, len(c.Buf)/leastBytes))
	}
	for i := 0; i < n && c.Err == nil; i++ {
		if c.Reading {
			*list = append(*list, *new(T))
		}
		code(&(*list)[i])
	}
}

func (c *coder) packAccount(v *market.Account) { c.name((*string)(v)) }

func (c *coder) packKey(v *Key) {
	c.packAccount(&v.Account)
	c.key(v)
}

func (c *coder) packPosition(v *Position) {
	c.packKey(&v.Key)
	inventory, _ := v.Inventory.AppendBinary(nil) // never fails
	c.Fixed(inventory)
	_ = v.Inventory.UnmarshalBinary(inventory) // has the right length
	c.notional(&v.Fees)
	numbers(c, &v.Price)
}

func (c *coder) packFill(v *Fill) {
	c.packKey(&v.Key)
	numbers(c, &v.Time)
	c.fillTerms(v)
}
