package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Check adds to f.Mistakes every error that would keep the node, or a part of it, from starting on
// the data directory dir. It builds the node in memory as Open does, without starting it. It reads
// certificates and secrets, but writes no file and opens no socket. f must have passed validation.
// It adds to f.Warnings the limits of venues and feeds that the node will reach.
func Check(ctx context.Context, f *config.File, defs strategy.Defs, dir string) {
	checkAdmin(f, dir)
	checkCluster(f, dir)
	checkSLO(f)
	checkNotify(f)
	_, err := signalLinkOf(f, filepath.Dir(f.Name))
	f.Reject("signals", err)
	_, err = loadProgramCertificates(f.Node.Protoactor, filepath.Dir(f.Name))
	f.Reject("protoactor.certs", err)
	if len(f.Node.Feeds) == 0 {
		f.Reject("feeds", errors.New("the list of feeds is empty, want one market data feed"))
		return
	}
	section := ""
	checkListers(f)
	plan, err := nodeplan.FromFile(f.WithPlaceholders(), defs)
	if key, ok := errors.AsType[*nodeplan.KeyError](err); ok {
		section, err = key.Key, key.Err
	}
	if f.Reject(section, err) {
		return
	}
	for i, v := range plan.Venues {
		v.FIX, err = nodeplan.LoadFIXSettings(f.Node.Venues[i], plan.Node, filepath.Dir(f.Name))
		f.Reject(fmt.Sprintf("venues[%d]", i), err)
		if len(plan.AccountsAt(v.Venue)) > 0 {
			f.CheckSecrets(fmt.Sprintf("venues[%d].options", i), v.Driver)
		}
	}
	for _, feed := range plan.Feeds {
		f.CheckSecrets(fmt.Sprintf("feeds[%d].options", feed.Index), feed.Driver)
	}
	checkBudgets(f, plan)
	f.Reject("journal", plan.JournalOptions().Validate())
	var s process
	if f.Reject("node", s.begin(1, slog.New(slog.DiscardHandler))) {
		return
	}
	s.checkNode(ctx, f, plan)
	f.Reject("node", s.close(context.WithoutCancel(ctx)))
}

func checkAdmin(f *config.File, dir string) {
	admin := f.Node.Admin
	_, err := loadAdminTLS(admin.TLS, filepath.Dir(f.Name), actors.Real().Now)
	f.Reject("admin.tls", err)
	_, err = accessOf(admin, actors.Real().Now)
	f.Reject("admin", err)
	// The directory of the file does not count: the node can be started from inside it.
	if data := f.Node.Node.Data; len(data) < len(dir) {
		dir = data
	}
	socket := admin.Socket.Path
	if !filepath.IsAbs(socket) {
		socket = filepath.Join(dir, socket)
	}
	f.Reject("admin.socket.path", control.CheckSocketPath(socket))
}

func checkCluster(f *config.File, dir string) {
	m, err := MembershipOf(f, dir, filepath.Dir(f.Name))
	if f.Reject("cluster", err) || m.Port == "" {
		return
	}
	f.Reject("cluster", m.ValidateLink())
	// Until the data directory is initialized, `cluster init` may still create the certificate.
	if _, err := os.Stat(m.Files.Cert); m.Files.Cert != "" && (err == nil || cluster.HasIdentity(dir)) {
		_, err := certs.Open(m.Files, actors.Real().Now)
		f.Reject("cluster.tls", err)
	}
}

func (s *process) checkNode(ctx context.Context, f *config.File, plan *nodeplan.Plan) {
	env := node.Env{System: s.sys, Disk: journal.NewMemFS(1), Trips: &risk.MemTrips{}, Nonce: 1, Cluster: node.MemoryCluster}
	if f.Reject("venues", s.openPaperVenues(plan, "", 1)) || f.Reject("feeds", s.connectVenues(ctx, plan, &env, filepath.Dir(f.Name))) {
		return
	}
	n, err := node.New(plan, env, node.Hooks{})
	if f.Reject("", err) {
		return
	}
	s.node = n
	n.Check(f)
}
