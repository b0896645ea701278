package e2e_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/simulator"
)

// keyRow changes some keys of a node file.
type keyRow struct {
	section string
	set     string   // KEY=YAML within the section, separated by "; "
	needs   []string // further overrides that keep the file valid
	warns   string   // the warning, if it does not name the key
}

const (
	dialectKeys = "venues[0].dialect"
	sessionKeys = "venues[0].session"
	signedLogon = "method=hmac-sha256; key=file:secret; fields=[52, 34]"
	alpacaLogin = "{key_id: 'file:secret', secret_key: 'file:secret'}"
)

// deployedKeys pass the strict checks, and are deployed together.
var deployedKeys = []keyRow{
	{section: "cluster.raft", set: "commit=20ms; snapshot_interval=200ms; snapshot_entries=16; trailing=8; snapshots_kept=1"},
	{section: "journal", set: "segment=64KiB"},
	{section: "orders", set: "block=1; write_stuck=20s"},
	{section: "feeds[0].hold", set: "datagrams=1; for=1ms"},
	{section: "feeds[0].recovery", set: "requests=1; retry=200ms; tries=20; give_up=30s; ring=8192; ring_bytes=1MiB"},
}

// identityKeys keep n1 from starting, so the strict check must refuse them even while it is flat.
var identityKeys = []keyRow{
	{section: "node", set: "id=n3", needs: []string{"cluster.tls.cert=certs/n3.pem", "cluster.tls.key=certs/n3.key"}},
	{section: "node", set: "data=./data/other"},
	{section: "cluster", set: "name=other", needs: []string{"cluster.tls={mode: none}"}},
	{section: "cluster", set: "restores=1"},
}

// refusedKeys fail the strict check of n1 while it holds a position. No node starts with them. A
// row has at most four keys, because a warning names no more.
var refusedKeys = []keyRow{
	{section: "cluster", set: "listen=127.0.0.1:1; peers[2].addr=127.0.0.1:2"},
	{section: "cluster.tls", set: "mode=none; cert=; key=; ca="},
	{section: "cluster.raft", set: "heartbeat=10ms; election=10ms; lease=5ms"},
	{section: "watchdog.disk", set: "slow=1ms; dead=2ms; ballast=2MiB"},
	{section: "watchdog.disk", set: "no_grants=900GiB; no_grants_bps=9999; no_grants_bps_from=1GiB; shut=800GiB"},
	{section: "signals", set: "peers=[{id: n1, addr: '127.0.0.1:1'}]; listen=127.0.0.1:2"},
	{section: "protoactor", set: "listen=127.0.0.1:1; certs=certs"},
	{section: "orders", set: "mode=horizon"},

	{section: "feeds[0]", set: "format=alpaca", needs: []string{
		"feeds[0]={name: sim, venue: SIM, options: " + alpacaLogin + "}",
	}},
	{section: "feeds[0]", set: "lines=[{name: n1, group: '127.0.0.1:1'}]; line_per_node=true"},
	{section: "feeds[0]", set: "request=127.0.0.1:1; snapshot=127.0.0.1:2; heartbeat=1ms; staleness.heartbeats=1"},
	{section: "feeds[0].snapshot_login", set: "user=ann; password=file:secret"},

	{section: "venues[0]", set: "kind=sim", warns: "lead to a simulated account"},
	{section: "venues[0]", set: "trial_bars=1s"},
	{section: "venues[0].accounts[0]", set: "addr=127.0.0.1:1; drop_copy=COPY"},
	{section: "venues[0].accounts[0]", set: "sender=OTHER"},
	{section: "venues[0].accounts[0]", set: "target=OTHER", warns: "lead to a test fix:OTHER account"},

	{section: dialectKeys, set: "version=FIX.4.2; mass_status=false; mass_cancel=false; resend=false"},
	{section: dialectKeys, set: "empty_mass_status=none; no_order_status=true; cancel_orig=accepted; replace_filled=true"},
	{section: dialectKeys, set: "no_replace=true; no_stop_market=true; exec_key=symbol"},
	{section: dialectKeys, set: "time_in_force=[day, ioc]; emulate_ioc=true"},

	{section: sessionKeys, set: "heartbeat=90s; cancel_on_disconnect=true; single_logon=true"},
	{section: sessionKeys, set: "fence=operator"},
	{section: sessionKeys, set: "username=ann; password=file:secret; sender_sub=DESK; target_sub=GATE"},
	{section: sessionKeys, set: "tags=[{tag: 5001, value: x}]; groups=[{messages: [D], tag: 453, fields: [{tag: 448, value: x}]}]"},
	{section: sessionKeys, set: "symbols=[{symbol: ACME, broker: A}, {symbol: BOLT, broker: B}]; security_id_source='8'"},
	{section: sessionKeys, set: "omit=[{messages: [F], tags: [38]}]; codes=[{tag: 54, ours: '5', broker: '2'}]; id_format=uuid"},
	{section: sessionKeys + ".tls", set: "mode=mutual; cert=certs/n1.pem; key=certs/n1.key; ca=certs/ca.pem"},
	{section: sessionKeys + ".tls", set: "mode=server; server_name=localhost"},
	{section: sessionKeys + ".reset", set: "on_logon=true; at='17:00'; zone=America/New_York; weekday=friday"},
	{section: sessionKeys + ".hours", set: "start='08:00'; end='09:00'; days=[monday]; zone=America/New_York"},
	{section: sessionKeys + ".hook", set: "name=plain; secret=file:secret; stops=trigger"},
	{section: sessionKeys + ".sign", set: signedLogon + "; key_encoding=hex"},
	{section: sessionKeys + ".sign", set: signedLogon + "; separator=none"},
	{section: sessionKeys + ".sign", set: signedLogon + "; encoding=hex"},
	{section: sessionKeys + ".sign", set: signedLogon + "; tag=5002"},
}

// overrides returns the arguments of scenario.Override.
func (r keyRow) overrides() []string {
	all := slices.Clone(r.needs)
	for one := range strings.SplitSeq(r.set, "; ") {
		all = append(all, r.section+"."+one)
	}
	return all
}

// keys returns the row's keys in the form of config.Key.Path.
func (r keyRow) keys() (paths []string) {
	for one := range strings.SplitSeq(r.set, "; ") {
		paths = append(paths, withoutItems(r.section)+"."+one[:strings.IndexAny(one, "[=")])
	}
	return paths
}

// withoutItems removes the indexes and names of items from the keys in a text.
var withoutItems = strings.NewReplacer("[0]", "[]", "[sim]", "[]", "[SIM]", "[]", "[A1]", "[]").Replace

func keysOfRows(rows []keyRow) (paths []string) {
	for _, r := range rows {
		paths = append(paths, r.keys()...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func TestEveryKeyThatTheSimulatorExcusesHasARow(t *testing.T) {
	t.Parallel()
	refused := keysOfRows(slices.Concat(identityKeys, refusedKeys))
	deployed := keysOfRows(deployedKeys)
	excused := simulator.ExcusedKeys()
	for _, key := range excused {
		if !slices.Contains(refused, key) && !slices.Contains(deployed, key) {
			t.Errorf("%s has no row in refusedKeys or deployedKeys", key)
		}
	}
	t.Logf("%d keys: %d refused, %d deployed", len(excused), len(refused), len(deployed))
}
