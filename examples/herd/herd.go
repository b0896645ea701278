package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/examples/internal/demo"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/resilience"
)

// scene holds the parameters of one simulation.
type scene struct {
	clients  int
	capacity int // logins per second
	queue    int // capacity of the login queue
	outage   time.Duration
	timeout  time.Duration // per login attempt
	policy   policy
	seed     uint64
}

// run simulates the scene on a virtual clock until every client has logged in.
func (s scene) run() (*score, error) {
	var broken error
	sys, err := demo.NewSystem(s.seed, &broken)
	if err != nil {
		return nil, err
	}
	defer func() { _ = sys.Stop(context.Background()) }() // actor failures are reported through broken
	out := &score{outage: resilience.Instant(s.outage)}
	g := &gateway{up: resilience.Instant(s.outage), each: time.Second / time.Duration(s.capacity), room: s.queue, score: out}
	server, err := actors.Spawn(sys, actors.Spec[arrival]{
		Name: "gateway", Box: mailbox.One(2*s.clients, mailbox.Reject), Recorder: actors.NoRecorder, Actor: g,
	})
	if err != nil {
		return nil, err
	}
	for i := range s.clients {
		c := &client{server: server, policy: s.policy, timeout: s.timeout, rng: rand.New(rand.NewPCG(s.seed, uint64(i))), score: out}
		_, err := actors.Spawn(sys, actors.Spec[clientMsg]{
			Name: actors.Name(fmt.Sprintf("client%d", i)), Box: mailbox.One(8, mailbox.Reject), Recorder: actors.NoRecorder, Actor: c,
		})
		if err != nil {
			return nil, err
		}
	}
	err = sys.Drive(context.Background(), func() bool { return broken != nil || len(out.done) == s.clients })
	if err == nil {
		err = broken
	}
	if err == nil && len(out.done) < s.clients {
		err = fmt.Errorf("%d of %d clients logged in, want all", len(out.done), s.clients)
	}
	return out, err
}

// arrival is a gateway message: a login request, or the timer that completes one.
type arrival struct {
	from actors.Ref[clientMsg]
	try  int
	done bool
}

// gateway rejects all logins during the outage, then serves them in order from a bounded queue.
type gateway struct {
	up    resilience.Instant
	each  time.Duration
	room  int
	queue []arrival // the first is being served
	score *score
}

func (g *gateway) Receive(c *actors.Context[arrival], a arrival) error {
	if a.done {
		first := g.queue[0]
		g.queue = g.queue[1:]
		if len(g.queue) > 0 {
			c.After(g, g.each, arrival{done: true})
		}
		return first.from.Tell(clientMsg{kind: loggedIn, try: first.try})
	}
	now := resilience.Instant(c.Instant())
	g.score.arrived(now)
	if now < g.up {
		return a.from.Tell(clientMsg{kind: refused, try: a.try})
	}
	if len(g.queue) > g.room {
		g.score.refuse(now)
		return a.from.Tell(clientMsg{kind: refused, try: a.try})
	}
	g.queue = append(g.queue, a)
	if len(g.queue) == 1 {
		c.After(g, g.each, arrival{done: true})
	}
	return nil
}

// clientMsg is a timer or gateway response delivered to a client.
type clientMsg struct {
	kind kind
	try  int
}

type kind uint8

const (
	retry    kind = iota + 1 // the backoff has elapsed
	late                     // the login timed out
	refused                  // the gateway is down or overloaded
	loggedIn                 // logged in
)

// client reconnects after losing its session, which counts as its first failure.
type client struct {
	server   actors.Ref[arrival]
	policy   policy
	timeout  time.Duration
	rng      *rand.Rand
	score    *score
	failures int
	try      int
	prev     time.Duration // the wait before the last attempt
}

// Starting simulates the loss of the session.
func (k *client) Starting(c *actors.Context[clientMsg]) error { return k.again(c) }

func (k *client) Receive(c *actors.Context[clientMsg], n clientMsg) error {
	switch {
	case n.try != k.try:
		return nil // belongs to an earlier attempt
	case n.kind == retry:
		c.After(late, k.timeout, clientMsg{late, k.try})
		return k.server.Tell(arrival{from: c.Self(), try: k.try})
	case n.kind == loggedIn:
		c.Cancel(late)
		k.try++
		k.score.loggedIn(resilience.Instant(c.Instant()))
		return nil
	default:
		c.Cancel(late)
		return k.again(c)
	}
}

// again schedules the next login attempt.
func (k *client) again(c *actors.Context[clientMsg]) error {
	k.failures++
	k.try++
	now := resilience.Instant(c.Instant())
	at, err := k.policy.next(now, k.failures, k.prev, k.rng)
	if err != nil {
		return err
	}
	k.prev = at.Sub(now)
	c.After(retry, k.prev, clientMsg{retry, k.try})
	return nil
}

// score holds the results of one simulation. Deterministic dispatch runs one actor at a time, so it
// needs no lock.
type score struct {
	outage    resilience.Instant
	attempts  int
	after     int   // attempts after recovery
	refused   int   // attempts rejected because the queue was full
	byBucket  []int // attempts per bucket
	refusedBy []int
	done      []time.Duration // time from recovery to each login
}

func (s *score) arrived(now resilience.Instant) {
	s.attempts++
	if now >= s.outage {
		s.after++
	}
	s.byBucket = demo.Count(s.byBucket, now)
}

func (s *score) refuse(now resilience.Instant) {
	s.refused++
	s.refusedBy = demo.Count(s.refusedBy, now)
}

func (s *score) loggedIn(now resilience.Instant) { s.done = append(s.done, now.Sub(s.outage)) }

// peak returns the most attempts in any whole second after recovery.
func (s *score) peak() int {
	const second = int(time.Second / demo.Bucket)
	most := 0
	for i := int(s.outage / resilience.Instant(demo.Bucket)); i < len(s.byBucket); i += second {
		sum := 0
		for _, n := range s.byBucket[i:min(i+second, len(s.byBucket))] {
			sum += n
		}
		most = max(most, sum)
	}
	return most
}

// percentile returns the time by which p percent of the clients had logged in.
func (s *score) percentile(p int) time.Duration {
	done := slices.Sorted(slices.Values(s.done))
	return done[(len(done)*p+99)/100-1]
}
