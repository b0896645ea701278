//go:build !race

// The server of protoactor-go replaces gRPC's global logger without synchronization.

package strategypid

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/failshut/failshut/internal/util/outside"
)

func TestPlainProtoactorSendsAndRequestsButCannotSpawnStopOrWatch(t *testing.T) {
	r := newRig(t)
	creds := r.credentials(issue(r.ca, "model", time.Now()))
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	remote := protoremote.NewRemote(system, protoremote.Configure("127.0.0.1", 0,
		protoremote.WithServerOptions(grpc.Creds(creds)), protoremote.WithDialOptions(grpc.WithTransportCredentials(creds))))
	remote.Start()
	t.Cleanup(func() { remote.Shutdown(false) })
	pid, text := actor.NewPID(r.Addr(), "strategy/near"), actor.NewPID(r.Addr(), "strategy/near/text")

	system.Root.Stop(pid)
	r.expectFailure(CodeForbidden)
	system.Root.Poison(pid)
	r.expectFailure(CodeForbidden)
	system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		if _, ok := c.Message().(*actor.Started); ok {
			c.Watch(pid)
		}
	}))
	r.expectFailure(CodeForbidden)
	if err := remote.SpawnFuture(r.Addr(), "child", "kind", waitLimit).Wait(); !errors.Is(err, actor.ErrDeadLetter) {
		t.Errorf("spawn: %v, want a dead letter", err)
	}

	system.Root.Send(text, wrapperspb.Bytes([]byte(`"hello"`)))
	if d := next(t, r.admitted); d.Value != "hello" {
		t.Errorf("received %v, want hello", d.Value)
	}
	for _, c := range []struct {
		to            *actor.PID
		message, want proto.Message
		answer        any
	}{
		{pid, wrapperspb.Int64(21), wrapperspb.Int64(42), wrapperspb.Int64(42)},
		{pid, wrapperspb.Int64(0), wrapperspb.Int64(0), wrapperspb.Int64(0)}, // no bytes on the wire
		{text, wrapperspb.Bytes([]byte("hello")), wrapperspb.Bytes([]byte("[1,2]")), []int{1, 2}},
	} {
		future := system.Root.RequestFuture(c.to, c.message, waitLimit)
		d := next(t, r.admitted)
		d.Finish(outside.Encode(c.answer, d.Encoding))
		if got := must(future.Result()); !proto.Equal(got.(proto.Message), c.want) {
			t.Errorf("reply to %v is %T %[2]v, want %v", c.message, got, c.want)
		}
	}
}
