package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/market"
)

// asCommand makes the test binary act as the example's command.
const asCommand = "TWOVENUES_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
	}
	os.Exit(m.Run())
}

type position struct {
	Account string
	Qty     market.Qty
	Fees    market.Notional
}

func TestFillsAreHedgedAtTheOtherVenue(t *testing.T) {
	dir, err := os.MkdirTemp("", "two") //nolint:usetesting // short enough for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	var log bytes.Buffer
	if app.Run([]string{"cluster", "init", "--config", "node.yaml", "--data", dir}, &log, &log) != failshut.ExitOK {
		t.Fatal(&log)
	}
	node := exec.CommandContext(t.Context(), os.Args[0], "run", "--config", "node.yaml", "--data", dir)
	node.Env, node.Stderr = append(os.Environ(), asCommand+"=1"), &log
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	rows, hedged := awaitHedge(dir)
	_ = node.Process.Signal(os.Interrupt) // Wait reports an earlier exit
	if err := node.Wait(); err != nil || !hedged {
		t.Fatalf("exit %v with positions %+v, want E1 long and W1 equally short\n%s", err, rows, &log)
	}
	// A hedge takes liquidity at about 100 a share, for which WEST charges 0.1%.
	if floor, _ := market.Worth(market.Price(market.Unit)*8/100, -rows[1].Qty, market.One, false); rows[1].Fees.Cmp(floor) < 0 {
		t.Errorf("fees of %s shares at WEST are %s, want at least %s", -rows[1].Qty, rows[1].Fees, floor)
	}
}

func awaitHedge(dir string) (rows []position, hedged bool) {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); <-time.After(100 * time.Millisecond) {
		var out, log bytes.Buffer
		app.Run([]string{"positions", "--addr", "unix:" + dir + "/admin.sock", "--output", "json"}, &out, &log)
		var response struct{ Positions []position }
		_ = json.Unmarshal(out.Bytes(), &response) // empty until the node is up
		if rows = response.Positions; len(rows) == 2 && rows[0].Account == "E1" && rows[0].Qty > 0 && rows[1].Qty == -rows[0].Qty {
			return rows, true
		}
	}
	return rows, false
}
