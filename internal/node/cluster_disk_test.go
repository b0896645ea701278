package node

import (
	"strings"
	"testing"
	"time"
)

// Each character is half a second, and x is a slow write.
func TestLeadershipLeavesOnlyALogThatStaysSlower(t *testing.T) {
	for name, c := range map[string]struct {
		leader, voter string
		want          int // the step of the transfer, or -1
	}{
		"healthy":               {"............", "............", -1},
		"one slow write":        {"..xx........", "............", -1},
		"slow":                  {"..xxxxxxxxxx", "............", 8},
		"slow writes with gaps": {"..x..x..x..x", "............", 8},
		"two short periods":     {"xx.....xx...", "............", -1},
		"all slow":              {"xxxxxxxxxxxx", "x..x..x..x..", -1},
		"the voter recovers":    {"xxxxxxxxxxxx", "xxxx........", 9},
	} {
		w, got := slowLogWatch{slowAt: map[string]time.Duration{}}, -1
		for i, state := range strings.Split(c.leader, "") {
			now := time.Hour + time.Duration(i)*time.Second/2
			if w.observe(now, state == "x") && w.outlasts(now, "n2", c.voter[i] != 'x') {
				got = i
				break
			}
		}
		if got != c.want {
			t.Errorf("%s: the transfer is at step %d, want %d", name, got, c.want)
		}
	}
}
