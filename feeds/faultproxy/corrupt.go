package faultproxy

import "encoding/binary"

func truncate(a *activeFault, _ framing, p *queuedMessage) []Detail {
	keep := a.With.Keep
	if keep == 0 {
		keep = 1 + a.rng.IntN(len(p.bytes)-1)
	}
	p.bytes = p.bytes[:keep]
	return []Detail{{"kept", int64(keep)}}
}

func corrupt(a *activeFault, _ framing, p *queuedMessage) []Detail {
	at := a.With.Byte - 1
	if at < 0 {
		at = a.rng.IntN(len(p.bytes))
	}
	bit := a.rng.IntN(8)
	p.bytes[at] ^= 1 << bit
	return []Detail{{"byte", int64(at + 1)}, {"bit", int64(bit)}}
}

func flipSession(a *activeFault, form framing, p *queuedMessage) []Detail {
	s := form.session(p.bytes)
	at := s.from + a.rng.IntN(s.to-s.from)
	p.bytes[at] ^= 1
	return []Detail{{"byte", int64(at + 1)}}
}

// maxLengthError limits the change to a length field. Small errors are the hardest to detect.
const maxLengthError = 8

// corruptLength changes the first length field of a message.
func corruptLength(a *activeFault, form framing, p *queuedMessage) []Detail {
	l, m := form.length(p.bytes), p.bytes
	if l.text {
		old := m[l.to-1]
		m[l.to-1] = '0' + (old-'0'+byte(1+a.rng.IntN(9)))%10
		return []Detail{{"byte", int64(l.to)}, {"by", int64(m[l.to-1]) - int64(old)}}
	}
	by := 1 + a.rng.IntN(maxLengthError)
	if a.rng.IntN(2) == 0 {
		by = -by
	}
	var order binary.ByteOrder = binary.BigEndian
	if l.little {
		order = binary.LittleEndian
	}
	order.PutUint16(m[l.from:], order.Uint16(m[l.from:])+uint16(by)) //nolint:gosec // a negative length wraps around, as it would on the wire
	return []Detail{{"byte", int64(l.from + 1)}, {"by", int64(by)}}
}
