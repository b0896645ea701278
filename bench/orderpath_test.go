package bench

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
)

// exampleFiles returns the configuration that "failshut bench path" uses, with a venue of the given
// kind and with the timeouts lifted that an overloaded machine could reach.
func exampleFiles(kind string) (node, venue *ConfigFile, err error) {
	nodeText, errNode := os.ReadFile("../examples/cluster/node.example.yaml")
	venueText, errVenue := os.ReadFile("../examples/cluster/venue.example.yaml")
	node, venue = config.Read("node.yaml", nodeText, nil), config.Read("venue.yaml", venueText, nil)
	if err := errors.Join(errNode, errVenue, node.Err(), venue.Err()); err != nil {
		return nil, nil, err
	}
	n := node.Node
	n.Venues[0].Kind = kind
	n.Telemetry.Traces.Slow = time.Hour // the trace of each slow order is kept, which allocates
	n.Orders.AnswerAfter, n.Orders.QuietAfter = time.Minute, time.Minute
	n.Risk.Permission.TTL, n.Risk.Permission.CancelAfter = time.Minute, time.Hour
	n.Risk.NearLimit.Wait, n.Risk.Controls.Price.MaxAge = time.Minute, time.Hour
	n.Feeds[0].Staleness.Heartbeats = 60
	return node, venue, nil
}

func TestOrderPathAllocations(t *testing.T) {
	const most = 30
	c := DeskConfig{
		Files: func() (node, venue *ConfigFile, err error) { return exampleFiles("sim") },
		Dir:   t.TempDir(), Mode: "journal", Rate: 500, Duration: 2 * time.Second,
	}
	row, err := c.runOrders(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if t.Logf("%.1f allocations an order", row.AllocsPerOp); row.AllocsPerOp > most {
		t.Errorf("want at most %d", most)
	}
}
