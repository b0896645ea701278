package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/simserver"
	"github.com/failshut/failshut/supervision"
)

type proxyFlags struct {
	script, by, control string
	udp, tcp            []string
	seed                uint64
}

func (c *cli) feedProxyCommand() *cobra.Command {
	var f proxyFlags
	cmd := &cobra.Command{
		Use:   "proxy --script FILE (--udp LISTEN=TARGET | --tcp LISTEN=TARGET)...",
		Short: "Carry traffic from one place to another with the faults of a script, until it is stopped",
		Long: "Carry datagrams and connections from one place to another with the faults of a script, until it is stopped. Each fault is told in a\n" +
			"line as it is made. What is made depends on the seed and on the traffic alone.",
		Example: "  failshut feed proxy --script faults.yaml --udp 239.0.0.1:7011=239.0.0.1:8011 --tcp 127.0.0.1:8001=127.0.0.1:7001",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.feedProxy(cmd.Context(), f) },
	}
	cmd.Flags().StringVar(&f.script, "script", "", "file of faults; without it everything is carried as it is")
	cmd.Flags().StringArrayVar(&f.udp, "udp", nil, "a link for datagrams: where it listens and where it sends to, HOST:PORT=HOST:PORT; repeatable")
	cmd.Flags().StringArrayVar(&f.tcp, "tcp", nil, "a link for connections; repeatable")
	cmd.Flags().StringVar(&f.by, "interface", "lo", "by which multicast is heard and sent")
	cmd.Flags().StringVar(&f.control, "control", "", "loopback address of a control port, on which the script can be changed")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "of what is left to chance")
	return cmd
}

// links reads the flags, the datagrams first.
func (f proxyFlags) links() (out []faultproxy.Link, err error) {
	for _, kind := range []struct {
		name  string
		flags []string
	}{{"udp", f.udp}, {"tcp", f.tcp}} {
		for _, text := range kind.flags {
			listen, target, ok := strings.Cut(text, "=")
			if !ok {
				return nil, usagef("--%s is %q, want LISTEN=TARGET, as in 127.0.0.1:7019=127.0.0.1:7011", kind.name, text)
			}
			out = append(out, faultproxy.Link{Network: kind.name, Listen: listen, Target: target})
		}
	}
	if len(out) == 0 {
		return nil, usagef("there is no link, want --udp or --tcp")
	}
	return out, nil
}

func (c *cli) feedProxy(ctx context.Context, f proxyFlags) error {
	links, err := f.links()
	if err != nil {
		return err
	}
	var script []faultproxy.Fault
	if f.script != "" {
		src, err := readSmall(f.script, config.MaxBytes)
		if err != nil {
			return endWith(ExitFailure, fmt.Errorf("reading the script: %w", err))
		}
		if script, err = config.ReadFaultScript(f.script, src, faultproxy.Names(links)); err != nil {
			return endWith(ExitConfig, err)
		}
	}
	signals := takeSignals()
	defer signals.leave()
	p, err := simserver.OpenFeedProxy(ctx, simserver.FeedProxyConfig{
		Links: links, Interface: f.by, Script: script, Seed: f.seed, Control: f.control, Told: c.tellFault, Log: c.log(), Said: c.say,
	})
	switch {
	case err != nil && stoppedBy(ctx, err):
		return endWith(ExitInterrupted, err)
	case errors.Is(err, faultproxy.ErrConfig):
		return endWith(ExitUsage, err)
	case err != nil:
		return endWith(ExitFailure, err)
	}
	result, err := untilEnded(ctx, p, signals)
	if err != nil {
		return err
	}
	ended, err := p.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return endWith(ExitFailure, err)
	}
	if err := answer(c.stdout, c.output, ended); err != nil {
		return err
	}
	if result.Code != supervision.CodeOrderly {
		return answered(ExitFailure, unfinished(result, nil))
	}
	return nil
}

// tellFault writes the line of a fault. Where nobody reads it any more, the links go on.
func (c *cli) tellFault(f simserver.FaultEvent) {
	if c.output == "json" {
		b, _ := json.Marshal(f) // it holds nothing that has no JSON
		_, _ = fmt.Fprintf(c.stdout, "%s\n", b)
		return
	}
	_, _ = fmt.Fprintf(c.stdout, "%s  %d  %s %s on message %d, %s of %s\n", f.T, f.N, f.ID, f.Kind, f.Message, f.Direction, f.Link)
}
