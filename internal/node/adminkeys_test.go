package node_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// drawer is a strategy that reports its first random number.
type drawer struct{ drawn chan<- uint64 }

func (s *drawer) OnStart(c *strategy.Context, _ strategy.Start) error {
	select {
	case s.drawn <- c.Rand().Uint64():
	default:
	}
	return nil
}

// keyedDaemon is a daemon on the embedded exchange, with some keys of its node file overridden.
type keyedDaemon struct {
	*daemon.Daemon
	t     *testing.T
	dir   string
	drawn uint64
}

func startKeyedDaemon(t *testing.T, set ...string) keyedDaemon {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	drawn := make(chan uint64, 1)
	defs, err := strategy.Collect(strategy.Define("script", func() *drawer { return &drawer{drawn} }))
	check(err)
	file := config.Read("node.yaml", scenario.NodeFile(t, append([]string{
		"venues[0].kind=sim", "admin.listen=127.0.0.1:0", "journal.segment=1MiB", "strategies[0].params={}",
		"watchdog.disk={slow: 1m, dead: 2m, ballast: 4KiB}", "supervision.journal={size: 64KiB, files: 1}", "node.seed=1",
	}, set...)...), defs)
	check(file.Err())
	d := keyedDaemon{t: t, dir: filepath.Join(t.TempDir(), "d")}
	check(daemon.InitCluster(file, d.dir, "", false, time.Now()))
	metrics, hooks := node.NewMetrics()
	d.Daemon, err = daemon.Open(t.Context(), daemon.Config{
		File: file, Venue: privateExchange(t), Defs: defs, Dir: d.dir, Log: slog.New(slog.DiscardHandler),
		Metrics: metrics, Hooks: hooks, Progress: func(string, ...any) {},
		Change: func(p *nodeplan.Plan) {
			quick(p)
			p.Disk = file.Node.Watchdog.Disk
		},
	})
	check(err)
	t.Cleanup(func() {
		d.Shutdown()
		d.Skip()
		_, err := d.Close(context.WithoutCancel(t.Context()), <-d.Ended())
		check(err)
	})
	for deadline := time.After(waitLimit); d.drawn == 0 || !d.Node().Up(); {
		select {
		case d.drawn = <-drawn:
		case <-time.After(10 * time.Millisecond):
		case <-deadline:
			t.Fatalf("the node is not up: %s", d.Node().WhyNotUp())
		}
	}
	return d
}

// request sends a GET, or a POST if there is a body. The token "socket" uses the Unix socket instead.
func (d keyedDaemon) request(token, path string, body any) string {
	d.t.Helper()
	addr := "http://" + d.Admin()
	if token == "socket" {
		addr, token = "unix:"+d.Socket(), ""
	}
	client, err := control.Dial(addr, token)
	if err != nil {
		d.t.Fatal(err)
	}
	var status int
	var response []byte
	if body == nil {
		status, response, err = client.Get(d.t.Context(), path)
	} else {
		status, response, err = client.Post(d.t.Context(), path, control.NewKey(), body)
	}
	return fmt.Sprintf("HTTP %d %v %s", status, err, response)
}

func TestDaemonKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	token := func(i int, name, roles string) string {
		return fmt.Sprintf(`admin.tokens[%d]={name: %s, roles: [%s], sha256: "%x"}`, i, name, roles, sha256.Sum256([]byte(name)))
	}
	listen := fmt.Sprintf("127.0.0.1:%d", ports.Reserve(t))
	a := startKeyedDaemon(t, "admin.uids[0].person=ann", token(0, "ann", "viewer, risk"), token(1, "bob", "viewer, risk"))
	b := startKeyedDaemon(t, "admin.anonymous=none", "admin.pprof=true", "admin.uids[0].roles=[viewer]", "admin.listen="+listen,
		token(0, "ann", "viewer, admin"), token(1, "eve", "viewer"), "telemetry.metrics.enabled=false")
	c := startKeyedDaemon(t, fmt.Sprint("admin.uids[0].uid=", os.Getuid()+1), "node.seed=2", "watchdog.disk.ballast=8KiB")
	const status, pprof, limits = "/api/v1/status", "/debug/pprof/goroutine", "/api/v1/limits"
	raise := control.LimitRequest{Scope: "*/*/*", Measure: "max_gross", Value: "90000", Reason: "test"}
	for _, step := range []struct{ what, got, want string }{
		{"listen", b.Admin(), listen},
		{"anonymous viewer", a.request("", status, nil), "HTTP 200"},
		{"anonymous none", b.request("", status, nil), "HTTP 401"},
		{"listed token", a.request("bob", status, nil), "HTTP 200"},
		{"unlisted token", b.request("bob", status, nil), "HTTP 401"},
		{"pprof off", a.request("socket", pprof, nil), "HTTP 404"},
		{"pprof on", b.request("ann", pprof, nil), "HTTP 200"},
		{"token without the role", b.request("eve", pprof, nil), "HTTP 403"},
		{"metrics on", a.request("ann", "/metrics", nil), "HTTP 200"},
		{"metrics off", b.request("ann", "/metrics", nil), "HTTP 404"},
		{"uid without the role", b.request("socket", limits, raise), "HTTP 403"},
		{"unlisted uid", c.request("socket", limits, raise), `"exit":5`},
		{"first approval, by uid", a.request("socket", limits, raise), `"have":1`},
		{"token of the same person", a.request("ann", limits, raise), "SAME_PERSON"},
		{"token of another person", a.request("bob", limits, raise), `"state":"applied"`},
	} {
		if !strings.Contains(step.got, step.want) {
			t.Errorf("%s: got %.300s, want %s", step.what, step.got, step.want)
		}
	}
	if a.drawn != b.drawn || a.drawn == c.drawn {
		t.Errorf("seeds 1, 1 and 2 drew %d, %d and %d", a.drawn, b.drawn, c.drawn)
	}
	for dir, want := range map[string]int64{a.dir: 4096, c.dir: 8192} {
		if info, err := os.Stat(filepath.Join(dir, "ballast")); err != nil || info.Size() != want {
			t.Errorf("ballast is %v, %v, want %d bytes", info, err, want)
		}
	}
}
