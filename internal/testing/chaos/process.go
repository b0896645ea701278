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

// patience bounds every wait for a process. It is met only where something is wrong.
const patience = 30 * time.Second

// process is a program in the network of its host. What it says stands in a file.
type process struct {
	*exec.Cmd
	log   string
	ended chan struct{} // closed once it has been waited for
}

// start begins a program. waiting is who waits for its end.
func start(waiting *sync.WaitGroup, host, log string, args ...string) (*process, error) {
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // the child has its own
	if host != "" {
		args = append([]string{"ip", "netns", "exec", host}, args...)
	}
	p := &process{Cmd: exec.Command(args[0], args[1:]...), log: log, ended: make(chan struct{})}
	p.Stdout, p.Stderr = file, file
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for this program alone
	if err := p.Start(); err != nil {
		return nil, err
	}
	waiting.Go(func() {
		_ = p.Wait() // the code says it
		close(p.ended)
	})
	return p, nil
}

// has says whether the process has ended.
func (p *process) has(ended bool) bool {
	select {
	case <-p.ended:
		return ended
	default:
		return !ended
	}
}

// end sends a signal, and waits until the process is gone.
func (p *process) end(ctx context.Context, by syscall.Signal) error {
	if err := p.Process.Signal(by); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return p.gone(ctx)
}

func (p *process) gone(ctx context.Context) error {
	select {
	case <-p.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(patience):
		return fmt.Errorf("%s has not ended for %v: %s", p.Path, patience, p.log)
	}
}

// says waits until the process has said the words.
func (p *process) says(ctx context.Context, words string) error {
	return until(ctx, fmt.Sprintf("%q in %s", words, p.log), func() (bool, error) {
		text, err := os.ReadFile(p.log)
		if err == nil && !strings.Contains(string(text), words) && p.has(true) {
			err = fmt.Errorf("the process ended and never said %q: %s", words, p.log)
		}
		return strings.Contains(string(text), words), err
	})
}

// until looks again and again for what is awaited.
func until(ctx context.Context, what string, look func() (bool, error)) error {
	for ends := time.Now().Add(patience); ; {
		seen, err := look()
		switch {
		case seen || err != nil:
			return err
		case time.Now().After(ends):
			return fmt.Errorf("waited %v for %s", patience, what)
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// pause lets time pass, in which all others go on.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
