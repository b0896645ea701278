package strategytest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/strategy"
)

// signal adds the step for a "signal" or "lost" line.
func (m *scriptBuilder) signal(words []string) error {
	if len(words) < 2 {
		return errors.New("the scripted signal has no topic")
	}
	s := strategy.Signal{Topic: words[1], Data: strings.Join(words[2:], " ")}
	if err := s.Validate(); err != nil {
		return err
	}
	m.signals[s.Topic]++
	var step strategy.Step
	if s.Seq = m.signals[s.Topic]; words[0] == "signal" {
		step.Signals = []strategy.Signal{s}
	}
	m.step(step)
	return nil
}

// ExpectSignals checks that the strategy published exactly the given data on topic, in order.
func (w *W) ExpectSignals(topic string, want ...string) {
	w.t.Helper()
	var got []string
	for _, s := range w.Outcome().Published {
		if s.Topic == topic {
			got = append(got, s.Data)
		}
	}
	if !slices.Equal(got, want) {
		w.unmet("the signals on %s are %q, want %q", topic, got, want)
	}
}

// fakeSignals implements strategy.SignalRouter for a Handler.
type fakeSignals struct {
	h         *Handler
	topics    []string
	queue     []strategy.Signal
	received  map[string]uint64 // last Seq, by topic
	published map[string]uint64
}

// deliver passes a scripted signal to the strategy, if it subscribes to the topic.
func (f *fakeSignals) deliver(s strategy.Signal) {
	if !slices.Contains(f.topics, s.Topic) {
		return
	}
	last := f.received[s.Topic]
	s.Strategy, s.Time, s.First, s.Missed = "(script)", f.h.sys.Now(), last == 0, s.Seq-last-1
	f.received[s.Topic], f.queue = s.Seq, append(f.queue, s)
	if err := f.h.to.Tell(strategy.SignalsQueued()); err != nil && f.h.now.Err == nil {
		f.h.must(fmt.Errorf("deliver a signal: %w", err))
	}
}

func (f *fakeSignals) Subscribe(topics []string) { f.topics = topics }

func (f *fakeSignals) Publish(topic, data string) {
	f.published[topic]++
	f.h.now.Published = append(f.h.now.Published, strategy.Signal{
		Topic: topic, Data: data, Strategy: string(handled), Time: f.h.sys.Now(), Seq: f.published[topic],
	})
}

func (f *fakeSignals) Queued() int { return len(f.queue) }

func (f *fakeSignals) Next(handle func(strategy.Signal) error) error {
	s := f.queue[0] // the strategy asks for no more than Queued
	f.queue = f.queue[1:]
	return handle(s)
}
