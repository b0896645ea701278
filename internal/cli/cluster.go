package cli

import (
	"errors"
	"net/url"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/daemon"
	"github.com/failshut/failshut/internal/datadir"
)

func (c *cli) clusterCommand() *cobra.Command {
	parent := &cobra.Command{Use: "cluster", Short: "Manage the Raft cluster that replicates risk state", Args: cobra.NoArgs, RunE: help}
	var file, data string
	var join bool
	initCmd := &cobra.Command{
		Use:     "init --config FILE",
		Short:   "Bootstrap this node's Raft state (run once, before the first start)",
		Example: "  failshut cluster init --config node.yaml",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return c.clusterInit(file, data, join) },
	}
	initCmd.Flags().StringVar(&file, "config", "", "node config file (required)")
	initCmd.Flags().StringVar(&data, "data", "", "data directory (default: node.data in the config file)")
	initCmd.Flags().BoolVar(&join, "join", false, "prepare to join an existing cluster instead of creating one")
	parent.AddCommand(initCmd, c.clusterPeersCommand(), c.clusterAddCommand(), c.clusterRemoveCommand(), c.clusterTransferCommand(), c.clusterRecoverCommand())
	return parent
}

func (c *cli) clusterPeersCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "peers",
		Short:   "Show cluster members, the leader and replication progress",
		Example: "  failshut cluster peers --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.get(cmd.Context(), f, "/api/v1/cluster", response{schema: "failshut.cluster.peers/1"})
		},
	}
	f.register(cmd)
	return cmd
}

func (c *cli) clusterAddCommand() *cobra.Command {
	var f mutationFlags
	var voter bool
	cmd := &cobra.Command{
		Use:     "add ID HOST:PORT --reason TEXT",
		Short:   "Add a node to the cluster, or promote it to voter",
		Example: "  failshut cluster add n4 127.0.0.1:7104 --voter --reason 'a fourth machine'",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.requireReason(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/members", "failshut.cluster.change/1", control.MemberRequest{
				ID: args[0], Addr: args[1], Voter: voter, Reason: f.reason, By: f.by, Expect: f.expect,
			})
		},
	}
	f.register(cmd)
	cmd.Flags().BoolVar(&voter, "voter", false, "make the node a voter once it has caught up with the Raft log")
	cmd.Flags().StringVar(&f.expect, "expect", "", "expected version of the member list, shown as the config index by 'failshut cluster peers'; the command fails if it differs (--addr must be the leader)")
	return cmd
}

func (c *cli) clusterRemoveCommand() *cobra.Command {
	var f mutationFlags
	cmd := &cobra.Command{
		Use:     "remove ID --reason TEXT",
		Short:   "Permanently remove a node from the cluster",
		Example: "  failshut cluster remove n4 --reason 'the machine is gone'",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.requireReason(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/members/"+url.PathEscape(args[0])+"/remove", "failshut.cluster.change/1", control.LeaveRequest{
				Reason: f.reason, By: f.by, Expect: f.expect,
			})
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.expect, "expect", "", "expected version of the member list, shown as the config index by 'failshut cluster peers'; the command fails if it differs (--addr must be the leader)")
	return cmd
}

func (c *cli) clusterTransferCommand() *cobra.Command {
	var f mutationFlags
	var to string
	cmd := &cobra.Command{
		Use:     "transfer --reason TEXT",
		Short:   "Transfer leadership to another node",
		Example: "  failshut cluster transfer --to n2 --reason 'replacing a disk on n1'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.requireReason(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/transfer", "failshut.cluster.transfer/1", control.TransferRequest{To: to, Reason: f.reason, By: f.by})
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&to, "to", "", "ID of the new leader (default: the most up-to-date voter)")
	return cmd
}

type clusterInitOutput struct {
	Schema       string   `json:"schema"`
	ClusterID    string   `json:"cluster_id"`
	Node         string   `json:"node"`
	Generation   int      `json:"generation"`
	Voters       []string `json:"voters"`
	Bootstrapped bool     `json:"bootstrapped"`
}

func (c *cli) clusterInit(name, data string, join bool) error {
	f, err := c.loadConfig("config", name, config.KindNode)
	if err != nil {
		return err
	}
	dir := dataDir(data, name, f)
	switch err := daemon.InitCluster(f, dir, filepath.Dir(name), join, c.now()); {
	case errors.Is(err, cluster.ErrFounded), errors.Is(err, datadir.ErrNotEmpty), errors.Is(err, datadir.ErrLocked):
		return withExit(ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return withExit(ExitConfig, err)
	case err != nil:
		return withExit(ExitFailure, err)
	}
	var voters []string
	for _, p := range f.Node.Cluster.Peers {
		if p.Role == "voter" {
			voters = append(voters, p.ID)
		}
	}
	return printResult(c.stdout, c.output, clusterInitOutput{
		Schema: "failshut.cluster.init/1", ClusterID: f.Node.Cluster.Name, Node: f.Node.Node.ID, Generation: 1,
		Voters: voters, Bootstrapped: !join,
	})
}
