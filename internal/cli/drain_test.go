package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/internal/cli/command"
)

func TestMovesPassTheWholeTimeout(t *testing.T) {
	for _, name := range []string{"node drain", "account move --account A1 --to n2"} {
		var wait atomic.Value
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				wait.Store(r.URL.Query().Get("wait_ms"))
			}
			_, _ = fmt.Fprint(w, `{}`)
		}))
		var out bytes.Buffer
		args := strings.Fields(name + " --reason test --timeout 1h --addr " + server.URL)
		Run(args, &out, &out, command.Assets{}, Extensions{})
		server.Close()
		if got := wait.Load(); got != "3597000" {
			t.Errorf("%s sent wait_ms=%v, want 3 s less than an hour; output %s", name, got, &out)
		}
	}
}

func TestDrainRefusesOnlyWithKeepQuorum(t *testing.T) {
	const (
		up       = `"role":"voter","healthy":true,"mode":"OPEN"`
		down     = `"role":"voter","healthy":false,"mode":null`
		paused   = `"role":"voter","healthy":true,"mode":null`
		nonvoter = `"role":"nonvoter","healthy":true,"mode":"OPEN"`
	)
	for _, tt := range []struct{ n1, n2, flags, refusal string }{
		{up, down, "", ""},
		{up, up, "--keep-quorum", ""},
		{nonvoter, up, "--keep-quorum", ""},
		{up, down, "--keep-quorum", "1 of 3 voters would be left, and a quorum needs 2; not responding: n2"},
		{up, paused, "--keep-quorum --output json", "LOSES_QUORUM"},
		{up, nonvoter, "--keep-quorum", "1 of 2 voters"},
	} {
		var drained atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				_, _ = fmt.Fprintf(w, `{"node":"n1","nodes":[{"id":"n1",%s},{"id":"n2",%s},{"id":"n3",%s}]}`, tt.n1, tt.n2, up)
				return
			}
			drained.Store(true)
			_, _ = fmt.Fprint(w, `{"schema":"failshut.node.drain/1"}`)
		}))
		var out bytes.Buffer
		args := strings.Fields("node drain --reason test --timeout 1m --addr " + server.URL + " " + tt.flags)
		exit, want := Run(args, &out, &out, command.Assets{}, Extensions{}), command.ExitOK
		server.Close()
		if tt.refusal != "" {
			want = command.ExitPrecondition
		}
		if exit != want || drained.Load() != (tt.refusal == "") || !strings.Contains(out.String(), tt.refusal) {
			t.Errorf("%+v: exit status %d, drained %v, output %s", tt, exit, drained.Load(), &out)
		}
	}
}

func TestDrainShowsThePlanAndRefusesOnlyWithStrict(t *testing.T) {
	const (
		plan  = `{"schema":"failshut.node.plan/1","plans":[{"node":"n2","strategies":[{"strategy":"dip","state":"%s"}],%s}]}`
		older = `{"schema":"failshut.error/1","exit":2,"message":"no such endpoint"}`
	)
	for _, tt := range []struct {
		body, shown string
		safe        bool
	}{
		{fmt.Sprintf(plan, "kept", `"risks":[]`), "plan on node n2", true},
		{fmt.Sprintf(plan, "lost", `"risks":["a \u001b[2J risk"]`), "warning: on node n2, a  [2J risk", false},
		{fmt.Sprintf(plan, "", `"unknown":"it is not in sync"`), "no plan for node n2: it is not in sync", false},
		{older, "older release", false},
	} {
		for _, flag := range []string{"", "--strict"} {
			var drained atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body := tt.body
				if r.Method == http.MethodPost {
					drained.Store(true)
					body = `{"schema":"failshut.node.drain/1"}`
				} else if body == older {
					w.WriteHeader(http.StatusNotFound)
				}
				_, _ = fmt.Fprint(w, body)
			}))
			var out bytes.Buffer
			args := strings.Fields("node drain --reason test --timeout 1m --addr " + server.URL + " " + flag)
			exit, want := Run(args, &out, &out, command.Assets{}, Extensions{}), command.ExitOK
			server.Close()
			if flag != "" && !tt.safe {
				want = command.ExitPrecondition
			}
			if exit != want || drained.Load() != (want == command.ExitOK) || !strings.Contains(out.String(), tt.shown) {
				t.Errorf("%+v %s: exit status %d, drained %v, output %s", tt, flag, exit, drained.Load(), &out)
			}
		}
	}
}
