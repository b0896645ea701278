package bench

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"

	"github.com/failshut/failshut/bench/load"
)

// busyLoop is a shell script that uses a core until its standard input ends, as it does when the
// benchmark is killed.
const busyLoop = `exec 3<&0; { read -r _ <&3; kill $$; } & while :; do :; done`

// besideBusyProcesses is load.Throughput while other processes use all cores but one.
func besideBusyProcesses(ctx context.Context, d load.Driver, p load.Plan) (load.Outcome, error) {
	var stops []func()
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()
	for range runtime.NumCPU() - 1 {
		stop, err := startBusyProcess()
		if err != nil {
			return load.Outcome{}, fmt.Errorf("start a busy process: %w", err)
		}
		stops = append(stops, stop)
	}
	return load.Throughput(ctx, d, p)
}

func startBusyProcess() (stop func(), err error) {
	cmd := exec.Command("/bin/sh", "-c", busyLoop) //nolint:noctx // closing its input ends it
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	return func() {
		_ = input.Close() // nothing was written
		_ = cmd.Wait()    // returns the signal that ended it
	}, err
}
