package config_test

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
)

func TestStopsAreKeptUnlessTheFileSaysOtherwise(t *testing.T) {
	for line, want := range map[string]bool{"": true, "\n  keep_stops: false": false} {
		text := strings.Replace(example(t, "node.example.yaml"), "\norders:", "\norders:"+line, 1)
		f := config.Read("node.yaml", []byte(text), nil)
		if err := f.Err(); err != nil || f.Node.Orders.KeepStops != want {
			t.Errorf("with %q, keep_stops is %t, want %t: %v", line, f.Node.Orders.KeepStops, want, err)
		}
	}
}
