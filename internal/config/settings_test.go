package config

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestEveryKeyHasAClass(t *testing.T) {
	for _, k := range Keys() {
		if k.Class.Effect() == "" {
			t.Errorf("key %s has the class %q; tag its field with change and one of the values of Class", k.Path, k.Class)
		}
	}
}

const settingsFile = `node: {data: data}
venues: [{name: SIM, kind: sim, accounts: [{account: A1}]}]
instruments: [{symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1},
  {symbol: BOLT, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{name: s, use: x, account: A1, instruments: [ACME], params: {a: 1, b: 2}}]
risk: {preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}
`

func settingsOf(t testing.TB, text string, aliases map[string]string) Settings {
	t.Helper()
	f := Read("node.yaml", []byte(text), nil)
	if err := f.Err(); err != nil {
		t.Fatal(err)
	}
	return SettingsOf(f, aliases)
}

func TestChangesNameEachKeyOnce(t *testing.T) {
	old := settingsOf(t, settingsFile, nil)
	for _, c := range []struct{ from, to, want string }{
		{"\n", " # comment\r\n", ""},
		{"{a: 1, b: 2}", "{b: 2,   a: 1}", ""},
		{"tick: 0.01", `tick: "0.010"`, ""},
		{"use: x", "use: x, continuity: true", ""},
		{"name: s,", "name: t, renamed_from: s,", ""},
		{"a: 1", "a: 3", "strategies[s].params compared"},
		{"use: x", "use: x, continuity: false", "strategies[s].continuity unjudged"},
		{"use: x", "use: x, supervision: {}, mailbox: {}", ""},
		{"use: x", "use: x, mailbox: {capacity: 64}", "strategies[s].mailbox.capacity unjudged"},
		{"use: x", "use: x, supervision: {intensity: 0}", "strategies[s].supervision.intensity process"},
		{"use: x", "use: x, supervision: {intensity: 9}", "strategies[s].supervision.intensity process; supervision.budget.restarts process"},
		{"use: x", "use: x, supervision: {backoff: {cap: 9s}}", "strategies[s].supervision.backoff.cap process"},
		{"symbol: BOLT", "symbol: BOLT, min_qty: 200", "instruments[BOLT@SIM].min_qty unjudged"},
		{"{account: A1}", "{account: A1, cash: 5}", "venues[SIM].accounts[A1].cash orders"},
		{"data: data", "data: data, log: {level: info}", "node.log.level process"},
		{"loss: 100", "loss: 90", "risk.preset.max_daily_loss unjudged; risk.limits unjudged"},
		{"name: s,", "name: u,", "risk.controls.entitlements compared; strategies[s] compared; strategies[u] compared"},
	} {
		var got []string
		next := settingsOf(t, strings.ReplaceAll(settingsFile, c.from, c.to), map[string]string{"s": "t"})
		for _, change := range next.ChangesFrom(old) {
			got = append(got, fmt.Sprint(change.Key, " ", change.Class))
		}
		if got := strings.Join(got, "; "); got != c.want {
			t.Errorf("%q in place of %q changes %q, want %q", c.to, c.from, got, c.want)
		}
	}
}

// A difference here would show as a change in the first plan after an upgrade. That is right only for a
// new default.
func TestStoredSettingsMatchTheSameFile(t *testing.T) {
	text, err := os.ReadFile("testdata/settings-v1.json")
	if err != nil {
		t.Fatal(err)
	}
	var old Settings
	if err := json.Unmarshal(text, &old); err != nil || len(old["orders.ttl"]) != 1 {
		t.Fatalf("decoded %v: %v", old, err)
	}
	delete(old, "orders.ttl") // as if it were a key of a later release
	var changed []string
	for _, c := range settingsOf(t, settingsFile, nil).ChangesFrom(old) {
		changed = append(changed, c.Key)
	}
	if newDefaults := []string{"admin.count_as_creator", "orders.keep_stops", "strategies[s].keep_state"}; !slices.Equal(changed, newDefaults) {
		t.Errorf("the keys %q have changed, want only %q", changed, newDefaults)
	}
}
