package protoactor_test

import (
	"fmt"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
)

func TestChildMailboxIsListedAcrossRestarts(t *testing.T) {
	r := newRig(t, true)
	shutDown, err := r.supervise(r.child(func(c actor.Context) {
		if c.Message() == "crash" {
			panic("bug")
		}
	}))
	must(t, err)
	expect := func(want string) {
		t.Helper()
		var got string
		for _, b := range r.sys.Boxes() {
			if total := b.Total(); b.Name == "a" {
				got = fmt.Sprintf("live %v, ended %d, accepted %d, handled %d, queued %d",
					b.Live, b.Ended, total.Accepted, total.Handled, total.Queued)
			}
		}
		if got != want {
			t.Errorf("the mailbox is %q, want %q", got, want)
		}
	}
	pid := r.proto.NewLocalPID("a")
	for _, m := range []string{"crash", "dropped", "refused"} {
		r.proto.Root.Send(pid, m)
	}
	expect("live true, ended 0, accepted 2, handled 0, queued 2")
	r.settle()
	r.proto.Root.Send(pid, "handled")
	r.settle()
	expect("live true, ended 1, accepted 3, handled 2, queued 0")
	r.expectDead("refused", "dropped")
	shutDown()
	expect("live false, ended 2, accepted 3, handled 2, queued 0")
}
