package bars

import "encoding/binary"

// This file has the compact encoding of numbers that snapshots and logs share.

// bit returns 1 for true and 0 for false.
func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// appendNumbers writes each value as a count of trailing decimal zeros and a varint. Prices and
// times are in billionths, so most end in many zeros.
func appendNumbers(b []byte, values ...int64) []byte {
	for _, v := range values {
		var zeros byte
		for ; v != 0 && v%10 == 0; zeros++ {
			v /= 10
		}
		b = binary.AppendVarint(append(b, zeros), v)
	}
	return b
}

// numberReader decodes the numbers of a snapshot or a log chunk. Once bad is set, its results have
// no meaning.
type numberReader struct {
	rest []byte
	bad  bool
}

func (r *numberReader) take(n int) []byte {
	if n > len(r.rest) {
		r.bad = true
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *numberReader) number() int64 {
	zeros := r.take(1)[0]
	v, size := binary.Varint(r.rest)
	if size <= 0 || zeros > 18 {
		r.bad = true
		return 0
	}
	r.rest = r.rest[size:]
	for range zeros {
		v *= 10
	}
	return v
}

// count reads a number from 0 to most.
func (r *numberReader) count(most int) int {
	n := r.number()
	if n < 0 || n > int64(most) {
		r.bad = true
		return 0
	}
	return int(n)
}
