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
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

// Cluster lists the members.
func (svc *Service) Cluster() api.Cluster {
	a := api.Cluster{Schema: "failshut.cluster.peers/1", Cluster: svc.n.Plan().Cluster, Node: svc.n.Plan().Node, Nodes: []api.Member{}}
	a.Warnings = append([]string{}, svc.n.StandbyWarnings()...)
	a.Warnings = append(a.Warnings, svc.n.Peers().AddressWarnings()...)
	p := svc.n.Peers()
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
		a.Nodes = append(a.Nodes, svc.memberOf(p, x, up[x.ID]))
	}
	return a
}

func (svc *Service) memberOf(p *node.Peers, x cluster.Member, met link.Peer) api.Member {
	out := api.Member{ID: x.ID, Addr: x.Addr, Role: roleWord(x.Role), State: "follower", Healthy: x.Healthy, PeerHealth: p.HealthOf(x.ID)}
	out.Owns, out.StandbyFor = svc.rolesOf(x.ID, svc.n.FirmAccounts())
	if m := p.Member(); m.Leader() != svc.n.Plan().Node { // only the leader tracks replication health
		out.Healthy = x.ID == svc.n.Plan().Node || met.Up
	}
	switch {
	case x.Leads:
		out.State, out.Healthy = "leader", x.ID == svc.n.Plan().Node || met.Up
	case x.ID != svc.n.Plan().Node && !met.Up:
		out.State = "down"
	}
	if x.ID == svc.n.Plan().Node {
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

// AddMember asks the leader to add a node to the cluster.
func (svc *Service) AddMember(ctx context.Context, r control.MemberRequest) (api.MemberChange, error) {
	role := cluster.NonVoter
	if r.Voter {
		role = cluster.Voter
	}
	if err := checkMember("add cluster member", r.ID, r.Addr); err != nil {
		return api.MemberChange{}, err
	}
	return svc.change(r.ID, roleWord(role), r.Expect, func(m *cluster.Node, seen uint64) error {
		return m.Add(ctx, cluster.Peer{ID: r.ID, Addr: r.Addr, Role: role}, seen)
	}, func(l *link.Link, leader string) (link.Step, error) {
		return l.Join(ctx, leader, link.Join{ID: r.ID, Addr: r.Addr, Role: role})
	})
}

// checkMember validates a member's ID and address.
func checkMember(operation, id, addr string) error {
	if id == "" || addr == "" {
		return usageError(fmt.Errorf("%s: id and addr are required", operation))
	}
	host, port, _ := net.SplitHostPort(addr)
	if n, err := strconv.ParseUint(port, 10, 16); host == "" || n == 0 || err != nil {
		return usageError(fmt.Errorf("%s: addr is %q, want host:port", operation, addr))
	}
	return nil
}

// RemoveMember asks the leader to remove a node. It rejects a node that owns accounts, which may
// have orders at the venue, unless a successor can take them over.
func (svc *Service) RemoveMember(ctx context.Context, r control.LeaveRequest) (api.MemberChange, error) {
	if owned := svc.n.Risk.Owned(r.ID); len(owned) > 0 && svc.n.Risk.Successor(r.ID) == r.ID {
		return api.MemberChange{}, control.Precondition("OWNS_ACCOUNTS", "cannot remove node %s while it owns the "+
			"accounts %v; drain it, or use `failshut cluster replace`", r.ID, owned)
	}
	return svc.change(r.ID, noRole, r.Expect, func(m *cluster.Node, seen uint64) error { return m.Remove(ctx, r.ID, seen) },
		func(l *link.Link, leader string) (link.Step, error) {
			return l.Leave(ctx, leader, link.Leave{ID: r.ID})
		})
}

// change applies a membership change if this node is the leader, and otherwise forwards it.
func (svc *Service) change(id, role, expect string, here func(*cluster.Node, uint64) error,
	there func(*link.Link, string) (link.Step, error),
) (api.MemberChange, error) {
	seen, err := revisionOf(expect)
	if err != nil {
		return api.MemberChange{}, err
	}
	p := svc.n.Peers()
	if p == nil || p.Link() == nil {
		return api.MemberChange{}, control.Precondition("ALONE", "this node was initialized as a single-node "+
			"cluster and has no cluster port")
	}
	before := memberRole(p.Member(), id)
	step, err := p.ChangeMembers(func(m *cluster.Node) error { return here(m, seen) })
	if other, elsewhere := errors.AsType[link.NotLeader](err); elsewhere {
		if other.Leader == "" || seen != 0 {
			return api.MemberChange{}, control.Precondition("NOT_LEADER", "this node is not the leader; send the "+
				"request to the leader (%q)", other.Leader)
		}
		step, err = there(p.Link(), other.Leader)
	}
	if err != nil {
		return api.MemberChange{}, changeRefused(err)
	}
	if step.Step != "done" { // a member does not vote until it has caught up
		role = roleWord(cluster.NonVoter)
	}
	return api.MemberChange{
		Schema: "failshut.cluster.change/1", ID: id, Step: step.Step, Lag: step.Lag,
		Audit: api.Changed(api.Values{"role": before}, api.Values{"role": role}),
	}, nil
}

// changeRefused converts err to an API error that distinguishes a rejection from an unknown
// outcome.
func changeRefused(err error) error {
	if errors.Is(err, cluster.ErrFateUnknown) {
		return &control.Problem{Status: http.StatusGatewayTimeout, Code: "unreachable", Message: err.Error(), Exit: 4}
	}
	if r, is := errors.AsType[link.Refused](err); is && r.Code == "refused" { // the leader's message needs no prefix
		return control.Precondition("refused", "%s", r.Why)
	}
	return control.Precondition("refused", "%v", err)
}

// Transfer moves leadership to another node. It fails unless this node is the leader.
func (svc *Service) Transfer(ctx context.Context, r control.TransferRequest) (api.Transfer, error) {
	p := svc.n.Peers()
	if p == nil {
		return api.Transfer{}, control.Precondition("ALONE", "cannot transfer leadership: this node is not running Raft")
	}
	m := p.Member()
	if leader := m.Leader(); leader != svc.n.Plan().Node {
		return api.Transfer{}, control.Precondition("NOT_LEADER", "this node is not the leader; send the request to "+
			"the leader (%s)", strconv.Quote(leader))
	}
	began := svc.n.Now().Mono
	if err := m.Transfer(ctx, r.To); err != nil {
		return api.Transfer{}, changeRefused(err)
	}
	return api.Transfer{
		Schema: "failshut.cluster.transfer/1", From: svc.n.Plan().Node, To: m.Leader(), Term: m.Term(), TookMS: time.Duration(svc.n.Now().Mono - began).Milliseconds(),
	}, nil
}

// MembersBehind returns the other members whose heartbeats do not show that they have applied a Raft
// index, and whether this node is connected to any of them. The list is nil until the node knows its
// members.
func (svc *Service) MembersBehind(index uint64) (members []string, connected bool) {
	p := svc.n.Peers()
	if p == nil {
		return nil, false
	}
	if members = []string{}; p.Link() == nil {
		return members, false
	}
	up := map[string]bool{}
	for _, x := range p.Link().Peers() {
		up[x.Node] = x.Up
	}
	for _, m := range p.Member().Members().List {
		if applied := p.HealthOf(m.ID).AppliedIndex; m.ID != svc.n.Plan().Node && (applied == nil || *applied < index) {
			members, connected = append(members, m.ID), connected || up[m.ID]
		}
	}
	return members, connected
}
