package notify

import (
	"strings"
	"testing"
)

func TestAdviceForALostSessionDependsOnItsCause(t *testing.T) {
	for cause, want := range map[string][2]string{
		"connection refused": {"logs on by itself", "connectivity.md"},
		"we: MsgSeqNum too low, expecting 10 but received 4": {"failshut session reset", "sequence-reset.md"},
	} {
		var s symptom
		s.Name, s.Summary, s.Runbook = sessionDown, "The session is down: "+cause, "https://example.com/operations/connectivity.md"
		if next, runbook := s.advice(nil); !strings.Contains(next, want[0]) || runbook != "https://example.com/operations/"+want[1] {
			t.Errorf("%s: the advice is %q with %s, want %q", cause, next, runbook, want)
		}
	}
}
