package remote_test

import (
	"context"
	"fmt"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/actors/remote"
	"github.com/failshut/failshut/mailbox"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

type quote struct {
	Symbol string
	Bid    int
}

// An actor on node b receives a quote from node a. Outside tests, set Files instead of Plaintext.
func Example() {
	ctx := context.Background()
	a, err := remote.Start(remote.Config{Cluster: "demo", Node: "a", Listen: "127.0.0.1:0", Plaintext: true, Timeout: longTimeout})
	check(err)
	b, err := remote.Start(remote.Config{Cluster: "demo", Node: "b", Listen: "127.0.0.1:0", Plaintext: true, Timeout: longTimeout})
	check(err)
	peers := []remote.Peer{{Node: "a", Addr: a.Addr()}, {Node: "b", Addr: b.Addr()}}
	check(b.SetPeers(peers))
	check(a.SetPeers(peers))
	codec := remote.JSON[quote]("quote/1")

	// On node b.
	sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(0)})
	check(err)
	done := make(chan struct{})
	printer, err := actors.SpawnReady(ctx, sys, actors.Spec[remote.Delivery[quote]]{
		Name: "printer", Box: mailbox.One(64, mailbox.Reject),
		Actor: actors.Func[remote.Delivery[quote]](func(_ *actors.Context[remote.Delivery[quote]], d remote.Delivery[quote]) error {
			fmt.Println(d.Message, "from", d.From, "missed", d.Missed)
			close(done)
			return nil
		}),
	})
	check(err)
	_, err = remote.Expose(b, "quotes", codec, printer.TellTraced)
	check(err)

	// On node a.
	quotes, err := remote.NewRef(a, "b", "quotes", codec)
	check(err)
	check(a.WaitConnected(ctx, "b"))
	check(quotes.Tell(quote{"ACME", 100}))

	<-done
	check(a.Close())
	check(b.Close())
	check(sys.Stop(ctx))
	// Output: {ACME 100} from a missed 0
}
