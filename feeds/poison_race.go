//go:build race

package feeds

// poison overwrites released bytes, to expose code that still uses them.
func poison(b []byte) {
	for i := range b {
		b[i] = 0xDB
	}
}

// poisonBook overwrites the levels of b, to expose use of an expired BookView, and returns true.
func poisonBook(b *Book) (spoiled bool) {
	for _, side := range [2][]Level{b.bids, b.asks} {
		for i := range side {
			side[i] = Level{Price: -0xDB, Qty: -0xDB}
		}
	}
	return true
}
