package failshut

import (
	"context"
	"log/slog"

	"github.com/failshut/failshut/internal/cli"
	"github.com/failshut/failshut/internal/cli/serve"
)

// NodeOptions are the arguments of [App.Start]. The strings are the flags of `failshut run`.
type NodeOptions struct {
	Config string // --config: the node's config file; required
	Data   string // --data: the data directory; empty means node.data of the config file
	Member string // --node: this node's ID in a config file that a cluster shares
	Venue  string // --venue: the config file of a simulated exchange; empty means the built-in one

	// Log receives the node's log and progress messages, in place of the config file's node.log.
	// If it is nil, they go to standard error as node.log specifies. The node queues its
	// records and handles them on one goroutine, so a handler that blocks loses records and delays
	// nothing. Values other than errors and slog's own kinds arrive in their printed form.
	Log *slog.Logger
}

// Node is a trading node that runs inside the calling program. Its methods are safe for concurrent
// use.
type Node struct{ embedded *serve.Embedded }

// Start starts the node that `failshut run` would, and returns once its components are running.
// `failshut init` or `failshut cluster init` must have initialized the data directory. The node
// shuts down gracefully when ctx ends, so do not pass a context that only limits the start.
//
// Start changes nothing that belongs to the process, such as signal handlers, crash settings or the
// default logger. Nodes with their own data directories and addresses can share a process.
//
// After an error nothing is running, and Start can be called again. If ctx ended first, the error
// wraps its cause; components that were starting finish their start and are then shut down.
func (a App) Start(ctx context.Context, o NodeOptions) (*Node, error) {
	e, err := cli.Start(ctx, serve.EmbedOptions(o), cli.Extensions(a))
	if err != nil {
		return nil, err
	}
	return &Node{e}, nil
}

// Ready waits until `failshut status --ready` would succeed: every component is ready, the cluster
// has a leader, and a standby is in sync. Risk controls may still block orders. Ready returns an
// error if ctx ends or the node stops first; the end of ctx does not stop the node.
func (n *Node) Ready(ctx context.Context) error { return n.embedded.Ready(ctx) }

// Stop shuts the node down as SIGTERM does for `failshut run`, and returns the result of
// [Node.Wait]. If ctx ends first, Stop returns an error that wraps its cause, and the shutdown
// continues: the cancellation of open orders is never skipped.
func (n *Node) Stop(ctx context.Context) error { return n.embedded.Stop(ctx) }

// Wait waits until the node has stopped and released its data directory. It returns nil after a
// clean shutdown. Otherwise the error says what failed, for example that a supervisor exceeded its
// restart limit, or that the venue did not confirm the cancellation of every order.
func (n *Node) Wait() error { return n.embedded.Wait() }
