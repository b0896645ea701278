// Package link is the one port on which the nodes of a cluster talk to each other: streams for the engine's replication, and frames for
// what nodes ask and tell. It lets in whoever bears the certificate of a member and nobody else (P2), bounds every queue and counts what
// it refuses (P6), and lets a trip overtake all that waits (P7). A question ends with an answer, with the proof that it was never sent, or
// as of unknown fate (P3). It never asks twice, never keeps a message for later, and never says what a message means.
package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"sync"

	"github.com/failshut/failshut/internal/certs"
	"github.com/failshut/failshut/mailbox"
)

// ErrConfig is the answer to a configuration that cannot work.
var ErrConfig = errors.New("link: configuration")

// Member is one of a cluster's nodes as its registry has it.
type Member struct {
	Node string
	Addr string // host and port of its link
	Name string // what its certificate bears, see the function Name
}

// Config says who a node is, where it listens, and who the others are.
type Config struct {
	// Cluster and Node are names: letters, digits, dots, dashes and underscores.
	Cluster, Node string
	// Listen is host and port.
	Listen string
	// Files are the certificate, its key and the authorities of all members. None: plain text, and then every address must be a loopback one.
	Files certs.Files
	// Members gives the registry as it is now. It is asked at each greeting and each second, from any goroutine, and must not block.
	// Nobody changes what it gave. This node may be among them.
	Members func() []Member
	// Handler is asked and told by the others.
	Handler Handler
	// Greet says what this node is when a connection begins; Cluster and Node are filled in. nil: nothing more.
	Greet func() Hello
	// Seed is the chance in the waits before a peer is dialed again.
	Seed uint64
	// Log takes the changes of certificates and ways; nil drops them.
	Log *slog.Logger
	// Refused tells of each connection that was refused or cut off. It must not block, nor call the link. nil: they are counted alone.
	Refused func(Refusal)
	// Queues are told what becomes of messages; the class of all is "link".
	Queues mailbox.Events

	network network
}

// network is where connections come from; tests have one without sockets.
type network struct {
	listen func(addr string) (net.Listener, error)
	dial   func(ctx context.Context, addr string) (net.Conn, error)
}

// Handler is what a node does for the others. from is the member that asks, as its certificate names it; over plain text, as it says.
// Beacon and TripAck are called by who reads the connection and must not block; the others on goroutines of their own, any number of them at the same
// time. ctx ends with the connection, and they have to end with it: Close waits for them, so none may call it.
type Handler interface {
	// Propose puts a command into the log. Errors that prove that it is in none are NotLeader, Refused and cluster.ErrNotAppended; any other
	// one leaves its fate unknown. Who proposes it is in the command too, and must be from or somebody who asked there.
	Propose(ctx context.Context, from string, p Propose) (Index, error)
	// Trip sets a latch that may be set already, and says how far it is.
	Trip(ctx context.Context, from string, t Trip) TripAck
	// TripQuery says how far it is.
	TripQuery(ctx context.Context, from string, q TripQuery) TripAck
	// TripAck is the answer to a Trip or TripQuery that this node has sent.
	TripAck(from string, a TripAck)
	// Beacon tells how a node is.
	Beacon(from string, b Beacon)
	// Join and Leave change the members; errors as of Propose.
	Join(ctx context.Context, from string, j Join) (Step, error)
	Leave(ctx context.Context, from string, l Leave) (Step, error)
}

var nameShape = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)

// wellNamed says whether a name can stand in a URI as it is.
func wellNamed(name string) bool { return len(name) <= 64 && nameShape.MatchString(name) }

// Validate lists every mistake. Its error is ErrConfig.
func (c Config) Validate() error {
	var errs []error
	wrong := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: %s", ErrConfig, fmt.Sprintf(format, args...)))
	}
	if !wellNamed(c.Cluster) || !wellNamed(c.Node) {
		wrong("cluster = %q, node = %q, want names of letters, digits, dots, dashes and underscores, at most 64", c.Cluster, c.Node)
	}
	if c.Members == nil || c.Handler == nil {
		wrong("members or handler are nil, want both")
		return errors.Join(errs...)
	}
	f := c.Files
	if f != (certs.Files{}) {
		if f.Cert == "" || f.Key == "" || f.CA == "" {
			wrong("certificate = %q, key = %q, authorities = %q, want all or none", f.Cert, f.Key, f.CA)
		}
		return errors.Join(errs...)
	}
	if !loopback(c.Listen) {
		wrong("listen = %q without certificates, want a loopback address", c.Listen)
	}
	for _, m := range c.Members() {
		if !loopback(m.Addr) {
			wrong("member %s is at %q without certificates, want a loopback address", m.Node, m.Addr)
		}
	}
	return errors.Join(errs...)
}

func loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// Link is the port of a node. Its methods are safe for any number of goroutines.
type Link struct {
	cfg       Config
	log       *slog.Logger
	papers    *certs.Papers // nil: plain text
	listener  net.Listener
	ctx       context.Context // ends with the link
	end       context.CancelFunc
	crew      crew
	counts    refusals
	strangers chan struct{} // those that are not known yet

	mu      sync.Mutex
	closed  bool
	lines   map[*line]bool
	ways    map[string]*way
	hosted  map[string]*line // by node, the connection on which it asks
	streams *Streams         // the engine's; nil: there is none
}

// mostStrangers is how many may be on the way to being known.
const mostStrangers = 64

// Open reads the certificates and binds the port. It starts nothing: call Run, or Close. Errors: ErrConfig, certs.ErrPapers, or what the
// listener said.
func Open(cfg Config) (*Link, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.network.listen == nil {
		cfg.network = sockets()
	}
	if cfg.Greet == nil {
		cfg.Greet = func() Hello { return Hello{} }
	}
	l := &Link{
		cfg: cfg, log: cfg.Log, strangers: make(chan struct{}, mostStrangers),
		lines: map[*line]bool{}, ways: map[string]*way{}, hosted: map[string]*line{},
	}
	if l.log == nil {
		l.log = slog.New(slog.DiscardHandler)
	}
	var err error
	if cfg.Files != (certs.Files{}) {
		if l.papers, err = certs.Open(cfg.Files, now); err != nil {
			return nil, err
		}
	}
	if l.listener, err = cfg.network.listen(cfg.Listen); err != nil {
		return nil, fmt.Errorf("link: listen on %s: %w", cfg.Listen, err)
	}
	l.ctx, l.end = context.WithCancel(context.Background())
	l.crew.failed = l.end
	return l, nil
}

// Run lets others in and dials them until ctx ends or Close is called; then it returns nil. Any other error is a reason to begin anew.
// Nothing is left running. Call it once.
func (l *Link) Run(ctx context.Context) error {
	l.crew.start(l.accept)
	if l.papers != nil {
		l.crew.start(l.renew)
	}
	for ctx.Err() == nil && l.ctx.Err() == nil {
		l.look()
		pause(ctx, lookEvery, l.ctx.Done())
	}
	return l.Close()
}

// Close ends every connection and waits for all that the link has started. A second Close returns what the first one did.
func (l *Link) Close() error {
	l.mu.Lock()
	l.closed = true
	open := make([]*line, 0, len(l.lines))
	for ln := range l.lines {
		open = append(open, ln)
	}
	streams := l.streams
	l.mu.Unlock()
	l.end()
	_ = l.listener.Close() // an error says that it is closed
	for _, ln := range open {
		ln.cut(nil)
	}
	if streams != nil {
		_ = streams.Close() // it has none
	}
	return l.crew.dismiss()
}

// Addr is where the link listens; with port 0 in the configuration it has the real one.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Refusals counts the connections that were refused or cut off.
func (l *Link) Refusals() Refusals { return l.counts.read() }

// DaysLeft is how many whole days the certificate still holds, below 0 when it has ended; false where there is none.
func (l *Link) DaysLeft() (days int, ok bool) {
	if l.papers == nil {
		return 0, false
	}
	return l.papers.DaysLeft(), true
}

// renew reads the certificates again each second. A disk that hangs under them holds up nothing else.
func (l *Link) renew() {
	_ = l.papers.Keep(l.ctx, func(ctx context.Context) error { // it ends with the link alone
		pause(ctx, lookEvery, nil)
		return ctx.Err()
	}, l.log)
}

// look has the ways and connections follow the registry and the authorities.
func (l *Link) look() {
	members := l.cfg.Members()
	byNode := make(map[string]Member, len(members))
	for _, m := range members {
		byNode[m.Node] = m
	}
	delete(byNode, l.cfg.Node)
	l.mu.Lock()
	for node, w := range l.ways {
		if byNode[node] != w.to {
			w.stop()
			delete(l.ways, node)
		}
	}
	for node, m := range byNode {
		if l.ways[node] == nil && !l.closed {
			w := newWay(l, m)
			l.ways[node] = w
			l.crew.start(w.run)
		}
	}
	known := make(map[*line]string, len(l.lines))
	for ln := range l.lines {
		if !ln.met.IsZero() {
			known[ln] = ln.node
		}
	}
	l.mu.Unlock()
	for ln, node := range known {
		if r := l.judgeAgain(ln, node, members); r != nil {
			ln.cut(r)
		}
	}
}
