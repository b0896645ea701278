package node_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/supervision"
)

const (
	holderPath   = "risk/holder"
	s1Path       = "strategies/s1/strategy"
	feedLinePath = "feeds/SIM/a"
	observerPath = "control/observer"
)

// needsDaemon reports whether a child exists only in a daemon, which runs in real time.
func needsDaemon(child string) bool { return child == feedLinePath || child == observerPath }

// supervised runs a subtest on a node in which child runs and the given supervision keys are set.
func supervised(t *testing.T, child, keys string, test func(*testing.T, *member)) {
	t.Run("", func(t *testing.T) {
		t.Parallel()
		t.Log(keys)
		set := strings.Split("supervision."+strings.ReplaceAll(keys, "; ", ";supervision."), ";")
		if needsDaemon(child) {
			m := daemonMember(t, t.TempDir(), set...)
			m.untilRunning("feeds/SIM")
			test(t, m)
			return
		}
		synctest.Test(t, func(t *testing.T) {
			m := virtualMember(t, set...)
			m.untilRunning("venues/A1")
			m.until("the opening", m.Up)
			test(t, m)
		})
	})
}

// backoffGroups are the supervisors with a backoff, and one child of each.
var backoffGroups = map[string]string{
	"groups.risk": holderPath, "groups.account": "venues/A1/reconciler",
	"groups.strategy": s1Path, "groups.channel": feedLinePath,
}

func TestIntensityKeys(t *testing.T) {
	t.Parallel()
	check := func(group, child, more string) {
		for keys, escalations := range map[string]int{
			"intensity: 1, period: 1h": 1, "intensity: 2, period: 1h": 0, "intensity: 1, period: 1ms": 0,
		} {
			supervised(t, child, group+"={"+keys+more+"}", func(t *testing.T, m *member) {
				m.crash(child)
				first := time.Now()
				m.until("the end of the short period", func() bool { return time.Since(first) > time.Millisecond })
				m.crash(child)
				if got := len(m.decided(supervision.LineEscalate, child)); got != escalations {
					t.Errorf("%d escalations after two failures, want %d", got, escalations)
				}
			})
		}
	}
	check("root", "strategies", "")
	for _, group := range []string{"venues", "feeds", "strategies"} {
		check("groups."+group, group+"/roster", "")
	}
	for group, child := range backoffGroups {
		check(group, child, ", backoff: {base: 1ms, cap: 1ms, reset: 1h}")
	}
}

func TestBackoffKeys(t *testing.T) {
	t.Parallel()
	for group, child := range backoffGroups {
		for keys, grows := range map[string]bool{
			"base: 10us, cap: 1h, reset: 1h": true, "base: 10us, cap: 10us, reset: 1h": false,
			"base: 10us, cap: 1h, reset: 1ns": false,
		} {
			set := "budget={restarts: 99, within: 1s}; " + group + "={intensity: 9, period: 1h, backoff: {" + keys + "}}"
			supervised(t, child, set, func(t *testing.T, m *member) {
				for range 8 {
					m.untilRunning(child)
					up := time.Now()
					m.until("some uptime", func() bool { return time.Since(up) > 0 })
					m.crash(child)
				}
				waits := m.decided(supervision.LineBackoff, child)
				aboveBase := func(d supervision.Decision) bool { return d.Delay > 10*time.Microsecond }
				if len(waits) == 0 || slices.ContainsFunc(waits, aboveBase) != grows {
					t.Errorf("backoffs %v, want growth beyond the base: %t", waits, grows)
				}
			})
		}
	}
}

// timedChildren has one child of each kind that has both a watchdog and a shutdown timeout.
var timedChildren = map[string]string{
	"risk": holderPath, "session": "venues/A1/session", "orders": "venues/A1/orders",
	"reconciler": "venues/A1/reconciler", "strategy": s1Path,
}

func (m *member) hang(child string) {
	m.untilRunning(child)
	mustSucceed(m.t, m.Tree().Inject(child, supervision.Hang))
	m.TripFirm("test", "gives an idle strategy a message to hang in")
}

func (m *member) untilAbandoned(child string) time.Duration {
	return m.until("abandonment", func() bool { return len(m.decided(supervision.LineAbandon, child)) > 0 })
}

func TestWatchdogKeys(t *testing.T) {
	t.Parallel()
	for kind, child := range timedChildren {
		supervised(t, child, "watchdogs."+kind+"=8s", func(t *testing.T, m *member) {
			m.hang(child)
			wantSeconds(t, "abandoned", m.untilAbandoned(child), 8, 11)
		})
	}
	for kind, child := range map[string]string{"feed": feedLinePath, "control": observerPath} {
		supervised(t, child, fmt.Sprintf("watchdogs.%s=900ms; shutdown.%[1]s=1h", kind), func(t *testing.T, m *member) {
			if got := m.untilRunning(child).Watchdog; got != 900*time.Millisecond {
				t.Errorf("watchdog = %v, want 900ms", got)
			}
			m.hang(child)
			m.untilAbandoned(child)
		})
	}
}

func TestShutdownKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	check := func(child, keys string) {
		supervised(t, child, keys, func(t *testing.T, m *member) {
			m.hang(child)
			<-time.After(time.Second)
			sup, name := path.Split(child)
			m.Tree().TerminateChild(strings.TrimSuffix(sup, "/"), name, nil)
			wantSeconds(t, "abandoned", m.untilAbandoned(child), 7, 8.1)
		})
	}
	for kind, child := range timedChildren {
		check(child, fmt.Sprintf("shutdown.%s=8s; watchdogs.%[1]s=1h", kind))
	}
	for kind, child := range map[string]string{"control": "control/idle", "journal": "journal", "cluster": "cluster"} {
		check(child, "shutdown."+kind+"=8s")
	}
	// With the default of 1s, the shutdown timeout would end the line before its watchdog.
	supervised(t, feedLinePath, "shutdown.feed=1h; watchdogs.feed=1500ms", func(t *testing.T, m *member) {
		m.hang(feedLinePath)
		m.untilAbandoned(feedLinePath)
		if got := m.decided(supervision.LineAbandon, feedLinePath)[0].Reason; got != supervision.HungEnd {
			t.Errorf("abandoned as %s, want hung", got)
		}
	})
}

func TestStopPhaseKeys(t *testing.T) {
	t.Parallel()
	const keys = "phases={trip: 2s, cancel_all: 5s, confirm: 3s}; watchdogs.orders=1h"
	supervised(t, holderPath, keys, func(t *testing.T, m *member) {
		m.tripDelay.Store(int64(4 * time.Second))
		m.Tree().Shutdown() // not requested by an operator, so the first phase trips
		wantSeconds(t, "timed out", m.untilLogged("phase=trip ok=false"), 2, 2.1)
		m.untilLogged("event=trip")
	})
	supervised(t, holderPath, keys, func(t *testing.T, m *member) {
		m.hang("venues/A1/orders")
		<-time.After(time.Second)
		m.Shutdown()
		// The first phase waits 1 s for the last commit, and 0.8 s for the stops that have made way.
		wantSeconds(t, "timed out", m.untilLogged("phase=confirm ok=false"), 4.8, 4.9)
	})
}

// A shutdown starts no more actors. An order manager that has never run has no orders to cancel,
// unless the journal is from an earlier run.
func TestShutdownBeforeOrderManagerStarts(t *testing.T) {
	t.Parallel()
	for _, firstRun := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := virtualMembers(t, func(_ int, env *node.Env) {
				name, err := env.System.Begin(actors.StartOptions{Name: "venues/A1/orders"}) // makes its start fail
				mustSucceed(t, err)
				t.Cleanup(func() { name.End(false) })
				env.FirstEpoch, err = journal.SeedEpoch(env.Disk, env.Dir, 0)
				mustSucceed(t, err)
			}, nil)[0]
			synctest.Wait()
			if !firstRun {
				first := m.JournalEpoch()
				m.crash("journal")
				m.until("the second opening", func() bool { return m.JournalEpoch() == first+1 })
				synctest.Wait()
			}
			if got := m.AccountOf("A1").Status().Generation; got != 0 {
				t.Fatalf("the order manager ran with epoch %d", got)
			}
			m.Shutdown()
			m.untilLogged(fmt.Sprintf("phase=confirm ok=%t", firstRun))
		})
	}
}

func TestLeaseHolderRestartsWhileStrategiesWaitForBudget(t *testing.T) {
	supervised(t, s1Path, "budget={restarts: 1, within: 20s}", func(t *testing.T, m *member) {
		m.crash(s1Path)
		m.crash(s1Path)
		m.until("the hold", func() bool { return len(m.decided(supervision.LineHold, s1Path)) > 0 })
		begin := time.Now()
		m.crash(holderPath)
		m.untilRunning(holderPath)
		wantSeconds(t, "the holder restarted", time.Since(begin), 0, 0.2)
		m.untilRunning(s1Path) // behind the session, which restarts with the holder
		wantSeconds(t, "the strategy restarted", time.Since(begin), 37, 40)
	})
}

func TestNotReadyWithoutLeaseHolder(t *testing.T) {
	const keys = "groups.risk={intensity: 3, period: 1m, backoff: {base: 20s, cap: 20s, reset: 1m}}"
	supervised(t, holderPath, keys, func(t *testing.T, m *member) {
		m.crash(holderPath)
		for _, part := range admin.New(m.Node, nil).Readiness() {
			if part.Ready != (part.Name != "risk") {
				t.Errorf("%+v, want only risk not ready", part)
			}
		}
		m.until("readiness", func() bool { return m.status().Ready })
	})
}

func TestFailedActorIsLoggedWithErrorAndStack(t *testing.T) {
	for fault, want := range map[supervision.Fault][]string{
		supervision.Fail:   {`code=error err="supervision: injected fault"`},
		supervision.NilMap: {`err="panic: assignment to entry in nil map"`, "supervision/fault.go:"},
	} {
		supervised(t, holderPath, "recorder=64", func(t *testing.T, m *member) {
			mustSucceed(t, m.Tree().Inject(holderPath, fault))
			for _, text := range want {
				m.untilLogged(text)
			}
		})
	}
}

func TestRecorderKey(t *testing.T) {
	for size, want := range map[int]int{0: 0, 2: 2, 5: 8} {
		supervised(t, holderPath, fmt.Sprint("recorder=", size), func(t *testing.T, m *member) {
			<-time.After(2 * time.Second)
			holder, _ := m.System().Recording(holderPath)
			orders, _ := m.System().Recording("venues/A1/orders")
			if len(holder.Records) != want || len(orders.Records) != want {
				t.Errorf("%d and %d messages recorded, want %d", len(holder.Records), len(orders.Records), want)
			}
		})
	}
}

func TestDecisionJournalKeys(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	m := daemonMember(t, folder, "supervision.journal={size: 128KiB, files: 1}")
	seen := map[string]bool{}
	var kept int
	scan := func() {
		names, _ := filepath.Glob(folder + "/d/supervision/*")
		kept = 0
		for _, name := range names {
			if info, err := os.Stat(name); err == nil && info.Size() > 64<<10 && info.Size() <= 128<<10 {
				seen[name] = true
				kept++
			}
		}
	}
	m.until("eight files of the configured size", func() bool {
		m.Tree().TerminateChild("", strings.Repeat("x", 30<<10), nil) // the journal records the name
		scan()
		return len(seen) >= 8
	})
	m.stop()
	m.until("one old file beside the current and the preallocated one", func() bool { scan(); return kept <= 3 })
}
