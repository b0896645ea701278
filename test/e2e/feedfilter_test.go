package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds/iex/iextest"
	"github.com/failshut/failshut/market"
)

func TestCommandsFilterCaptures(t *testing.T) {
	segment := iextest.Segment{First: 1, Messages: [][]byte{iextest.Level("ACME", market.Buy, 100, 1, true)}}
	capture := iextest.Pcap(segment.Bytes(), nil)
	copy(capture[len(capture)-6:], []byte{0, 123}) // destination port of the second, empty datagram
	file := filepath.Join(t.TempDir(), "mixed.pcap")
	if err := os.WriteFile(file, capture, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"feed verify", "feed book --symbol ACME", "replay --strategy cross"} {
		for _, tt := range []struct {
			flags  string
			code   int
			stderr string
		}{
			{"", 8, "mixed.pcap: packet 2 to 224.0.0.1:123"},
			{"--group 224.0.0.1 --port 10000", 0, ""},
			{"--group 224.0.0.2", 8, "no datagram matches the filter"},
			{"--port 70000", 2, "--port"},
			{"--port 1 --format itch50", 2, "packet captures"},
		} {
			r := run(append(strings.Fields(command+" --format iex-deep10 "+tt.flags), file)...)
			if r.code != tt.code || !strings.Contains(r.stderr, tt.stderr) {
				t.Errorf("%s %s: want exit %d and %q, got %s", command, tt.flags, tt.code, tt.stderr, r)
			}
		}
	}
}
