package cluster

import (
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Network joins the nodes of a test without sockets. Each direction between two of
// them has its own faults.
type Network struct {
	Timeout time.Duration // of an RPC; set it before any node starts

	mu     sync.Mutex
	random *rand.Rand
	ports  map[raft.ServerAddress]*port
	links  map[[2]raft.ServerAddress]Link
}

// Link is what happens to what one node says to another.
type Link struct {
	Cut         bool          // nothing arrives
	Loss, Twice float64       // shares that never arrive, and that arrive again up to a second later
	Reset       float64       // share of calls that fail at once; half of those still arrive, unless Cut is set
	Delay       time.Duration // up to this
}

var errNoAnswer = errors.New("no answer")

// NewNetwork returns a network without faults, whose chances come from seed.
func NewNetwork(seed uint64) *Network {
	return &Network{Timeout: patience, random: rand.New(rand.NewPCG(seed, 11)), ports: map[raft.ServerAddress]*port{}, links: map[[2]raft.ServerAddress]Link{}}
}

// OnNetwork returns cfg for a node that is reached as its name.
func OnNetwork(cfg Config, n *Network) Config {
	cfg.link = func() transport {
		p := &port{net: n, addr: raft.ServerAddress(cfg.Node), calls: make(chan raft.RPC), closed: make(chan struct{})}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.ports[p.addr] = p
		return p
	}
	return cfg
}

// Set gives the way from one node to another its faults; the zero Link has none.
func (n *Network) Set(from, to string, l Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[[2]raft.ServerAddress{raft.ServerAddress(from), raft.ServerAddress(to)}] = l
}

// Heal takes all faults away.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
}

// way draws what happens to one message.
func (n *Network) way(from, to raft.ServerAddress) (p *port, delay time.Duration, arrives, twice bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[[2]raft.ServerAddress{from, to}]
	if l.Delay > 0 {
		delay = time.Duration(n.random.Int64N(int64(l.Delay)))
	}
	arrives = !l.Cut && (l.Loss == 0 || n.random.Float64() >= l.Loss)
	return n.ports[to], delay, arrives, l.Twice > 0 && n.random.Float64() < l.Twice
}

// reset draws whether a call fails at once, and whether its request was already sent by then.
func (n *Network) reset(from, to raft.ServerAddress) (fails, sent bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	share := n.links[[2]raft.ServerAddress{from, to}].Reset
	if share == 0 {
		return false, false
	}
	return n.random.Float64() < share, n.random.IntN(2) == 0
}

// port is one node's end, as the engine's transport.
type port struct {
	net    *Network
	addr   raft.ServerAddress
	calls  chan raft.RPC
	once   sync.Once
	closed chan struct{}

	mu   sync.Mutex
	beat func(raft.RPC)
}

// Pass lets virtual time pass.
func Pass(d time.Duration) {
	if d > 0 { // Go 1.26.8 crashes with the race detector where a bubble receives from a timer that is due already.
		<-time.After(d)
	}
}

const patience = 300 * time.Millisecond // for an answer; a connection that hangs is given up

// call carries a request there and its answer back.
func (p *port) call(to raft.ServerAddress, command any, body io.Reader) (any, error) {
	end := time.NewTimer(p.net.Timeout)
	defer end.Stop()
	there, delay, arrives, twice := p.net.way(p.addr, to)
	if fails, sent := p.net.reset(p.addr, to); fails {
		if sent && arrives && there != nil {
			go func() {
				Pass(delay)
				there.take(command, nil, nil)
			}()
		}
		return nil, io.EOF
	}
	if !arrives || there == nil {
		<-end.C
		return nil, errNoAnswer
	}
	if twice {
		go func() {
			Pass(delay + patience)
			there.take(command, nil, nil)
		}()
	}
	Pass(delay)
	answer := there.take(command, body, end.C)
	if answer == nil {
		return nil, errNoAnswer
	}
	_, back, returns, _ := p.net.way(to, p.addr)
	if !returns {
		<-end.C
		return nil, errNoAnswer
	}
	Pass(back)
	return answer.Response, answer.Error
}

// take hands a request to the engine of this end, and gives up at end. nil: no answer.
func (p *port) take(command any, body io.Reader, end <-chan time.Time) *raft.RPCResponse {
	answers := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: command, Reader: body, RespChan: answers}
	p.mu.Lock()
	beat := p.beat
	p.mu.Unlock()
	if a, ok := command.(*raft.AppendEntriesRequest); ok && beat != nil && a.PrevLogEntry == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0 {
		select {
		case <-p.closed:
			return nil
		default:
		}
		beat(rpc)
	} else {
		select {
		case p.calls <- rpc:
		case <-p.closed:
			return nil
		case <-end:
			return nil
		}
	}
	select {
	case a := <-answers:
		return &a
	case <-p.closed:
		return nil
	case <-end:
		return nil
	}
}

func answer[T any](got any, err error, into *T) error {
	if err == nil {
		*into = *got.(*T)
	}
	return err
}

func (p *port) AppendEntries(_ raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	own := *args // The engine uses it again while a late one may still be on its way.
	got, err := p.call(to, &own, nil)
	return answer(got, err, resp)
}

func (p *port) RequestVote(_ raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	got, err := p.call(to, args, nil)
	return answer(got, err, resp)
}

func (p *port) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	got, err := p.call(to, args, nil)
	return answer(got, err, resp)
}

// A snapshot and a hand-over go over connections of their own, on which nothing comes twice: there they arrive or do not.
func (p *port) straight(to raft.ServerAddress, command any, body io.Reader) (any, error) {
	if fails, _ := p.net.reset(p.addr, to); fails {
		return nil, io.EOF
	}
	there, delay, arrives, _ := p.net.way(p.addr, to)
	if !arrives || there == nil {
		Pass(p.net.Timeout)
		return nil, errNoAnswer
	}
	Pass(delay)
	end := time.NewTimer(callMax)
	defer end.Stop()
	if answer := there.take(command, body, end.C); answer != nil {
		return answer.Response, answer.Error
	}
	return nil, errNoAnswer
}

func (p *port) InstallSnapshot(
	_ raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	got, err := p.straight(to, args, data)
	return answer(got, err, resp)
}

func (p *port) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	got, err := p.straight(to, args, nil)
	return answer(got, err, resp)
}

func (p *port) Consumer() <-chan raft.RPC                                  { return p.calls }
func (p *port) LocalAddr() raft.ServerAddress                              { return "[::]:7101" } // as of nodes that listen everywhere
func (p *port) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }
func (p *port) DecodePeer(b []byte) raft.ServerAddress                     { return raft.ServerAddress(b) }

func (p *port) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (p *port) SetHeartbeatHandler(beat func(raft.RPC)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beat = beat
}

func (p *port) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}
