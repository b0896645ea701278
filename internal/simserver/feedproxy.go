package simserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// FeedProxyConfig is a fault proxy as a process of its own.
type FeedProxyConfig struct {
	Links     []faultproxy.Link
	Interface string // by which multicast is heard and sent; "" is lo
	Script    []faultproxy.Fault
	Seed      uint64
	Control   string           // HOST:PORT on the loopback of its control port; empty: none
	Told      func(FaultEvent) // hears each fault before it has its effect, one at a time; the link waits for it
	Log       *slog.Logger
	Said      func(format string, args ...any) // progress, for a person
}

// FaultEvent is the line of one fault.
type FaultEvent struct {
	Schema     string           `json:"schema"`
	N          uint64           `json:"n"` // from 1
	T          string           `json:"t"`
	ID         string           `json:"id"`
	Kind       string           `json:"kind"`
	Link       string           `json:"link"`
	Direction  string           `json:"direction"`
	Connection int              `json:"connection"` // of a TCP link, from 1; 0 on UDP
	Message    uint64           `json:"message"`    // which of its direction and connection, from 1
	Offset     uint64           `json:"offset"`     // bytes that came before it there
	Bytes      int              `json:"bytes"`      // of the message as it came
	Drawn      *int64           `json:"drawn"`      // what chance gave, in 1e-9 units; null where nothing was drawn
	Detail     map[string]int64 `json:"detail"`
}

// FeedProxySummary is what went over a proxy.
type FeedProxySummary struct {
	Schema string        `json:"schema"`
	Links  []LinkSummary `json:"links"`
}

// LinkSummary is what went over one link, both directions together.
type LinkSummary struct {
	Name   string            `json:"name"`
	Listen string            `json:"listen"`
	Target string            `json:"target"`
	In     uint64            `json:"in"`
	Out    uint64            `json:"out"`
	Lost   uint64            `json:"lost"` // that found no room or nobody: no fault of the script
	Faults map[string]uint64 `json:"faults"`
}

// FeedProxy is a running fault proxy.
type FeedProxy struct {
	cfg   FeedProxyConfig
	proxy *faultproxy.Proxy
	sys   *actors.System
	tree  *supervision.Tree
	door  bound[string]

	mu sync.Mutex // of told, and of who hears it
	n  uint64
}

// OpenFeedProxy listens on every link. The error is faultproxy.ErrConfig, or that of a socket; nothing runs then.
func OpenFeedProxy(ctx context.Context, cfg FeedProxyConfig) (*FeedProxy, error) {
	p := &FeedProxy{cfg: cfg, door: newBound[string]()}
	sys, err := actors.New(node.SystemConfig("proxy", actors.Real(), actors.Shared(0), cfg.Seed, cfg.Log))
	if err != nil {
		return nil, err
	}
	p.sys = sys
	if err := p.start(ctx); err != nil {
		if p.proxy != nil {
			p.proxy.Close()
		}
		return nil, errors.Join(err, sys.Stop(context.WithoutCancel(ctx)))
	}
	return p, nil
}

func (p *FeedProxy) start(ctx context.Context) (err error) {
	p.proxy, err = faultproxy.Open(ctx, faultproxy.Config{
		Links: p.cfg.Links, Interface: p.cfg.Interface, Script: p.cfg.Script, Seed: p.cfg.Seed, Now: actors.Real().Now, Made: p.made, Failed: p.failed,
	})
	if err != nil {
		return err
	}
	links := supervision.DefaultChild("links", func(_ context.Context, b *supervision.Birth) error {
		for _, turn := range p.proxy.Turns() {
			b.Run(func(ctx context.Context, _ actors.Outside) error { return turn(ctx) })
		}
		return nil
	})
	links.Watchdog = 0 // its turns wait for sockets
	spec := supervision.DefaultSpec("root", links)
	spec.Intensity = 0 // sockets that are closed do not come back
	if p.cfg.Control != "" {
		spec.Children = append(spec.Children, p.controlChild())
	}
	if p.tree, err = supervision.Start(ctx, p.sys, spec, supervision.Options{}); err != nil {
		return err
	}
	for _, l := range p.proxy.Counts() {
		p.cfg.Said("%s: %s to %s", l.Name, l.Listen, l.Target)
	}
	if p.cfg.Control != "" {
		at, err := p.door.wait(ctx, "control port")
		if err != nil {
			return err
		}
		p.cfg.Said("control: http://%s", at)
	}
	return nil
}

// made numbers a fault and tells it. Links wait for one another here, so that the order of the lines is that of the faults.
func (p *FeedProxy) made(m faultproxy.Made) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.n++
	told := FaultEvent{
		Schema: "failshut.feed.fault/1", N: p.n, T: market.StampOf(p.sys.Now()).String(), ID: m.Fault, Kind: string(m.Kind), Link: m.Link, Direction: string(m.Direction),
		Connection: m.Connection, Message: m.Message, Offset: m.Offset, Bytes: m.Bytes, Detail: map[string]int64{},
	}
	if m.Drawn >= 0 {
		told.Drawn = &m.Drawn
	}
	for _, d := range m.Detail {
		told.Detail[d.Name] = d.Value
	}
	p.cfg.Told(told)
}

func (p *FeedProxy) failed(link string, err error) {
	p.cfg.Log.Warn("a message or a connection did not reach its target", "event", "proxy", "link", link, "err", err)
}

// controlChild serves the control port.
func (p *FeedProxy) controlChild() supervision.Child {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/status", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, p.counts()) })
	mux.HandleFunc("POST /api/v1/faults", p.arm)
	return drillPort(p.cfg.Control, mux, p.cfg.Log, p.door)
}

// arm puts the script of a request in the place of the present one. JSON is YAML, so that it is read as a script's file is.
func (p *FeedProxy) arm(w http.ResponseWriter, r *http.Request) {
	if err := wantsJSON(r); err != nil {
		refuseOrder(w, http.StatusUnsupportedMediaType, err)
		return
	}
	src, err := io.ReadAll(http.MaxBytesReader(w, r.Body, config.MaxBytes))
	if err != nil {
		refuseOrder(w, http.StatusBadRequest, err)
		return
	}
	script, err := config.ReadFaultScript("body", src, faultproxy.Names(p.cfg.Links))
	if err == nil {
		err = p.proxy.Arm(script)
	}
	if err != nil {
		refuseOrder(w, http.StatusBadRequest, err)
		return
	}
	reply(w, http.StatusOK, map[string]string{"schema": "failshut.feed.done/1"})
}

func (p *FeedProxy) counts() FeedProxySummary {
	out := FeedProxySummary{Schema: "failshut.feed.proxy/1", Links: []LinkSummary{}}
	for _, l := range p.proxy.Counts() {
		a := LinkSummary{Name: l.Name, Listen: l.Listen, Target: l.Target, In: l.In, Out: l.Out, Lost: l.Lost, Faults: map[string]uint64{}}
		for kind, n := range l.Faults {
			a.Faults[string(kind)] = n
		}
		out.Links = append(out.Links, a)
	}
	return out
}

// Ended gives the result of the proxy's tree when it has ended, by Shutdown or by itself.
func (p *FeedProxy) Ended() <-chan supervision.Result { return p.tree.Done() }

// Shutdown closes every link.
func (p *FeedProxy) Shutdown() { p.tree.Shutdown() }

// Skip goes on to stopping at once.
func (p *FeedProxy) Skip() { p.tree.SkipPhases() }

// Trip is nothing to a proxy: it has no gate.
func (p *FeedProxy) Trip() { p.cfg.Said("a proxy has nothing to trip") }

// Close takes the result of the tree and says what went over the links. It leaves nothing running.
func (p *FeedProxy) Close(ctx context.Context, result supervision.Result) (FeedProxySummary, error) {
	p.proxy.Close()
	err := p.sys.Stop(ctx)
	if result.Code == supervision.CodeTripped {
		err = errors.Join(fmt.Errorf("the links ended with %s", result.Reason), err)
	}
	return p.counts(), err
}
