package node_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/doctor"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
)

// trio is a cluster of daemons on loopback, in which n3 trades A1.
type trio struct {
	addrs   []string
	folders [3]string
	nodes   [3]*member
}

func startTrio(t *testing.T) *trio {
	t.Helper()
	c := &trio{addrs: []string{reservedAddr(t), reservedAddr(t), reservedAddr(t)}}
	for i := range c.nodes {
		c.folders[i] = t.TempDir()
		c.nodes[i] = daemonMember(t, c.folders[i], c.settings(i, c.addrs[2])...)
	}
	c.nodes[2].untilGate(risk.Open, "")
	return c
}

// settings returns the overrides of the i-th node, with n3 at the given address.
func (c *trio) settings(i int, n3 string) []string {
	return append(threeVoters(c.addrs[0], c.addrs[1], n3)[i], "venues[0].accounts[0].home=n3", "risk.reopen=auto",
		"watchdog.disk.slow=4s") // a missing leader is noticed after a quarter of it
}

// stopThird stops n3 and waits for another leader. Otherwise n3 could win the election from a new
// address, because it can still dial the others.
func (c *trio) stopThird() {
	c.nodes[2].stop()
	for _, m := range c.nodes[:2] {
		m.until("a leader other than n3", func() bool {
			leader := m.Peers().Member().Leader()
			return leader != "" && leader != "n3"
		})
	}
}

func TestChangedAddressIsNamedAndApplied(t *testing.T) {
	tier.Long(t)
	c, addr := startTrio(t), reservedAddr(t)
	c.stopThird()
	moved, err := reopenMember(t, c.folders[2], c.settings(2, addr)...)
	mustSucceed(t, err)
	want := fmt.Sprintf("node n3 at %s, but the cluster dials %s", addr, c.addrs[2])
	moved.untilLogged(want)
	if got := fmt.Sprint(moved.status().Warnings); !strings.Contains(got, "failshut cluster add n3 "+addr+" --voter") {
		t.Errorf("status warns of %s, want the remedy", got)
	}
	f, _ := memberFile(t, c.settings(2, addr)...)
	f.Node.Feeds = nil // joins no multicast group
	report := doctor.Run(t.Context(), doctor.Options{Node: f.Node, Dir: c.folders[2] + "/d", Folder: c.folders[2], Now: time.Now})
	if !slices.ContainsFunc(report.Checks, func(c doctor.Check) bool {
		return c.Name == "cluster.peers" && !c.OK && strings.Contains(c.Value, want)
	}) {
		t.Errorf("doctor reports %+v, want both addresses", report.Checks)
	}
	moved.until("the address change", func() bool {
		_, err := admin.New(c.nodes[0].Node, nil).AddMember(t.Context(), control.MemberRequest{ID: "n3", Addr: addr, Voter: true})
		return err == nil
	})
	moved.untilGate(risk.Open, "")
	for _, m := range []*member{c.nodes[0], moved} {
		m.until("the end of the warning", func() bool { return len(m.Peers().AddressWarnings()) == 0 })
	}
}

func TestRunningCloneIsRefused(t *testing.T) {
	tier.Long(t)
	c, copied := startTrio(t), t.TempDir()
	c.nodes[2].stop()
	mustSucceed(t, os.CopyFS(copied, os.DirFS(c.folders[2])))
	original, err := reopenMember(t, c.folders[2], c.settings(2, c.addrs[2])...)
	mustSucceed(t, err)
	original.untilGate(risk.Open, "")
	for _, state := range []string{"running", "stopped"} {
		// The venue sessions start after the cluster child, whose failure Open returns.
		_, err := reopenMember(t, copied, c.settings(2, reservedAddr(t))...)
		if !errors.Is(err, node.ErrLostData) || !strings.Contains(err.Error(), "running as node n3 at "+c.addrs[2]+"; delete this copy") {
			t.Fatalf("with the original %s, the clone starts with %v, want the duplicate named", state, err)
		}
		if state == "running" {
			original.untilGate(risk.Open, "")
			original.stop()
		}
	}
}

func TestDrainWarnsOfQuorumLoss(t *testing.T) {
	tier.Long(t)
	c := startTrio(t)
	awaitDrain := func(want string) {
		c.nodes[0].until(want, func() bool {
			result, drained, err := admin.New(c.nodes[0].Node, nil).Drain(t.Context(), control.DrainRequest{})
			mustSucceed(t, err)
			text, err := json.Marshal(result)
			mustSucceed(t, err)
			return drained && strings.Contains(string(text), want)
		})
	}
	awaitDrain(`"loses_quorum":false,"missing_voters":[],"warning":""`)
	c.nodes[1].stop()
	awaitDrain(`"loses_quorum":true,"missing_voters":["n2"],"warning":"stopping node n1 would stop all trading: 1 of 3 voters`)

	safely := control.DrainRequest{KeepStandby: true, Wait: 200 * time.Millisecond}
	c.nodes[0].until("a drain that keeps the quorum to name it", func() bool {
		result, drained, err := admin.New(c.nodes[0].Node, nil).Drain(t.Context(), safely)
		mustSucceed(t, err)
		if drained {
			t.Fatalf("the drain has succeeded without n2: %+v", result)
		}
		return strings.Contains(result.Why, "would stop all trading")
	})
}
