package sim

import (
	"sync"

	"github.com/failshut/failshut/orders"
)

// Dial returns a function for orders.AccountConfig.Dial that creates a Gateway each time the order
// manager starts. Leave the NextIn, Fence, Hand and Broken fields of cfg unset; the order manager
// supplies them. Outgoing sequence numbers continue from one gateway to the next, and cfg.Reset
// applies only to the first logon. The function is safe for concurrent use.
func Dial(cfg GatewayConfig) func(orders.SessionCallbacks) (orders.Line, error) {
	d := &dialer{cfg: cfg}
	return d.dial
}

type dialer struct {
	mu   sync.Mutex
	cfg  GatewayConfig
	last *Gateway

	used  uint64 // highest outgoing sequence number reached in this process
	taken uint64 // latest takeover that triggered a sequence reset
}

func (d *dialer) dial(callbacks orders.SessionCallbacks) (orders.Line, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	cfg := d.cfg
	if d.last != nil {
		cfg.NextOut, cfg.Reset = d.last.handover()
		d.used = max(d.used, cfg.NextOut)
	}
	if callbacks.Takeover > d.taken {
		d.taken, cfg.Reset = callbacks.Takeover, true
	}
	cfg.Shared, cfg.Used = d.taken > 0, d.used
	cfg.NextIn = callbacks.NextIn(string(cfg.Session))
	cfg.Fence, cfg.Hand, cfg.Broken = callbacks.Fence, callbacks.Hand, callbacks.Broken
	g, err := NewGateway(cfg)
	if err != nil {
		return nil, err // avoid returning a typed nil
	}
	d.last = g
	return g, nil
}

// handover returns the next outgoing sequence number and whether a reset is still pending.
func (g *Gateway) handover() (out uint64, reset bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.out, g.reset
}
