package strategy

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
)

// Rand returns a random number generator whose output is reproducible in a replay. Its seed
// combines the node's configured seed, the strategy name, and the restart counts of the order
// journal and of the strategy. A sequence that caused a crash is therefore not repeated after the
// restart. Use it only inside a handler.
func (c *Context) Rand() *rand.Rand {
	if !c.valid() {
		return rand.New(rand.NewPCG(0, 0))
	}
	s := c.s
	if s.rand == nil {
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %d", s.cfg.Seed, s.cfg.Name, s.cfg.Incarnation, s.self.Epoch()))
		s.rand = rand.New(rand.NewPCG(binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])))
	}
	return s.rand
}
