package bench

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"

	"github.com/failshut/failshut/bench/load"
)

// busyLoop is a shell script that uses a core until its parent ends.
const busyLoop = `while kill -0 $PPID 2>/dev/null; do n=0; while [ $n -lt 10000 ]; do n=$((n + 1)); done; done`

// besideBusyProcesses is load.Throughput while other processes use all cores but one.
func besideBusyProcesses(ctx context.Context, d load.Driver, p load.Plan) (load.Outcome, error) {
	var busy []*exec.Cmd
	defer func() {
		for _, cmd := range busy {
			_ = cmd.Process.Kill() // it may have ended with ctx
			_ = cmd.Wait()         // returns the signal
		}
	}()
	for range runtime.NumCPU() - 1 {
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", busyLoop)
		if err := cmd.Start(); err != nil {
			return load.Outcome{}, fmt.Errorf("start a busy process: %w", err)
		}
		busy = append(busy, cmd)
	}
	return load.Throughput(ctx, d, p)
}
