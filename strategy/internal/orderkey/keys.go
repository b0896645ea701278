package orderkey

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/risk"
)

// PartByte is the offset of the byte between the root and the index of a key. It tells apart the
// orders of one request, and is zero in the keys that this package derives from a root.
const PartByte = len(Root{})

// Nth returns the key for the event's n-th request, counting from 0.
func (r Root) Nth(n uint16) risk.Cause {
	var d risk.Cause
	copy(d[:], r[:])
	binary.BigEndian.PutUint16(d[22:], n+1)
	return d
}

// Once returns the key for the text that a user has given to strategy.Once. It depends on no event.
func Once(text string) risk.Cause {
	var d risk.Cause
	sum := sha256.Sum256([]byte(text))
	d[0] = OfOnce
	copy(d[1:17], sum[:16])
	return d
}

// ForStandIn returns the key that a stand-in uses in place of d. The strategy will derive d itself
// when it gets the same event. epoch is that of the actor, and differs after each restart of it.
func ForStandIn(d risk.Cause, incarnation uint32, epoch uint64) risk.Cause {
	text := binary.BigEndian.AppendUint32(d[:], incarnation)
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(text, epoch))
	var key risk.Cause
	key[0] = ofStandIn
	copy(key[1:17], sum[:])
	return key
}

// SentByStandIn reports whether key comes from ForStandIn.
func SentByStandIn(key risk.Cause) bool { return key[0] == ofStandIn }

// FollowSeparateFills reports whether a and b are keys of requests that two different fills have caused.
func FollowSeparateFills(a, b risk.Cause) bool {
	return followsFill(a) && followsFill(b) && Root(a[:PartByte]) != Root(b[:PartByte])
}

// IsZero reports whether c is the zero key. It is several times faster than a comparison.
func IsZero(c risk.Cause) bool {
	return binary.NativeEndian.Uint64(c[:])|binary.NativeEndian.Uint64(c[8:])|binary.NativeEndian.Uint64(c[16:]) == 0
}

// Hash is the hash function for a keytable.Table of keys.
func Hash(c risk.Cause) uint64 { return keytable.HashKey((*[24]byte)(&c)) }

// Compare orders keys by their bytes.
func Compare(a, b risk.Cause) int { return bytes.Compare(a[:], b[:]) }
