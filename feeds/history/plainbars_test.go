package history

import (
	"math/rand/v2"
	"testing"
)

func TestReadNumbersAgreesWithDecimal(t *testing.T) {
	const alphabet = "01234567890123456789000999..,\n/:\xff\x8a"
	r, read := rand.New(rand.NewPCG(1, 2)), 0
	for range 50_000 {
		b := make([]byte, r.IntN(24))
		for i := range b {
			b[i] = alphabet[r.IntN(len(alphabet))]
		}
		p := plainBars{mark: '.', columns: []plainColumn{{role: colClose, form: numberCell, end: '\n'}}}
		end, _ := p.readNumbers(b, 0, 0)
		v, rounded := p.values[colClose], p.rounded > 0
		if end == len(b) {
			continue
		}
		read++
		var d decimal
		ok := d.parse(b[:end], '.')
		if want, wantRounded, err := d.fixed(); !ok || err != nil || widen(v) != want || rounded != wantRounded {
			t.Fatalf("readNumbers(%q) = %d, %d, %v, want %v and %v", b, v, end, rounded, want, wantRounded)
		}
	}
	if read < 10_000 {
		t.Errorf("readNumbers read %d numbers, want at least 10,000", read)
	}
}
