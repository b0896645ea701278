// Package operate implements the commands that inspect and control a node, through its admin API or
// from its logs and backups.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
)

// Commands returns the package's top-level commands.
func Commands(env *command.Env) []*cobra.Command {
	return []*cobra.Command{
		tripCommand(env), flattenCommand(env), resetCommand(env), statusCommand(env), gateCommand(env),
		ordersCommand(env), positionsCommand(env), strategyCommand(env), limitsCommand(env), accountCommand(env),
		nodeCommand(env), sessionCommand(env), tokenCommand(env), backupCommand(env), restoreCommand(env),
		treeCommand(env), traceCommand(env), auditCommand(env), sloCommand(env), reportCommand(env),
	}
}

// ClusterCommands returns the subcommands of "cluster" that need a running node.
func ClusterCommands(env *command.Env) []*cobra.Command {
	return []*cobra.Command{
		clusterPeersCommand(env), clusterAddCommand(env), clusterRemoveCommand(env),
		clusterReplaceCommand(env), clusterTransferCommand(env),
	}
}
