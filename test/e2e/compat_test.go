package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// releaseFixtures holds files written by the released version; see its generate script.
const releaseFixtures = "testdata/f967196/"

func TestReleasedConfigFilesLoad(t *testing.T) {
	t.Parallel()
	p := start(t, "trader", "config", "check",
		releaseFixtures+"node.yaml", releaseFixtures+"cluster.yaml", releaseFixtures+"venue.yaml")
	if code := p.end(t); code != 0 {
		t.Fatalf("exit status %d\n%s", code, p.seen.String())
	}
}

func TestNodeStartsOnReleasedData(t *testing.T) {
	t.Parallel()
	d := &duel{t: t, dir: t.TempDir()}
	unpack := exec.CommandContext(t.Context(), "tar", "-xzf", releaseFixtures+"state.tar.gz", "-C", d.dir)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack fixtures: %v\n%s", err, out)
	}
	for command, dir := range map[string]string{"gate": "decisions", "tree": "supervision"} {
		if r := run(command, "replay", filepath.Join(d.dir, "data/n1", dir)); r.code != 0 {
			t.Errorf("%s replay: %v", command, r)
		}
	}
	// The stored orders must outlast the age of the fixtures.
	change := append(free(t), "168h", "500000h")
	d.write("node.yaml", releaseFixtures+"node.yaml", change)
	d.write("venue.yaml", releaseFixtures+"venue.yaml", change)
	d.openVenue()
	d.openNode()

	for _, c := range []struct {
		args   []string
		list   string
		fields []string
	}{
		{[]string{"positions"}, "positions", []string{"account", "strategy", "symbol", "qty", "realised"}},
		{[]string{"orders", "--limit", "10000"}, "orders", []string{"id", "symbol", "side", "qty", "cum", "closed"}},
		{[]string{"limits", "get"}, "limits", []string{"scope", "measure", "value"}},
		{[]string{"gate", "--scope", "A1/cross1/*"}, "latches", []string{"trip_id", "scope", "mode", "by", "reason"}},
	} {
		released, err := os.ReadFile(d.path(c.args[0] + ".json"))
		if err != nil {
			t.Fatal(err)
		}
		r := run(append(c.args, "--addr", "unix:"+d.path("data/n1/admin.sock"), "--output", "json")...)
		got, want := selectFields(t, []byte(r.stdout), c.list, c.fields), selectFields(t, released, c.list, c.fields)
		if got != want {
			t.Errorf("%s:\n%s\nthe released node reported:\n%s", c.list, got, want)
		}
	}

	orders := func() int { return len(d.ask("failshut.orders/1", "orders", "--limit", "10000")["orders"].([]any)) }
	before := orders()
	d.ask("failshut.reset/1", "reset", "--scope", "A1/cross1/*", "--reason", "upgraded")
	for end := time.Now().Add(waitLimit); orders() == before; nextPoll() {
		if time.Now().After(end) {
			t.Fatalf("no new order after the reset\n%s", d.node.seen.String())
		}
	}
	d.judge()
}

// selectFields prints the given fields of each row of a list in a JSON response.
func selectFields(t *testing.T, response []byte, list string, fields []string) string {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal(response, &v); err != nil {
		t.Fatal(err)
	}
	rows, _ := v[list].([]any)
	if len(rows) == 0 {
		t.Fatalf("no %s in %s", list, response)
	}
	var out []byte
	for _, row := range rows {
		for _, field := range fields {
			value, ok := row.(map[string]any)[field]
			if !ok {
				t.Fatalf("no field %s in %v", field, row)
			}
			out = fmt.Appendf(out, "%v ", value)
		}
		out = append(out, '\n')
	}
	return string(out)
}
