package mold

import (
	"net/netip"
	"time"
)

// Budgets rate-limits requests with a token bucket per client. It is not safe for concurrent use.
type Budgets struct {
	rate, burst, maxClients int
	clients                 []client
}

// client is the token bucket of one address. One request costs 1e9 tokens.
type client struct {
	addr   netip.AddrPort
	tokens int64
	at     int64 // monotonic time of the last refill
}

const token = int64(time.Second)

// NewBudgets allows each client rate requests per second with the given burst, and tracks at most
// the given number of clients. All arguments must be positive.
func NewBudgets(rate, burst, clients int) *Budgets {
	return &Budgets{rate: rate, burst: burst, maxClients: clients}
}

// Spend reports whether the client may make a request at monotonic time now, and if so takes one
// token from its bucket.
func (b *Budgets) Spend(now int64, from netip.AddrPort) bool {
	c := b.client(now, from)
	if c == nil {
		return false
	}
	c.tokens, c.at = b.refilled(c, now), max(c.at, now)
	if c.tokens < token {
		return false
	}
	c.tokens -= token
	return true
}

// refilled returns the tokens that c has at now.
func (b *Budgets) refilled(c *client, now int64) int64 {
	most := int64(b.burst) * token
	gone := now - c.at
	if gone <= 0 {
		return c.tokens
	}
	if gone > most/int64(b.rate) {
		return most
	}
	return min(most, c.tokens+gone*int64(b.rate))
}

// client returns the bucket of from. If the table is full, a new client replaces an idle one. If
// none is idle it returns nil, so that new clients cannot displace active ones.
func (b *Budgets) client(now int64, from netip.AddrPort) *client {
	idle := -1
	for i := range b.clients {
		c := &b.clients[i]
		if c.addr == from {
			return c
		}
		if idle < 0 && b.refilled(c, now) >= int64(b.burst)*token {
			idle = i
		}
	}
	fresh := client{addr: from, tokens: int64(b.burst) * token, at: now}
	switch {
	case len(b.clients) < b.maxClients:
		b.clients = append(b.clients, fresh)
		return &b.clients[len(b.clients)-1]
	case idle >= 0:
		b.clients[idle] = fresh
		return &b.clients[idle]
	}
	return nil
}
