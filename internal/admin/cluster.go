package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
)

// ClusterResponse is what `cluster peers` prints: the members as this node knows them. Only the leader knows how far the others are.
type ClusterResponse struct {
	Schema      string         `json:"schema"`
	Cluster     string         `json:"cluster"`
	Node        string         `json:"node"`
	Term        uint64         `json:"term"`
	Leader      *string        `json:"leader"`
	CommitIndex uint64         `json:"commit_index"`
	ConfigIndex uint64         `json:"config_index"`
	Nodes       []memberAnswer `json:"nodes"`
}

type memberAnswer struct {
	ID            string  `json:"id"`
	Addr          string  `json:"addr"`
	Role          string  `json:"role"`
	State         string  `json:"state"` // leader, follower, or down: no frames come from it
	Healthy       bool    `json:"healthy"`
	LastContactMS *int64  `json:"last_contact_ms"` // of its answers to the leader; null where that is not known
	Lag           *uint64 `json:"lag"`             // entries that it lacks; likewise
	Version       *string `json:"version"`         // its build, as it said when it was last met
	CertDaysLeft  *int    `json:"cert_days_left"`  // of this node's own
	node.PeerHealth
}

// Cluster lists the members.
func (f *Service) Cluster() any {
	a := ClusterResponse{Schema: "failshut.cluster.peers/1", Cluster: f.n.Plan().Cluster, Node: f.n.Plan().Node, Nodes: []memberAnswer{}}
	p := f.n.Peers()
	if p == nil {
		return a
	}
	m := p.Member()
	all := m.Members()
	a.Term, a.CommitIndex, a.ConfigIndex = all.Term, all.Commit, all.Index
	if l := m.Leader(); l != "" {
		a.Leader = &l
	}
	up := map[string]link.Peer{}
	if p.Link() != nil {
		for _, x := range p.Link().Peers() {
			up[x.Node] = x
		}
	}
	for _, x := range all.List {
		a.Nodes = append(a.Nodes, f.memberOf(p, x, up[x.ID]))
	}
	return a
}

func (f *Service) memberOf(p *node.Peers, x cluster.Member, met link.Peer) memberAnswer {
	out := memberAnswer{ID: x.ID, Addr: x.Addr, Role: roleWord(x.Role), State: "follower", Healthy: x.Healthy, PeerHealth: p.HealthOf(x.ID)}
	if m := p.Member(); m.Leader() != f.n.Plan().Node { // only the leader hears from the others' logs
		out.Healthy = x.ID == f.n.Plan().Node || met.Up
	}
	switch {
	case x.Leads:
		out.State, out.Healthy = "leader", x.ID == f.n.Plan().Node || met.Up
	case x.ID != f.n.Plan().Node && !met.Up:
		out.State = "down"
	}
	if x.ID == f.n.Plan().Node {
		build := nodeplan.Build()
		out.Version = &build
		if p.Link() != nil {
			if days, shows := p.Link().DaysLeft(); shows {
				out.CertDaysLeft = &days
			}
		}
	} else if met.Said.Build != "" {
		out.Version = &met.Said.Build
	}
	if x.Silent >= 0 {
		ms, lag := x.Silent.Milliseconds(), x.Lag
		out.LastContactMS, out.Lag = &ms, &lag
	}
	return out
}

func roleWord(r cluster.Role) string {
	if r == cluster.Voter {
		return "voter"
	}
	return "nonvoter"
}

// ChangeResponse is how far a change of the members has come.
type ChangeResponse struct {
	Schema string `json:"schema"`
	ID     string `json:"id"`
	Step   string `json:"step"` // done, or catching_up: ask again
	Lag    uint64 `json:"lag"`
}

// AddMember asks the leader to let a node in.
func (f *Service) AddMember(ctx context.Context, r control.MemberRequest) (any, error) {
	role := cluster.NonVoter
	if r.Voter {
		role = cluster.Voter
	}
	if r.ID == "" || r.Addr == "" {
		return nil, wrongWord(errors.New("id and addr are missing, want both"))
	}
	host, port, _ := net.SplitHostPort(r.Addr)
	if n, err := strconv.ParseUint(port, 10, 16); host == "" || n == 0 || err != nil { // a member keeps its address, and its removal uses its name up
		return nil, wrongWord(fmt.Errorf("addr is %q, want host:port", r.Addr))
	}
	return f.change(r.ID, r.Expect, func(m *cluster.Node, seen uint64) error {
		return m.Add(ctx, cluster.Peer{ID: r.ID, Addr: r.Addr, Role: role}, seen)
	}, func(l *link.Link, leader string) (link.Step, error) {
		return l.Join(ctx, leader, link.Join{ID: r.ID, Addr: r.Addr, Role: role})
	})
}

// RemoveMember asks the leader to leave a node out. One that owns an account may have orders at the venue: it has to be given up first.
func (f *Service) RemoveMember(ctx context.Context, r control.LeaveRequest) (any, error) {
	if owned := f.n.Desk.Owned(r.ID); len(owned) > 0 {
		return nil, control.Precondition("OWNS_ACCOUNTS", "node %s owns the accounts %v, want a node that owns none", r.ID, owned)
	}
	return f.change(r.ID, r.Expect, func(m *cluster.Node, seen uint64) error { return m.Remove(ctx, r.ID, seen) },
		func(l *link.Link, leader string) (link.Step, error) {
			return l.Leave(ctx, leader, link.Leave{ID: r.ID})
		})
}

// change makes a change of the members here, where this node leads, or asks the one that does.
func (f *Service) change(id, expect string, here func(*cluster.Node, uint64) error, there func(*link.Link, string) (link.Step, error)) (any, error) {
	seen, err := revisionOf(expect)
	if err != nil {
		return nil, err
	}
	p := f.n.Peers()
	if p == nil || p.Link() == nil {
		return nil, control.Precondition("ALONE", "this node was founded alone: it has no port for others")
	}
	step, err := p.ChangeMembers(func(m *cluster.Node) error { return here(m, seen) })
	if other, elsewhere := errors.AsType[link.NotLeader](err); elsewhere {
		if other.Leader == "" || seen != 0 {
			return nil, control.Precondition("NOT_LEADER", "this node does not lead, want the leader: %q", other.Leader)
		}
		step, err = there(p.Link(), other.Leader)
	}
	if err != nil {
		return nil, changeRefused(err)
	}
	return ChangeResponse{Schema: "failshut.cluster.change/1", ID: id, Step: step.Step, Lag: step.Lag}, nil
}

// changeRefused says whether a change is not made, or nobody knows.
func changeRefused(err error) error {
	if errors.Is(err, cluster.ErrFateUnknown) {
		return &control.Problem{Status: http.StatusGatewayTimeout, Code: "unreachable", Message: err.Error(), Exit: 4}
	}
	if r, is := errors.AsType[link.Refused](err); is && r.Code == "refused" { // the leader's own words say so already
		return control.Precondition("refused", "%s", r.Why)
	}
	return control.Precondition("refused", "%v", err)
}

// TransferResponse says who led and who leads.
type TransferResponse struct {
	Schema string `json:"schema"`
	From   string `json:"from"`
	To     string `json:"to"`
	Term   uint64 `json:"term"`
	TookMS int64  `json:"took_ms"`
}

// Transfer hands the leadership over. Only the leader can.
func (f *Service) Transfer(ctx context.Context, r control.TransferRequest) (any, error) {
	p := f.n.Peers()
	if p == nil {
		return nil, control.Precondition("ALONE", "the log of this node is in memory")
	}
	m := p.Member()
	if leader := m.Leader(); leader != f.n.Plan().Node {
		return nil, control.Precondition("NOT_LEADER", "this node does not lead, want the leader: %s", strconv.Quote(leader))
	}
	began := f.n.Now().Mono
	if err := m.Transfer(ctx, r.To); err != nil {
		return nil, changeRefused(err)
	}
	return TransferResponse{
		Schema: "failshut.cluster.transfer/1", From: f.n.Plan().Node, To: m.Leader(), Term: m.Term(), TookMS: time.Duration(f.n.Now().Mono - began).Milliseconds(),
	}, nil
}
