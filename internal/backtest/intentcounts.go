package backtest

import "github.com/failshut/failshut/internal/util/keytable"

// intentCounts is a multiset of intents. It usually holds one, which then needs no hashing.
type intentCounts struct {
	first    intentKey
	hasFirst bool
	others   keytable.Table[intentKey, int]
}

func (c *intentCounts) add(key intentKey) {
	if c.hasFirst {
		*c.others.Of(key)++
	} else {
		c.first, c.hasFirst = key, true
	}
}

func (c *intentCounts) has(key intentKey) bool {
	return c.hasFirst && c.first == key || c.others.Get(key) > 0
}

// remove removes key once, and reports whether it was present.
func (c *intentCounts) remove(key intentKey) bool {
	if c.hasFirst && c.first == key {
		c.hasFirst = false
		return true
	}
	if n := c.others.Get(key); n > 1 {
		c.others.Set(key, n-1)
		return true
	}
	return c.others.Delete(key)
}
