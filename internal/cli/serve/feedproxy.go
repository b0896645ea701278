package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/supervision"
)

type proxyFlags struct {
	script, iface, control string
	udp, tcp               []string
	seed                   uint64
}

// FeedProxyCommand returns the command "feed proxy".
func FeedProxyCommand(env *command.Env) *cobra.Command {
	var f proxyFlags
	cmd := &cobra.Command{
		Use:     "proxy --script FILE (--udp LISTEN=TARGET | --tcp LISTEN=TARGET)...",
		Short:   "Forward UDP and TCP traffic while injecting scripted faults",
		Example: "  failshut feed proxy --script faults.yaml --udp 239.0.0.1:7011=239.0.0.1:8011 --tcp 127.0.0.1:8001=127.0.0.1:7001",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return feedProxy(cmd.Context(), env, f) },
	}
	cmd.Flags().StringVar(&f.script, "script", "", "YAML file of faults to inject (default: no faults)")
	cmd.Flags().StringArrayVar(&f.udp, "udp", nil, "forward UDP datagrams, given as LISTEN=TARGET (repeatable)")
	cmd.Flags().StringArrayVar(&f.tcp, "tcp", nil, "forward TCP connections, given as LISTEN=TARGET (repeatable)")
	cmd.Flags().StringVar(&f.iface, "interface", "lo", "network interface for multicast")
	cmd.Flags().StringVar(&f.control, "control", "", "loopback address of an HTTP API for changing the faults at run time")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "seed for random faults")
	return cmd
}

// links parses --udp and --tcp, and returns the UDP links first.
func (f proxyFlags) links() (out []faultproxy.Link, err error) {
	for _, kind := range []struct {
		name  string
		flags []string
	}{{"udp", f.udp}, {"tcp", f.tcp}} {
		for _, text := range kind.flags {
			listen, target, ok := strings.Cut(text, "=")
			if !ok {
				return nil, command.Usagef("--%s is %q, want LISTEN=TARGET, as in 127.0.0.1:7019=127.0.0.1:7011", kind.name, text)
			}
			out = append(out, faultproxy.Link{Network: kind.name, Listen: listen, Target: target})
		}
	}
	if len(out) == 0 {
		return nil, command.Usagef("at least one --udp or --tcp is required")
	}
	return out, nil
}

func feedProxy(ctx context.Context, env *command.Env, f proxyFlags) error {
	links, err := f.links()
	if err != nil {
		return err
	}
	var script []faultproxy.Fault
	if f.script != "" {
		src, err := command.ReadLimited(f.script, config.MaxBytes)
		if err != nil {
			return command.WithExit(command.ExitFailure, fmt.Errorf("read fault script: %w", err))
		}
		if script, err = config.ReadFaultScript(f.script, src, faultproxy.Names(links)); err != nil {
			return command.WithExit(command.ExitConfig, err)
		}
	}
	env.QueueOutput()
	signals := command.NotifySignals()
	defer signals.Stop()
	p, err := simserver.OpenFeedProxy(ctx, simserver.FeedProxyConfig{
		Links: links, Interface: f.iface, Script: script, Seed: f.seed, Control: f.control,
		OnFault: func(e simserver.FaultEvent) { printFault(env, e) }, Log: env.Log(), Progress: env.Progressf,
	})
	switch {
	case err != nil && command.StoppedBy(ctx, err):
		return command.WithExit(command.ExitInterrupted, err)
	case errors.Is(err, faultproxy.ErrConfig):
		return command.WithExit(command.ExitUsage, err)
	case err != nil:
		return command.WithExit(command.ExitFailure, err)
	}
	result, err := command.AwaitShutdown(ctx, p, signals)
	if err != nil {
		return err
	}
	ended, err := p.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return command.WithExit(command.ExitFailure, err)
	}
	if err := env.Print(ended); err != nil {
		return err
	}
	if result.Code != supervision.CodeOrderly {
		return command.ExitAfterOutput(command.ExitFailure, command.DescribeShutdown(result, nil))
	}
	return nil
}

// printFault prints one line for an injected fault.
func printFault(env *command.Env, f simserver.FaultEvent) {
	if env.Output == "json" {
		b, _ := json.Marshal(f) // cannot fail for this type
		_, _ = fmt.Fprintf(env.Stdout, "%s\n", b)
		return
	}
	_, _ = fmt.Fprintf(env.Stdout, "%s  #%d  %s: %s on message %d, direction %s, link %s\n", command.FormatTime(f.T), f.N, f.ID, f.Kind, f.Message, f.Direction, f.Link)
}
