package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// waitTimeout limits every wait for a process.
const waitTimeout = 30 * time.Second

// process is a child process whose output goes to a log file.
type process struct {
	*exec.Cmd
	log   string
	ended chan struct{} // closed when the process has exited
}

// start runs a program in the network namespace of host, or in this one if host is empty.
func start(waiting *sync.WaitGroup, host, log string, args ...string) (*process, error) {
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // the child has its own descriptor
	if host != "" {
		args = append([]string{"ip", "netns", "exec", host}, args...)
	}
	p := &process{Cmd: exec.Command(args[0], args[1:]...), log: log, ended: make(chan struct{})}
	p.Stdout, p.Stderr = file, file
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keep Ctrl-C from reaching the child
	if err := p.Start(); err != nil {
		return nil, err
	}
	waiting.Go(func() {
		_ = p.Wait() // callers check the exit status
		close(p.ended)
	})
	return p, nil
}

// exited reports whether the process has exited.
func (p *process) exited() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// end sends a signal, and waits until the process is gone.
func (p *process) end(ctx context.Context, by syscall.Signal) error {
	if err := p.Process.Signal(by); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return p.waitExit(ctx)
}

func (p *process) waitExit(ctx context.Context) error {
	select {
	case <-p.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(waitTimeout):
		return fmt.Errorf("%s did not exit within %v; see %s", p.Path, waitTimeout, p.log)
	}
}

// waitForLog waits until the process's output contains words.
func (p *process) waitForLog(ctx context.Context, words string) error {
	return until(ctx, fmt.Sprintf("%q in %s", words, p.log), func() (bool, error) {
		text, err := os.ReadFile(p.log)
		if err == nil && !strings.Contains(string(text), words) && p.exited() {
			err = fmt.Errorf("process exited without printing %q; see %s", words, p.log)
		}
		return strings.Contains(string(text), words), err
	})
}

// until polls a condition until it holds, fails or times out.
func until(ctx context.Context, what string, look func() (bool, error)) error {
	for ends := time.Now().Add(waitTimeout); ; {
		seen, err := look()
		switch {
		case seen || err != nil:
			return err
		case time.Now().After(ends):
			return fmt.Errorf("timed out after %v waiting for %s", waitTimeout, what)
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// pause sleeps for d or until ctx is done.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
