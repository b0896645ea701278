package actors

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/mailbox"
)

// bare is a mailbox that only writes down what the engine does with it.
type bare struct {
	calls   []string
	invoker actor.MessageInvoker
}

func (b *bare) PostUserMessage(any) { b.calls = append(b.calls, "user") }
func (b *bare) PostSystemMessage(m any) {
	switch m.(type) {
	case *actor.Started:
		b.calls = append(b.calls, "started")
	default:
		b.calls = append(b.calls, "system")
	}
}

func (b *bare) RegisterHandlers(i actor.MessageInvoker, _ actor.Dispatcher) {
	b.invoker = i
	b.calls = append(b.calls, "handlers")
}
func (b *bare) Start()                { b.calls = append(b.calls, "start") }
func (b *bare) UserMessageCount() int { return 0 }

// TestEngineContract pins what engineMailbox relies on.
func TestEngineContract(t *testing.T) {
	e := newEngine()
	b := &bare{}
	var seen []string
	props := actor.PropsFromFunc(func(c actor.Context) {
		switch c.Message().(type) {
		case *actor.Started:
			seen = append(seen, "started")
		case *actor.Stopping:
			seen = append(seen, "stopping")
		case *actor.Stopped:
			seen = append(seen, "stopped")
		default:
			seen = append(seen, "user")
		}
	}, actor.WithMailbox(func() actor.Mailbox { return b }))
	pid, err := engineOnce().Root.SpawnNamed(props, e.prefix+"contract")
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"handlers", "started", "start"}; !slices.Equal(b.calls, want) {
		t.Fatalf("at spawn the engine calls %v, want %v", b.calls, want)
	}
	if _, err := engineOnce().Root.SpawnNamed(props, e.prefix+"contract"); err == nil {
		t.Fatal("the engine took a name twice")
	}
	if _, there := engineOnce().ProcessRegistry.Get(pid); !there {
		t.Fatal("a spawned process is not registered")
	}
	b.invoker.InvokeSystemMessage(&actor.Started{})
	b.invoker.InvokeSystemMessage(&actor.Stop{})
	b.invoker.InvokeUserMessage("late")
	b.invoker.InvokeSystemMessage(&actor.Stop{})
	if want := []string{"started", "stopping", "stopped"}; !slices.Equal(seen, want) {
		t.Fatalf("the engine's actor sees %v, want %v, each once, and nothing after them", seen, want)
	}
	if _, there := engineOnce().ProcessRegistry.Get(pid); there {
		t.Fatal("a stopped process is still registered")
	}
}

func TestUserMessageToPrivatePIDIsDeadLetter(t *testing.T) {
	s, err := New(Config{Clock: Virtual(time.Unix(0, 0)), Dispatch: Deterministic()})
	if err != nil {
		t.Fatal(err)
	}
	ref, err := SpawnReady(t.Context(), s, Spec[int]{
		Name: "a", Box: mailbox.One(1, mailbox.Reject), Actor: Func[int](func(*Context[int], int) error { return nil }),
	})
	if err != nil {
		t.Fatal(err)
	}
	ref.watched().engine.PostUserMessage("hello")
	if got := s.DeadLetters(); len(got) != 1 || got[0].Name != "a" || got[0].Type != "string" {
		t.Errorf("dead letters = %+v, want one string for a", got)
	}
	if err := s.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
