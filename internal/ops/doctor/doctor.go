// Package doctor checks whether a machine is fit to run a node. It contacts no other host.
package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/workers"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/wire/certs"
)

const (
	minOpenFiles = 4096 // the admin API alone accepts 512 connections
	minCores     = 2
	minCertDays  = 30
)

// Report is the result of all checks.
type Report struct {
	Schema string  `json:"schema"`
	Checks []Check `json:"checks"`
	// Advice lists recommended settings. They fail no check.
	Advice []string `json:"advice"`
}

// Check is one finding. Why and Fix are empty if it passed.
type Check struct {
	Name  string `json:"name"`
	OK    bool   `json:"ok"`
	Value string `json:"value"`
	Want  string `json:"want"`
	Why   string `json:"why"`
	Fix   string `json:"fix"`
}

// Options says what to check.
type Options struct {
	Node   *config.Node // nil checks only the machine, against the default settings
	Dir    string       // data directory; it need not exist
	Folder string       // base of the relative paths in Node
	Now    func() time.Time
}

// Run performs the checks. It briefly binds the node's ports and writes a temporary file.
func Run(ctx context.Context, o Options) Report {
	checks := []Check{cores(), openFiles()}
	checks = append(checks, clock()...)
	if o.Node == nil {
		defaults := config.DefaultNode()
		checks = append(checks, disk(&defaults, o.Dir, o.Now)...)
	} else {
		checks = append(checks, disk(o.Node, o.Dir, o.Now)...)
		checks = append(checks, listeners(o.Node, o.Dir)...)
		checks = append(checks, multicast(o.Node)...)
		checks = append(checks, certificates(o)...)
		checks = append(checks, calendars(o)...)
		checks = append(checks, firstOpen(o.Node), diskBudget(o.Node, o.Dir))
		checks = append(checks, workerMemory(o.Node, os.DirFS("/"), workers.Supported())...)
		checks = append(checks, standbys(ctx, o.Node, o.Dir)...)
	}
	for i := range checks {
		if checks[i].OK {
			checks[i].Why, checks[i].Fix = "", ""
		}
	}
	return Report{"failshut.doctor/1", checks, advice(o.Node)}
}

// outcome returns the text of err, or good if it is nil.
func outcome(err error, good string) string {
	if err != nil {
		return err.Error()
	}
	return good
}

func cores() Check {
	n := runtime.GOMAXPROCS(0) // respects a container's CPU limit
	return Check{
		"CPU cores", n >= minCores, fmt.Sprint(n), fmt.Sprint("at least ", minCores),
		"on one core, a busy strategy delays the lease renewal, which interrupts trading", "add cores, or raise the container's CPU limit",
	}
}

func openFiles() Check {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return Check{
		"open file limit", err == nil && limit.Cur >= minOpenFiles, outcome(err, fmt.Sprint(limit.Cur)), fmt.Sprint("at least ", minOpenFiles),
		"without a free file descriptor, the journal fails and trading stops", "raise the hard limit, for example with LimitNOFILE in systemd",
	}
}

func listeners(n *config.Node, dir string) []Check {
	running := isRunning(dir)
	port := func(key, addr string) Check {
		l, err := control.ListenTCP(addr)
		value := addr + " is free"
		if err == nil {
			err = l.Close()
		} else if running && errors.Is(err, syscall.EADDRINUSE) {
			value, err = addr+" is in use, and the node is running", nil
		}
		return Check{key, err == nil, outcome(errors.Unwrap(err), value), "a free local address", "the node cannot start", "stop the other program, or change " + key}
	}
	out := []Check{port("admin.listen", n.Admin.Listen)}
	if len(n.Cluster.Peers) > 1 {
		out = append(out, port("cluster.listen", n.Cluster.Listen))
	}
	socket := socketPath(n, dir)
	return append(out, Check{
		"admin socket path", control.CheckSocketPath(socket) == nil, fmt.Sprint(len(socket), " bytes"), "at most 107 bytes",
		"the node cannot start", "set admin.socket.path to a short absolute path",
	})
}

func isRunning(dir string) bool { return errors.Is(datadir.RequireEmpty(dir), datadir.ErrLocked) }

func socketPath(n *config.Node, dir string) string {
	socket := cmp.Or(n.Admin.Socket.Path, "admin.sock")
	if filepath.IsAbs(socket) {
		return socket
	}
	return filepath.Join(dir, socket)
}

// multicast joins the group of each market data line. It cannot tell whether packets arrive.
func multicast(n *config.Node) (out []Check) {
	for _, feed := range n.Feeds {
		for _, line := range feed.Lines {
			group, err := netip.ParseAddrPort(line.Group)
			if err != nil || !group.Addr().IsMulticast() {
				continue
			}
			err = join(line.Interface, group)
			out = append(out, Check{
				"feed " + feed.Name + " line " + line.Name, err == nil, outcome(err, "joined "+line.Group), "multicast on " + line.Interface,
				"the node receives no market data on this line", "bring the interface up with multicast, or name another",
			})
		}
	}
	return out
}

func join(name string, group netip.AddrPort) error {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return err
	}
	if link.Flags&net.FlagUp == 0 {
		return fmt.Errorf("%s is down", name)
	}
	conn, err := net.ListenMulticastUDP("udp", link, net.UDPAddrFromAddrPort(group))
	if err != nil {
		return err
	}
	return conn.Close()
}

func certificates(o Options) (out []Check) {
	add := func(key string, t config.TLS) {
		files := nodeplan.TLSFiles(t, o.Folder)
		if files.Cert == "" {
			return
		}
		cert, err := certs.CertificateOf(files)
		days := 0
		if err == nil {
			days = int(math.Floor(cert.Leaf.NotAfter.Sub(o.Now()).Hours() / 24))
		}
		out = append(out, Check{
			key, days >= minCertDays, outcome(err, fmt.Sprint(days, " days left")), fmt.Sprint("at least ", minCertDays, " days"),
			"connections fail without a valid certificate", "renew it; see docs/operations/certificates.md",
		})
	}
	add("cluster.tls", o.Node.Cluster.TLS)
	add("admin.tls", o.Node.Admin.TLS)
	for _, v := range o.Node.Venues {
		add("venue "+string(v.Name)+" session.tls", v.Session.TLS.TLS)
	}
	return out
}

func firstOpen(n *config.Node) Check {
	live := false
	for _, v := range n.Venues {
		live = live || v.Live
	}
	return Check{
		"risk.first_open", !live || n.Risk.FirstOpen != "auto", n.Risk.FirstOpen, "operator if a venue is live",
		"a node with a new data directory would trade real money without approval", "set risk.first_open to operator",
	}
}

// advice accepts nil, and does not return nil.
func advice(n *config.Node) []string {
	out := []string{}
	if n != nil && n.Journal.MaxSize == 0 {
		out = append(out, "set journal.max_size; otherwise the journal's size depends on the order rate; see "+sizingGuide)
	}
	return out
}

// calendars checks that each calendar knows the current holidays.
func calendars(o Options) (out []Check) {
	for _, c := range o.Node.Calendars(func(l config.Listing) bool { return l.Sessions != nil }) {
		warning := c.Warning(o.Now(), o.Now())
		out = append(out, Check{
			"calendar " + c.String(), warning == "", cmp.Or(warning, "current"), "known for today",
			"on a holiday that it lacks, the node expects the market to be open, and pages", config.CalendarRemedy,
		})
	}
	return out
}
