package simulator

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/testing/tier"
)

// deployScenarios returns the first n that have a deploy, from a seed on.
func deployScenarios(seed uint64, n int) (all []Scenario) {
	for ; len(all) < n; seed++ {
		if s := Generate(seed, nil); s.has(redeploys) {
			all = append(all, s)
		}
	}
	return all
}

func TestEveryKeyHasAValueOrAnExcuse(t *testing.T) {
	covered := map[string]bool{}
	for _, e := range edits {
		keys := e.covers()
		if len(keys) == 0 || e.set == "" && e.by == 0 && e.excuse == "" {
			t.Errorf("row %+v lacks keys, or a value or excuse for them", e)
		}
		for _, k := range keys {
			covered[k.Path] = true
		}
	}
	for _, k := range config.Keys() {
		if !covered[k.Path] {
			t.Errorf("%s has no row in edits", k.Path)
		}
	}
}

func TestSeedsDrawEveryEdit(t *testing.T) {
	for _, first := range []uint64{1, 1e6, 1e12} {
		all := deployScenarios(first, allKeysWithin)
		for _, e := range edits {
			drawn := func(s Scenario) bool { return s.has(e.by) || slices.Contains(s.Deploy.Edits, e.set) }
			if e.excuse == "" && !slices.ContainsFunc(all, drawn) {
				t.Errorf("no deploy from seed %d has %s%s", first, e.set, e.by)
			}
		}
	}
}

func TestEachEditIsValidAndChangesItsKeys(t *testing.T) {
	// Another name for an item is a change of its list.
	lists := map[string]string{
		"feeds[].name": "feeds", "venues[].name": "venues", "venues[].accounts[].account": "venues[].accounts",
		"instruments[].symbol": "instruments", "instruments[].venue": "instruments",
	}
	all := deployScenarios(1, allKeysWithin)
	for _, e := range edits {
		if e.set == "" {
			continue
		}
		s := all[slices.IndexFunc(all, e.fits)]
		s.Deploy.Edits = []string{e.set}
		t.Run(e.covers()[0].Path, func(t *testing.T) {
			changed := keysChangedBy(t, s, original, e.overrides())
			for _, k := range e.covers() {
				if !changed[k.Path] && !changed[lists[k.Path]] {
					t.Errorf("%s does not change %s", e.set, k.Path)
				}
			}
		})
	}
}

func TestEditsOfASeedAreValidTogether(t *testing.T) {
	tier.Long(t)
	for _, s := range deployScenarios(1, allKeysWithin) {
		keysChangedBy(t, s, mistaken, s.releaseAt(mistaken).changes())
	}
}

// keysChangedBy ends the test if the overrides make the file of a release invalid.
func keysChangedBy(t *testing.T, s Scenario, at stage, overrides []string) map[string]bool {
	changed := map[string]bool{}
	synctest.Test(t, func(t *testing.T) {
		r := &run{Scenario: s, t: t}
		r.broker = r.newBroker()
		r.newCluster()
		settings := func(overrides []string) config.Settings {
			release := s.releaseAt(at)
			file, _ := r.cluster.ReadFile(r.configOf("n1", release, overrides), release.defs(r.log, nil))
			return config.SettingsOf(file, nil)
		}
		for _, c := range settings(overrides).ChangesFrom(settings(nil)) {
			changed[pathOf(c.Key)] = true
		}
	})
	return changed
}
