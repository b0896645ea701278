package daemon_test

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	wal "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/timeouts"
	"github.com/failshut/failshut/strategy"
)

// realDaemon runs twoMocks through daemon.Open, in real time. It is for what nodetest leaves out:
// the data directory, paper venues, recordings, notifications and the signal link.
type realDaemon struct {
	twoMocks
	*daemon.Daemon
	disk wal.FS // nil means the OS file system
}

func newRealDaemon(t *testing.T, edits ...string) *realDaemon {
	r := emptyDaemon(t)
	r.setUp(edits)
	t.Cleanup(r.stop)
	return r
}

// emptyDaemon returns a realDaemon without a node file or mocks.
func emptyDaemon(t *testing.T) *realDaemon {
	t.Parallel()
	folder, err := os.MkdirTemp("", "rig") //nolint:usetesting // short enough for a socket path
	r := &realDaemon{}
	r.twoMocks = twoMocks{t: t, folder: folder, log: &nodetest.Log{}, listen: r.listenOnLoopback}
	r.must(err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	return r
}

func (r *realDaemon) listenOnLoopback(h http.Handler) string {
	s := httptest.NewUnstartedServer(h)
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.t.Context()))
	s.Config.BaseContext = func(net.Listener) context.Context { return ctx }
	s.Start()
	r.t.Cleanup(func() { r.stop(); cancel(); s.Close() })
	return s.Listener.Addr().String()
}

func (r *realDaemon) config(file *config.File, defs strategy.Defs, dir string) daemon.Config {
	metrics, hooks := node.NewMetrics()
	return daemon.Config{
		File: file, Defs: defs, Dir: dir, Folder: r.folder, Log: slog.New(slog.NewTextHandler(r.log, nil)),
		Metrics: metrics, Hooks: hooks, Progress: func(string, ...any) {}, Disk: r.disk,
		Change: func(p *nodeplan.Plan) {
			timeouts.Lift(p)
			p.Journal.Segment, p.Journal.Floor = config.MiB, 64*config.MiB
		},
	}
}

// open starts the node, on a new data directory the first time.
func (r *realDaemon) open() (err error) {
	file, defs := r.check()
	dir := filepath.Join(r.folder, "data")
	if _, err := os.Stat(dir); err != nil {
		r.must(daemon.InitCluster(file, dir, r.folder, false, time.Now()))
	}
	r.Daemon, err = daemon.Open(context.WithoutCancel(r.t.Context()), r.config(file, defs, dir))
	if err == nil {
		r.node = r.Node()
	}
	return err
}

func (r *realDaemon) start() {
	r.t.Helper()
	r.must(r.open())
	r.untilTrading()
}

func (r *realDaemon) stop() {
	if r.Daemon != nil {
		r.Shutdown()
		_, err := r.Close(context.WithoutCancel(r.t.Context()), <-r.Ended())
		r.Daemon = nil
		r.must(err)
	}
}
