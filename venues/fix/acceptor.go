package fix

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quickfixgo/quickfix"
	qfconfig "github.com/quickfixgo/quickfix/config"

	"github.com/failshut/failshut/venues/sim"
)

// ErrConfig reports an invalid acceptor configuration.
var ErrConfig = errors.New("venue fix: invalid configuration")

// Client describes a FIX session that is allowed to log on.
type Client struct {
	ID       sim.SessionID // the client's CompID
	Takeover bool          // a new logon replaces the current connection instead of being rejected

	Username, Password string // required in the Logon (553, 554) unless empty
}

// Config configures an Acceptor.
type Config struct {
	Listen  string // HOST:PORT; port 0 picks a free port
	Sender  string // the venue's CompID
	Clients []Client
	Keep    int    // number of messages kept per session for resending
	Dir     string // directory for session files; if empty, sessions are not persisted
	Day     uint64 // identifies the exchange run; reply numbers restart when it changes
	Path    string // FIX 4.4 data dictionary for validating messages; optional

	MinHeartbeat, MaxHeartbeat time.Duration // allowed HeartBtInt; a maximum of 0 allows any
	LogonTimeout               time.Duration // from connect to Logon; 0 means 10s
	NoResend                   bool          // answer every ResendRequest with a gap fill
	Quirks                     Quirks

	Port  sim.Port
	Now   func() time.Time // the wall clock
	Bound func(net.Addr)   // called with the listening address; may be nil
	Log   *slog.Logger     // FIX engine events are logged at debug level
}

// Validate returns all configuration errors, each wrapping ErrConfig.
func (c Config) Validate() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrConfig}, args...)...))
		}
	}
	_, _, err := net.SplitHostPort(c.Listen)
	want(err == nil, "listen = %q, want HOST:PORT", c.Listen)
	want(c.Sender != "", "sender is empty, want the venue's CompID")
	want(len(c.Clients) > 0, "no clients are configured, want at least one")
	seen := map[sim.SessionID]bool{}
	for _, k := range c.Clients {
		want(k.ID != "" && !seen[k.ID], "client %q, want a unique, non-empty ID", k.ID)
		seen[k.ID] = true
	}
	want(c.Keep > 0, "keep = %d, want more than 0 messages kept per session for resending", c.Keep)
	want(c.Port != nil && c.Now != nil && c.Log != nil, "the fields Port, Now and Log are required")
	return errors.Join(errs...)
}

// maxQueuedReplies limits the replies queued for one client. A client that falls further behind is
// disconnected, and requests a resend after its next logon.
const maxQueuedReplies = 8192

// logoutTimeout limits how long clients may take to log out when the acceptor stops.
const logoutTimeout = 3 * time.Second

// takeoverTimeout limits the wait for the FIX engine to release a replaced connection.
const takeoverTimeout = time.Second

// Acceptor serves FIX sessions for a simulated exchange. Session state survives from one call of
// Run to the next.
type Acceptor struct {
	cfg     Config
	clients map[sim.SessionID]*client
	handle  func(*quickfix.Message, quickfix.SessionID) quickfix.MessageRejectError // handles requests
	extra   map[string]string                                                       // extra FIX engine settings; set only by tests
	over    atomic.Pointer[chan struct{}]                                           // closed when Run returns
	listen  string                                                                  // bound address, reused by later calls of Run

	tap func(raw []byte) // receives every message in both directions; set only by tests
}

// NewAcceptor returns an acceptor; call Run to start listening. An error wraps ErrConfig or
// ErrSessionFile.
func NewAcceptor(cfg Config) (*Acceptor, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	a := &Acceptor{cfg: cfg, clients: map[sim.SessionID]*client{}, listen: cfg.Listen}
	a.handle = a.request
	for _, k := range cfg.Clients {
		c := &client{
			Client: k, cfg: &a.cfg, store: newStore(cfg.Keep, cfg.Now()), replies: make(chan queuedReply, maxQueuedReplies),
			id: quickfix.SessionID{BeginString: quickfix.BeginStringFIX44, SenderCompID: cfg.Sender, TargetCompID: string(k.ID)},
		}
		if cfg.Dir != "" {
			if err := c.store.openFile(cfg.Dir, string(k.ID), cfg.Day); err != nil {
				return nil, errors.Join(err, a.Close())
			}
		}
		a.clients[k.ID] = c
	}
	return a, nil
}

// Close closes the session files. Call it after Run has returned.
func (a *Acceptor) Close() error {
	var errs []error
	for _, c := range a.clients {
		errs = append(errs, c.store.release())
	}
	return errors.Join(errs...)
}

// stores provides each client's message store to the FIX engine.
type stores struct{ a *Acceptor }

// Create implements quickfix.MessageStoreFactory.
func (s stores) Create(id quickfix.SessionID) (quickfix.MessageStore, error) {
	c := s.a.clients[sim.SessionID(id.TargetCompID)]
	if c == nil {
		return nil, fmt.Errorf("%w: session %v is not configured", ErrConfig, id)
	}
	return c.store, nil
}

// Run accepts connections until ctx is done, then closes them all. The caller must also run Serve
// concurrently for each client, or no replies are sent.
func (a *Acceptor) Run(ctx context.Context) error {
	over := make(chan struct{})
	defer close(over)
	a.over.Store(&over)
	var lc net.ListenConfig
	listener, err := lc.Listen(ctx, "tcp", a.listen)
	if err != nil {
		return fmt.Errorf("venue fix: %w", err)
	}
	a.listen = listener.Addr().String()
	engine, err := quickfix.NewAcceptor(&app{a}, stores{a}, a.settings(listener.Addr()), logs{a.cfg.Log})
	if err != nil {
		return errors.Join(fmt.Errorf("venue fix: %w", err), listener.Close())
	}
	engine.SetConnectionValidator(validator{a})
	l := &trackingListener{Listener: listener, acceptor: a, open: map[*conn]bool{}}
	engine.SetNewListenerCallback(quickfixListener(l))
	if err := engine.Start(); err != nil {
		return errors.Join(fmt.Errorf("venue fix: %w", err), listener.Close())
	}
	if a.cfg.Bound != nil {
		a.cfg.Bound(listener.Addr())
	}
	<-ctx.Done()
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), logoutTimeout)
	defer cancel()
	late := context.AfterFunc(bounded, l.closeAll) // drop clients that do not answer the Logout
	defer late()
	engine.Stop()
	l.closeAll()
	return nil
}

// runDone returns a channel that is closed once Run is not running.
func (a *Acceptor) runDone() <-chan struct{} {
	if over := a.over.Load(); over != nil {
		return *over
	}
	none := make(chan struct{})
	close(none)
	return none
}

// Clients returns the configured sessions. Each needs its own call of Serve.
func (a *Acceptor) Clients() []Client { return a.cfg.Clients }

func (a *Acceptor) settings(at net.Addr) *quickfix.Settings {
	_, port, _ := net.SplitHostPort(at.String())
	all := quickfix.NewSettings()
	all.GlobalSettings().Set(qfconfig.SocketAcceptPort, port)
	for _, k := range a.cfg.Clients {
		s := quickfix.NewSessionSettings()
		for key, v := range map[string]string{
			qfconfig.BeginString: quickfix.BeginStringFIX44, qfconfig.SenderCompID: a.cfg.Sender, qfconfig.TargetCompID: string(k.ID),
			qfconfig.PersistMessages: "Y", qfconfig.InChanCapacity: "64",
		} {
			s.Set(key, v)
		}
		if a.cfg.NoResend {
			s.Set(qfconfig.PersistMessages, "N")
		}
		if a.cfg.Path != "" {
			s.Set(qfconfig.DataDictionary, a.cfg.Path)
		}
		for key, v := range a.extra {
			s.Set(key, v)
		}
		if _, err := all.AddSession(s); err != nil {
			panic(fmt.Sprintf("venue fix: session %s: %v", k.ID, err)) // Validate rejects duplicate IDs
		}
	}
	return all
}

// attach binds a connection to the session that it names, or rejects it. On a takeover it closes
// the previous connection and waits for the FIX engine to release it.
func (a *Acceptor) attach(nc net.Conn, id quickfix.SessionID) error {
	c, mine := nc.(*conn)
	k := a.clients[sim.SessionID(id.TargetCompID)]
	if !mine || k == nil {
		return fmt.Errorf("%w: session %v", sim.ErrUnknownSession, id)
	}
	old := k.conn.Load()
	if old != nil {
		select {
		case <-old.over:
		default:
			if !k.Takeover {
				return fmt.Errorf("%w: %s", sim.ErrLoggedOn, k.ID)
			}
			old.disconnect()
			ctx, cancel := context.WithTimeout(context.Background(), takeoverTimeout)
			defer cancel()
			select {
			case <-old.over:
			case <-ctx.Done():
				return fmt.Errorf("%w: timed out closing the previous connection of %s", sim.ErrLoggedOn, k.ID)
			}
		}
	}
	if !k.conn.CompareAndSwap(old, c) { // lost the race against a concurrent logon
		return fmt.Errorf("%w: %s", sim.ErrLoggedOn, k.ID)
	}
	return nil
}

// trackingListener wraps accepted connections and tracks them so that all can be closed.
type trackingListener struct {
	net.Listener
	acceptor *Acceptor
	mu       sync.Mutex
	open     map[*conn]bool
	closed   bool
}

// Accept implements net.Listener.
func (d *trackingListener) Accept() (net.Conn, error) {
	c, err := d.Listener.Accept()
	if err != nil {
		return nil, err
	}
	mine := d.acceptor.newConn(c)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	for k := range d.open {
		select {
		case <-k.over:
			delete(d.open, k)
		default:
		}
	}
	d.open[mine] = true
	return mine, nil
}

func (d *trackingListener) closeAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	_ = d.Close()
	for c := range d.open {
		c.disconnect()
	}
}

// client holds the state of one session across its connections.
type client struct {
	Client
	cfg     *Config
	id      quickfix.SessionID
	store   *store
	conn    atomic.Pointer[conn]
	replies chan queuedReply

	// ignoresPositionAck marks an older Failshut node, which sends position requests without
	// AccountType and needs a position report even for a flat account.
	ignoresPositionAck atomic.Bool

	// Used only on the FIX engine's goroutine for this session.
	up         bool
	loggingOut bool // the client sent a Logout
	number     uint64
	reset      bool
	opened     chan error // receives the exchange's response to the pending logon

	mu    sync.Mutex    // serializes sending a reply with starting a logon
	logon atomic.Uint64 // identifies the current logon

	// The reply that is being passed to the FIX engine.
	carrying atomic.Pointer[quickfix.Message]
	carried  uint64 // its sequence number at the exchange
	welcome  uint64 // sequence number of the logon response
}

// queuedReply is a reply tagged with the logon that it belongs to.
type queuedReply struct {
	reply  sim.Reply
	logon  uint64
	opened chan error
}
