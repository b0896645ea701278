package serve

import (
	"os"
	"slices"
	"strconv"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/ops/crashlog"
	"github.com/failshut/failshut/strategy"
)

// This file keeps a strategy's code from ending a service for good.

// refusedVariable replaces the exit statuses of a refused start. A strategy may well exit with one of
// those, and a panic does, so a service manager needs another to know when a restart is useless.
const refusedVariable = "FAILSHUT_REFUSED_STATUS"

// withRefusedStatus calls run, and applies refusedVariable to its error.
func withRefusedStatus(run func() error) error {
	text := os.Getenv(refusedVariable)
	if text == "" {
		return run()
	}
	status, err := strconv.ParseUint(text, 10, 8)
	if err != nil || status == 0 {
		return command.Usagef("%s is %q, want an exit status from 1 to 255", refusedVariable, text)
	}
	err = run()
	switch e := command.AsExitError(err); e.Code {
	case command.ExitUsage, command.ExitConfig, command.ExitPrecondition:
		return &command.ExitError{Code: int(status), APICode: command.CodeNames[e.Code], Quiet: e.Quiet, Err: err}
	}
	return err
}

// collectStrategies sets env.Defs from env.Unchecked. On a single node, it replaces each definition
// whose constructor keeps ending the process.
func collectStrategies(env *command.Env, f runFlags) (err error) {
	if env.Unchecked == nil {
		return nil
	}
	defs := slices.Clone(env.Unchecked)
	if dir := containingDir(env, f); dir != "" {
		calls := crashlog.WatchConstructors(dir)
		for i, def := range defs {
			if !calls.Try(def.Name(), func() { _ = def.Check() }) { // Collect reports the error
				defs[i] = hosting.Unconstructed(def.Name())
			}
		}
		calls.Reset()
	}
	env.Defs, err = strategy.Collect(defs...)
	return err
}

// containingDir returns the data directory of a single node that contains crash loops, or "". It calls
// no constructor, and leaves all errors to the start.
func containingDir(env *command.Env, f runFlags) string {
	if info, err := os.Stat(f.file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return ""
	}
	src, err := command.ReadLimited(f.file, config.MaxBytes)
	if err != nil {
		return ""
	}
	file := config.ReadMember(f.file, src, env.Member, nil, env.Registry)
	if len(file.Mistakes) > 0 || file.Node == nil || len(file.Node.Cluster.Peers) > 1 || !file.Node.Supervision.StopAfterDeaths {
		return ""
	}
	if dir := command.DataDir(f.data, f.file, file); cluster.HasIdentity(dir) {
		return dir
	}
	return ""
}
