package config_test

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
)

func TestBadRenamesAreErrors(t *testing.T) {
	for want, edits := range map[string][]string{
		"still has a strategy of that name": {"name: cross1,", "name: cross1, renamed_from: quoter2,"},
		"want the earlier name":             {"name: cross1,", "name: cross1, renamed_from: a/b,"},
		"a duplicate of strategies[0].renamed_from": {
			"name: cross1,", "name: cross1, renamed_from: old,",
			"name: quoter2,", "name: quoter2, renamed_from: old,",
		},
	} {
		src := strings.NewReplacer(edits...).Replace(example(t, "node.example.yaml"))
		if got := config.Read("node.yaml", []byte(src), nil).Mistakes.Text(""); !strings.Contains(got, want) {
			t.Errorf("errors are %q, want %q", got, want)
		}
	}
}

type noStrategies struct{}

func (noStrategies) Names() []string   { return nil }
func (noStrategies) Params(string) any { return nil }

// Members compare these, so a rolling rename shows no difference, even to an older release.
func TestRenamedFileEqualsTheOldOneUnderStoredNames(t *testing.T) {
	src := example(t, "node.example.yaml")
	before := config.Read("node.yaml", []byte(src), nil)
	src = strings.ReplaceAll(src, "cross1", "trend")
	src = strings.Replace(src, "name: trend,", "name: trend, renamed_from: cross1,", 1)
	renamed := config.Read("node.yaml", []byte(src), nil)
	after, aliases := renamed.WithStoredNames(func(s config.Strategy) string {
		return strings.Replace(s.Name, "trend", "cross1", 1)
	})
	if renamed.Err() != nil || after.Err() != nil || !maps.Equal(aliases, map[string]string{"cross1": "trend"}) {
		t.Fatalf("errors %v and %v, aliases %v", renamed.Err(), after.Err(), aliases)
	}
	want, _ := before.Fingerprint(noStrategies{})
	got, _ := after.Fingerprint(noStrategies{})
	if !maps.Equal(got, want) || !reflect.DeepEqual(after.Node.Risk, before.Node.Risk) {
		t.Errorf("fingerprint %v, want %v, and the same risk section", got, want)
	}
	both, _ := renamed.WithStoredNames(func(config.Strategy) string { return "cross1" })
	if err := both.Err(); err == nil || !strings.Contains(err.Error(), "both stored as cross1") {
		t.Errorf("two strategies with one stored name: %v", err)
	}
}
