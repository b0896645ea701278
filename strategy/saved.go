package strategy

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/failshut/failshut/internal/util/stateshape"
	"github.com/failshut/failshut/strategy/internal/userstate"
)

// Saved holds state that survives restarts and failovers. A strategy embeds it by value, and so
// implements [SnapshotHandler], [RestoreHandler] and [StateVersionHandler]:
//
//	type DCA struct {
//		Step market.Price // a parameter
//		strategy.Saved[struct{ Orders int }]
//	}
//
// State is stored as JSON. [Def.Check] rejects a T that JSON would not restore, such as one with an
// unexported field. A field tagged `json:"-"` is not stored, and is zero after Restore.
//
// Keep indicators in unsaved fields. After Restore and OnStart, warm-up repeats the bars that earlier runs
// have handled, to rebuild those fields. The calls have no effect on orders, timers, signals or metrics, and
// their changes to State are undone. A strategy that defines its own Restore does not get those bars.
type Saved[T any] struct {
	State T `yaml:"-"`
}

// Snapshot returns State as JSON.
func (s *Saved[T]) Snapshot() ([]byte, error) {
	if err := userTypes.ShapeOf(reflect.TypeFor[T]()).Err; err != nil {
		return nil, err
	}
	data, err := json.Marshal(&s.State)
	if err != nil {
		return nil, fmt.Errorf("save State: %w; if the value is an unset field, tag it `json:\",omitzero\"`", err)
	}
	return data, nil
}

// Restore replaces State. An unknown field is an error, and so is a missing one unless it is tagged
// omitzero or omitempty. On error, State is unchanged.
func (s *Saved[T]) Restore(snapshot []byte) error {
	var state T
	if err := userstate.DecodeWhole(snapshot, &state); err != nil {
		return fmt.Errorf("restore State: %w", err)
	}
	s.State = state
	return nil
}

// StateVersion returns a hash of the JSON names and types of T's fields, so State survives a rebuild
// that changes none of them. It also survives added fields that are tagged `json:",omitzero"`, which
// begin as zero, and their removal while they are zero. A strategy can define its own
// StateVersion instead.
func (*Saved[T]) StateVersion() int { return userTypes.ShapeOf(reflect.TypeFor[T]()).Version }

func (*Saved[T]) stateShape() *userstate.Shape { return userTypes.ShapeOf(reflect.TypeFor[T]()) }

// checkState saves and restores the initial state.
func (s *Saved[T]) checkState() error {
	data, err := s.Snapshot()
	if err != nil {
		return err
	}
	return s.Restore(data)
}

func (s *Saved[T]) checkpoint() userstate.Undo {
	return userTypes.Checkpoint(reflect.ValueOf(&s.State).Elem())
}

type embedsSaved interface {
	checkState() error
	checkpoint() userstate.Undo
	stateShape() *userstate.Shape
}

func init() {
	stateshape.Of = func(user any) *stateshape.Shape {
		saved, embeds := user.(embedsSaved)
		versioned, has := user.(StateVersionHandler)
		if !embeds || !has || versioned.StateVersion() != saved.stateShape().Version {
			return nil
		}
		return &saved.stateShape().Shape
	}
}

// userTypes examines the state of all strategies.
var userTypes = userstate.New(reflect.TypeFor[Def]().PkgPath(), asPer)
