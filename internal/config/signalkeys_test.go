package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestInvalidSignalKeys(t *testing.T) {
	src, err := os.ReadFile("../../examples/cluster/node.example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const n1, n2 = `{id: n1, addr: "127.0.0.1:7301"}`, `{id: n2, addr: "127.0.0.1:7302"}`
	for keys, want := range map[string]string{
		`peers: [` + n1 + `, ` + n2 + `]`:                    "<nil>",
		`listen: "127.0.0.1:7301", peers: [` + n2 + `]`:      "<nil>",
		`peers: [` + n2 + `]`:                                "lacks this node",
		`peers: [` + n1 + `, ` + n1 + `]`:                    "duplicate",
		`peers: [{id: n1, addr: "127.0.0.1:7101"}]`:          "port of their own",
		`listen: "127.0.0.1:7201", peers: [` + n2 + `]`:      "port of their own",
		`peers: [` + n1 + `, {id: n2, addr: "192.0.2.1:1"}]`: "want a loopback address",
		`listen: "127.0.0.1:7301"`:                           "without signals.peers",
		`queue: 0`:                                           "signals.queue",
	} {
		if err := Read("node.yaml", fmt.Appendf(nil, "%s\nsignals: {%s}\n", src, keys), nil).Err(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
