//go:build !race

package feeds

// poison does nothing. Only race detector builds overwrite released memory.
func poison([]byte) {}

// poisonBook does nothing and returns false.
func poisonBook(*Book) (spoiled bool) { return false }
