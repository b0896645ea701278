package tickrig

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"github.com/failshut/failshut/internal/freeport"
)

// Venue controls a venue process. The venue is a process of its own so that it shares no scheduler,
// heap or network poller with the client that it measures.
type Venue struct {
	Addresses

	cmd      *exec.Cmd
	requests *json.Encoder
	replies  *json.Decoder
	stderr   bytes.Buffer
	release  func()
}

// StartVenue runs command, which must call [Serve] on its standard input and output. The process
// ends with ctx or Close.
func StartVenue(ctx context.Context, command []string) (*Venue, error) {
	port, release, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	v := &Venue{cmd: exec.CommandContext(ctx, command[0], command[1:]...), release: release}
	v.cmd.Env, v.cmd.Stderr = append(os.Environ(), venueEnv+"="+freeport.Address(port)), &v.stderr
	v.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the benchmark
	if err := v.start(); err != nil {
		release()
		return nil, fmt.Errorf("start the venue process: %w", err)
	}
	if err := v.replies.Decode(&v.Addresses); err != nil {
		return nil, v.failed(ctx, err)
	}
	return v, nil
}

func (v *Venue) start() error {
	in, err := v.cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := v.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	v.requests, v.replies = json.NewEncoder(in), json.NewDecoder(out)
	return v.cmd.Start()
}

// Publish makes the venue send the given number of trades at rate per second, and waits for their
// orders. The schedule does not depend on the orders, so a slow client cannot hide its delays.
func (v *Venue) Publish(ctx context.Context, ticks, rate int) (t Times, err error) {
	if err = v.requests.Encode(request{ticks, rate}); err == nil {
		err = v.replies.Decode(&t)
	}
	if err != nil {
		return t, v.failed(ctx, err)
	}
	if len(t.Arrived) != ticks {
		return t, fmt.Errorf("the venue received %d orders for %d trades; try a lower rate", len(t.Arrived), ticks)
	}
	return t, nil
}

// failed stops the process and explains err.
func (v *Venue) failed(ctx context.Context, err error) error {
	v.Close()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("the venue process failed: %w: %s", err, bytes.TrimSpace(v.stderr.Bytes()))
}

// Close stops the process. It may be called more than once.
func (v *Venue) Close() {
	_ = v.cmd.Process.Kill() // it holds no state
	_ = v.cmd.Wait()
	v.release()
}
