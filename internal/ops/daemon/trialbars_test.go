package daemon_test

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
)

func TestRealVenueRefusesTheTrialBarsOfAGeneratedFile(t *testing.T) {
	text, err := scaffold.Node{Data: "data", Strategy: "sma", Bars: true, Symbols: []string{"ACME"}, Token: scaffold.NewToken("console")}.Text()
	if err != nil {
		t.Fatal(err)
	}
	_, defs := readWithExamples(t, "node.yaml", string(text))
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"alpaca", "binance-spot", "paper", "fix\n    live: true"} {
		edited := strings.Replace(string(text), "kind: sim", "kind: "+kind, 1)
		err := config.ReadWith("node.yaml", []byte(edited), defs, adapters).Err()
		if err == nil || !strings.Contains(err.Error(), "trial_bars is only for a simulated exchange") {
			t.Errorf("kind %s: got %v, want a refusal of trial_bars", kind, err)
		}
	}
}
