package run

import (
	"testing"
	"time"
)

var (
	allKinds = []eventKind{undatedEvent, QueuedEvent, BarEvent, TimerEvent}
	allAges  = []time.Duration{0, 5 * time.Second, 5*time.Second + 1, time.Hour}
)

func TestPermitBySourceKindAndAge(t *testing.T) {
	const none, reduce, near, enter = mayNothing, MayReduce, MayEnterNear, MayEnter
	for _, tt := range []struct {
		name   string
		source Source
		kinds  []eventKind
		want   [4]Permission // for allAges
	}{
		{"live tick", SourceLive, []eventKind{undatedEvent, QueuedEvent}, [4]Permission{enter, enter, reduce, reduce}},
		{"live bar", SourceLive, []eventKind{BarEvent}, [4]Permission{enter, enter, near, near}},
		{"live timer", SourceLive, []eventKind{TimerEvent}, [4]Permission{enter, enter, enter, enter}},
		{"missed", SourceMissed, allKinds, [4]Permission{reduce, reduce, reduce, reduce}},
		{"warm-up", SourceWarmup, allKinds, [4]Permission{none, none, none, none}},
		{"past", SourcePast, allKinds, [4]Permission{none, none, none, none}},
		{"past signal", SourcePastSignal, allKinds, [4]Permission{none, none, none, none}},
	} {
		for _, kind := range tt.kinds {
			for n, age := range allAges {
				if got := Permit(EventFacts{Source: tt.source, Kind: kind, Age: age}); got != tt.want[n] {
					t.Errorf("%s, kind %d, age %v: got %d, want %d", tt.name, kind, age, got, tt.want[n])
				}
			}
		}
	}
}

func TestPermitWithExpiryLaterFillsAndWithin(t *testing.T) {
	for _, tt := range []struct {
		name  string
		facts EventFacts
		want  Permission
	}{
		{"late bar after the next one", EventFacts{Kind: BarEvent, Age: time.Minute, Expired: true}, MayReduce},
		{"fresh bar after the next one", EventFacts{Kind: BarEvent, Age: time.Second, Expired: true}, MayEnter},
		{"timer after its session", EventFacts{Kind: TimerEvent, Expired: true}, MayReduce},
		{"later fill", EventFacts{Kind: QueuedEvent, Voided: true}, MayReduce},
		{"Within extends a tick", EventFacts{Kind: QueuedEvent, Age: time.Minute, Bounded: true}, MayEnter},
		{"Within extends a bar", EventFacts{Kind: BarEvent, Age: time.Hour, Expired: true, Bounded: true}, MayEnter},
		{"Within extends a missed bar", EventFacts{Source: SourceMissed, Kind: BarEvent, Bounded: true}, MayEnter},
		{"Within has passed", EventFacts{Kind: QueuedEvent, Age: time.Second, Bounded: true, Overdue: true}, MayReduce},
		{"Within yields to a later fill", EventFacts{Kind: BarEvent, Bounded: true, Voided: true}, MayReduce},
		{"Within does not extend a session", EventFacts{Kind: TimerEvent, Expired: true, Bounded: true}, MayReduce},
		{"Within in warm-up", EventFacts{Source: SourceWarmup, Kind: BarEvent, Bounded: true}, mayNothing},
	} {
		if got := Permit(tt.facts); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
