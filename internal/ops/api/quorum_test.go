package api

import (
	"testing"

	"github.com/failshut/failshut/internal/node"
)

func TestVoterWithStalledDiskDoesNotKeepTheQuorum(t *testing.T) {
	voter := func(id string, age int64) Member {
		health := node.PeerHealth{Mode: new("OPEN"), DiskWriteAgeMS: &age}
		return Member{ID: id, Role: "voter", Healthy: true, PeerHealth: health}
	}
	for age, want := range map[int64]bool{5: false, 3000: true} {
		c := Cluster{Node: "n1", Nodes: []Member{voter("n1", 0), voter("n2", 0), voter("n3", age)}}
		if got := c.EffectOfStop(); got.LosesQuorum != want {
			t.Errorf("after %d ms: %+v", age, got)
		}
	}
}
