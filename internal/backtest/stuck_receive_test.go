package backtest

import "testing"

func TestFailedActorIsLocatedInItsOwnReceive(t *testing.T) {
	const receive = `main.(*Strategy).Receive(0x1, {0x2, 0x3})
	/src/my.go:56 +0xa26
github.com/asynkron/protoactor-go/actor.(*actorContext).defaultReceive(0x1)
	/mod/actor/actor_context.go:367 +0xbf
`
	const handler = `example.com/p.(*run).OnBar(0x1, 0x2)
	/src/run.go:76 +0x45
github.com/failshut/failshut/strategy.(*shell).onBar(0x1)
	/src/shell.go:10 +0x45
`
	for stack, want := range map[string]string{
		receive + handler:        "Receive at /src/my.go:56",
		receive + "\n" + handler: "OnBar at /src/run.go:76", // Receive is on another goroutine
		receive:                  "",
	} {
		if got := handlerIn([]byte(stack)); got != want {
			t.Errorf("handlerIn(%q) = %q, want %q", stack, got, want)
		}
	}
}
