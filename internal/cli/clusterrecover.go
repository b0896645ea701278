package cli

import (
	"bufio"
	"context"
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

type recoverFlags struct{ file, data, peers, confirm, by, reason string }

func (c *cli) clusterRecoverCommand() *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use:     "recover --config FILE --peers FILE",
		Short:   "Rebuild the cluster from surviving nodes after permanent loss of quorum",
		Example: "  failshut cluster recover --config n3.yaml --peers survivors.yaml --confirm local",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return c.clusterRecover(f) },
	}
	cmd.Flags().StringVar(&f.file, "config", "", "node config file (required)")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory (default: node.data in the config file)")
	cmd.Flags().StringVar(&f.peers, "peers", "", "YAML file that lists the surviving members (required)")
	cmd.Flags().StringVar(&f.confirm, "confirm", "", "name of the cluster; giving it here skips the confirmation prompt")
	cmd.Flags().StringVar(&f.reason, "reason", "", "reason for the recovery, for the audit log")
	cmd.Flags().StringVar(&f.by, "by", "", "operator name to record in the audit log; the name is not verified")
	return cmd
}

// maxPeersBytes limits how much of the --peers file is read.
const maxPeersBytes = 64 << 10

func (c *cli) clusterRecover(f recoverFlags) error {
	file, err := c.loadConfig("config", f.file, config.KindNode)
	if err != nil {
		return err
	}
	if f.peers == "" {
		return usagef("--peers is missing, want a file that lists the surviving members")
	}
	src, err := readLimited(f.peers, maxPeersBytes)
	if err != nil {
		return withExit(ExitFailure, err)
	}
	left, err := config.ReadPeers(f.peers, src, file.Node.Cluster.TLS)
	if err != nil {
		return withExit(ExitConfig, err)
	}
	if err := c.confirm(f.confirm, file.Node.Cluster.Name, os.Stdin); err != nil {
		return err
	}
	a, err := daemon.RecoverCluster(context.Background(), file, dataDir(f.data, f.file, file), left, f.by, f.reason, c.now())
	switch {
	case errors.Is(err, cluster.ErrNotFounded), errors.Is(err, datadir.ErrLocked), errors.Is(err, risk.ErrFrozen):
		return withExit(ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return withExit(ExitConfig, err)
	case err != nil:
		return withExit(ExitFailure, err)
	}
	return printResult(c.stdout, c.output, a)
}

// confirm requires the operator to give the cluster name, either in flag or at a terminal prompt.
func (c *cli) confirm(flag, name string, in *os.File) error {
	if flag == "" {
		if info, err := in.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
			return usagef("standard input is not a terminal: pass the cluster name with --confirm")
		}
		_, _ = fmt.Fprintf(c.stderr, "Changes stored only on the lost nodes will be discarded. Type the cluster name to continue: ")
		var err error
		if flag, err = readLine(in); err != nil {
			return err
		}
	}
	if flag != name {
		return usagef("%q is not the name of this cluster; nothing was changed", flag)
	}
	return nil
}

// readLine reads up to a newline or EOF and trims surrounding space.
func readLine(in io.Reader) (string, error) {
	line, err := bufio.NewReader(io.LimitReader(in, 1<<10)).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	return strings.TrimSpace(line), nil
}
