package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
)

func (c *cli) treeCommand() *cobra.Command {
	var f clientFlags
	var depth int
	var unhealthy bool
	parent := &cobra.Command{
		Use:     "tree [PATH]",
		Short:   "The actors of a node, as their supervisors have them",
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
			return c.tree(cmd.Context(), f, q)
		},
	}
	f.on(parent)
	parent.Flags().IntVar(&depth, "depth", 0, "levels below PATH; 0: all")
	parent.Flags().BoolVar(&unhealthy, "unhealthy", false, "only what does not run, is not ready, was restarted within its supervisor's period, or left somebody behind")
	parent.AddCommand(c.treeDumpCommand(), c.treeReplayCommand())
	return parent
}

func (c *cli) treeDumpCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "dump NAME",
		Short:   "The last messages of one actor, also of one that hangs",
		Example: "  failshut tree dump venues/A1/orders --addr unix:./data/n1/admin.sock",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return usagef("NAME is empty, want the path of an actor, such as venues/A1/orders")
			}
			return c.dump(cmd.Context(), f, args[0])
		},
	}
	f.on(cmd)
	return cmd
}

// dump asks under a key of its own, as the API wants it, and changes nothing: without an answer there is nothing to repeat.
func (c *cli) dump(ctx context.Context, f clientFlags, path string) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	status, body, err := client.Post(ctx, "/api/v1/tree/dump", control.NewKey(), control.DumpRequest{Path: path})
	if err != nil {
		return endWith(ExitUnreachable, f.unanswered(err))
	}
	return c.show(status, body, "failshut.tree.dump/1")
}

const treeSchema = "failshut.tree/1"

// treeRow is what the table shows of one node of the tree: the answer itself has more, as JSON.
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
}

// tree asks for the tree and shows it: whole as JSON, and as a table what one looks for first.
func (c *cli) tree(ctx context.Context, f clientFlags, q url.Values) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	path := "/api/v1/tree"
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	status, body, err := client.Get(ctx, path)
	if err != nil {
		return endWith(ExitUnreachable, f.unanswered(err))
	}
	var a struct {
		Schema string    `json:"schema"`
		Node   string    `json:"node"`
		At     string    `json:"at"`
		Frozen bool      `json:"frozen"`
		Nodes  []treeRow `json:"nodes"`
	}
	if err := json.Unmarshal(body, &a); err != nil || a.Schema != treeSchema || status != http.StatusOK || c.output == "json" {
		return c.show(status, body, treeSchema)
	}
	w := tabwriter.NewWriter(c.stdout, 0, 4, 2, ' ', 0)
	_, _ = fmt.Fprintf(w, "node\t%s\nat\t%s\nfrozen\t%t\n\nPATH\tEPOCH\tSTATUS\tREADY\tRESTARTS\tWINDOW\tQUEUED\tLAST END\tLEFT BEHIND\n", a.Node, a.At, a.Frozen)
	for _, n := range a.Nodes {
		_, _ = fmt.Fprintln(w, strings.Join(n.cells(), "\t"))
	}
	return w.Flush()
}

func (n *treeRow) cells() []string {
	window, queued, end := "-", "-", "-"
	if n.Intensity != nil {
		window = fmt.Sprintf("%d/%d", n.Intensity.Used, n.Intensity.Allowed)
	}
	if n.Mailbox != nil {
		sum := 0
		for _, l := range n.Mailbox.Lanes {
			sum += l.Queued
		}
		queued = fmt.Sprint(sum)
	}
	if n.LastEnd != nil {
		end = n.LastEnd.Reason + " " + n.LastEnd.At
	}
	left := make([]string, len(n.Zombies))
	for i, z := range n.Zombies {
		left[i] = fmt.Sprintf("#%d", z.Epoch)
	}
	if len(left) == 0 {
		left = []string{"-"}
	}
	return []string{
		n.Path, fmt.Sprint(n.Epoch), n.Status, fmt.Sprint(n.Ready), fmt.Sprint(n.Restarts), window, queued, end, strings.Join(left, " "),
	}
}
