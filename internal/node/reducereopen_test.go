package node_test

import (
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
)

func TestRestartedNodeReopensAsFarAsKillSwitchAllows(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	folder := t.TempDir()
	m := daemonMember(t, folder)
	m.untilGate(risk.Open, "")
	l, err := m.Risk.Trip(risk.TripRequest{Scope: risk.AccountScope("A1"), Mode: risk.ReduceOnly, By: "ann", Reason: "test"}, m.Now())
	mustSucceed(t, err)
	m.until("the replicated trip", func() bool { return m.Risk.Committed(l.ID) })
	m.stop()
	m, err = reopenMember(t, folder)
	mustSucceed(t, err)
	m.untilGate(risk.ReduceOnly, risk.CodeTripped)
}
