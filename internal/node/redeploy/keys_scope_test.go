package redeploy

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
)

func TestOnlyTheCurrencyOfAnotherInstrumentConcernsAPosition(t *testing.T) {
	for key, want := range map[string]int{"instruments[].currency": 1, "instruments[].tick": 0} {
		settings := func(hash string) config.Settings {
			return config.Settings{"instruments": {"BOLT@SIM\n": "listed"}, key: {"BOLT@SIM\n": hash}}
		}
		held := []holdings.Position{{Instrument: market.MustListed("SIM", "ACME"), Qty: market.Unit}}
		p := Plan{Strategies: []Outcome{{Account: "A1", Strategy: "dip", Change: Continued, Positions: held}}}
		p.CompareKeys(settings("old"), settings("new"))
		if risks := p.Risks(); len(risks) != want {
			t.Errorf("a change of %s gives the risks %q, want %d", key, risks, want)
		}
	}
}

func TestPlanWarnsOfAnotherJournalGroupWhileFlat(t *testing.T) {
	p := Plan{Strategies: []Outcome{{Account: "A1", Strategy: "dip", Change: Continued}}}
	p.CompareKeys(config.Settings{"journal.group": {"": "old"}}, config.Settings{"journal.group": {"": "new"}})
	if risks := p.Risks(); len(risks) != 1 || !strings.Contains(risks[0], "cannot open its journal") {
		t.Errorf("risks are %q, want one that says that the start fails", risks)
	}
}

func TestPlanWithoutStrategiesWarnsOfAFailingStart(t *testing.T) {
	for key := range startFailures {
		var p Plan
		p.CompareKeys(config.Settings{key: {"": "old"}}, config.Settings{key: {"": "new"}})
		if risks := p.Risks(); len(risks) != 1 || !strings.Contains(risks[0], key) {
			t.Errorf("risks are %q, want one that names %s", risks, key)
		}
	}
}
