package redeploy_test

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

type paramsOnly struct {
	Fast, Slow int
	Qty        market.Qty
}

func TestRetainResolvesStoredNames(t *testing.T) {
	example, err := os.ReadFile("../../../examples/single/node.example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defs := strategy.Defs{"cross": strategy.Define("cross", func() *paramsOnly { return &paramsOnly{} })}
	recorded := func(all ...redeploy.Strategy) map[market.Account]redeploy.Manifest {
		return map[market.Account]redeploy.Manifest{"A1": {Strategies: all}}
	}
	both := recorded(redeploy.Strategy{Name: "old"}, redeploy.Strategy{Name: "cross1"})
	for name, tt := range map[string]struct {
		key     string
		earlier redeploy.Earlier
		held    bool
		want    string // the stored name
	}{
		"no manifest":        {key: "old", want: "old"},
		"no key or manifest": {earlier: redeploy.Earlier{Names: map[string]string{"cross1": "old"}}, want: "old"},
		"onto a flat name":   {key: "old", earlier: redeploy.Earlier{Manifests: both}, want: "old"},
		"onto a held name":   {key: "old", earlier: redeploy.Earlier{Manifests: both}, held: true, want: "old"},
		"a mistyped key is corrected": {
			key: "old", want: "old",
			earlier: redeploy.Earlier{Manifests: recorded(
				redeploy.Strategy{Name: "odl", Alias: "cross1"}, redeploy.Strategy{Name: "old", Removed: true},
			)},
		},
	} {
		text := string(example)
		if tt.key != "" {
			text = strings.Replace(text, "name: cross1,", "name: cross1, renamed_from: "+tt.key+",", 1)
		}
		f := config.Read("node.yaml", []byte(text), defs)
		if f.Err() != nil {
			t.Fatal(f.Err())
		}
		tt.earlier.Holds = func(market.Instrument) bool { return tt.held }
		switch _, p, err := redeploy.Retain(f, defs, tt.earlier); {
		case err != nil:
			t.Errorf("%s: %v", name, err)
		case p.Strategies[0].Name != tt.want || !maps.Equal(p.Retained.Aliases, map[string]string{tt.want: "cross1"}):
			t.Errorf("%s: stored as %s with aliases %v, want %s", name, p.Strategies[0].Name, p.Retained.Aliases, tt.want)
		}
	}
}
