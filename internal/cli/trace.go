package cli

import (
	"encoding/json"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/telemetry/tracing"
)

func (c *cli) traceCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "trace ORDER|TRACE_ID|failover",
		Short:   "Show the timing of each step of an order, failover or operator command",
		Example: "  failshut trace failover --addr unix:./data/n1/admin.sock\n  failshut trace 4bf92f3577b34da6a3ce929d0e0e4736",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.get(cmd.Context(), f, "/api/v1/traces/"+url.PathEscape(args[0]), response{schema: tracing.Schema, view: waterfall})
		},
	}
	f.register(cmd)
	return cmd
}

func waterfall(body []byte) (any, bool) {
	var t tracing.Trace
	err := json.Unmarshal(body, &t)
	return preformatted(t.Waterfall()), err == nil
}
