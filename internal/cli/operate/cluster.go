package operate

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

func clusterPeersCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "peers",
		Short:   "Show cluster members, the leader and replication progress",
		Example: "  failshut cluster peers --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return get(cmd.Context(), env, f, "/api/v1/cluster", response{schema: "failshut.cluster.peers/1"})
		},
	}
	f.register(cmd)
	return cmd
}

func clusterAddCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var voter bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use:     "add ID HOST:PORT --reason TEXT",
		Short:   "Add a node to the cluster, or promote it to voter",
		Example: "  failshut cluster add n4 127.0.0.1:7104 --voter --reason 'a fourth machine'",
		Args:    cobra.ExactArgs(2),
		RunE: f.withReason(func(cmd *cobra.Command, args []string) error {
			return addMember(cmd.Context(), env, f, wait, control.MemberRequest{
				ID: args[0], Addr: args[1], Voter: voter, Reason: f.reason, By: f.by, Expect: f.expect,
			})
		}),
	}
	f.register(cmd)
	command.DurationVar(cmd.Flags(), &wait, "wait", time.Minute, 0, time.Hour, "how long to wait for a new voter to catch up; 0s returns at once")
	cmd.Flags().BoolVar(&voter, "voter", false, "make the node a voter once it has caught up with the Raft log")
	cmd.Flags().StringVar(&f.expect, "expect", "", "expected version of the member list, shown as the config index by 'failshut cluster peers'; the command fails if it differs")
	return cmd
}

func clusterRemoveCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	cmd := &cobra.Command{
		Use:     "remove ID --reason TEXT",
		Short:   "Permanently remove a node from the cluster",
		Example: "  failshut cluster remove n4 --reason 'the machine is gone'",
		Args:    cobra.ExactArgs(1),
		RunE: f.withReason(func(cmd *cobra.Command, args []string) error {
			return post(cmd.Context(), env, f, "/api/v1/cluster/members/"+url.PathEscape(args[0])+"/remove", "failshut.cluster.change/1", control.LeaveRequest{
				Reason: f.reason, By: f.by, Expect: f.expect,
			})
		}),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.expect, "expect", "", "expected version of the member list, shown as the config index by 'failshut cluster peers'; the command fails if it differs")
	return cmd
}

func clusterTransferCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var to string
	cmd := &cobra.Command{
		Use:     "transfer --reason TEXT",
		Short:   "Transfer leadership to another node",
		Example: "  failshut cluster transfer --to n2 --reason 'replacing a disk on n1'",
		Args:    cobra.NoArgs,
		RunE: f.withReason(func(cmd *cobra.Command, _ []string) error {
			return post(cmd.Context(), env, f, "/api/v1/cluster/transfer", "failshut.cluster.transfer/1", control.TransferRequest{To: to, Reason: f.reason, By: f.by})
		}),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&to, "to", "", "ID of the new leader (default: the most up-to-date voter)")
	return cmd
}

// addEvery is the interval between the requests for a node that is catching up. Each is audited.
const addEvery = 2 * time.Second

// addMember repeats a request to add a member until it is done or wait has passed, and prints the last
// response.
func addMember(ctx context.Context, env *command.Env, f mutationFlags, wait time.Duration, r control.MemberRequest) error {
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for ; ; r.Expect = "" { // the first request changes the member list
		status, body, err := send(ctx, env, f, "/api/v1/cluster/members", r)
		if err != nil {
			return err
		}
		var progress api.MemberChange
		_ = json.Unmarshal(body, &progress) // show rejects an invalid response
		behind := progress.Step == "catching_up"
		if behind && waiting.Err() == nil {
			pause, end := context.WithTimeout(waiting, addEvery)
			<-pause.Done()
			if end(); ctx.Err() == nil {
				continue
			}
		}
		if err := show(env, status, body, response{schema: "failshut.cluster.change/1"}); err != nil || !behind || wait == 0 {
			return err
		}
		return command.ExitAfterOutput(command.ExitPartial, fmt.Sprintf("node %s is a member, but not yet a voter; check that it is running, and repeat the command", r.ID))
	}
}

func clusterReplaceCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var wait time.Duration
	cmd := &cobra.Command{
		Use:     "replace OLD NEW HOST:PORT --reason TEXT",
		Short:   "Put a new node in the place of a dead member, also as home and standby",
		Example: "  failshut cluster replace n2 n4 10.0.0.4:7101 --reason 'n2 lost its disk'",
		Args:    cobra.ExactArgs(3),
		RunE: f.withReason(func(cmd *cobra.Command, args []string) error {
			return replaceMember(cmd.Context(), env, f, wait, control.ReplaceRequest{Old: args[0], ID: args[1], Addr: args[2], Reason: f.reason, By: f.by})
		}),
	}
	f.register(cmd)
	command.DurationVar(cmd.Flags(), &wait, "wait", time.Minute, 0, time.Hour, "how long to keep waiting for the new node")
	return cmd
}

// replaceMember repeats the request while it makes sense. The node paces it, because each request waits.
func replaceMember(ctx context.Context, env *command.Env, f mutationFlags, wait time.Duration, r control.ReplaceRequest) error {
	for until := env.Now().Add(wait); ; {
		status, body, err := send(ctx, env, f, "/api/v1/cluster/members/"+url.PathEscape(r.Old)+"/replace", r)
		if err != nil {
			return err
		}
		var progress api.Replacement
		if status != http.StatusMultiStatus || json.Unmarshal(body, &progress) != nil || progress.Step == control.StepNeedsFence || !env.Now().Before(until) {
			return show(env, status, body, response{schema: control.ReplaceSchema})
		}
	}
}
