package stoprule

import "crypto/sha256"

// positionPrefix begins the idempotency key of a stop that the order manager places for a position.
// The keys of strategies start with a small number.
const positionPrefix = "\xF1POS"

// PositionKey derives the idempotency key of such a stop from a text that is unique in its account.
func PositionKey(unique string) (key [24]byte) {
	sum := sha256.Sum256([]byte(unique))
	copy(key[copy(key[:], positionPrefix):], sum[:])
	return key
}

// IsPositionKey reports whether key is a result of PositionKey.
func IsPositionKey(key [24]byte) bool { return string(key[:len(positionPrefix)]) == positionPrefix }

// EndLevel is the value of risk.Intent.Protect in a request that ends the levels of a position.
const EndLevel = -2
