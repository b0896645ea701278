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
	parent := &cobra.Command{Use: "cluster", Short: "The replicated risk state of a node's cluster", Args: cobra.NoArgs, RunE: help}
	var file, data string
	var join bool
	found := &cobra.Command{
		Use:     "init --config FILE",
		Short:   "Make a node's part of the founding of its cluster, once before its first run",
		Example: "  failshut cluster init --config node.yaml",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return c.clusterInit(file, data, join) },
	}
	found.Flags().StringVar(&file, "config", "", "node file")
	found.Flags().StringVar(&data, "data", "", "data directory (node.data of the file without it)")
	found.Flags().BoolVar(&join, "join", false, "the cluster is there: `cluster add` will let this node in")
	parent.AddCommand(found, c.clusterPeersCommand(), c.clusterAddCommand(), c.clusterRemoveCommand(), c.clusterTransferCommand(), c.clusterRecoverCommand())
	return parent
}

func (c *cli) clusterPeersCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "peers",
		Short:   "The members of a node's cluster, who leads, and how far each is",
		Example: "  failshut cluster peers --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.get(cmd.Context(), f, "/api/v1/cluster", "failshut.cluster.peers/1", nil)
		},
	}
	f.on(cmd)
	return cmd
}

func (c *cli) clusterAddCommand() *cobra.Command {
	var f mutationFlags
	var voter bool
	cmd := &cobra.Command{
		Use:     "add ID HOST:PORT --reason TEXT",
		Short:   "Let a node into the cluster, or give it a vote; repeat it until the step is done",
		Example: "  failshut cluster add n4 127.0.0.1:7104 --voter --reason 'a fourth machine'",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.reasoned(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/members", "failshut.cluster.change/1", control.MemberRequest{
				ID: args[0], Addr: args[1], Voter: voter, Reason: f.reason, By: f.by, Expect: f.expect,
			})
		},
	}
	f.on(cmd)
	cmd.Flags().BoolVar(&voter, "voter", false, "it counts in the quorum")
	cmd.Flags().StringVar(&f.expect, "expect", "", "only while config_index of `cluster peers` is this; at the leader alone")
	return cmd
}

func (c *cli) clusterRemoveCommand() *cobra.Command {
	var f mutationFlags
	cmd := &cobra.Command{
		Use:     "remove ID --reason TEXT",
		Short:   "Leave a node out of the cluster, for ever: it comes back under another name",
		Example: "  failshut cluster remove n4 --reason 'the machine is gone'",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.reasoned(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/members/"+url.PathEscape(args[0])+"/remove", "failshut.cluster.change/1", control.LeaveRequest{
				Reason: f.reason, By: f.by, Expect: f.expect,
			})
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&f.expect, "expect", "", "only while config_index of `cluster peers` is this; at the leader alone")
	return cmd
}

func (c *cli) clusterTransferCommand() *cobra.Command {
	var f mutationFlags
	var to string
	cmd := &cobra.Command{
		Use:     "transfer --reason TEXT",
		Short:   "Have another node lead; asked of the leader",
		Example: "  failshut cluster transfer --to n2 --reason 'n1 gets another disk'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.reasoned(); err != nil {
				return err
			}
			return c.post(cmd.Context(), f, "/api/v1/cluster/transfer", "failshut.cluster.transfer/1", control.TransferRequest{To: to, Reason: f.reason, By: f.by})
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&to, "to", "", "a voter; the one that has most of the log without it")
	return cmd
}

type clusterInitAnswer struct {
	Schema       string   `json:"schema"`
	ClusterID    string   `json:"cluster_id"`
	Node         string   `json:"node"`
	Generation   int      `json:"generation"`
	Voters       []string `json:"voters"`
	Bootstrapped bool     `json:"bootstrapped"`
}

func (c *cli) clusterInit(name, data string, join bool) error {
	f, err := c.fileOf("config", name, config.KindNode)
	if err != nil {
		return err
	}
	dir := dataOf(data, name, f)
	switch err := daemon.InitCluster(f, dir, filepath.Dir(name), join, c.clock()); {
	case errors.Is(err, cluster.ErrFounded), errors.Is(err, datadir.ErrUsed), errors.Is(err, datadir.ErrLocked):
		return endWith(ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return endWith(ExitConfig, err)
	case err != nil:
		return endWith(ExitFailure, err)
	}
	var voters []string
	for _, p := range f.Node.Cluster.Peers {
		if p.Role == "voter" {
			voters = append(voters, p.ID)
		}
	}
	return answer(c.stdout, c.output, clusterInitAnswer{
		Schema: "failshut.cluster.init/1", ClusterID: f.Node.Cluster.Name, Node: f.Node.Node.ID, Generation: 1,
		Voters: voters, Bootstrapped: !join,
	})
}
