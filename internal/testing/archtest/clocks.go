package archtest

import (
	"fmt"
	"go/ast"
)

// clockReaders lists the packages that may read or wait on a clock. All others take time as an
// argument.
var clockReaders = []string{"actors", "cmd", "bench", "internal/util/meter", "internal/node/workers", "internal/wire/strategypid", "internal/testing/chaos", "internal/testing/binancefeed", "internal/testing/nodetest", "internal/testing/simulator", "internal/ops/harness", "internal/ops/drill", "internal/ops/venuecheck", "internal/ops/certify", "venues/venuetest", "venues/alpaca/alpacatest", "venues/binance/binancetest"}

// goroutinePackages lists the packages that may contain go statements.
var goroutinePackages = []string{"actors", "supervision", "cmd", "bench", "internal/node/workers", "internal/testing/nodetest", "internal/testing/simulator"}

// goroutineExceptions lists other files that may contain go statements, with the reason.
var goroutineExceptions = map[string]string{
	"resilience/hedgedread.go": "the duplicate read runs concurrently, and HedgedRead waits for it",

	"internal/ops/audit/log.go":  "the writer must work while the tree is down, and a hung disk must not stall a supervisor",
	"feeds/wsfeed/session.go":    "socket reads block; a session waits for every goroutine it starts",
	"feeds/fixmd/source.go":      "a session sends requests while it waits for data, and waits for the sender",
	"cluster/node.go":            "Raft futures do not accept a context, but proposals must be cancellable",
	"cluster/link/goroutines.go": "socket calls block; the group waits for every goroutine it starts",

	"internal/backtest/stuck.go":           "a run whose handler hangs must be abandoned, so that Ctrl-C works",
	"internal/cli/backtesting/sweep.go":    "each worker runs its own node, and the sweep waits for all of them",
	"internal/cli/command/process.go":      "the write of a kill switch can hang, and must not disable SIGTERM",
	"internal/util/logqueue/queue.go":      "a write of the log can hang, and nothing may wait for it",
	"internal/cli/serve/embedded.go":       "an embedded node runs beside its program, and Wait returns when it has stopped",
	"internal/ops/drill/child.go":          "a drill's node must exit when its input closes, even if it is stuck",
	"internal/telemetry/tracing/export.go": "trace export outlives the supervision tree and must never restart it",
	"venues/venuetest/rig.go":              "the mock's server runs until its case ends",
	"strategy/internal/async/work.go":      "a call's work blocks and may ignore its context; the number in flight is bounded",
	"strategy/strategytest/ahead.go":       "test runs execute in parallel and finish before the test does",
	"internal/node/hosting/recording.go":   "a write of the strategies' recordings can hang, and must not fail a shutdown",
	"internal/node/journal_history.go":     "a write of the trade history can hang, and must not delay the journal's child",
	"internal/node/feedrun/queue.go":       "a recorder's write can hang, and must neither restart the feed nor delay a shutdown",
	"internal/node/warmup/loader.go":       "a download blocks, and must not trigger the strategy's watchdog; Run waits for all",
	"internal/node/warmup/reload.go":       "a read of warm-up files can hang, and must not keep a strategy from starting",
	"venues/session.go":                    "a driver's calls block and its panics must not restart the account; Close waits for all",

	"strategy/worker_proxy.go":       "it reads a worker's reports until the worker has exited",
	"strategy/worker_run.go":         "it reads the node's notices until the worker's process ends",
	"strategy/internal/ipc/queue.go": "a write to a worker can block, and fails once the worker has exited",

	"internal/ops/crashlog/limit_linux.go": "it must run while the runtime crashes, and ends when the daemon closes",
}

// clockExceptions lists other files that may read a clock, with the reason.
var clockExceptions = map[string]string{
	"resilience/guard.go": "Guard is the blocking API for code outside actors",

	"internal/ops/daemon/demofaults.go":   "the demo's faults are injected from outside a live node",
	"examples/protoactor/program/main.go": "a plain protoactor-go program, which uses nothing of this module",
	"examples/supervision/careful.go":     "its handler is slow on purpose, so that its mailbox overflows",

	"internal/telemetry/tracing/export.go": "export timeouts use the system clock, like the SDK's own",
	"internal/util/logqueue/queue.go":      "log lines have the system time, as in package slog",
	"cluster/link/timeouts.go":             "socket deadlines use the system clock, even if the node uses a virtual one",
	"venues/binance/clock.go":              "socket timeouts and Binance's bans run in real time",
	"internal/backtest/stuck.go":           "a cancelled run gets a few seconds of real time to stop",
	"internal/node/feedrun/queue.go":       "a live feed is recorded in real time, outside the node's actors",
	"feeds/internal/pastbars/pastbars.go":  "retries of a download wait in real time",
	"internal/node/fitness_probe.go":       "a socket's deadline is in real time",
	"internal/node/warmup/feed.go":         "downloads wait for a venue in real time, outside the node's actors",
	"internal/node/warmup/reload.go":       "files are read in real time, even if the node uses a virtual clock",
	"strategy/strategytest/leaks.go":       "goroutines that are exiting need real time",
	"venues/clock.go":                      "a venue's rate limits and deadlines run in real time",
}

var clockNames = map[string]bool{
	"Now": true, "Sleep": true, "After": true, "AfterFunc": true, "NewTimer": true, "NewTicker": true,
	"Tick": true, "Since": true, "Until": true,
}

// Clocks reports uses of the system clock outside the packages that may read it.
func Clocks(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		name, ok := f.Imports()["time"]
		if f.Test || !ok || anyInside(pkg, clockReaders) || clockExceptions[f.Name] != "" {
			return
		}
		ast.Inspect(f.AST, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && x.Name == name && clockNames[sel.Sel.Name] {
				out = append(out, Violation{m.at(sel), fmt.Sprintf("time.%s, want time as an argument (only %v read a clock)", sel.Sel.Name, clockReaders)})
			}
			return true
		})
	})
	return out
}

// Goroutines reports go statements outside the packages that may start goroutines.
func Goroutines(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		if f.Test || anyInside(pkg, goroutinePackages) || goroutineExceptions[f.Name] != "" {
			return
		}
		ast.Inspect(f.AST, func(n ast.Node) bool {
			if g, ok := n.(*ast.GoStmt); ok {
				out = append(out, Violation{m.at(g), fmt.Sprintf("go statement, want a supervised Run (only %v may start goroutines)", goroutinePackages)})
			}
			return true
		})
	})
	return out
}

// pureFiles maps each file that must hold only pure functions to the imports it may not use.
var pureFiles = map[string][]string{
	"supervision/decide.go": {"math/rand", "math/rand/v2", "sync", "sync/atomic", "context", "os", "net"},
}

// Pure reports forbidden imports in pureFiles, and listed files that do not exist.
func Pure(m *Module) []Violation {
	var out []Violation
	found := map[string]bool{}
	m.Each(func(_ string, f File) {
		banned, ok := pureFiles[f.Name]
		if !ok {
			return
		}
		found[f.Name] = true
		imports := f.Imports()
		for _, b := range banned {
			if _, bad := imports[b]; bad {
				out = append(out, Violation{f.Name, fmt.Sprintf("imports %s, want a pure function of its input", b)})
			}
		}
	})
	for name := range pureFiles {
		if !found[name] {
			out = append(out, Violation{name, "is listed in pureFiles but does not exist"})
		}
	}
	return out
}

// bannedCalls lists library functions that a package must not use.
var bannedCalls = []struct{ pkg, name, why string }{
	{"risk", "LastContact", "Raft's leader lease is only a heartbeat timer and must not authorize trading"},
	{"risk", "VerifyLeader", "leadership is read from applied entries alone"},
	{"actors", "EnableMetrics", "protoactor's metrics leak 2.9 KB per stopped actor"},
	{"actors", "WithMetricProviders", "protoactor's metrics leak 2.9 KB per stopped actor"},
}

// Banned reports uses of the names in bannedCalls.
func Banned(m *Module) []Violation {
	var out []Violation
	m.Each(func(pkg string, f File) {
		if f.Test {
			return
		}
		ast.Inspect(f.AST, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			for _, b := range bannedCalls {
				if inside(pkg, b.pkg) && sel.Sel.Name == b.name {
					out = append(out, Violation{m.at(sel), fmt.Sprintf("%s, want it nowhere in %s: %s", b.name, b.pkg, b.why)})
				}
			}
			return true
		})
	})
	return out
}
