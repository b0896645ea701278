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

	"github.com/failshut/failshut/internal/util/freeport"
)

// process is a child process that calls [Serve]. It shares no scheduler, heap or network poller with the
// client that is measured.
type process struct {
	role     string
	cmd      *exec.Cmd
	requests *json.Encoder
	replies  *json.Decoder
	pipes    [2]*os.File // our ends: requests and replies
	stderr   bytes.Buffer
}

// startProcess runs command with one more environment variable. The process ends with ctx or stop.
func startProcess(ctx context.Context, role string, command []string, env string) (*process, error) {
	p := &process{role: role, cmd: exec.CommandContext(ctx, command[0], command[1:]...)}
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), env), &p.stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the benchmark
	if err := p.start(); err != nil {
		p.closePipes()
		return nil, fmt.Errorf("start the %s process: %w", role, err)
	}
	return p, nil
}

func (p *process) start() error {
	in, requests, errIn := os.Pipe()
	replies, out, errOut := os.Pipe()
	defer func() { _, _ = in.Close(), out.Close() }() // the process has its own descriptors
	p.pipes, p.cmd.ExtraFiles = [2]*os.File{requests, replies}, []*os.File{in, out}
	p.requests, p.replies = json.NewEncoder(requests), json.NewDecoder(replies)
	_, errStdin := p.cmd.StdinPipe() // stays open, for programs that exit at the end of their input
	if err := errors.Join(errIn, errOut, errStdin); err != nil {
		return err
	}
	return p.cmd.Start()
}

// receive reads a reply that is due after the given time, plus the process's own timeout.
func (p *process) receive(reply any, due time.Duration) error {
	if err := p.pipes[1].SetReadDeadline(time.Now().Add(due + 2*timeout)); err != nil {
		return err
	}
	return p.replies.Decode(reply)
}

func (p *process) closePipes() { _, _ = p.pipes[0].Close(), p.pipes[1].Close() }

// failed stops the process and explains err.
func (p *process) failed(ctx context.Context, err error) error {
	p.stop()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("the %s process failed: %w: %s", p.role, err, bytes.TrimSpace(p.stderr.Bytes()))
}

// stop may be called more than once.
func (p *process) stop() {
	_ = p.cmd.Process.Kill() // its state is not needed
	_ = p.cmd.Wait()
	p.closePipes()
}

// Venue controls a venue process.
type Venue struct {
	Addresses
	*process

	release func()
}

// StartVenue runs command, which must call [Serve]. The process ends with ctx or Close.
func StartVenue(ctx context.Context, command []string) (*Venue, error) {
	port, release, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	v := &Venue{release: release}
	if v.process, err = startProcess(ctx, "venue", command, venueEnv+"="+freeport.Address(port)); err != nil {
		release()
		return nil, err
	}
	if err := v.receive(&v.Addresses, 0); err != nil {
		release()
		return nil, v.failed(ctx, err)
	}
	return v, nil
}

// Publish makes the venue send the given number of trades at rate per second, and waits for their
// orders. The schedule does not depend on the orders, so a slow client cannot hide its delays.
func (v *Venue) Publish(ctx context.Context, ticks, rate int) (Times, error) {
	return v.publish(ctx, request{Ticks: ticks, Rate: rate})
}

// PublishUnanswered is like Publish, but the venue sends no FIX message until the next Publish.
func (v *Venue) PublishUnanswered(ctx context.Context, ticks, rate int) (Times, error) {
	return v.publish(ctx, request{Ticks: ticks, Rate: rate, Hold: true})
}

func (v *Venue) publish(ctx context.Context, r request) (t Times, err error) {
	if err = v.requests.Encode(r); err == nil {
		err = v.receive(&t, time.Duration(r.Ticks)*time.Second/time.Duration(r.Rate))
	}
	if err != nil {
		return t, v.failed(ctx, err)
	}
	if len(t.Arrived) != r.Ticks {
		return t, fmt.Errorf("the venue received %d orders for %d trades; try a lower rate", len(t.Arrived), r.Ticks)
	}
	return t, nil
}

// Close stops the process. It may be called more than once.
func (v *Venue) Close() {
	v.stop()
	v.release()
}
