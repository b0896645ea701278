package actors_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

func TestMessagesAreQuarantinedOnlyOnRequestAndThatIsLogged(t *testing.T) {
	var logs bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logs, nil)))
	for _, c := range []struct {
		name         string
		system, spec int // PoisonAfter
		fingerprint  func(string) uint64
		panics       bool
		withheld     int // of five messages
	}{
		{name: "error"},
		{name: "panic", panics: true},
		{name: "panic with the system's limit", system: 2, panics: true, withheld: 3},
		{name: "error with a fingerprint", fingerprint: func(string) uint64 { return 7 }, withheld: 3},
		{name: "error with the system's limit", system: 2, withheld: 3},
		{name: "error with the actor's limit", system: -1, spec: 3, withheld: 2},
		{name: "disabled", system: -1, fingerprint: func(string) uint64 { return 7 }, panics: true},
	} {
		logs.Reset()
		s, err := actors.New(actors.Config{
			Clock: actors.Virtual(start), Dispatch: actors.Deterministic(), PoisonAfter: c.system,
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 5 {
			_, err := actors.SpawnReady(t.Context(), s, actors.Spec[string]{
				Name: "db", Box: mailbox.One(4, mailbox.Reject), PoisonAfter: c.spec, Fingerprint: c.fingerprint,
				Actor: actors.Func[string](func(*actors.Context[string], string) error {
					if c.panics {
						panic("broken")
					}
					return errors.New("database is down")
				}),
			})
			if err != nil && !errors.Is(err, actors.ErrNameTaken) { // It survives a withheld message.
				t.Fatal(err)
			}
			err = actors.Follow[string](s, "db").Tell("flush")
			if err := errors.Join(err, s.Advance(t.Context(), time.Second)); err != nil {
				t.Fatal(err)
			}
		}
		got := len(s.Quarantine())
		stop(t, s) // which flushes the log
		lines := strings.Count(logs.String(), "event=quarantine actor=db")
		if got != c.withheld || lines != min(c.withheld, 1) {
			t.Errorf("%s: %d messages withheld and log %q, want %d and one line if any", c.name, got, &logs, c.withheld)
		}
	}
}
