package actors

import (
	"fmt"

	"github.com/failshut/failshut/mailbox"
)

// Option modifies a Spec of any message type. See Spec.With.
type Option struct {
	name     string
	box      *mailbox.Config
	place    *Place
	recorder *int
	set      any // func(*Spec[M])
}

// WithBox sets the mailbox configuration.
func WithBox(c mailbox.Config) Option { return Option{name: "WithBox", box: &c} }

// WithPlace selects the goroutine that runs the actor.
func WithPlace(p Place) Option { return Option{name: "WithPlace", place: &p} }

// WithRecorder sets how many recent messages the actor's flight recorder keeps for debugging. See
// Spec.Recorder.
func WithRecorder(n int) Option { return Option{name: "WithRecorder", recorder: &n} }

// WithLane sets the function that selects the mailbox priority queue for each message. M must be
// the actor's message type.
func WithLane[M any](f func(M) mailbox.Lane) Option {
	return Option{name: "WithLane", set: func(sp *Spec[M]) { sp.Lane = f }}
}

// WithKey sets the function whose result identifies duplicate messages in the top-priority
// [mailbox.Control] queue. M must be the actor's message type.
func WithKey[M any](f func(M) any) Option {
	return Option{name: "WithKey", set: func(sp *Spec[M]) { sp.Key = f }}
}

// WithConflation lets the actor's mailbox replace a queued update with a newer one. The describe
// function classifies each message, and gapOf builds the message that reports lost updates. See
// [Spec.Describe] and [Spec.GapOf]. M must be the actor's message type.
func WithConflation[M any](describe func(M) mailbox.Description, gapOf func(k mailbox.Key, from, to uint64) M) Option {
	return Option{name: "WithConflation", set: func(sp *Spec[M]) { sp.Describe, sp.GapOf = describe, gapOf }}
}

// WithQuarantine withholds messages that repeatedly crash the actor. The first argument is the
// failure threshold ([Spec.PoisonAfter]), and fingerprint returns a hash that identifies equivalent
// messages. M must be the actor's message type.
func WithQuarantine[M any](after int, fingerprint func(M) uint64) Option {
	return Option{name: "WithQuarantine", set: func(sp *Spec[M]) { sp.PoisonAfter, sp.Fingerprint = after, fingerprint }}
}

// With returns a copy of sp with the options applied in order. It returns ErrConfig if an option is
// for a different message type.
func (sp Spec[M]) With(opts ...Option) (Spec[M], error) {
	for _, o := range opts {
		if o.box != nil {
			sp.Box = *o.box
		}
		if o.place != nil {
			sp.Place = *o.place
		}
		if o.recorder != nil {
			sp.Recorder = *o.recorder
		}
		if o.set == nil {
			continue
		}
		set, ok := o.set.(func(*Spec[M]))
		if !ok {
			return sp, fmt.Errorf("%w: actor option %s has type %T, want %T", ErrConfig, o.name, o.set, set)
		}
		set(&sp)
	}
	return sp, nil
}
