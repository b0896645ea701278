package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/daemon"
	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/risk"
)

type recoverFlags struct{ file, data, peers, confirm string }

func (c *cli) clusterRecoverCommand() *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use:   "recover --config FILE --peers FILE",
		Short: "Go on with the nodes that are left, where the quorum is lost for good",
		Long: "Go on with the nodes that are left, where the quorum is lost for good. On each of them, stopped, with the same file of peers, which names them as\n" +
			"`cluster.peers` of a node file does. What the lost nodes alone knew is gone, so everything is shut until each account was taken, and reconciled with its\n" +
			"venue, and two persons have reset the firm. The lost nodes must never run again.",
		Example: "  failshut cluster recover --config n3.yaml --peers left.yaml --confirm local",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return c.clusterRecover(f) },
	}
	cmd.Flags().StringVar(&f.file, "config", "", "node file")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory (node.data of the file without it)")
	cmd.Flags().StringVar(&f.peers, "peers", "", "file with the members that are left")
	cmd.Flags().StringVar(&f.confirm, "confirm", "", "name of the cluster, for scripts: it is asked for on a terminal")
	return cmd
}

// mostPeers bounds a file of peers in bytes.
const mostPeers = 64 << 10

func (c *cli) clusterRecover(f recoverFlags) error {
	file, err := c.fileOf("config", f.file, config.KindNode)
	if err != nil {
		return err
	}
	if f.peers == "" {
		return usagef("--peers is missing, want a file with the members that are left")
	}
	src, err := readSmall(f.peers, mostPeers)
	if err != nil {
		return endWith(ExitFailure, err)
	}
	left, err := config.ReadPeers(f.peers, src, file.Node.Cluster.TLS)
	if err != nil {
		return endWith(ExitConfig, err)
	}
	if err := c.confirmed(f.confirm, file.Node.Cluster.Name, os.Stdin); err != nil {
		return err
	}
	a, err := daemon.RecoverCluster(file, dataOf(f.data, f.file, file), left, c.clock())
	switch {
	case errors.Is(err, cluster.ErrNotFounded), errors.Is(err, datadir.ErrLocked), errors.Is(err, risk.ErrFrozen):
		return endWith(ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return endWith(ExitConfig, err)
	case err != nil:
		return endWith(ExitFailure, err)
	}
	return answer(c.stdout, c.output, a)
}

// confirmed wants the name of what is about to be changed for good: from a flag, or typed at a terminal.
func (c *cli) confirmed(flag, name string, in *os.File) error {
	if flag == "" {
		if info, err := in.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
			return usagef("--confirm is missing, want the name of the cluster: nobody can be asked here")
		}
		_, _ = fmt.Fprintf(c.stderr, "What the lost nodes alone knew is given up. Type the name of the cluster to go on: ")
		var err error
		if flag, err = typed(in); err != nil {
			return err
		}
	}
	if flag != name {
		return usagef("%q is not the name of this cluster; nothing was changed", flag)
	}
	return nil
}

// typed is a line without the space around it; the end of the input ends one too.
func typed(in io.Reader) (string, error) {
	line, err := bufio.NewReader(io.LimitReader(in, 1<<10)).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	return strings.TrimSpace(line), nil
}
