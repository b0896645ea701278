package indicator

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
)

// wide is a signed 256-bit integer in two's complement, least significant word first. It holds any
// sum of products of two int64 values, multiplied by a count.
type wide struct{ w0, w1, w2, w3 uint64 }

func wideOf(v int64) wide {
	sign := uint64(v >> 63)
	return wide{uint64(v), sign, sign, sign}
}

func (a wide) add(b wide) (r wide) {
	var c uint64
	r.w0, c = bits.Add64(a.w0, b.w0, 0)
	r.w1, c = bits.Add64(a.w1, b.w1, c)
	r.w2, c = bits.Add64(a.w2, b.w2, c)
	r.w3, _ = bits.Add64(a.w3, b.w3, c)
	return r
}

func (a wide) sub(b wide) (r wide) {
	var c uint64
	r.w0, c = bits.Sub64(a.w0, b.w0, 0)
	r.w1, c = bits.Sub64(a.w1, b.w1, c)
	r.w2, c = bits.Sub64(a.w2, b.w2, c)
	r.w3, _ = bits.Sub64(a.w3, b.w3, c)
	return r
}

func (a wide) mul(n uint64) (r wide) {
	h0, l0 := bits.Mul64(a.w0, n)
	h1, l1 := bits.Mul64(a.w1, n)
	h2, l2 := bits.Mul64(a.w2, n)
	return wide{l0, l1, l2, a.w3 * n}.add(wide{0, h0, h1, h2})
}

func (a wide) negative() bool { return int64(a.w3) < 0 }

// small reports whether 0 <= a < 2⁶³, so that w0 is its value.
func (a *wide) small() bool { return a.w0>>63|a.w1|a.w2|a.w3 == 0 }

func (a wide) abs() wide {
	if a.negative() {
		return wide{}.sub(a)
	}
	return a
}

// square returns a² for |a| < 2¹²⁷.
func (a wide) square() wide {
	a = a.abs()
	high := a.mul(a.w1)
	return a.mul(a.w0).add(wide{0, high.w0, high.w1, high.w2})
}

func (a wide) compare(b wide) int {
	d := a.sub(b)
	if d.negative() {
		return -1
	}
	return cmp.Compare(d.w0|d.w1|d.w2|d.w3, 0)
}

// div returns a/n rounded half away from zero. The result must fit an int64.
func (a wide) div(n uint64) int64 {
	m := a.abs()
	q, r := bits.Div64(m.w1, m.w0, n)
	if r >= n-r {
		q++
	}
	if a.negative() {
		return -int64(q)
	}
	return int64(q)
}

// float returns the approximate value of a.
func (a wide) float() float64 {
	m, f := a.abs(), 0.0
	for _, w := range [...]uint64{m.w3, m.w2, m.w1, m.w0} {
		f = f*0x1p64 + float64(w) // the product is exact, so fusing the operations changes nothing
	}
	if a.negative() {
		return -f
	}
	return f
}

// MarshalText returns a as 64 hexadecimal digits.
func (a wide) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%016x%016x%016x%016x", a.w3, a.w2, a.w1, a.w0), nil
}

// UnmarshalText reverses MarshalText.
func (a *wide) UnmarshalText(text []byte) error {
	b, err := hex.AppendDecode(nil, text)
	if err != nil || len(b) != 32 {
		return fmt.Errorf("sum is %.80q, want 64 hexadecimal digits", text)
	}
	word := binary.BigEndian.Uint64
	*a = wide{word(b[24:]), word(b[16:]), word(b[8:]), word(b)}
	return nil
}
