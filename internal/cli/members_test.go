package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// fakeMembers starts the members n1, n2, ... in the given states. It returns their addresses, and a function
// that lists the requests other than probes.
func fakeMembers(t *testing.T, states string) (addrs string, requests func() string) {
	t.Helper()
	var mu sync.Mutex
	var list, seen []string
	for i, state := range strings.Fields(states) {
		id, leader := fmt.Sprint("n", i+1), map[bool]string{true: "n2"}[state != "isolated"]
		if state == "down" {
			list = append(list, "unix:"+t.TempDir()+"/s")
			continue
		}
		server := httptest.NewUnstartedServer(nil)
		server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			name := strings.TrimPrefix(r.URL.Path, "/api/v1/")
			if name != "cluster" {
				mu.Lock()
				seen = append(seen, fmt.Sprintf("%s %s?%s %s%s", id, name, r.URL.RawQuery, r.Header.Get("Authorization"), body))
				mu.Unlock()
			}
			switch {
			case state == "frozen":
				<-r.Context().Done()
			case state == "refusing":
				http.Error(w, `{"schema":"failshut.error/1","exit":5,"message":"unknown token"}`, http.StatusUnauthorized)
				return
			case state == "stopping":
				_ = server.Listener.Close()
			case state == "crashing" && name != "cluster":
				panic(http.ErrAbortHandler)
			case state == "partial" && r.URL.Query().Has("firm"):
				w.WriteHeader(http.StatusMultiStatus)
			}
			schema := strings.NewReplacer("trips", "trip", "resets", "reset", "/", ".").Replace(name)
			_, _ = fmt.Fprintf(w, `{"schema":"failshut.%s/1","node":%q,"leader":%q}`, schema, id, leader)
		})
		server.Start()
		t.Cleanup(server.Close)
		list = append(list, server.URL)
	}
	return strings.Join(list, ","), func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(seen, "\n")
	}
}

func TestCommandsChooseAMember(t *testing.T) {
	const trip, drain = "trip --reason r", "node drain --reason r"
	for _, c := range []struct {
		states, args string
		exit, sent   int
		want         string // in the requests or the output
	}{
		{"down frozen up", trip, 0, 1, "n3 trips"},
		{"isolated up", trip, 0, 1, "n2 trips"},
		{"refusing isolated down", trip, 0, 1, "n2 trips"},
		{"frozen isolated", trip, 0, 1, "n2 trips"},
		{"stopping up", trip, 0, 1, "n2 trips"},
		{"crashing crashing", trip, 4, 1, "may or may not"},
		{"down down", trip, 4, 0, "NOT sent"},
		{"frozen frozen", trip + " --timeout 50ms --wait 0s", 4, 0, "NOT sent"},
		{"crashing isolated", "limits get", 0, 4, "n2 limits"},
		{"down up", drain, 2, 0, "--member ID"},
		{"up up", "feed retry --reason r", 2, 0, "--member ID"},
		{"up up", "status --ready", 2, 0, "--member ID"},
		{"up up", "slo status --check", 2, 0, "--member ID"},
		{"up isolated", drain + " --member n2", 0, 2, "n2 node/drain"},
		{"down up", drain + " --member n1", 4, 0, "this is node n2"},
		{"up", drain + " --member n2", 4, 0, "NOT sent"},
		{"refusing up", drain + " --member n1", 5, 0, "unknown token"},
		{"down up", "gate", 6, 1, "n2 gate?scope="},
		{"up", "allow --scope A1 --reason r", 0, 1, `"scope":"A1/*/*"`},
		{"up", trip + " --scope A1/s1", 0, 1, `"scope":"A1/s1/*"`},
		{"up", "orders list --open", 0, 1, "n1 orders?firm=true&open=true"},
		{"partial", "positions", 0, 2, "n1 positions?firm=true"},
		{"partial", "positions --output json", 0, 1, "n1 positions? "},
		{"partial", "audit", 0, 2, "n1 audit?firm=true"},
		{"partial", "audit --output json", 0, 1, "n1 audit?limit"},
		{"partial", "audit --after 1:2", 0, 1, "one node"},
		{"partial", "audit --firm --output json", 7, 1, "firm=true"},
		{"partial down", "audit --output json", 7, 1, "firm=true"},
		{"up", "audit --after n1=x", 2, 0, "want the cursor"},
		{"up", "audit --firm --local", 2, 0, "cannot be combined"},
	} {
		addrs, requests := fakeMembers(t, c.states)
		exit, text := runForText(strings.Fields("--timeout 1m " + c.args + " --addr " + addrs)...)
		if sent := requests(); exit != c.exit || strings.Count(sent, "?") != c.sent || !strings.Contains(sent+text, c.want) {
			t.Errorf("%+v: exit status %d, requests %q, output %q", c, exit, sent, text)
		}
	}
}

func TestProfilePrecedenceAndErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		text, token, args string
		exit              int
		want              string
	}{
		{"{addrs: [ADDR], token_file: t}", "", "", 0, "Bearer fst_own"},
		{"{addrs: [ADDR], token_file: t}", "other", "", 0, "Bearer other"},
		{"{addrs: [ADDR], token_file: t}", "other", "--profile DIR/p", 0, "Bearer fst_own"},
		{"broken", "", "--addr ADDR", 0, "trips? {"},
		{"addrs: []", "", "", 3, "p:1:"},
		{"{addrs: [ADDR], tokenfile: t}", "", "", 3, "token_file"},
		{"", "", "--profile DIR/t", 3, "not a profile"},
		{"", "", "--profile DIR/none", 1, "read profile"},
		{"", "", "--addr ADDR,", 2, `address is ""`},
		{"", "", "--addr unix:a,b", 4, "unix a,b:"},
	} {
		dir := t.TempDir()
		addr, requests := fakeMembers(t, "up")
		for name, text := range map[string]string{"p": strings.ReplaceAll(c.text, "ADDR", `"`+addr+`"`), "t": "fst_own\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("FAILSHUT_ADDR", "")
		t.Setenv("FAILSHUT_PROFILE", filepath.Join(dir, "p"))
		t.Setenv("FAILSHUT_TOKEN", c.token)
		exit, text := runForText(strings.Fields("trip --reason r --timeout 1m " + strings.NewReplacer("ADDR", addr, "DIR", dir).Replace(c.args))...)
		if exit != c.exit || !strings.Contains(requests()+text, c.want) || strings.Contains(text, "fst_") {
			t.Errorf("%+v: exit status %d, requests %q, output %q", c, exit, requests(), text)
		}
	}
}
