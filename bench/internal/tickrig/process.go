package tickrig

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/freeport"
)

// Venue controls a venue process. The venue is a process of its own so that it shares no scheduler,
// heap or network poller with the client that it measures.
type Venue struct {
	Addresses

	cmd      *exec.Cmd
	requests *json.Encoder
	replies  *json.Decoder
	pipes    [2]*os.File // our ends: requests and replies
	stderr   bytes.Buffer
	release  func()
}

// StartVenue runs command, which must call [Serve]. The process ends with ctx or Close.
func StartVenue(ctx context.Context, command []string) (*Venue, error) {
	port, release, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	v := &Venue{cmd: exec.CommandContext(ctx, command[0], command[1:]...), release: release}
	v.cmd.Env, v.cmd.Stderr = append(os.Environ(), venueEnv+"="+freeport.Address(port)), &v.stderr
	v.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the benchmark
	if err := v.start(); err != nil {
		v.closePipes()
		release()
		return nil, fmt.Errorf("start the venue process: %w", err)
	}
	if err := v.receive(&v.Addresses, 0); err != nil {
		return nil, v.failed(ctx, err)
	}
	return v, nil
}

func (v *Venue) start() error {
	in, requests, errIn := os.Pipe()
	replies, out, errOut := os.Pipe()
	defer func() { _, _ = in.Close(), out.Close() }() // the process has its own descriptors
	v.pipes, v.cmd.ExtraFiles = [2]*os.File{requests, replies}, []*os.File{in, out}
	v.requests, v.replies = json.NewEncoder(requests), json.NewDecoder(replies)
	_, errStdin := v.cmd.StdinPipe() // stays open, for programs that exit at the end of their input
	if err := errors.Join(errIn, errOut, errStdin); err != nil {
		return err
	}
	return v.cmd.Start()
}

// receive reads a reply that is due after the given time, plus the venue's own timeout.
func (v *Venue) receive(reply any, due time.Duration) error {
	if err := v.pipes[1].SetReadDeadline(time.Now().Add(due + 2*timeout)); err != nil {
		return err
	}
	return v.replies.Decode(reply)
}

func (v *Venue) closePipes() { _, _ = v.pipes[0].Close(), v.pipes[1].Close() }

// Publish makes the venue send the given number of trades at rate per second, and waits for their
// orders. The schedule does not depend on the orders, so a slow client cannot hide its delays.
func (v *Venue) Publish(ctx context.Context, ticks, rate int) (t Times, err error) {
	if err = v.requests.Encode(request{ticks, rate}); err == nil {
		err = v.receive(&t, time.Duration(ticks)*time.Second/time.Duration(rate))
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
	v.closePipes()
	v.release()
}
