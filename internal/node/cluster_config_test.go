package node_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/memdir"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/risk"
)

// The steps are those of docs/operations/config-change.md.
func TestRollOutOfRiskControls(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	files := threeVoters(reservedAddr(t), reservedAddr(t), reservedAddr(t))
	var nodes [3]*member
	var folders [3]string
	for i := range nodes {
		for j := 1; j < 3; j++ {
			files[i] = append(files[i],
				fmt.Sprintf(`venues[0].accounts[%d]={account: A%d, addr: "127.0.0.1:1", sender: A%[2]d, target: SIM, home: n%[2]d}`, j, j+1),
				fmt.Sprintf("risk.controls.entitlements[%d]={account: A%d, strategies: [s%[2]d], traders: [], venues: [SIM], instruments: [ACME]}", j, j+1),
				fmt.Sprintf("strategies[%d]={name: s%d, use: cross, account: A%[2]d, feeds: [sim], instruments: [ACME]}", j, j+1))
		}
		folders[i] = t.TempDir()
		nodes[i] = daemonMember(t, folders[i], files[i]...)
	}
	change := func(i int) {
		nodes[i].stop()
		var err error
		nodes[i], err = reopenMember(t, folders[i], append(files[i], "risk.controls.restricted=[BOLT]")...)
		mustSucceed(t, err)
	}
	onlyReducing := func(reducing int, others string) {
		want := fmt.Sprintf("node n%d may only reduce positions in account A%[1]d: its configuration differs in "+
			"risk.controls.restricted from the settings in force, which are those of %s", reducing+1, others)
		for i, m := range nodes {
			m.untilLogged(want)
			if got := m.status().Warnings; !slices.Contains(got, advice.Warning(advice.ConfigDiffers, want, nil)) {
				t.Errorf("n%d warns %q, want %q", i+1, got, want)
			}
			if i == reducing {
				m.untilGate(risk.ReduceOnly, risk.CodeConfigDiffers)
			} else {
				m.untilGate(risk.Open, "")
			}
		}
	}
	for _, m := range nodes {
		m.untilGate(risk.Open, "")
	}
	change(1)
	onlyReducing(1, "n1, n3")
	if log := nodes[1].log.String(); strings.Contains(log, "to=OPEN") {
		t.Errorf("n2 opened with different controls:\n%s", log)
	}
	change(2)
	onlyReducing(0, "n2, n3")
	change(0)
	for _, m := range nodes {
		m.untilGate(risk.Open, "")
	}
	nodes[1].untilLogged("all nodes have the same configuration")
}

func TestDifferingStandbyIsPassedOver(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var nodes []*member
	for i, set := range threeVoters(reservedAddr(t), reservedAddr(t), reservedAddr(t)) {
		nodes = append(nodes, daemonMember(t, memdir.New(t), append(set,
			"venues[0].accounts[0].standby=[n2, n3]", fmt.Sprintf(`strategies[0].params.qty="%d"`, []int{7, 1, 7}[i]),
			"cluster.raft={heartbeat: 1s, election: 1s, lease: 1s}",     // or a slow disk takes the account from n1 early
			"risk.permission={ttl: 4s, renew: 100ms, cancel_after: 5s}", // which caps the next times for a standby in sync
			"risk.opening={collect: 4s, orphan_after: 4s, adopt_after: 4s, stuck_after: 10s}")...))
	}
	nodes[0].untilLogged("node n2 may only reduce positions in account A1: its configuration differs in strategies[account=A1]")
	// An account that never had an owner is not taken over. A stall can end n1's ownership early.
	nodes[0].until("the first owner", func() bool { return nodes[0].Risk.Gatez(nodes[0].Now(), "").Open || nodes[2].ownsA1() })
	nodes[0].until("a copy on n3", func() bool { // a differing standby with the only copy would come first
		return slices.Contains(nodes[0].Risk.Standbys("A1", nil).InSync, "n3") || nodes[2].ownsA1()
	})
	earlier := len(nodes[1].log.String()) // n2 rightly takes over if both others stall
	nodes[0].stop()
	nodes[2].until("the takeover by n3", nodes[2].ownsA1)
	if log := nodes[1].log.String()[earlier:]; strings.Contains(log, "granted=true") {
		t.Errorf("n2 took the account over:\n%s", log)
	}
}

func TestFingerprintNamesTheKeyThatDiffers(t *testing.T) {
	fingerprint := func(set ...string) map[string]string {
		base := append(threeVoters(virtualAddrs...)[0], "venues[0].accounts[0].standby=[n2]")
		f, defs := memberFile(t, append(base, set...)...)
		out, err := f.Fingerprint(defs)
		mustSucceed(t, err)
		return out
	}
	base := fingerprint()
	for set, want := range map[string]string{
		"risk.controls.price.max_age=4s":                  "risk.controls.price.max_age",
		`risk.controls.concentration_from="1"`:            "risk.controls.concentration_from",
		`risk.controls.short_sale.locates[1].qty="1"`:     "risk.controls.short_sale.locates",
		"risk.reopen=operator":                            "risk.reopen",
		`instruments[1].multiplier="100"`:                 "instruments",
		"venues[0].fees={maker: 0%, taker: 0.1%}":         "venues[SIM].fees.taker",
		"venues[0].rate.orders=49":                        "venues[SIM].rate.orders",
		"strategies[0].instruments=[BOLT]":                "strategies[account=A1]",
		`strategies[0].params.qty="1.0"`:                  "",
		"risk.controls.price.max_age=3000ms":              "",
		"risk.controls.phases.continuous=[market, limit]": "",
		"risk.controls.self_trade=":                       "",
		"risk.permission.ttl=1s":                          "",
		"orders.answer_after=3s":                          "orders.answer_after",
		"orders.absent_needed=3":                          "orders.absent_needed",
		"orders.absent_spacing=3s":                        "orders.absent_spacing",
		"orders.block_unknown=none":                       "orders.block_unknown",
		"orders.position_check=0s":                        "orders.position_check",
		"orders.position_check=30s":                       "",
		"orders.block=2":                                  "",
		"instruments[0].currency=usd":                     "",
		"node.id=n3":                                      "",
	} {
		changed := fingerprint(set)
		maps.DeleteFunc(changed, func(key, hash string) bool { return base[key] == hash })
		if got := strings.Join(slices.Sorted(maps.Keys(changed)), " "); got != want {
			t.Errorf("%s changes %q, want %q", set, got, want)
		}
	}
	// Other releases compare against this: printf '("limit","market")' | sha256sum
	if got, want := base["risk.controls.phases.continuous"], "a6a4c812a345e48c"; got != want {
		t.Errorf("hash = %s, want %s", got, want)
	}
}
