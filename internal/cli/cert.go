package cli

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/ops/pki"
)

type certOutput struct {
	Schema string     `json:"schema"`
	Files  []pki.File `json:"files"`
}

func (c *cli) certCommand() *cobra.Command {
	parent := &cobra.Command{Use: "cert", Short: "Issue and renew a cluster's TLS certificates", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.certIssueCommand(), c.certRenewCommand(), c.certReplaceCACommand())
	return parent
}

func (c *cli) certIssueCommand() *cobra.Command {
	var node, operator, program, cluster string
	var hosts, strategies []string
	cmd := &cobra.Command{
		Use:   "issue DIR --node ID | --operator NAME | --program NAME",
		Short: "Issue the certificates of a new node, an operator or a protoactor program",
		Example: "  failshut cert issue certs --node n4 --host 10.0.0.4 --host n4.example.com\n  failshut cert issue certs --operator carol\n" +
			"  failshut cert issue certs --program model --strategy follower",
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			switch {
			case !atMostOne(node, operator, program) || node+operator+program == "":
				return usagef("want one of --node, --operator and --program")
			case node == "" && len(hosts) > 0:
				return usagef("--host applies only to --node")
			case (program == "") != (len(strategies) == 0):
				return usagef("--program and --strategy need each other")
			}
			dir := pki.Dir(args[0])
			if cluster != "" {
				if err := dir.Create(cluster, c.now()); err != nil {
					return pkiError(err)
				}
			}
			if node != "" {
				return c.printCerts(dir.IssueNode(node, append(c.memberHosts(args[0], node), hosts...), c.now()))
			}
			if program != "" {
				return c.printCerts(dir.IssueProgram(program, strategies, c.now()))
			}
			return c.printCerts(dir.IssueOperator(operator, c.now()))
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "ID of the node")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "DNS name or IP address at which operators reach the node; may be repeated")
	cmd.Flags().StringVar(&operator, "operator", "", "name of the operator")
	cmd.Flags().StringVar(&program, "program", "", "name of the protoactor program")
	cmd.Flags().StringSliceVar(&strategies, "strategy", nil, "strategy that the program may reach; may be repeated")
	cmd.Flags().StringVar(&cluster, "new-ca", "", "first create a certificate authority in DIR, for the cluster with this name")
	return cmd
}

// atMostOne reports whether no more than one of the flags is set.
func atMostOne(flags ...string) bool {
	return len(slices.DeleteFunc(flags, func(f string) bool { return f == "" })) <= 1
}

// memberHosts returns the hosts that the cluster's config file in dir has for a node, if any.
func (c *cli) memberHosts(dir, id string) (hosts []string) {
	f, err := c.readMember(filepath.Join(dir, scaffold.ClusterFile), id)
	if err != nil || f.Node == nil {
		return nil
	}
	for _, p := range f.Node.Cluster.Peers {
		if p.ID == id {
			hosts = append(hosts, scaffold.Host(p.Admin), scaffold.Host(p.Addr))
		}
	}
	return slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
}

func (c *cli) certRenewCommand() *cobra.Command {
	var node, operator, program string
	var hosts []string
	cmd := &cobra.Command{
		Use:     "renew DIR",
		Short:   "Renew the certificates in a directory",
		Example: "  failshut cert renew certs\n  failshut cert renew certs --node n1 --host n1.example.com",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			switch {
			case !atMostOne(node, operator, program):
				return usagef("want at most one of --node, --operator and --program")
			case node == "" && len(hosts) > 0:
				return usagef("--host applies only to --node")
			}
			return c.printCerts(pki.Dir(args[0]).Renew(cmp.Or(node, operator, program), hosts, c.now()))
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "renew only this node's certificates")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "DNS name or IP address to add to the node's admin certificate; may be repeated")
	cmd.Flags().StringVar(&operator, "operator", "", "renew only this operator's certificate")
	cmd.Flags().StringVar(&program, "program", "", "renew only this program's certificate")
	return cmd
}

func (c *cli) certReplaceCACommand() *cobra.Command {
	var finish bool
	cmd := &cobra.Command{
		Use:     "replace-ca DIR",
		Short:   "Replace the certificate authority without stopping the cluster",
		Example: "  failshut cert replace-ca certs\n  failshut cert replace-ca certs --finish",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if finish {
				return c.printCerts(pki.Dir(args[0]).FinishReplacement())
			}
			return c.printCerts(pki.Dir(args[0]).ReplaceCA(c.now()))
		},
	}
	cmd.Flags().BoolVar(&finish, "finish", false, "stop trusting the old authority")
	return cmd
}

func (c *cli) printCerts(files []pki.File, err error) error {
	if err != nil {
		return pkiError(err)
	}
	return printResult(c.stdout, c.output, certOutput{"failshut.cert/1", files})
}

func pkiError(err error) error {
	switch {
	case errors.Is(err, pki.ErrName):
		return withExit(ExitUsage, err)
	case errors.Is(err, pki.ErrState):
		return withExit(ExitPrecondition, err)
	}
	return withExit(ExitFailure, err)
}
