package libraries_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/supervision"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func newSystem() *actors.System {
	sys, err := actors.New(actors.Config{
		Clock:    actors.Virtual(time.Unix(0, 0)),
		Dispatch: actors.Deterministic(),
	})
	check(err)
	return sys
}

func Example_mailbox() {
	box, err := mailbox.New[string](mailbox.One(2, mailbox.Reject))
	check(err)
	fmt.Println(box.Offer("a"), box.Offer("b"), box.Offer("c"))

	var items [8]mailbox.Item[string]
	n := box.Take(items[:])
	fmt.Println(n, items[0].Message)
	// Output:
	// <nil> <nil> mailbox: full
	// 2 a
}

type counter struct{ total int }

func (a *counter) Receive(c *actors.Context[int], n int) error {
	if n < 0 {
		panic("negative amount")
	}
	a.total += n
	fmt.Println("run", c.Epoch(), "total", a.total) //nolint:forbidigo // example output
	return nil
}

func Example_actors() {
	ctx, sys := context.Background(), newSystem()
	ref, err := actors.SpawnReady(ctx, sys, actors.Spec[int]{
		Name:  "counter",
		Box:   mailbox.One(64, mailbox.Reject),
		Actor: &counter{},
	})
	check(err)

	check(ref.Tell(5))
	check(sys.Drive(ctx, nil)) // run until idle
	check(sys.Stop(ctx))
	// Output: run 1 total 5
}

type read struct {
	name  string
	reply actors.ReplyTo[[]byte]
}

func Example_blocking() {
	ctx := context.Background()
	sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(0)})
	check(err)
	files, err := actors.SpawnReady(ctx, sys, actors.Spec[read]{
		Name: "files", Box: mailbox.One(64, mailbox.Reject), Place: actors.Pinned(actors.Park),
		Actor: actors.Func[read](func(_ *actors.Context[read], m read) error {
			data, err := os.ReadFile(m.name) // blocks only this actor
			if err == nil {
				_ = m.reply.Send(data)
			}
			return nil // without a reply, Ask returns ErrNoReply
		}),
	})
	check(err)
	data, err := actors.Ask(ctx, files, func(r actors.ReplyTo[[]byte]) read { return read{"doc.go", r} })
	fmt.Println(len(data) > 0, err)
	check(sys.Stop(ctx))
	// Output: true <nil>
}

func Example_supervision() {
	ctx, sys := context.Background(), newSystem()
	child := supervision.DefaultChild("counter", func(_ context.Context, sc *supervision.StartContext) error {
		_, err := supervision.Spawn[int](sc, &counter{})
		return err
	})
	tree, err := supervision.Start(ctx, sys, supervision.DefaultSpec("app", child), supervision.Options{})
	check(err)

	addr := actors.Follow[int](sys, "counter")
	for _, n := range []int{5, -1, 2} {
		check(addr.Tell(n))
		check(sys.Advance(ctx, time.Second))
	}

	tree.Shutdown()
	check(sys.Drive(ctx, nil))
	<-tree.Done()
	check(sys.Stop(ctx))
	// Output:
	// run 1 total 5
	// run 2 total 2
}

func Example_drain() {
	ctx := context.Background()
	sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(0)})
	check(err)
	defer func() { check(sys.Stop(ctx)) }()
	handled := 0
	work := actors.Func[int](func(*actors.Context[int], int) error {
		handled++
		return nil
	})

	child := supervision.DefaultChild("jobs", func(_ context.Context, sc *supervision.StartContext) error {
		_, err := supervision.Spawn(sc, work, actors.WithBox(mailbox.One(4, mailbox.Block)))
		return err
	})
	tree, err := supervision.Start(ctx, sys, supervision.DefaultSpec("app", child), supervision.Options{})
	check(err)

	jobs := actors.Follow[int](sys, "jobs")
	for n := range 100 {
		check(jobs.TellWait(ctx, n)) // waits while four jobs are queued
	}
	tree.Shutdown()
	<-tree.Done()
	fmt.Println("handled", handled)
	// Output: handled 100
}

func Example_resilience() {
	rng := rand.NewPCG(1, 2)
	breaker, err := resilience.NewBreaker(resilience.DefaultBreaker(), rng, resilience.BreakerEvents{})
	check(err)

	var now resilience.Instant
	for failures := 0; ; failures++ {
		ticket, verdict := breaker.Ask(now)
		if verdict.Pass == resilience.Refused {
			fmt.Println("open after", failures, "failures")
			now = verdict.Until
			break
		}
		// Make the call here, then report its outcome.
		breaker.Done(now, ticket, resilience.Failed)
	}
	state, _ := breaker.Look(now)
	fmt.Println(state)
	// Output:
	// open after 5 failures
	// half_open
}

func Example_trace() {
	ctx, sys := context.Background(), newSystem()
	ref, err := actors.SpawnReady(ctx, sys, actors.Spec[string]{
		Name: "printer",
		Box:  mailbox.One(64, mailbox.Reject),
		Actor: actors.Func[string](func(c *actors.Context[string], m string) error {
			fmt.Println(m, c.Trace().Traceparent())
			return nil
		}),
	})
	check(err)

	trace, err := actors.ParseTraceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	check(err)
	check(ref.TellTraced(trace, "hello"))
	check(sys.Drive(ctx, nil))
	check(sys.Stop(ctx))
	// Output: hello 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
}

func Example_guard() {
	guard, err := resilience.NewGuard(resilience.DefaultGuard())
	check(err)

	receipt, err := resilience.Do(context.Background(), guard, func(ctx context.Context) (string, error) {
		return "paid", nil // call the service here, and pass it ctx
	})
	fmt.Println(receipt, err)
	// Output: paid <nil>
}
