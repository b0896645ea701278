package main

import (
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/resilience"
)

// policy is a method of limiting retries.
type policy struct {
	name    string
	budget  resilience.BudgetConfig // used by caller.Caller
	breaker bool
	limit   bool          // enables the rate limit
	peer    func() tokens // if set, use this model instead of caller.Caller
}

// policies returns the retry policies to compare.
func policies() []policy {
	none := resilience.BudgetConfig{Deposit: 10_000, Reserve: 1_000_000, Buckets: 10, BucketSpan: time.Second} // ten retries for each request
	ours := resilience.DefaultBudget()
	// Finagle's RetryBudget allows 20% of requests plus ten retries per second, over ten seconds.
	finagle := ours
	finagle.Reserve = 10 * 1000 * int(time.Duration(ours.Buckets)*ours.BucketSpan/time.Second)
	return []policy{
		{name: "no budget", budget: none},
		{name: "in flight (Envoy)", peer: func() tokens { return &inFlight{} }},
		{name: "Finagle", budget: finagle},
		{name: "gRPC A6", peer: func() tokens { return &throttle{tokens: throttleMax} }},
		{name: "ours", budget: ours},
		{name: "ours, breaker", budget: ours, breaker: true},
		{name: "ours, breaker, limit", budget: ours, breaker: true, limit: true},
	}
}

// tokens models another library's retry budget.
type tokens interface {
	began(retry bool)
	ended(retry, ok bool)
	allows() bool
}

// inFlight models Envoy's default retry_budget: concurrent retries are limited to 20% of active
// requests, with a minimum of three.
type inFlight struct{ all, retries int }

func (b *inFlight) began(retry bool) {
	b.all++
	if retry {
		b.retries++
	}
}

func (b *inFlight) ended(retry, _ bool) {
	b.all--
	if retry {
		b.retries--
	}
}

func (b *inFlight) allows() bool { return b.retries < max(3, b.all/5) }

// throttle models gRPC retry throttling with the example values of proposal A6. There are ten
// tokens; a failure costs one and a success earns 0.1. Retries need more than five.
type throttle struct{ tokens int } // in tenths

const throttleMax = 100

func (b *throttle) began(bool) {}

func (b *throttle) ended(_, ok bool) {
	if ok {
		b.tokens = min(throttleMax, b.tokens+1)
		return
	}
	b.tokens = max(0, b.tokens-10)
}

func (b *throttle) allows() bool { return b.tokens > throttleMax/2 }

// call tracks one of a peer's requests.
type call struct{ retries int }

// peer is a client that uses the same backoff with another library's retry budget.
type peer struct {
	storm  storm
	rng    resilience.Source
	dep    actors.Ref[request]
	score  *score
	budget tokens
}

func (p *peer) Starting(c *actors.Context[clientMsg]) error {
	c.Every(p, time.Second/time.Duration(p.storm.rate), clientMsg{tick: true})
	return nil
}

func (p *peer) Receive(c *actors.Context[clientMsg], w clientMsg) error {
	now := resilience.Instant(c.Instant())
	switch {
	case w.tick:
		p.score.asked(now)
		return p.ask(c, &call{})
	case w.retry && p.budget.allows():
		return p.ask(c, w.call)
	case w.reply:
		p.budget.ended(w.call.retries > 0, w.ok)
		if w.ok {
			return nil
		}
		w.call.retries++
		at, ok, _ := p.storm.backoff.Next(now, resilience.Never, w.call.retries, 0, p.rng, resilience.Hint{})
		if ok {
			c.After(w.call, at.Sub(now), clientMsg{retry: true, call: w.call})
		}
	}
	return nil
}

func (p *peer) ask(c *actors.Context[clientMsg], k *call) error {
	p.budget.began(k.retries > 0)
	return p.dep.Tell(request{from: c.Self(), call: k})
}
