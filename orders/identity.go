package orders

import (
	"errors"
	"fmt"
	"strings"

	"github.com/failshut/failshut/market"
)

// A ClOrdID is 16 characters of Crockford base32: group (2), epoch (5) and sequence (9). The group
// identifies the journal; it must be unique in the cluster. The epoch increases each time the journal
// is opened, and the sequence counts requests since then. The IDs of a cluster are therefore unique.
// The first epoch is random, so that they rarely repeat those of an earlier data directory.
const (
	groupLen    = 2
	epochLen    = 5
	sequenceLen = 9
	idLen       = groupLen + epochLen + sequenceLen
)

const crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// ErrIdentity means that an argument of [MakeID] is invalid or too large to encode in a client
// order ID.
var ErrIdentity = errors.New("orders: cannot build a client order ID")

// MakeID builds a client order ID from the journal's two-character group code, the journal's epoch
// (a number that increases with each restart) and a sequence number. It returns ErrIdentity if an
// argument is out of range.
func MakeID(group string, epoch uint32, seq uint64) (market.ClOrdID, error) {
	if err := CheckGroup(group); err != nil {
		return "", err
	}
	if uint64(epoch) >= 1<<(5*epochLen) || epoch == 0 {
		return "", fmt.Errorf("%w: account ownership epoch %d, want 1 to %d", ErrIdentity, epoch, 1<<(5*epochLen)-1)
	}
	if seq >= 1<<(5*sequenceLen) {
		return "", fmt.Errorf("%w: order sequence number %d, want below %d", ErrIdentity, seq, uint64(1)<<(5*sequenceLen))
	}
	var b [idLen]byte
	copy(b[:], group)
	base32(b[groupLen:groupLen+epochLen], uint64(epoch))
	base32(b[groupLen+epochLen:], seq)
	return market.ClOrdID(b[:]), nil
}

// CheckGroup validates the group code used in client order IDs. It returns [ErrIdentity] unless the
// code is two upper-case Crockford base32 characters.
func CheckGroup(group string) error {
	if len(group) != groupLen || digit(group[0]) < 0 || digit(group[1]) < 0 {
		return fmt.Errorf("%w: ID prefix (group) %q, want %d characters from %s", ErrIdentity, group, groupLen, crockford)
	}
	return nil
}

// ParseID splits a client order ID into the values that [MakeID] built it from. ok is false for an
// ID of any other format.
func ParseID(id market.ClOrdID) (group string, epoch uint32, seq uint64, ok bool) {
	if len(id) != idLen || CheckGroup(string(id[:groupLen])) != nil {
		return "", 0, 0, false
	}
	e, okE := unbase32(id[groupLen : groupLen+epochLen])
	s, okS := unbase32(id[groupLen+epochLen:])
	if !okE || !okS || e == 0 {
		return "", 0, 0, false
	}
	return string(id[:groupLen]), uint32(e), s, true
}

func base32(b []byte, v uint64) {
	for i := len(b) - 1; i >= 0; i-- {
		b[i] = crockford[v&31]
		v >>= 5
	}
}

func unbase32(s market.ClOrdID) (v uint64, ok bool) {
	for i := range len(s) {
		d := digit(s[i])
		if d < 0 {
			return 0, false
		}
		v = v<<5 | uint64(d)
	}
	return v, true
}

// digit returns the value of a Crockford base32 digit, or -1.
func digit(c byte) int { return int(digitValues[c]) }

var digitValues = func() (values [256]int8) {
	for c := range values {
		values[c] = int8(strings.IndexByte(crockford, byte(c)))
	}
	return values
}()
