package history

import (
	"math/rand/v2"
	"testing"
)

func TestNumberAtAgreesWithDecimal(t *testing.T) {
	const alphabet = "01234567890123456789000999..,\n/:\xff\x8a"
	r, read := rand.New(rand.NewPCG(1, 2)), 0
	for range 50_000 {
		b := make([]byte, r.IntN(24))
		for i := range b {
			b[i] = alphabet[r.IntN(len(alphabet))]
		}
		v, end, rounded := numberAt(b, 0, '.')
		if end == len(b) {
			continue
		}
		read++
		var d decimal
		ok := d.parse(b[:end], '.')
		if want, wantRounded, err := d.fixed(); !ok || err != nil || widen(v) != want || rounded != wantRounded {
			t.Fatalf("numberAt(%q) = %d, %d, %v, want %v and %v", b, v, end, rounded, want, wantRounded)
		}
	}
	if read < 10_000 {
		t.Errorf("numberAt read %d numbers, want at least 10,000", read)
	}
}
