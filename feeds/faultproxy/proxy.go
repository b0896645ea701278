package faultproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Link forwards traffic from a listening address to a target.
type Link struct {
	Network string // udp or tcp
	Listen  string // HOST:PORT; port 0 picks a free port; may be a UDP multicast group
	Target  string // HOST:PORT; may be a UDP multicast group
}

// Config configures a Proxy.
type Config struct {
	Links     []Link
	Interface string // network interface for multicast; default "lo"
	Script    []Fault
	Seed      uint64
	Now       func() time.Time // clock for delays; required

	// Made is called for each injected fault before it takes effect. Failed is called when a
	// connection or datagram cannot reach its target. Both are optional, may be called concurrently
	// and must not block.
	Made   func(Made)
	Failed func(link string, err error)
}

// ErrConfig means that a Config or a fault script is invalid.
var ErrConfig = errors.New("faultproxy: invalid configuration")

const maxLinks = 64

// Names returns the name that a script uses for each link: udp1, udp2, tcp1 and so on.
func Names(links []Link) []string {
	out, count := make([]string, len(links)), map[string]int{}
	for i, l := range links {
		count[l.Network]++
		out[i] = fmt.Sprint(l.Network, count[l.Network])
	}
	return out
}

func (c Config) validate() error {
	var errs []error
	if c.Now == nil {
		errs = append(errs, errors.New("a clock (Config.Now) is required"))
	}
	if len(c.Links) < 1 || len(c.Links) > maxLinks {
		errs = append(errs, fmt.Errorf("the proxy has %d links (pairs of listen and target address), want 1 to %d", len(c.Links), maxLinks))
	}
	for i, l := range c.Links {
		if l.Network != "udp" && l.Network != "tcp" {
			errs = append(errs, fmt.Errorf("links[%d].network = %q, want udp or tcp", i, l.Network))
		}
		if l.Listen == l.Target {
			errs = append(errs, fmt.Errorf("links[%d] has the same listen and target address %s", i, l.Target))
		}
	}
	errs = append(errs, Validate(c.Script, Names(c.Links)))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return nil
}

// Proxy is a set of open links. After Open, either run the functions returned by Turns or call
// Close.
type Proxy struct {
	cfg    Config
	script atomic.Pointer[[]Fault]
	links  []*link
}

// Open validates cfg and opens the listening sockets. On failure it closes them and returns
// ErrConfig or the socket error.
func Open(ctx context.Context, cfg Config) (*Proxy, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.Interface = cmp.Or(cfg.Interface, "lo")
	p := &Proxy{cfg: cfg}
	p.script.Store(&cfg.Script)
	for i, name := range Names(cfg.Links) {
		l := &link{Link: cfg.Links[i], name: name, proxy: p, faults: map[Kind]uint64{}}
		p.links = append(p.links, l)
		if err := l.open(ctx); err != nil {
			p.Close()
			return nil, fmt.Errorf("faultproxy: %s: %w", name, err)
		}
	}
	return p, nil
}

// Close closes every socket, which stops the functions returned by Turns.
func (p *Proxy) Close() {
	for _, l := range p.links {
		for _, c := range l.sockets {
			_ = c.Close() // may already be closed
		}
	}
}

// Turns returns the proxy's worker functions. Run each on its own goroutine. Each returns nil when
// its context is done, which also closes the sockets, or an error if it fails earlier.
func (p *Proxy) Turns() []func(context.Context) error {
	var out []func(context.Context) error
	for _, l := range p.links {
		out = append(out, l.workers()...)
	}
	return out
}

// Arm replaces the fault script and restarts the message counts that trigger faults (see [When]).
// It returns ErrConfig if the script is invalid.
func (p *Proxy) Arm(script []Fault) error {
	if err := Validate(script, Names(p.cfg.Links)); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	p.script.Store(&script)
	return nil
}

// Count holds the message counters of one proxied link, summed over both directions. When no
// message is in flight, In + injected duplicates = Out + Lost + messages dropped by faults.
type Count struct {
	Name   string
	Listen string // the bound address, with its actual port
	Target string
	In     uint64 // messages received
	Out    uint64 // messages sent
	Lost   uint64 // messages lost to a full queue, a failed write or a closed connection
	Faults map[Kind]uint64
}

// Counts returns the counters of each link, in the order of Config.Links.
func (p *Proxy) Counts() []Count {
	out := make([]Count, len(p.links))
	for i, l := range p.links {
		out[i] = l.count()
	}
	return out
}

// link is a running Link.
type link struct {
	Link
	name    string
	proxy   *Proxy
	at      net.Addr // listening address
	sockets []interface{ Close() error }
	workers func() []func(context.Context) error

	in, out, lost atomic.Uint64
	mu            sync.Mutex // guards faults
	faults        map[Kind]uint64
}

func (l *link) open(ctx context.Context) error {
	if l.Network == "udp" {
		return l.openUDP()
	}
	return l.openTCP(ctx)
}

func (l *link) count() Count {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Count{
		Name: l.name, Listen: l.at.String(), Target: l.Target, In: l.in.Load(), Out: l.out.Load(), Lost: l.lost.Load(), Faults: maps.Clone(l.faults),
	}
}

func (l *link) made(m Made) {
	l.mu.Lock()
	l.faults[m.Kind]++
	l.mu.Unlock()
	if f := l.proxy.cfg.Made; f != nil {
		f(m)
	}
}

func (l *link) failed(err error) {
	if f := l.proxy.cfg.Failed; f != nil {
		f(l.name, err)
	}
}
