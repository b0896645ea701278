package orders

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// Digest returns a hash of the order state, for checking that a journal replay reproduces it. It
// covers quantities, executions, IDs, final states and positions. It omits the progress of pending
// requests and UNKNOWN status, which a restart changes.
func (m *Machine) Digest() [32]byte { return m.digest(everyPage) }

// digest is like Digest, but omits the packed orders that are not selected.
func (m *Machine) digest(selected func(*page) bool) [32]byte {
	h := sha256.New()
	var b digestInput
	for o := range m.each(selected) {
		if !o.phantom {
			b = b[:0]
			b.order(o)
			h.Write(b)
		}
	}
	b = b[:0]
	for _, p := range m.Positions() {
		b.text(p.Instrument.String())
		b.numbers(int64(p.Qty))
	}
	for _, k := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		b.text(k.strategy)
		b.text(k.instrument.String())
		b, _ = m.carried[k].inventory.AppendBinary(b)
		b.fee(m.carried[k].fees)
	}
	h.Write(b)
	return [32]byte(h.Sum(nil))
}

// digestInput collects the bytes to hash. Checkpoints store the hash, so they must not change.
type digestInput []byte

func (b *digestInput) order(o *order) {
	b.text(string(o.ID))
	b.text(o.oid)
	b.text(o.Instrument.String())
	b.numbers(int64(o.Side), int64(o.TIF), int64(o.qty), int64(o.px), int64(o.cum), int64(o.greatest))
	end := int64(0)
	if o.ended() {
		end = int64(o.w)
		b.text(string(o.why))
	}
	b.numbers(end)
	for i := range o.reqs {
		b.text(string(o.reqs[i].id))
	}
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			b.text(e.id)
			b.numbers(int64(e.qty), int64(e.px), int64(e.day))
			b.fee(e.fee)
		}
	}
}

// fee skips a fee of 0, so that checkpoints written without fees keep their digests.
func (b *digestInput) fee(fee market.Notional) {
	if !fee.IsZero() {
		b.text(fee.String())
	}
}

func (b *digestInput) text(s string) {
	b.numbers(int64(len(s)))
	*b = append(*b, s...)
}

func (b *digestInput) numbers(all ...int64) {
	for _, v := range all {
		*b = binary.LittleEndian.AppendUint64(*b, uint64(v))
	}
}
