package daemon_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/examples/protoactor/follower"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/ops/audit"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/pki"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

const protoactorExample = "../../../examples/protoactor"

// programRig runs nodes of the protoactor example, and its program as a separate process.
type programRig struct {
	*realDaemon
	addr string // protoactor.listen
	ca   pki.Dir
}

func newProgramRig(t *testing.T) *programRig {
	r := &programRig{realDaemon: emptyDaemon(t), addr: fmt.Sprint("127.0.0.1:", ports.Reserve(t))}
	text, err := os.ReadFile(protoactorExample + "/node.yaml")
	r.must(err)
	r.text = strings.Replace(string(text), "127.0.0.1:7401", r.addr, 1)
	r.ca = pki.Dir(filepath.Join(r.folder, "certs"))
	r.must(r.ca.Create("desk", time.Now()))
	_, err = r.ca.IssueNode("n1", nil, time.Now())
	r.must(err)
	_, err = r.ca.IssueProgram("model", []string{"follower"}, time.Now())
	r.must(err)
	return r
}

func (r *programRig) read(text, member string) (*config.File, strategy.Defs) {
	defs, err := strategy.Collect(strategy.Define("follower", follower.New))
	r.must(err)
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	r.must(err)
	return config.ReadMember(filepath.Join(r.folder, "node.yaml"), []byte(text), member, defs, adapters), defs
}

func (r *programRig) startNode(text, member string) *daemon.Daemon {
	file, defs := r.read(text, member)
	r.must(file.Err())
	dir, ctx := filepath.Join(r.folder, "data"+member), context.WithoutCancel(r.t.Context())
	daemon.Check(ctx, file, defs, dir)
	r.must(file.Err())
	r.must(daemon.InitCluster(file, dir, r.folder, false, time.Now()))
	venue, err := daemon.BuiltinExchange(file)
	r.must(err)
	cfg := r.config(file, defs, dir)
	cfg.Venue = venue
	cfg.Progress = func(format string, args ...any) { _ = r.record(fmt.Sprintf(format, args...)) }
	d, err := daemon.Open(ctx, cfg)
	r.must(err)
	r.t.Cleanup(func() {
		d.Shutdown()
		_, err := d.Close(ctx, <-d.Ended())
		r.must(err)
	})
	return d
}

// buy runs the program, which exits once the strategy holds five shares.
func (r *programRig) buy() {
	r.expect("protoactor: " + r.addr)
	out, err := exec.CommandContext(r.t.Context(), "go", "run", protoactorExample+"/program", "-node", r.addr, "-certs", string(r.ca)).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "the strategy holds 5 shares") {
		r.t.Fatalf("the program ended with %v:\n%s\n%s", err, out, r.log)
	}
}

func TestProtoactorExampleTrades(t *testing.T) {
	tier.Long(t)
	r := newProgramRig(t)
	d := r.startNode(r.text, "")
	r.buy()
	page, err := d.AuditLog().Read(t.Context(), audit.Query{})
	if text := string(audit.Value(page)); err != nil || !strings.Contains(text, `"action":"program.connect","outcome":"applied","who":"program:model"`) {
		t.Errorf("audit log is %s, %v; want the program's connection", text, err)
	}
}

func TestProtoactorRequestIsForwardedToTheOwner(t *testing.T) {
	tier.Long(t)
	r := newProgramRig(t)
	cluster := fmt.Sprintf(`cluster:
  name: desk
  tls: {mode: none}
  peers:
    - {id: n1, addr: "127.0.0.1:%d", group: "11", role: voter}
    - {id: n2, addr: "127.0.0.1:%d", group: "12", role: nonvoter}
`, ports.Reserve(t), ports.Reserve(t))
	text := strings.Replace(r.text, "{account: A1}", "{account: A1, home: n2}", 1) + cluster
	r.startNode(text, "n1")
	r.startNode(strings.Replace(text, "protoactor:\n  listen: "+r.addr+"\n  certs: certs/n1\n", "", 1), "n2")
	r.buy()
}

func TestInvalidProtoactorKeysAreRejected(t *testing.T) {
	r := newProgramRig(t)
	for want, text := range map[string]string{
		"want both or neither": strings.Replace(r.text, "  certs: certs/n1\n", "", 1),
		"want ADDRESS:PORT":    strings.Replace(r.text, r.addr, "localhost", 1),
		"a port of their own":  r.text + "admin: {listen: \"" + r.addr + "\"}\n",
		"certs/n9/admin.pem":   strings.Replace(r.text, "certs/n1", "certs/n9", 1),
	} {
		file, defs := r.read(text, "")
		if file.Err() == nil {
			daemon.Check(t.Context(), file, defs, filepath.Join(r.folder, "data"))
		}
		if err := file.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error is %v, want %q", err, want)
		}
	}
}
