package fix

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quickfixgo/quickfix"
	qfconfig "github.com/quickfixgo/quickfix/config"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixdialect"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Errors returned by a session. Each guarantees that nothing was sent.
var (
	ErrConfig      = errors.New("fix: invalid configuration")
	ErrLinkDown    = errors.New("fix: session is down")
	ErrFull        = errors.New("fix: send queue is full")
	ErrUnsupported = error(unsupportedError{})
	ErrReplay      = errors.New("fix: still receiving missed messages") // orders and replaces only
	ErrSequence    = errors.New("fix: sequence number mismatch")
	ErrHours       = errors.New("fix: outside session hours") // logons, orders and replaces only
)

// unsupportedError also matches errors.ErrUnsupported, which the order manager tests for.
type unsupportedError struct{}

func (unsupportedError) Error() string        { return "fix: unsupported request" }
func (unsupportedError) Is(target error) bool { return target == errors.ErrUnsupported }

// Config configures a FIX session.
type Config struct {
	Addr     string       // HOST:PORT of the venue
	Sender   string       // our CompID
	Target   string       // the venue's CompID
	Node     string       // optional SenderSubID that identifies this node
	Username string       // optional, sent in the Logon
	Password string       // optional, sent in the Logon
	Venue    market.Venue // venue to which received symbols belong
	Version  string       // FIX.4.4, FIX.4.2, or FIXT.1.1 for FIX 5.0 SP2

	TargetSubID string // optional, sent in every message

	// Tags holds extra fields by MsgType and tag. Those under the empty MsgType go into every
	// message. Validate rejects a tag that the session writes in that message itself.
	Tags map[string]map[int]string
	// Sign, if not nil, receives the fields of each Logon as they will be sent, and returns fields
	// to add, such as RawData (96). It cannot replace a field. The session adds the length of a data
	// field. Sign must not block.
	Sign func(logon map[int]string) map[int]string
	// Secrets lists values to remove, like Password, from venue text before it is logged or stored.
	Secrets []string
	// Symbols gives the venue's name for each symbol that it spells differently.
	Symbols map[market.Symbol]string
	// Dialect is runtime plumbing: a node sets it from the keys of venues[].session.
	Dialect fixdialect.Rules
	// InHours reports whether the session may be logged on at wall, in nanoseconds since 1970 UTC.
	// Nil means always.
	InHours func(wall int64) bool
	// Fees estimates the commission of a fill that reports only MiscFees.
	Fees market.Fees
	// EmptyMassStatus is for a venue that answers a mass status request with a BusinessMessageReject
	// if there are no orders. A reject whose Text contains this string, in any case, is an empty list.
	EmptyMassStatus string

	// TLS encrypts the connection; nil means plain TCP. An empty ServerName defaults to the host in
	// Addr.
	TLS *tls.Config

	// ResetOnLogon resets both sequence numbers (141=Y) at every logon.
	ResetOnLogon bool
	// ResetSchedule returns the latest scheduled sequence reset at or before wall. Both times are
	// nanoseconds since 1970 UTC. Nil means no schedule.
	ResetSchedule func(wall int64) int64

	Heartbeat   time.Duration // whole seconds, at least one
	LogonWithin time.Duration // timeout for the reply to a Logon, Logout or ResendRequest
	WriteStuck  time.Duration // write timeout, after which the connection is closed
	MaxAge      time.Duration // an order queued for longer is not sent

	// NextOut is the first outbound sequence number, at least 1. After a crash, NextOut must exceed
	// every number that may have been used. If the venue requests the skipped numbers, the session
	// sends a gap fill.
	NextOut uint64
	// Out, if not nil, is called with the next outbound sequence number whenever that number
	// advances, so that the caller can reserve numbers. Out must not block.
	Out func(next uint64)

	// LastMove, if not nil, returns a number that changes whenever another node may have used the session,
	// and is 0 if none has. Until the next successful logon, a logon that the venue refuses as too low is
	// then repeated with a higher outbound number. LastMove must not block.
	LastMove func() uint64
	// NoMassStatus states that the venue cannot list open orders. A takeover then does not reset the
	// sequence numbers, because only the resend shows the previous node's orders.
	NoMassStatus bool
	// NoResend states that the venue answers every ResendRequest with a gap fill. The session then does
	// not have a message resent after a move to check its sequence numbers.
	NoResend bool

	Now func() risk.Reading // wall and monotonic clocks; required
	Log *slog.Logger        // required
}

// DefaultConfig returns the defaults. The caller must set Addr, Sender, Target, Venue, Now and Log.
func DefaultConfig() Config {
	return Config{
		Version: quickfix.BeginStringFIX44, Heartbeat: time.Second, LogonWithin: 5 * time.Second, WriteStuck: 250 * time.Millisecond, MaxAge: time.Second, NextOut: 1,
	}
}

// Validate reports every invalid field, each wrapping ErrConfig.
func (c Config) Validate() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrConfig}, args...)...))
		}
	}
	_, port, err := net.SplitHostPort(c.Addr)
	_, errPort := strconv.ParseUint(port, 10, 16)
	want(err == nil && errPort == nil, "addr = %q, want HOST:PORT", c.Addr)
	want(c.Sender != "" && c.Target != "", "sender = %q, target = %q, want both FIX CompIDs to be set", c.Sender, c.Target)
	want(!strings.Contains(c.Username+c.Password, "\x01"), "username or password contains the field delimiter SOH")
	want(!strings.Contains(c.Sender+c.Target+c.Node+c.TargetSubID, "\x01"), "a CompID or sub ID contains the field delimiter SOH")
	for msgType, fields := range c.Tags {
		for tag, value := range fields {
			err := fix44.CheckCustom(c.Version, msgType, tag, value)
			want(err == nil, "Tags: %v", err)
		}
	}
	_, err = fix44.NewSymbols(c.Symbols)
	want(err == nil, "Symbols: %v", err)
	want(c.Venue.Valid(), "venue = %q, want a valid venue name", c.Venue)
	want(c.Version == quickfix.BeginStringFIX44 || c.Version == quickfix.BeginStringFIX42 || c.Version == fix44.FIXT,
		"version = %q, want FIX.4.4, FIX.4.2 or FIXT.1.1", c.Version)
	want(c.Heartbeat >= time.Second && c.Heartbeat%time.Second == 0, "heartbeat = %v, want whole seconds, at least 1s", c.Heartbeat)
	want(c.LogonWithin > 0, "LogonWithin = %v, want more than 0s as the logon timeout", c.LogonWithin)
	want(c.WriteStuck > 0, "WriteStuck = %v, want more than 0s as the write timeout", c.WriteStuck)
	want(c.MaxAge > 0, "MaxAge = %v, want more than 0s as the longest time that an order may wait to be sent", c.MaxAge)
	want(c.NextOut >= 1 && c.NextOut <= math.MaxInt64, "NextOut = %d, want 1 or more as the next outgoing sequence number", c.NextOut)
	want(c.Now != nil && c.Log != nil, "both Now and Log are required fields of Config")
	return errors.Join(errs...)
}

// Capacities of the send queues. A full queue returns ErrFull.
const (
	cancelLane = 1024 // cancels and status requests, sent before orders
	orderLane  = 256
)

// Engine holds the state of one FIX session across logons and restarts of the order manager. It is
// safe for concurrent use.
type Engine struct {
	cfg   Config
	id    quickfix.SessionID
	store *store

	symbols fix44.Symbols
	secrets fix44.Secrets
	dialect *fixdialect.Translator // nil if there are no rules

	line atomic.Pointer[line] // belongs to the current order manager
	life atomic.Pointer[Life]

	urgent, usual chan item
	logon         atomic.Uint64           // incremented at each logon and logout; odd while logged on
	waits         atomic.Int64            // MsgSeqNum of the Logon reply while missed messages are resent, else 0
	logoutReason  atomic.Pointer[string]  // why the session is ending
	halted        atomic.Pointer[string]  // why logons are blocked, or nil
	takeover      atomic.Uint64           // latest takeover number passed to Dial
	began         atomic.Uint64           // latest takeover for which a logon succeeded
	resets        atomic.Bool             // the current logon resets the numbers for a takeover
	skipReset     atomic.Bool             // the next logon omits the takeover's reset
	rewinds       atomic.Bool             // the journal's numbers predate a reset by another node
	continued     atomic.Uint64           // value of Config.LastMove at the latest successful logon
	leastOut      atomic.Int64            // outbound number that the venue demands of the next logon, or 0
	unexplained   atomic.Int64            // logons since a takeover that the venue ended without a reason
	renumbered    atomic.Bool             // the logon under way resets the numbers, and not for a takeover
	acknowledged  atomic.Uint64           // the logon during which the venue last reset the numbers
	closing       atomic.Pointer[closing] // set when the session hours end during a logon
	problem       atomic.Pointer[string]
	resetter      resetter
	check         anchorCheck
	gap           gapTimer
	decoder       decoder
	rejects       map[string]string // text of the last logged reject of each kind of request; used with decoder
	sent          *recent
	pace          *pace
	queued        queued
	direct        direct
	masses        atomic.Uint64
	dropped       atomic.Uint64

	leaving  atomic.Pointer[chan struct{}] // closed when a requested logout has ended
	unwanted atomic.Bool                   // a logout was requested since the last request to log on

	deliverMu sync.Mutex // serializes delivery to the order manager
}

// item is a queued outbound message.
type item struct {
	message *quickfix.Message
	logon   uint64         // value of Engine.logon when queued
	since   int64          // monotonic time when queued
	permit  *risk.Permit   // set for orders and replaces; spent when sent
	id      market.ClOrdID // set for orders and replaces
}

// engines numbers the engines of this process. quickfixgo has one session table per process, but two
// venues, or two nodes in one process, may use the same CompIDs.
var engines atomic.Uint64

// NewEngine returns a disconnected session, or ErrConfig.
func NewEngine(cfg Config) (*Engine, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	qualifier := fmt.Sprintf("%s/%d", cfg.Venue, engines.Add(1))
	e := &Engine{
		cfg: cfg, secrets: append(fix44.Secrets{cfg.Password}, cfg.Secrets...),
		id:     quickfix.SessionID{BeginString: cfg.Version, SenderCompID: cfg.Sender, TargetCompID: cfg.Target, Qualifier: qualifier},
		urgent: make(chan item, cancelLane), usual: make(chan item, orderLane), sent: newRecent(), pace: newPace(),
	}
	e.store = &store{created: e.wall(), out: int(cfg.NextOut), top: int(cfg.NextOut), in: 1, moved: e.counted, left: cfg.Out} //nolint:gosec // Validate bounds it
	e.symbols, _ = fix44.NewSymbols(cfg.Symbols)                                                                              // Validate has checked them
	e.decoder = decoder{venue: cfg.Venue, symbols: e.symbols, rates: cfg.Fees, sent: e.sent, badFee: e.logBadFee}
	e.decoder.emptyList, e.decoder.refused = cfg.EmptyMassStatus, e.logReject
	dialect, err := fixdialect.New(cfg.Dialect, e.secrets)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	e.dialect = dialect
	e.resetter.schedule = cfg.ResetSchedule
	e.direct.order, e.direct.replace = e.layoutOf(fix44.MsgNewOrderSingle), e.layoutOf(fix44.MsgOrderCancelReplaceRequest)
	return e, nil
}

func (e *Engine) wall() time.Time { return time.Unix(0, e.cfg.Now().Wall) }

// Session returns the session's name as used in orders.Origin and the journal.
func (e *Engine) Session() string { return e.cfg.Sender }

// Counters returns the next outbound and inbound sequence numbers.
func (e *Engine) Counters() (out, in uint64) {
	o, i := e.store.counters()
	return uint64(o), uint64(i) //nolint:gosec // both start at 1 and grow
}

// Life is one run of a FIX session: a quickfixgo initiator and the local proxy through which it
// reaches the venue. Run [Life.Outward], [Life.Inward] and [Life.Send] concurrently under one
// context. The next run of the same [Engine] continues with the same sequence numbers.
type Life struct {
	e         *Engine
	bridge    *bridge
	initiator *quickfix.Initiator
	end       atomic.Pointer[context.CancelCauseFunc] // stops Outward
	failure   atomic.Pointer[error]                   // first callback panic, which may precede Outward
}

// fail stops the session after a callback panic. The message may not have been delivered, so the
// next logon requests it again.
func (l *Life) fail(err error) {
	l.failure.CompareAndSwap(nil, &err)
	if line := l.e.line.Load(); line != nil {
		line.fresh.Store(true)
	}
	l.bridge.cut()
	if end := l.end.Load(); end != nil {
		(*end)(err)
	}
}

// Begin starts the quickfixgo initiator and the local proxy through which it reaches the venue. No
// logon is sent until a session from [Engine.Dial] connects. The caller must run [Life.Outward],
// [Life.Inward] and [Life.Send]; Outward stops quickfixgo when it returns.
func (e *Engine) Begin() (*Life, error) {
	return e.begin(deps{app: &app{e}, stores: e.store, persist: "N"})
}

// deps holds the components passed to quickfixgo. Tests replace them to check each safeguard
// separately.
type deps struct {
	app     quickfix.Application
	stores  quickfix.MessageStoreFactory
	persist string // PersistMessages
}

func (e *Engine) begin(p deps) (*Life, error) {
	b, err := newBridge(e.cfg.Addr, e.cfg.WriteStuck, e.wall)
	if err != nil {
		return nil, err
	}
	l := &Life{e: e, bridge: b}
	b.greeted, b.before, b.failed, b.received, b.wrote = e.reconnecting, e.dialling, e.dialFailed, e.inspect, e.wrote
	b.tls, b.translate = e.cfg.TLS, e.toBroker
	b.broke = func(err error) { e.logoutReason.CompareAndSwap(nil, new(err.Error())) }
	b.discarded = func() { e.lost("invalid body length, checksum or field syntax") }
	l.initiator, err = quickfix.NewInitiator(panicGuard{p.app, l.fail}, p.stores, e.settings(b, p.persist), logs{e.cfg.Log, e.secrets})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("fix: session %v: %w", e.id, err), b.listener.Close())
	}
	if err := l.initiator.Start(); err != nil {
		return nil, errors.Join(fmt.Errorf("fix: session %v: %w", e.id, err), b.listener.Close())
	}
	e.life.Store(l)
	return l, nil
}

// settings configures quickfixgo. Message storage is off, so nothing is resent. Latency checks are
// off, so clock skew cannot drop a session that cancels need.
func (e *Engine) settings(b *bridge, persist string) *quickfix.Settings {
	host, port, _ := net.SplitHostPort(e.cfg.Addr)
	s := quickfix.NewSessionSettings()
	for k, v := range map[string]string{
		qfconfig.BeginString: e.id.BeginString, qfconfig.SenderCompID: e.id.SenderCompID, qfconfig.TargetCompID: e.id.TargetCompID,
		qfconfig.SessionQualifier: e.id.Qualifier, qfconfig.SocketConnectHost: host, qfconfig.SocketConnectPort: port,
		qfconfig.ProxyType: "socks", qfconfig.ProxyHost: "127.0.0.1", qfconfig.ProxyPort: strconv.Itoa(b.port()),
		qfconfig.ProxyUser: b.user, qfconfig.ProxyPassword: b.password,
		qfconfig.HeartBtInt: strconv.Itoa(int(e.cfg.Heartbeat / time.Second)), qfconfig.ReconnectInterval: "20ms",
		qfconfig.LogonTimeout: e.cfg.LogonWithin.String(), qfconfig.LogoutTimeout: "500ms",
		qfconfig.PersistMessages: persist, qfconfig.CheckLatency: "N", qfconfig.InChanCapacity: "64",
		qfconfig.DefaultApplVerID: fix44.FIX50SP2, // only FIXT uses it
		// A fill is a fill even if it has an empty Text or a misplaced header field.
		qfconfig.ValidateFieldsHaveValues: "N", qfconfig.ValidateFieldsOutOfOrder: "N",
	} {
		s.Set(k, v)
	}
	all := quickfix.NewSettings()
	if _, err := all.AddSession(s); err != nil {
		panic(fmt.Sprintf("fix: settings of %v: %v", e.id, err)) // unreachable: only a duplicate session fails
	}
	return all
}

// Outward forwards outbound messages to the venue until ctx is done or a callback panics, in which
// case the panic is returned as an error. Outward disconnects and stops quickfixgo before
// returning.
func (l *Life) Outward(ctx context.Context) error {
	ctx, release := l.e.linger(ctx)
	defer release()
	ctx, end := context.WithCancelCause(ctx)
	defer end(context.Canceled)
	stop := context.AfterFunc(ctx, l.bridge.cut)
	defer stop()
	l.end.Store(&end)
	if early := l.failure.Load(); early != nil {
		end(*early)
	}
	err := l.bridge.outward(ctx)
	l.initiator.Stop()
	if cause := context.Cause(ctx); errors.Is(cause, errCallback) {
		err = cause
	}
	return err
}

// Inward forwards venue messages to quickfixgo until ctx is done.
func (l *Life) Inward(ctx context.Context) error {
	ctx, release := l.e.linger(ctx)
	defer release()
	return l.bridge.inward(ctx)
}
