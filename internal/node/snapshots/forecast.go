package snapshots

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/stateshape"
	"github.com/failshut/failshut/strategy"
)

// This file predicts the review of a start that has not happened yet.

// Expect returns the identity with which this executable would start a strategy, or false if the
// strategy restores no state. stored holds its overrides in the form of overrides.Join.
func Expect(p nodeplan.StrategyPlan, stored string) (_ Identity, restores bool, _ error) {
	text, kept := overrides.Split(stored)
	p = overrides.With(p, text)
	user, err := p.Fresh()
	if err != nil {
		return Identity{}, false, fmt.Errorf("strategy %s: %w", p.Name, err)
	}
	if _, restores = user.(strategy.RestoreHandler); !restores {
		return Identity{}, false, nil
	}
	var params []strategy.Param
	for _, x := range config.ParamsInForce(p.Params, user) {
		params = append(params, strategy.Param{Name: x.Name, Text: x.Text})
	}
	id := (*Store)(nil).Identity(p.Name, user, params, nil).Keeping(kept).Configured(&p, user)
	if id.build == "" {
		id.build, _ = runlog.Executable() // if that fails, no other process restores the state
	}
	return id, true, nil
}

// Forecast is what a start would do with a strategy's saved state.
type Forecast struct {
	Exists bool   // there is such a state
	Lost   string // why it is unusable, or ""
	Remedy string // how to keep it; empty if that is not possible

	Accident bool     // the loss suspends even a flat strategy
	Fields   []string // of a strategy.Saved, or nil
}

// Outline returns the entries of holdings.Strategy with what Predict needs to know of the state.
func Outline(entries map[string][]byte, state []byte) map[string][]byte {
	old, _ := decodeStamp(entries[StampKey])
	if keys := stateshape.Outline(strings.Fields(old.fields), state); keys != nil {
		entries = maps.Clone(entries)
		entries[commit.State] = append([]byte{0}, keys...)
	}
	return entries
}

// Predict applies the rules of Guard.Review to the entries of a strategy that would start as id.
func Predict(id Identity, stored commit.Entries, loss commit.Loss) Forecast {
	v := judge(id, stored, Facts{Loss: loss}, localState{})
	f := Forecast{Exists: v.state != nil || v.lost != nil, Lost: explanations[v.lost]}
	old, _ := decodeStamp(stored.Get(StampKey))
	f.Accident = v.isAccident(Facts{})
	f.Fields = stateshape.Names(strings.Fields(old.fields))
	switch {
	case f.Accident:
		f.Remedy = "see " + Runbook
	case errors.Is(v.lost, errBarLength):
		f.Lost, f.Remedy = "its bar length changes", "keep `bars` until it is flat"
	case errors.Is(v.lost, errElsewhere) && v.aside == nil: // otherwise two accounts have a state
		f.Lost = "it loses its first account, which stores its state"
		f.Remedy = "put that account last in `accounts`, and take it out in a later deploy"
	case !errors.Is(v.lost, errIdentityMismatch):
	case id.acceptsBuild(id.asStored(old.Identity, stored.Get(commit.State))):
		f.Lost, f.Remedy = "its parameters change", "remove `keep_state: false` from its entry"
		if id.keepsState {
			f.Remedy = "undo `strategy set --keep-state=false`"
		}
	case id.shape != nil:
		f.Lost = "the type of its state changes"
		f.Remedy = "leave the existing fields as they are, and tag new ones `json:\",omitzero\"`"
	case id.versioned():
		f.Lost, f.Remedy = "its StateVersion changes", "deploy this when it is flat"
	default:
		f.Lost, f.Remedy = "the executable changes, and it has no StateVersion", "deploy this when it is flat"
	}
	return f
}
