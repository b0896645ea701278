package tickrig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/util/freeport"
)

// standbyEnv is set in the environment of a standby's process.
const standbyEnv = "FAILSHUT_BENCH_STANDBY"

const (
	ownerID        = "n1"
	standbyID      = "n2"
	catchUpTimeout = 5 * time.Minute
)

// Standby is a second node, in a process of its own, to which the measured node replicates its account
// over mutual TLS. It does not vote and gets no market data.
type Standby struct {
	command  []string
	addrs    [3]string // the owner's and the standby's cluster ports, and the standby's feed
	releases []func()
	spec     nodeSpec
	process  *process // nil until Start
}

// NewStandby returns a standby for NodeConfig.Standby. Its command must call [Serve].
func NewStandby(command []string) (*Standby, error) {
	s := &Standby{command: command}
	for i := range s.addrs {
		port, release, err := freeport.Reserve()
		if err != nil {
			s.Close()
			return nil, err
		}
		s.addrs[i], s.releases = freeport.Address(port), append(s.releases, release)
	}
	return s, nil
}

// join derives the standby's spec from the owner's, and returns the owner's as a member of their cluster.
func (s *Standby) join(owner nodeSpec) nodeSpec {
	owner.Failover = fmt.Sprintf(", home: %s, standby: [%s]", ownerID, standbyID)
	s.spec = owner
	s.spec.ID, s.spec.Venue.Feed = standbyID, s.addrs[2]
	for i, member := range []*nodeSpec{&owner, &s.spec} {
		member.Settings += fmt.Sprintf(`
journal: {group: "%d0"}
cluster:
  name: bench
  listen: %q
  tls: {mode: mutual, cert: certs/$NODE.pem, key: certs/$NODE.key, ca: certs/ca.pem}
  peers: [{id: %s, addr: %q, role: voter}, {id: %s, addr: %q, role: nonvoter}]
`, i+1, s.addrs[i], ownerID, s.addrs[0], standbyID, s.addrs[1])
	}
	return owner
}

// Start starts the standby of a running node with an empty disk, and waits until it is in sync. The process
// ends with ctx or Close.
func (s *Standby) Start(ctx context.Context, owner *Client) (err error) {
	if s.process, err = startProcess(ctx, "standby", s.command, standbyEnv+"=1"); err != nil {
		return err
	}
	if err = s.process.requests.Encode(s.spec); err == nil {
		err = s.process.receive(new(bool), 0)
	}
	if err != nil {
		return s.process.failed(ctx, err)
	}
	if err := within(ctx, catchUpTimeout, owner.Replicated); err != nil {
		return fmt.Errorf("wait for the standby to be in sync: %w (%+v)", err, owner.Node.AccountOf(clientID).Standbys())
	}
	return nil
}

// Close stops the standby.
func (s *Standby) Close() {
	if s.process != nil {
		s.process.stop()
	}
	for _, release := range s.releases {
		release()
	}
}

// Replicated reports whether the node's orders wait for a standby.
func (c *Client) Replicated() bool { return len(c.Node.AccountOf(clientID).InSync()) > 0 }

// serveStandby runs the node that the first request describes, until the benchmark ends.
func serveStandby(ctx context.Context, requests *json.Decoder, replies *json.Encoder, change func(*nodeplan.Plan)) error {
	var spec nodeSpec
	if err := requests.Decode(&spec); err != nil {
		return fmt.Errorf("read benchmark request: %w", err)
	}
	metrics, hooks := node.NewMetrics()
	d, err := spec.open(ctx, daemon.Config{Defs: buyers(new(atomic.Bool)), Metrics: metrics, Hooks: hooks, Change: change})
	if err != nil {
		return err
	}
	if err = replies.Encode(true); err == nil {
		err = requests.Decode(&spec)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, stopNode(ctx, d))
}
