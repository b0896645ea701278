package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/supervision"
)

func treeCommand(env *command.Env) *cobra.Command {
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
				return command.Usagef("--depth is %d, want a number of levels, 0 for all", depth)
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
			return get(cmd.Context(), env, f, withQuery("/api/v1/tree", q), response{schema: "failshut.tree/1", view: command.TreeTable})
		},
	}
	f.register(parent)
	parent.Flags().IntVar(&depth, "depth", 0, "number of supervision tree levels to show below PATH (default: all)")
	parent.Flags().BoolVar(&unhealthy, "unhealthy", false,
		"show only actors that are down, not ready, overloaded, recently restarted or failed to stop")
	parent.AddCommand(treeDumpCommand(env), treeReplayCommand(env))
	return parent
}

func treeDumpCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "dump NAME",
		Short:   "Show the most recent messages of an actor, even if it is stuck",
		Example: "  failshut tree dump venues/A1/orders --addr unix:./data/n1/admin.sock",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return command.Usagef("NAME is empty, want the path of an actor, such as venues/A1/orders")
			}
			return dump(cmd.Context(), env, f, args[0])
		},
	}
	f.register(cmd)
	return cmd
}

// dump fetches an actor's recent messages. The route is a POST but changes nothing, so unlike post
// it gives no retry advice on failure.
func dump(ctx context.Context, env *command.Env, f clientFlags, path string) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, env.Timeout)
	defer cancel()
	status, body, err := client.Post(ctx, "/api/v1/tree/dump", control.NewKey(), control.DumpRequest{Path: path})
	if err != nil {
		return command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	}
	return show(env, status, body, response{schema: "failshut.tree.dump/1"})
}

func treeReplayCommand(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "verify FILE...",
		Aliases: []string{"replay"},
		Short:   "Verify that the actor starts and restarts in a node's log follow the supervision rules",
		Example: "  failshut tree verify ./data/n1/supervision",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, files []string) error {
			return treeReplay(env, files)
		},
	}
}

// treeReplayOutput sums the results of all replayed journals.
type treeReplayOutput struct {
	Schema  string          `json:"schema"`
	Records uint64          `json:"records"`
	Judged  uint64          `json:"judged"`
	Dropped uint64          `json:"dropped"`
	First   *treeDifference `json:"first_difference"`
	Damage  *string         `json:"damage"`
}

type treeDifference struct {
	Seq   uint64   `json:"seq"`
	Input string   `json:"input"`
	Want  []string `json:"want"`
	Got   []string `json:"got"`
}

func treeReplay(env *command.Env, files []string) error {
	a := treeReplayOutput{Schema: "failshut.tree.replay/1"}
	journals, err := decisionJournals(files)
	if err != nil {
		return command.WithExit(command.ExitFailure, err)
	}
	for _, j := range journals {
		r, err := supervision.ReplayJournal(journal.Read(j, j.dir, 0))
		if r.Records == 0 {
			err = cmp.Or(err, r.Damage, errors.New("no supervision log records found; pass the supervision directory inside a node's data directory"))
		}
		if err != nil {
			return command.WithExit(command.ExitFailure, fmt.Errorf("%s: %w", j.dir, err))
		}
		a.add(r)
	}
	if err := env.Print(a); err != nil {
		return err
	}
	switch {
	case a.First != nil:
		return command.ExitAfterOutput(command.ExitVerification, fmt.Sprintf("the replay of decision %d differs from the journal", a.First.Seq))
	case a.Dropped > 0:
		return command.ExitAfterOutput(command.ExitPartial, fmt.Sprintf("%d decisions are missing from the journal", a.Dropped))
	case a.Damage != nil:
		return command.ExitAfterOutput(command.ExitPartial, *a.Damage)
	case a.Judged == 0:
		return command.ExitAfterOutput(command.ExitPartial, "no decision could be verified: none follows a state snapshot in the journal")
	}
	return nil
}

func (a *treeReplayOutput) add(r supervision.Replay) {
	a.Records, a.Judged, a.Dropped = a.Records+r.Records, a.Judged+r.Judged, a.Dropped+r.Dropped
	if d := r.First; d != nil && a.First == nil {
		a.First = &treeDifference{d.Seq, d.Input, d.Want, d.Got}
	}
	if r.Damage != nil && a.Damage == nil {
		text := r.Damage.Error()
		a.Damage = &text
	}
}

// decisionJournal is a file system that lists only the selected segments of a journal directory.
type decisionJournal struct {
	journal.FS

	dir   string
	names []string
}

// List returns the selected segment names.
func (j decisionJournal) List(string) ([]string, error) { return j.names, nil }

var segmentName = regexp.MustCompile(`^\d{20}\.seg$`)

// decisionJournals groups the given directories and segment files into one journal per directory.
func decisionJournals(files []string) (out []decisionJournal, err error) {
	for _, name := range files {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		dir, names := filepath.Dir(name), []string{filepath.Base(name)}
		if info.IsDir() {
			dir = filepath.Clean(name)
			if names, err = segmentsIn(dir); err != nil {
				return nil, err
			}
		} else if !segmentName.MatchString(names[0]) {
			return nil, fmt.Errorf("%s is not a journal segment, want a file name of 20 digits plus .seg, or a directory of such files", name)
		}
		at := slices.IndexFunc(out, func(j decisionJournal) bool { return j.dir == dir })
		if at < 0 {
			at, out = len(out), append(out, decisionJournal{FS: journal.OS(), dir: dir})
		}
		out[at].names = append(out[at].names, names...)
	}
	for i := range out {
		slices.Sort(out[i].names)
		out[i].names = slices.Compact(out[i].names)
		for _, name := range out[i].names {
			if err := command.RequireRegular(filepath.Join(out[i].dir, name)); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

func segmentsIn(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if segmentName.MatchString(f.Name()) {
			names = append(names, f.Name())
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s contains %d files but no segment of a journal (a name of 20 digits plus .seg)", dir, len(files))
	}
	return names, nil
}
