package serve

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/ops/pki"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/risk"
)

func clusterInitCommand(env *command.Env) *cobra.Command {
	var file, data string
	var join bool
	cmd := &cobra.Command{
		Use:     "init --config FILE",
		Short:   "Bootstrap this node's Raft state (run once, before the first start)",
		Example: "  failshut cluster init --config node.yaml",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return clusterInit(env, file, data, join) },
	}
	cmd.Flags().StringVar(&file, "config", "", "node config file (required)")
	cmd.Flags().StringVar(&data, "data", "", "data directory (default: node.data in the config file)")
	cmd.Flags().BoolVar(&join, "join", false, "prepare to join an existing cluster instead of creating one")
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

func clusterInit(env *command.Env, name, data string, join bool) error {
	f, err := env.LoadConfig("config", name, config.KindNode)
	if err != nil {
		return err
	}
	dir := command.DataDir(data, name, f)
	switch err := daemon.InitCluster(f, dir, filepath.Dir(name), join, env.Now()); {
	case errors.Is(err, cluster.ErrFounded), errors.Is(err, datadir.ErrNotEmpty), errors.Is(err, datadir.ErrLocked):
		return command.WithExit(command.ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return command.WithExit(command.ExitConfig, err)
	case err != nil:
		return command.WithExit(command.ExitFailure, err)
	}
	var voters []string
	for _, p := range f.Node.Cluster.Peers {
		if p.Role == "voter" {
			voters = append(voters, p.ID)
		}
	}
	return env.Print(clusterInitOutput{
		Schema: "failshut.cluster.init/1", ClusterID: f.Node.Cluster.Name, Node: f.Node.Node.ID, Generation: 1 + f.Node.Cluster.Restores,
		Voters: voters, Bootstrapped: !join,
	})
}

type recoverFlags struct{ file, data, peers, confirm, by, reason string }

func clusterRecoverCommand(env *command.Env) *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use:     "recover --config FILE --peers FILE",
		Short:   "Rebuild the cluster from surviving nodes after permanent loss of quorum",
		Example: "  failshut cluster recover --config n3.yaml --peers survivors.yaml --confirm local",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return clusterRecover(env, f) },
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

func clusterRecover(env *command.Env, f recoverFlags) error {
	file, err := env.LoadConfig("config", f.file, config.KindNode)
	if err != nil {
		return err
	}
	if f.peers == "" {
		return command.Usagef("--peers is missing, want a file that lists the surviving members")
	}
	src, err := command.ReadLimited(f.peers, maxPeersBytes)
	if err != nil {
		return command.WithExit(command.ExitFailure, err)
	}
	left, err := config.ReadPeers(f.peers, src, file.Node.Cluster.TLS)
	if err != nil {
		return command.WithExit(command.ExitConfig, err)
	}
	if err := confirm(env, f.confirm, file.Node.Cluster.Name, os.Stdin); err != nil {
		return err
	}
	a, err := daemon.RecoverCluster(context.Background(), file, command.DataDir(f.data, f.file, file), left, f.by, f.reason, env.Now())
	switch {
	case errors.Is(err, cluster.ErrNotFounded), errors.Is(err, datadir.ErrLocked), errors.Is(err, risk.ErrFrozen):
		return command.WithExit(command.ExitPrecondition, err)
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig):
		return command.WithExit(command.ExitConfig, err)
	case err != nil:
		return command.WithExit(command.ExitFailure, err)
	}
	return env.Print(a)
}

// confirm requires the operator to give the cluster name, either in flag or at a terminal prompt.
func confirm(env *command.Env, flag, name string, in *os.File) error {
	if flag == "" {
		if info, err := in.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
			return command.Usagef("standard input is not a terminal: pass the cluster name with --confirm")
		}
		_, _ = fmt.Fprintf(env.Stderr, "Changes stored only on the lost nodes will be discarded. Type the cluster name to continue: ")
		var err error
		if flag, err = readLine(in); err != nil {
			return err
		}
	}
	if flag != name {
		return command.Usagef("%q is not the name of this cluster; nothing was changed", flag)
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

// adminPortOffset is how far a member's admin port is above its cluster port by default.
const adminPortOffset = 100

type clusterNewFlags struct {
	name, exchange           string
	nodes, admins, operators []string
	trading                  scaffold.Node
	exchangePort             int
}

type clusterNewOutput struct {
	Schema string   `json:"schema"`
	Config string   `json:"config"`
	Venue  string   `json:"venue"`
	CA     string   `json:"ca"`
	Nodes  []string `json:"nodes"`
	Tokens []string `json:"token_files"`
	Next   []string `json:"next"`

	Profiles []string `json:"profiles"`
}

func clusterNewCommand(env *command.Env) *cobra.Command {
	var f clusterNewFlags
	cmd := &cobra.Command{
		Use:     "new DIR --node ID=HOST:PORT ...",
		Short:   "Create the config file, certificates and operator tokens of a new cluster",
		Example: "  failshut cluster new desk --node n1=10.0.0.1:7101 --node n2=10.0.0.2:7101 --node n3=10.0.0.3:7101",
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return clusterNew(cmd.Context(), env, args[0], f) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.nodes, "node", nil, "ID=HOST:PORT of a member, for traffic between the nodes; repeat for each (required)")
	flags.StringArrayVar(&f.admins, "admin", nil, "ID=HOST:PORT of a member's admin API (default: the member's host, and its port plus 100)")
	flags.StringSliceVar(&f.operators, "operator", []string{"alice", "bob"}, "names of at least two operators, separated by commas")
	flags.StringVar(&f.name, "name", "main", "name of the cluster")
	flags.StringVar(&f.exchange, "exchange", "", "host that will run the simulated exchange (default: that of the first member)")
	flags.IntVar(&f.exchangePort, "exchange-port", scaffold.DefaultFirstPort, "FIX port of the simulated exchange; its other ports move with it, up to 110 higher")
	flags.StringVar(&f.trading.Strategy, "strategy", "", "name of the strategy to run (default: sma, or else the first in this binary)")
	flags.StringSliceVar(&f.trading.Symbols, "symbols", []string{"ACME"}, "symbols to trade, separated by commas")
	return cmd
}

func clusterNew(ctx context.Context, env *command.Env, dir string, f clusterNewFlags) error {
	plan, err := planCluster(ctx, env, f)
	if err != nil {
		return err
	}
	defs, paramsErr := defsForNewFile(env, plan.Strategy)
	if err := checkNewCluster(env, dir, plan, defs); err != nil {
		return command.Usagef("cannot create a working cluster: %v", err)
	}
	switch err := plan.Write(dir, env.Now()); {
	case errors.Is(err, scaffold.ErrTaken):
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%w; name a new directory", err))
	case err != nil:
		return pkiError(err)
	}
	a := describeCluster(dir, plan)
	askForParams(env, a.Config, paramsErr)
	for _, addr := range plan.Listeners() { // not an error, because the cluster may use a real venue
		if slices.ContainsFunc(plan.Members, func(m scaffold.Member) bool { return m.Addr == addr || m.Admin == addr }) {
			env.Progressf("warning: a member and the simulated exchange both use %s; to run both, start again with another --exchange-port", addr)
		}
	}
	runs := 1 + len(plan.Members)
	return env.PrintView(a, command.Preformatted(safetext.Lines(fmt.Sprintf(
		"Created %s. Review its limits, and copy it to each machine with that node's directory.\n"+
			"Keep %s and %s off the nodes, and give each operator only their own profile and token, and ca.pem.\n\n"+
			"Start the simulated exchange on %s, and each node on its machine:\n\n  %s\n\nThen two operators allow trading:\n\n  %s",
		a.Config, filepath.Join(dir, "ca.key"), filepath.Join(dir, pki.Operators), plan.Exchange,
		strings.Join(a.Next[:runs], "\n  "), strings.Join(a.Next[runs:], "\n  ")))+"\n"))
}

func planCluster(ctx context.Context, env *command.Env, f clusterNewFlags) (plan scaffold.Cluster, err error) {
	switch {
	case len(f.nodes) < 3 || len(f.nodes) > scaffold.MaxMembers:
		return plan, command.Usagef("found %d --node flags, want 3 to %d; for a single node, use `failshut init`", len(f.nodes), scaffold.MaxMembers)
	case len(f.operators) < 2:
		return plan, command.Usagef("--operator names fewer than the two operators that approve trading")
	case f.exchangePort < 1 || f.exchangePort > scaffold.MaxFirstPort:
		return plan, command.Usagef("--exchange-port is %d, want 1 to %d", f.exchangePort, scaffold.MaxFirstPort)
	case len(f.trading.Symbols) == 0:
		return plan, command.Usagef("--symbols is empty, want at least one symbol")
	}
	if err := setInitStrategy(env, &f.trading); err != nil {
		return plan, err
	}
	plan = scaffold.Cluster{
		Name: f.name, Strategy: f.trading.Strategy, Params: f.trading.Params, Symbols: f.trading.Symbols,
		Bars: f.trading.Bars, FirstPort: f.exchangePort,
	}
	err = pki.CheckName("--name", f.name)
	for _, name := range f.operators {
		err = cmp.Or(err, pki.CheckName("--operator", name))
		plan.Operators = append(plan.Operators, scaffold.NewToken(name))
	}
	if err == nil {
		plan.Members, err = parseMembers(f.nodes, f.admins)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, env.Timeout)
		defer cancel()
		err = placeExchange(ctx, &plan, f.exchange)
	}
	return plan, command.WithExit(command.ExitUsage, err)
}

// parseMembers reads the values of --node and --admin.
func parseMembers(nodes, admins []string) (members []scaffold.Member, err error) {
	for _, text := range nodes {
		id, host, port, err := parseMember("--node", text)
		if err != nil {
			return nil, err
		}
		members = append(members, scaffold.Member{
			ID: id, Addr: net.JoinHostPort(host, strconv.Itoa(port)), Admin: net.JoinHostPort(host, strconv.Itoa(port+adminPortOffset)),
		})
	}
	for _, text := range admins {
		id, host, port, err := parseMember("--admin", text)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(members, func(m scaffold.Member) bool { return m.ID == id })
		if i < 0 {
			return nil, fmt.Errorf("--admin is %q, but no --node has the ID %s", text, id)
		}
		members[i].Admin = net.JoinHostPort(host, strconv.Itoa(port))
	}
	used := map[string]bool{}
	for _, m := range members {
		if isLoopback(scaffold.Host(m.Addr)) != isLoopback(scaffold.Host(members[0].Addr)) {
			return nil, fmt.Errorf("only one of %s and %s is a loopback address, so the nodes could not reach each other", members[0].Addr, m.Addr)
		}
		for _, addr := range []string{m.Addr, m.Admin} {
			if used[addr] {
				return nil, fmt.Errorf("the address %s is used twice; choose other ports with --node or --admin", addr)
			}
			used[addr] = true
		}
	}
	return members, nil
}

func parseMember(flag, text string) (id, host string, port int, err error) {
	id, addr, _ := strings.Cut(text, "=")
	host, digits, err := net.SplitHostPort(addr)
	number, badPort := strconv.ParseUint(digits, 10, 16)
	if err != nil || badPort != nil || number == 0 || !pki.IsHost(host) || net.ParseIP(host).IsUnspecified() {
		return "", "", 0, fmt.Errorf("%s is %q, want ID=HOST:PORT with an address that other machines can reach, such as n1=10.0.0.1:7101", flag, text)
	}
	return id, host, int(number), pki.CheckName("the ID in "+flag, id)
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// placeExchange sets the IP addresses that the simulated exchange and its market data use. If all
// nodes run on the exchange's host, loopback is enough.
func placeExchange(ctx context.Context, plan *scaffold.Cluster, host string) (err error) {
	host = cmp.Or(host, scaffold.Host(plan.Members[0].Addr))
	if isLoopback(host) || !slices.ContainsFunc(plan.Members, func(m scaffold.Member) bool { return scaffold.Host(m.Addr) != host }) {
		plan.Exchange = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		return nil
	}
	plan.Exchange, err = lookUp(ctx, host)
	for i := 0; i < len(plan.Members) && err == nil; i++ {
		plan.Members[i].IP, err = lookUp(ctx, scaffold.Host(plan.Members[i].Addr))
	}
	return err
}

// lookUp returns an IP address at which other machines reach host, preferring IPv4.
func lookUp(ctx context.Context, host string) (netip.Addr, error) {
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // returns an IP address unchanged
	for i := range all {
		all[i] = all[i].Unmap()
	}
	if all = slices.DeleteFunc(all, netip.Addr.IsLoopback); len(all) == 0 {
		return netip.Addr{}, fmt.Errorf("the simulated exchange needs the IP address of %s: %w; give IP addresses, or pass --exchange 127.0.0.1 if you will use a real venue",
			host, cmp.Or(err, errors.New("it has only loopback addresses")))
	}
	return slices.MinFunc(all, netip.Addr.Compare), nil
}

// checkNewCluster returns the first error in the files, without its position in the unwritten file.
func checkNewCluster(env *command.Env, dir string, plan scaffold.Cluster, defs config.Strategies) error {
	text, errText := plan.Text()
	venueText, errVenue := plan.VenueText()
	if err := errors.Join(errText, errVenue); err != nil {
		return err
	}
	mistakes := config.Mistakes{}
	for _, m := range plan.Members {
		mistakes = append(mistakes, config.ReadMember(filepath.Join(dir, scaffold.ClusterFile), text, m.ID, defs, env.Registry).Mistakes...)
	}
	venue := config.Read(scaffold.VenueFile, venueText, nil)
	if mistakes = append(mistakes, venue.Mistakes...); len(mistakes) > 0 {
		return errors.New(mistakes[0].Message)
	}
	return simserver.CheckVenue(venue.Exchange, dir)
}

func describeCluster(dir string, plan scaffold.Cluster) clusterNewOutput {
	a := clusterNewOutput{
		Schema: "failshut.cluster.new/1", Config: filepath.Join(dir, scaffold.ClusterFile),
		Venue: filepath.Join(dir, scaffold.VenueFile), CA: filepath.Join(dir, "ca.pem"),
	}
	self := safetext.ShellWord(os.Args[0])
	a.Next = []string{self + " venue --config " + safetext.ShellWord(a.Venue)}
	for _, m := range plan.Members {
		a.Nodes = append(a.Nodes, m.ID)
		a.Next = append(a.Next, self+" run --config "+safetext.ShellWord(a.Config)+" --node "+m.ID)
	}
	for _, t := range plan.Operators {
		a.Tokens = append(a.Tokens, scaffold.TokenFile(dir, t))
		a.Profiles = append(a.Profiles, scaffold.ProfileFile(dir, t))
	}
	a.Next = append(a.Next, "export FAILSHUT_PROFILE="+safetext.ShellWord(a.Profiles[0]))
	for _, file := range a.Profiles[:2] {
		a.Next = append(a.Next, self+" allow --scope '*/*/*' --reason 'first start' --profile "+safetext.ShellWord(file))
	}
	return a
}
