package strategy

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

type undoneLeg struct {
	Count int
	Mean  indicator.SMA
	Plain int `json:"-"`
}

type undoneState struct {
	Per      Per[undoneLeg]
	Embedded struct{ Per[int] }
	Values   map[string]undoneLeg
	Pointers map[string]*undoneLeg
	Unset    map[string]int
	List     []undoneLeg
	Pointer  *undoneLeg
	Array    [2]int
	At       time.Time
	Side     market.Side       `json:",omitzero"`
	Of       market.Instrument `json:",omitzero"`
}

var undoneA, undoneB = market.MustListed("SIM", "A"), market.MustListed("SIM", "B")

// feed passes a price to every part of the state.
func (s *undoneState) feed(p market.Price, period int) {
	value := s.Values["a"]
	for _, leg := range []*undoneLeg{s.Per.Of(undoneA), &value, s.Pointers["a"], &s.List[0], s.Pointer} {
		leg.Count++
		leg.Plain++
		leg.Mean.Add(p, period)
	}
	s.Values["a"] = value
	*s.Embedded.Of(undoneA)++
	s.Array[1]++
}

func (s *undoneState) legs() []undoneLeg {
	return []undoneLeg{*s.Per.Of(undoneA), s.Values["a"], *s.Pointers["a"], s.List[0], *s.Pointer}
}

func newUndoneState() *Saved[undoneState] {
	s := &Saved[undoneState]{State: undoneState{
		Values: map[string]undoneLeg{}, Pointers: map[string]*undoneLeg{"a": {}}, List: make([]undoneLeg, 1, 4), Pointer: &undoneLeg{},
	}}
	s.State.feed(10, 2)
	s.State.feed(20, 2)
	return s
}

func snapshotText(t *testing.T, s SnapshotHandler) string {
	t.Helper()
	data, err := s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestUndoRestoresStateInPlace(t *testing.T) {
	saved := newUndoneState()
	s, want := &saved.State, snapshotText(t, saved)
	pointers := func() []any {
		return []any{s.Per.Of(undoneA), s.Embedded.Of(undoneA), s.Pointers["a"], &s.List[0], s.Pointer}
	}
	held := pointers()
	undo := saved.checkpoint()

	s.feed(70, 2)
	s.Per.Of(undoneB).Count++
	s.Values["b"] = undoneLeg{}
	delete(s.Pointers, "a")
	shared := map[string]int{"parameter": 1}
	s.Unset = shared
	s.List = append(s.List[:0], undoneLeg{Plain: 3}, undoneLeg{})
	s.Pointer = nil
	s.At = time.Unix(1, 0)
	s.Side = market.Buy
	s.Of = undoneA
	undo(false)
	undo(true)

	if !slices.Equal(pointers(), held) || len(shared) != 1 {
		t.Error("the undo has moved a value, or changed one outside the state")
	}
	if got := snapshotText(t, saved); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for n, leg := range s.legs() {
		if leg.Plain != 3 {
			t.Errorf("leg %d: the field that is not saved is %d, want it left at 3", n, leg.Plain)
		}
	}
	if s.Per.Of(undoneB).Count != 0 {
		t.Error("a removed instrument has returned")
	}
}

func TestUndoKeepsIndicatorsWithAnotherPeriod(t *testing.T) {
	saved := newUndoneState()
	want := snapshotText(t, saved)
	undo := saved.checkpoint()
	for _, p := range []market.Price{3, 10, 20} {
		saved.State.feed(p, 3)
	}
	undo(false)
	if got := snapshotText(t, saved); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	undo(true)
	for n, leg := range saved.State.legs() {
		if leg.Count != 2 || leg.Mean.Value() != 11 {
			t.Errorf("leg %d has the count %d and the mean %d, want 2 and 11", n, leg.Count, leg.Mean.Value())
		}
	}
}

type (
	promotedRestore[T any] struct{ Saved[T] }
	pointerRestore[T any]  struct{ Saved[T] }
	valueRestore           struct{ Saved[int] }
)

func (s *pointerRestore[T]) Restore(b []byte) error { return s.Saved.Restore(b) }

func (valueRestore) Restore([]byte) error { return nil }

func TestDeclaresRestore(t *testing.T) {
	for _, c := range []struct {
		user RestoreHandler
		want bool
	}{
		{&promotedRestore[int]{}, false},
		{&struct{ promotedRestore[int] }{}, false},
		{&pointerRestore[int]{}, true},
		{&valueRestore{}, true},
		{&struct{ pointerRestore[int] }{}, true},
	} {
		if got := userTypes.DeclaresRestore(reflect.TypeOf(c.user).Elem()); got != c.want {
			t.Errorf("%T: got %t, want %t", c.user, got, c.want)
		}
	}
}
