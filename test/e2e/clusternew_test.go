package e2e_test

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/certs"
)

// newCluster is a cluster from `cluster new`. Each member has a directory that stands for its machine.
type newCluster struct {
	*trio
	admin map[string]string // HOST:PORT by member
}

var newMembers = []string{"n1", "n2", "n3"}

func (c newCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// createCluster generates the files for three hosts, and moves those hosts to loopback addresses.
func createCluster(t *testing.T) newCluster {
	t.Helper()
	c := newCluster{&trio{t: t, dir: t.TempDir(), nodes: map[string]*process{}}, map[string]string{}}
	args := []string{"cluster", "new", c.path("desk")}
	change := append(free(t), "192.0.2.", "127.0.0.", "fast: 10, slow: 30", "fast: 1, slow: 2", "journal: {", "journal: {segment: 1MiB, floor: 64MiB, ", "\nrisk:\n", `
watchdog: {clock: {step: 1m}, disk: {slow: 1m, dead: 2m, no_grants: 64MiB, no_grants_bps: 0, shut: 32MiB}}
`+longSupervision+`
risk:
`)
	for i, id := range newMembers {
		c.admin[id] = fmt.Sprint("127.0.0.1:", ports.Reserve(t))
		args = append(args, "--node", fmt.Sprintf("%s=192.0.2.%d:710%[2]d", id, i+1), "--admin", id+"="+c.admin[id])
		change = append(change, fmt.Sprint(":702", i+1), fmt.Sprint(":", ports.Reserve(t)))
	}
	succeed(t, args...)
	for _, name := range []string{"desk/cluster.yaml", "desk/venue.yaml"} {
		c.must(os.WriteFile(c.path(name), []byte(strings.NewReplacer(change...).Replace(readText(t, c.path(name)))), 0o600))
	}
	for _, id := range newMembers {
		c.deploy(id, "cluster.yaml", id+"/*.*", id+"/data/*")
	}
	return c
}

// deploy copies files to a member's machine.
func (c newCluster) deploy(id string, patterns ...string) {
	c.t.Helper()
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(c.path("desk")), pattern)
		c.must(err)
		for _, name := range names {
			to := c.path(id + "/" + name)
			c.must(os.MkdirAll(filepath.Dir(to), 0o700))
			c.must(os.WriteFile(to, []byte(readText(c.t, c.path("desk/"+name))), 0o600))
		}
	}
}

func (c newCluster) run(id string) *process {
	c.nodes[id] = c.start("run", "--config", c.path(id+"/cluster.yaml"), "--node", id, "--output", "json")
	return c.nodes[id]
}

// as runs a command on a member, over TLS and with an operator's token.
func (c newCluster) as(operator, id, command string) ran {
	return run(append(strings.Fields(command), "--addr", "https://"+c.admin[id], "--ca", c.path("desk/ca.pem"),
		"--token-file", c.path("desk/operators/"+operator+".token"), "--output", "json")...)
}

// expect checks a command's exit status and output, and returns the output.
func (c newCluster) expect(operator, id, command string, code int, want string) string {
	c.t.Helper()
	r := c.as(operator, id, command)
	if r.code != code || !strings.Contains(r.stdout, want) || strings.Contains(r.stdout+r.stderr, "fst_") {
		c.t.Fatalf("%s by %s on %s: want exit %d and %q, and no token: %v", command, operator, id, code, want, r)
	}
	return r.stdout
}

// eventually repeats a command until its output contains want, and returns that output.
func (c newCluster) eventually(operator, id, command, want string) (out string) {
	c.t.Helper()
	c.await(command+" prints "+want, func() (bool, any) {
		r := c.as(operator, id, command)
		out = r.stdout
		return strings.Contains(out, want), r
	})
	return out
}

// approve repeats an operator's approval until it prints want. An attempt that timed out may have
// been applied, so a later one also succeeds if applied reports that.
func (c newCluster) approve(operator, id, command, want string, applied func(ran) bool) {
	c.t.Helper()
	attempts := 0
	c.await(command+" by "+operator+" prints "+want, func() (bool, any) {
		r := c.as(operator, id, command)
		attempts++
		return strings.Contains(r.stdout, want) || attempts > 1 && applied(r), r
	})
}

func TestClusterNewTradesAfterOneRunOnEachNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := createCluster(t)
	notified := c.addReceiver()
	c.venue = c.start("venue", "--config", c.path("desk/venue.yaml"))
	c.venue.until(t, "control: ")
	eve := run("token", "create", "eve", "--roles", "viewer,risk", "--offline", "--out", c.path("desk/operators/eve.token"))
	c.edit("n3", "    - {name: alice", "    "+eve.stdout+"    - {name: alice")
	for _, id := range newMembers {
		c.run(id)
	}
	for _, id := range []string{"n1", "n2"} {
		c.eventually("alice", id, "gate", "NEEDS_OPERATOR")
	}
	const reset = "reset --scope */*/* --reason start"
	c.approve("alice", "n3", reset, `"have":1`, func(r ran) bool { return strings.Contains(r.stdout, "SAME_PERSON") })
	c.approve("bob", "n2", reset, `"approval":null`, func(ran) bool { return c.as("bob", "n2", "gate").code == 0 })
	c.eventually("bob", "n1", "orders --account A1", `"status":"F"`)
	c.eventually("bob", "n2", "orders --account A2", `"status":"F"`)
	c.checkViews()
	c.checkTokens()
	c.checkActionsNotified(notified)
	// The links reconnect up to a second after a new CA, so only repeatable commands may follow.
	c.checkRenewal()
	c.eventually("alice", "n2", "token revoke bob --reason renewed", `"unconfirmed":[]`)

	// Without a quorum, a node cannot replay its Raft log. It still knows the tokens.
	c.await("n3 has saved the revocation", func() (bool, any) {
		text, err := os.ReadFile(c.path("n3/n3/data/tokens.json"))
		return bytes.Contains(text, []byte(`"revoked":["`)), err
	})
	c.checkTripBesideFrozenMember()
	c.kill(newMembers...)
	c.run("n3").until(t, "admin: ")
	c.expect("bob", "n3", "status", 5, "unknown token")
	c.expect("carol", "n3", "status", 0, "")
	c.eventually("carol", "n3", "token list", `"unconfirmed":["n1","n2"]`)

	// A wiped member does not bootstrap again. With the original files, the cluster refuses it.
	c.must(os.RemoveAll(c.path("n1/n1/data")))
	if p := c.run("n1"); p.end(t) != 6 || !strings.Contains(p.seen.String(), "replaced under a new ID") {
		t.Fatalf("a wiped member started: %s", p.seen.String())
	}
	c.deploy("n1", "n1/data/*")
	c.deploy("n2", "n2/data/*") // does no harm to a directory in use
	c.run("n2")
	if p := c.run("n1"); p.end(t) == 0 || !strings.Contains(p.seen.String(), "run before") {
		t.Fatalf("a wiped member rejoined: %s", p.seen.String())
	}
	delete(c.nodes, "n1")
	c.eventually("alice", "n2", "token revoke bob --reason again", `"state":"revoked"`)
	c.await("a repeated revocation names n1", func() (bool, any) { // an election refuses it for a moment
		r := c.as("alice", "n2", "token revoke bob --reason again")
		return r.code == 7 && strings.Contains(r.stdout, `"n1"`) && !strings.Contains(r.stdout+r.stderr, "fst_"), r
	})
}

// withProfile runs a command with alice's profile.
func (c newCluster) withProfile(command string) ran {
	return run(append(strings.Fields(command), "--profile", c.path("desk/operators/alice.yaml"))...)
}

// checkViews reads the firm's state from an owner and a standby.
func (c newCluster) checkViews() {
	c.t.Helper()
	for _, id := range []string{"n1", "n3"} {
		var r ran
		c.await("the firm is healthy", func() (bool, any) {
			r = c.withProfile("status --member " + id)
			return strings.Contains(r.stdout, "2 of 2 accounts trading") && strings.Count(r.stdout, "2 in sync") == 2, r
		})
		c.t.Log(r.stdout)
		troubled := regexp.MustCompile(`(?m)^(alert |owner changes|other )`).MatchString(r.stdout) // on a busy machine
		if !troubled && (strings.Count(r.stdout, "\n") > 24 || regexp.MustCompile(`(?i)epoch|watermark|phase|closed at`).MatchString(r.stdout)) {
			c.t.Errorf("want one screen of plain words: %v", r)
		}
	}
	c.await("n1 pages through the approvals on n2 and n3", func() (bool, any) {
		var pages string
		for next := []string{"", ""}; next != nil; {
			r := c.withProfile("audit --member n1 --action reset --limit 1 --after=" + next[1])
			pages, next = pages+r.stdout, regexp.MustCompile(`next +(\S+)`).FindStringSubmatch(r.stdout)
		}
		return regexp.MustCompile(`(?s)n2 +bob .*n3 +alice `).MatchString(pages), pages
	})
}

func (c newCluster) checkTripBesideFrozenMember() {
	c.t.Helper()
	c.must(c.nodes["n1"].Process.Signal(syscall.SIGSTOP))
	if r := c.withProfile("trip --scope A2 --reason frozen --wait 0s --timeout 1m"); r.code != 0 && r.code != 7 {
		c.t.Fatal(r)
	}
	for _, id := range []string{"n2", "n3"} {
		if gate := c.eventually("alice", id, "gate", `"reason":"frozen"`); strings.Count(gate, `"reason":"frozen"`) != 1 {
			c.t.Errorf("want one kill switch: %s", gate)
		}
	}
	c.await("another member is backed up", func() (bool, any) {
		r := c.withProfile("backup " + c.path("any.tar.gz"))
		return r.code == 0, r
	})
}

// checkRenewal replaces the CA and all certificates of the running cluster.
func (c newCluster) checkRenewal() {
	c.t.Helper()
	cert := func(code int, args ...string) {
		if r := run(append([]string{"cert", args[0], c.path("desk")}, args[1:]...)...); r.code != code {
			c.t.Fatalf("cert %v: want exit %d: %v", args, code, r)
		}
	}
	cert(0, "replace-ca")
	cert(6, "replace-ca")
	cert(6, "replace-ca", "--finish")
	cert(0, "renew")
	cert(0, "renew", "--node", "n1", "--host", "n1.example.com")
	for _, id := range newMembers {
		c.deploy(id, id+"/*.*")
	}
	cert(0, "replace-ca", "--finish") // the commands now trust only the new CA
	for _, id := range newMembers {
		c.deploy(id, id+"/ca.pem")
		c.eventually("alice", id, "status", "failshut.status/1")
	}
	roots, err := certs.AuthoritiesOf(c.path("desk/ca.pem"))
	c.must(err)
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: "n1.example.com", MinVersion: tls.VersionTLS13}}
	conn, err := dialer.DialContext(c.t.Context(), "tcp", c.admin["n1"])
	c.must(err)
	c.must(conn.Close())
}

// checkTokens creates the tokens viewer and carol, and revokes bob's.
func (c newCluster) checkTokens() {
	c.t.Helper()
	create := func(name, roles string) string {
		return fmt.Sprintf("token create %s --roles %s --reason new --out %s", name, roles, c.path("desk/operators/"+name+".token"))
	}
	c.eventually("alice", "n1", create("viewer", "viewer"), `"state":"active"`)
	c.eventually("viewer", "n3", "status", "failshut.status/1")
	c.expect("viewer", "n3", create("other", "viewer"), 5, "does not have the role admin")
	c.expect("alice", "n2", "token revoke bob --reason left", 6, "LAST_OPERATOR")

	c.checkOneOperatorCannotApprove(create("twin", "risk,admin"))
	digest := object(c.t, c.expect("alice", "n2", create("carol", "risk,admin")+" --offline", 0, ""), "failshut.token.offline/1")["sha256"]
	pending := c.eventually("alice", "n2", fmt.Sprint("token create carol --roles risk,admin --reason new --sha256 ", digest), `"state":"pending"`)
	approve := "token approve --reason checked " + regexp.MustCompile(`"id":"(\w+)"`).FindStringSubmatch(pending)[1]
	c.expect("carol", "n2", approve, 5, "unknown token")
	c.expect("alice", "n2", approve, 5, "SAME_PERSON")
	c.approve("bob", "n1", approve, `"state":"active"`, func(ran) bool { return c.as("carol", "n1", "status").code == 0 })
	raise := "limits set --scope */*/* --measure max_gross --value 900000000 --reason busy"
	c.eventually("bob", "n1", raise, `"state":"pending_approval"`)
	c.eventually("carol", "n3", "token revoke bob --reason left", `"unconfirmed":[]`)
	c.eventually("alice", "n2", raise, `"state":"pending_approval"`) // bob's request was withdrawn
	for _, id := range newMembers {
		c.expect("bob", id, "status", 5, "unknown token")
	}
	c.expect("carol", "n1", "audit --action token.approve", 0, `"who":"bob"`)
}

// edit changes the config file on a member's machine.
func (c newCluster) edit(id, pattern, text string) {
	name := c.path(id + "/cluster.yaml")
	c.must(os.WriteFile(name, regexp.MustCompile(pattern).ReplaceAllLiteral([]byte(readText(c.t, name)), []byte(text)), 0o600))
}

// checkOneOperatorCannotApprove tries a token that alice generates, one in a single member's file, and an
// approval with another duration.
func (c newCluster) checkOneOperatorCannotApprove(createTwin string) {
	c.t.Helper()
	pending := c.eventually("alice", "n2", createTwin, `"counts_as":"alice"`)
	approve := "token approve --reason checked " + regexp.MustCompile(`"id":"(\w+)"`).FindStringSubmatch(pending)[1]
	c.approve("bob", "n1", approve, `"state":"active"`, func(ran) bool { return c.as("twin", "n1", "status").code == 0 })
	const raise = "limits set --scope */*/* --measure max_gross --value 900000 --reason auction --for "
	repeated := func(r ran) bool { return strings.Contains(r.stdout, "SAME_PERSON") }
	c.approve("alice", "n1", raise+"1h", `"state":"pending_approval"`, repeated)
	for _, shown := range []string{"to 900000 for 1h0m0s", `"for_ms":3600000`, `"old":"100000"`} {
		c.eventually("bob", "n2", "status", shown)
	}
	c.eventually("twin", "n2", raise+"1h", "SAME_PERSON")
	c.eventually("eve", "n3", raise+"1h", "no operator identity")
	c.approve("bob", "n2", raise+"8760h", "differs from c-", repeated)
	hours := 1
	c.await("another node shows a request's reason", func() (bool, any) { // an election can lose one
		r := c.as("bob", "n3", "status")
		if strings.Contains(r.stdout, `"reason":"auction"`) {
			return true, nil
		}
		hours++
		return false, c.as("bob", "n3", fmt.Sprint(raise, hours, "h"))
	})
	c.approve("bob", "n2", raise+"60m", `"state":"applied"`, func(r ran) bool { return strings.Contains(r.stdout, `"old":"900000"`) })

	c.eventually("bob", "n1", "status", "n1, n2 started without the token eve")
	c.eventually("bob", "n1", "token list", `"missing_on":["n1","n2"]`)
	c.eventually("bob", "n1", "token revoke eve --reason unknown", `"unconfirmed":[]`)
	c.expect("eve", "n3", "status", 5, "unknown token")
}

func TestClusterNewFilesAndErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	three := strings.Fields("cluster new desk --node a=127.0.0.1:7101 --node b=localhost:7102 --node c=[::1]:7103")
	with := func(more string) []string { return slices.Concat(three, strings.Fields(more)) }
	for _, e := range []ends{
		{"two nodes", three[:7], 2, "want 3 to"},
		{"no port", with("--node d=127.0.0.1"), 2, "want ID=HOST:PORT"},
		{"all interfaces", with("--node d=0.0.0.0:1"), 2, "want ID=HOST:PORT"},
		{"path as ID", with("--node ../d=127.0.0.1:1"), 2, "invalid name"},
		{"repeated ID", with("--node a=127.0.0.1:1"), 2, "duplicate"},
		{"admin port in use", with("--node d=127.0.0.1:7201"), 2, "used twice"},
		{"admin port too high", with("--node d=127.0.0.1:65500"), 2, "65600"},
		{"loopback and not", with("--node d=192.0.2.1:1"), 2, "could not reach each other"},
		{"unknown admin", with("--admin d=127.0.0.1:1"), 2, "no --node has the ID d"},
		{"exchange port too high", with("--exchange-port 65500"), 2, "want 1 to 65000"},
		{"one operator", with("--operator ann"), 2, "fewer than the two"},
		{"repeated operator", with("--operator ann,ann"), 2, "duplicate"},
		{"long symbol", with("--symbols TOOLONGNAME"), 2, "TOOLONGNAME"},
		{"ID of a file", with("--node venue.yaml=127.0.0.1:1"), 1, "venue.yaml"},
	} {
		t.Run(e.name, e.check)
		if left, _ := filepath.Glob("desk/*"); len(left) > 0 {
			t.Fatalf("%s left %v", e.name, left)
		}
	}
	if r := run(with("--node d=127.0.0.1:7104 --exchange-port 8001")...); r.code != 0 || strings.Contains(r.stdout, "fst_") || !strings.Contains(r.stdout, " --node d\n") {
		t.Fatal(r)
	}
	if text := readText(t, "desk/cluster.yaml") + readText(t, "desk/venue.yaml"); strings.Contains(text, ":70") || strings.Count(text, ":8011") != 2 {
		t.Errorf("--exchange-port did not move every port:\n%s", text)
	}
	err := filepath.Walk("desk", func(name string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		return err
	})
	if r := run("config", "check", "desk/cluster.yaml", "desk/venue.yaml"); err != nil || r.code != 0 || r.stderr != "" {
		t.Fatal(err, r)
	}
	if err := os.Remove("desk/c/admin.key"); err != nil {
		t.Fatal(err)
	}
	if r := run("config", "check", "desk/cluster.yaml"); r.code != 3 || !strings.Contains(r.stderr, "c/admin.key") {
		t.Errorf("want every member checked: %v", r)
	}
	for _, e := range []ends{
		{"again", three, 6, "not empty"},
		{"no member", strings.Fields("run --config desk/cluster.yaml"), 2, "shared by the members a, b, c, d"},
		{"certificate exists", strings.Fields("cert issue desk --node a"), 6, "already exists"},
		{"CA exists", strings.Fields("cert issue desk --node e --new-ca x"), 6, "already exists"},
		{"host with port", strings.Fields("cert issue desk --node e --host h:1"), 2, "without a port"},
		{"program without strategy", strings.Fields("cert issue desk --program p"), 2, "need each other"},
		{"strategy pattern", strings.Fields("cert issue desk --program p --strategy *"), 2, "its name in the node file"},
		{"nothing to renew", strings.Fields("cert renew desk --node e"), 6, "no certificate"},
		{"token file exists", strings.Fields("token create x --roles viewer --offline --out desk/ca.key"), 6, "already exists"},
		{"token as name", strings.Fields("token revoke fst_A --reason r"), 2, "want its name"},
	} {
		t.Run(e.name, e.check)
	}
}

// The node also requires client certificates, which `cert issue` and the environment supply.
func TestInitNodeResetsItsKillSwitchWithItsToken(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir, addr := t.TempDir(), fmt.Sprint("127.0.0.1:", ports.Reserve(t))
	at := func(name string) string { return filepath.Join(dir, name) }
	token := object(t, run("init", at("node.yaml"), "--output", "json").stdout, "failshut.init/1")["token_file"].(string)
	offline := run("token", "create", "ann", "--roles", "viewer", "--offline", "--out", at("ann.token"))
	issued := []ran{run("cert", "issue", at("certs"), "--new-ca", "local", "--node", "n1"), run("cert", "issue", at("certs"), "--operator", "ann")}
	info, err := os.Stat(token)
	if err != nil || info.Mode().Perm() != 0o600 || cmp.Or(offline.code, issued[0].code, issued[1].code) != 0 {
		t.Fatal(info, err, offline, issued)
	}
	text := strings.NewReplacer(
		"  tokens: [", "  listen: "+addr+"\n  tls: {mode: mutual, cert: certs/n1/admin.pem, key: certs/n1/admin.key, ca: certs/n1/ca.pem}\n"+
			"  tokens: ["+strings.Trim(offline.stdout, "- \n")+", ",
	).Replace(readText(t, at("node.yaml")))
	if err := os.WriteFile(at("node.yaml"), []byte(withLongTimeouts(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, "product", "run", "--config", at("node.yaml"), "--output", "json")
	p.until(t, "gate: OPEN")
	socket := "--addr=unix:" + at("data/n1/admin.sock")
	run("trip", "--reason", "fat finger", socket)
	p.until(t, "gate: CLOSED")
	reset := []string{"reset", "--scope", "*/*/*", "--reason", "checked"}
	for end := time.Now().Add(waitLimit); ; nextPoll() { // until the trip is in the Raft log
		if r := run(append(reset, socket)...); r.code == 6 && strings.Contains(r.stderr, "approval pending") {
			break
		} else if r.code == 0 || time.Now().After(end) {
			t.Fatal(r)
		}
	}
	for _, args := range [][]string{{"status", "--token-file", at("ann.token")}, append(reset, "--token-file", token)} {
		cmd := child(t, "product", args...)
		cmd.Env = append(cmd.Env, "FAILSHUT_ADDR=https://"+addr, "FAILSHUT_CA="+at("certs/ca.pem"),
			"FAILSHUT_CERT="+at("certs/operators/ann.pem"), "FAILSHUT_KEY="+at("certs/operators/ann.key"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	p.until(t, "gate: OPEN")
	p.stopped(t, 0)
}
