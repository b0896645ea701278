package strategytest

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/strategy"
)

// send adds the step for a "send" line. Its data is the rest of the line as written.
func (m *scriptBuilder) send(line string) error {
	topic, data := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), "send")), ""
	if at := strings.IndexFunc(topic, unicode.IsSpace); at >= 0 {
		topic, data = topic[:at], strings.TrimSpace(topic[at:])
	}
	if topic == "" {
		return errors.New("the scripted message has no topic")
	}
	m.step(strategy.Step{Messages: []strategy.OutsideMessage{{Topic: topic, Data: data}}})
	return nil
}

// ExpectReplies checks the outcome of each scripted message on topic, in order. want holds the
// reply as JSON, or else one of handled, bad_payload, not_running and crashed.
func (w *W) ExpectReplies(topic string, want ...string) {
	w.t.Helper()
	var got []string
	var causes []error
	for _, m := range w.Outcome().Messages {
		if m.Topic != topic {
			continue
		}
		if m.Reply == "" {
			m.Reply = outside.Code(m.Err)
		}
		got, causes = append(got, m.Reply), append(causes, m.Err)
	}
	if !slices.Equal(got, want) {
		w.unmet("the replies on %s are %q, want %q; errors: %v", topic, got, want, errors.Join(causes...))
	}
}

// send delivers a scripted message, and records its outcome.
func (h *Handler) send(m strategy.OutsideMessage) {
	done := func(r outside.Reply, err error) {
		m.Reply, m.Err = string(r.Payload), err
		h.now.Messages = append(h.now.Messages, m)
	}
	h.advance(0) // earlier lines come first
	if _, err := h.port.Deliver(outside.Message{Topic: m.Topic, Payload: []byte(m.Data), Sender: "(script)"}, done); err != nil {
		done(outside.Reply{}, err)
	}
	h.advance(0)
}
