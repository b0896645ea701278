package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/kraken/internal/mock"

	"github.com/failshut/failshut/feeds/feedtest"
)

// output collects what a command prints while it runs.
type output struct {
	mu      sync.Mutex
	text    bytes.Buffer
	written chan struct{} // signals new text
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case o.written <- struct{}{}:
	default:
	}
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// runLive runs a command against a mock, which plays slowly until the command has printed ready.
// Once it has also printed want, runLive stops it with Ctrl-C.
func runLive(t *testing.T, ready, want string, args ...string) string {
	r := mock.Synthetic(200)
	server, out, code := feedtest.NewServer(t, r.Venue()), &output{written: make(chan struct{}, 1)}, make(chan int, 1)
	args = append(args, "--feed", "kraken", "--symbols", "BTC/USD", "--options", fmt.Sprintf("{url: %q}", server.WebSocketURL))
	go func() { code <- app.Run(args, out, out) }()
	synced := func() bool { return strings.Contains(out.String(), ready) }
	if err := server.Play(t.Context(), feedtest.Playback{Frames: r[1:], Synced: synced}); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for stuck := time.After(time.Minute); !strings.Contains(out.String(), want); {
		select {
		case <-out.written:
		case <-stuck:
			t.Fatalf("the command never printed %q: %s", want, out)
		}
	}
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(os.Interrupt)
	}
	if err != nil || <-code != 0 {
		t.Fatalf("%v: %s", err, out)
	}
	return out.String()
}

const params = "{fast: 1, slow: 2, qty: 0.01}"

func TestPaperTrading(t *testing.T) {
	if out := runLive(t, "ready to trade", "bought 0.01 BTC/USD", "paper", "--params", params); !strings.Contains(out, "Net PnL") {
		t.Error(out)
	}
}

func TestRecordAndBacktest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "kraken.log")
	runLive(t, "is live", "BTC/USD is live", "feed", "record", file)
	var out output
	code := app.Run([]string{"backtest", file, "--params", params, "--latency", "0", "--output", "json"}, &out, &out)
	if text := out.String(); code != 0 || !strings.Contains(text, `"format":"kraken"`) || !strings.Contains(text, `"no_trades":null`) {
		t.Errorf("exit %d: %s", code, text)
	}
}
