package daemon

import (
	"log/slog"
	"maps"
	"testing"
)

func TestNamesOfARenamedStrategyAreKeptUntilItHasItsFirstAgain(t *testing.T) {
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	for _, step := range []struct{ aliases, want map[string]string }{
		{nil, nil},
		{map[string]string{"a": "b"}, map[string]string{"b": "a"}},
		{map[string]string{"a": "c"}, map[string]string{"b": "a", "c": "a"}},
		{nil, nil},
	} {
		saveNames(dir, step.aliases, log)
		if got := readNames(dir); !maps.Equal(got, step.want) {
			t.Fatalf("after a start with %v, the names are %v, want %v", step.aliases, got, step.want)
		}
	}
}
