package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
)

func (c *cli) treeCommand() *cobra.Command {
	var f clientFlags
	var depth int
	var unhealthy bool
	parent := &cobra.Command{
		Use:     "tree [PATH]",
		Short:   "Show the supervision tree and the health of each actor",
		Example: "  failshut tree strategies --unhealthy --addr unix:./data/n1/admin.sock",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if depth < 0 {
				return usagef("--depth is %d, want a number of levels, 0 for all", depth)
			}
			q := url.Values{}
			if len(args) > 0 {
				q.Set("path", args[0])
			}
			if depth > 0 {
				q.Set("depth", strconv.Itoa(depth))
			}
			if unhealthy {
				q.Set("unhealthy", "true")
			}
			return c.get(cmd.Context(), f, withQuery("/api/v1/tree", q), response{schema: "failshut.tree/1", view: treeView})
		},
	}
	f.register(parent)
	parent.Flags().IntVar(&depth, "depth", 0, "number of supervision tree levels to show below PATH (default: all)")
	parent.Flags().BoolVar(&unhealthy, "unhealthy", false, "show only actors that are down, not ready, recently restarted or failed to stop")
	parent.AddCommand(c.treeDumpCommand(), c.treeReplayCommand())
	return parent
}

func (c *cli) treeDumpCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "dump NAME",
		Short:   "Show the most recent messages of an actor, even if it is stuck",
		Example: "  failshut tree dump venues/A1/orders --addr unix:./data/n1/admin.sock",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return usagef("NAME is empty, want the path of an actor, such as venues/A1/orders")
			}
			return c.dump(cmd.Context(), f, args[0])
		},
	}
	f.register(cmd)
	return cmd
}

// dump fetches an actor's recent messages. The route is a POST but changes nothing, so unlike post
// it gives no retry advice on failure.
func (c *cli) dump(ctx context.Context, f clientFlags, path string) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := c.withTimeout(ctx)
	defer cancel()
	status, body, err := client.Post(ctx, "/api/v1/tree/dump", control.NewKey(), control.DumpRequest{Path: path})
	if err != nil {
		return withExit(ExitUnreachable, f.withAddrHint(err))
	}
	return c.show(status, body, response{schema: "failshut.tree.dump/1"})
}

// treeRow holds the fields of a supervised child that the table shows.
type treeRow struct {
	Path      string `json:"path"`
	Epoch     uint64 `json:"epoch"`
	Status    string `json:"status"`
	Ready     bool   `json:"ready"`
	Restarts  uint64 `json:"restarts"`
	Intensity *struct {
		Used    int `json:"used"`
		Allowed int `json:"allowed"`
	} `json:"intensity"`
	LastEnd *struct {
		Reason string `json:"reason"`
		At     string `json:"at"`
	} `json:"last_end"`
	Mailbox *struct {
		Lanes []struct {
			Queued int `json:"queued"`
		} `json:"lanes"`
	} `json:"mailbox"`
	Zombies []struct {
		Epoch uint64 `json:"epoch"`
	} `json:"zombies"`

	// treeView derives these columns from Intensity and Mailbox.
	Recent string `json:"recent_restarts"`
	Queued *int   `json:"queued"`
}

func treeView(body []byte) (any, bool) {
	var v struct {
		Node   string    `json:"node"`
		At     string    `json:"at"`
		Frozen bool      `json:"frozen"`
		Nodes  []treeRow `json:"nodes"`
		Rows   []treeRow `json:"components"`
	}
	err := json.Unmarshal(body, &v)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Intensity != nil {
			n.Recent = fmt.Sprintf("%d of %d", n.Intensity.Used, n.Intensity.Allowed)
		}
		if n.Mailbox != nil {
			n.Queued = new(int)
			for _, lane := range n.Mailbox.Lanes {
				*n.Queued += lane.Queued
			}
		}
		n.Intensity, n.Mailbox = nil, nil // tables omit empty columns
	}
	v.Rows, v.Nodes = v.Nodes, nil // "nodes" would suggest cluster members
	return v, err == nil
}
