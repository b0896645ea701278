package simserver

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// slowDisk stores the first write after stall is set, but returns from it only once release is closed.
type slowDisk struct {
	text             bytes.Buffer
	stall            atomic.Bool
	stalled, release chan struct{}
}

func (d *slowDisk) Write(b []byte) (int, error) {
	n, err := d.text.Write(b)
	if d.stall.Swap(false) {
		close(d.stalled)
		<-d.release
	}
	return n, err
}

func TestStopDuringStalledWriteLeavesValidLedger(t *testing.T) {
	text, err := os.ReadFile("../../../examples/cluster/venue.example.yaml")
	file := config.Read("venue.yaml", text, nil)
	if err := errors.Join(err, file.Err()); err != nil {
		t.Fatal(err)
	}
	disk := &slowDisk{stalled: make(chan struct{}), release: make(chan struct{})}
	defer close(disk.release)
	x, err := OpenExchange(t.Context(), ExchangeConfig{
		File: file.Exchange, Seed: 1, Ledger: disk, Log: slog.New(slog.DiscardHandler), Embedded: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	disk.stall.Store(true)
	<-disk.stalled // by a background order
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	if err := x.Stop(expired); err != nil && !errors.Is(err, actors.ErrUnstopped) {
		t.Fatal(err)
	}
	stored := disk.text.Bytes()
	if _, err := ledger.Read(bytes.NewReader(stored)); err != nil {
		t.Error("Read:", err)
	}
	if _, _, err := ledger.ReadCarryover(bytes.NewReader(stored)); err != nil {
		t.Error("ReadCarryover:", err)
	}
}
