package e2e_test

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// waitLimit is how long a test waits for a process before it fails.
const waitLimit = 2 * time.Minute

// nextPoll paces a polling loop, which would otherwise starve the processes it waits for.
func nextPoll() { <-time.After(20 * time.Millisecond) }

// child is a command of the kind of product named that runs as a process of its own. It ends when this one does.
func child(t *testing.T, kind string, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(os.Environ(), childVariable+"="+kind)
	if _, err := cmd.StdinPipe(); err != nil { // held until the child has been waited for
		t.Fatal(err)
	}
	return cmd
}

// endWithParent ends a child whose test is gone, however that came about.
func endWithParent() {
	_, _ = io.Copy(io.Discard, os.Stdin) // its end is all that it says
	os.Exit(1)
}

// process runs beside the test.
type process struct {
	*exec.Cmd
	out   said          // on stdout
	seen  said          // on stderr
	ended chan struct{} // closed once it has been waited for
}

func start(t *testing.T, kind string, args ...string) *process {
	t.Helper()
	return startCommand(t, child(t, kind, args...))
}

func startCommand(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{Cmd: cmd, ended: make(chan struct{})}
	p.out.more, p.seen.more = make(chan struct{}), make(chan struct{})
	var stderr io.Writer = &p.seen
	if cmd.Stderr != nil { // a log file, which gets each line before a test can see it
		stderr = io.MultiWriter(cmd.Stderr, stderr)
	}
	p.Stdout, p.Stderr = &p.out, stderr
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Wait() // the code says it
		close(p.ended)
	}()
	t.Cleanup(func() { // the child must not write to a directory that is being removed
		_ = p.Process.Kill()
		select {
		case <-p.ended:
		case <-time.After(5 * time.Second): // its own children can hold the pipes
		}
	})
	return p
}

// said is what a process says. It is taken as it comes, read or not, so that no process waits for its test.
type said struct {
	mu   sync.Mutex
	text strings.Builder
	read int           // what until has passed
	more chan struct{} // closed with the next words
}

func (s *said) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.more)
	s.more = make(chan struct{})
	return s.text.Write(b)
}

func (s *said) String() string { s.mu.Lock(); defer s.mu.Unlock(); return s.text.String() }

// pass goes on behind the next of the words, or gives what is closed when there is more to look at.
func (s *said) pass(words string) (found bool, more <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := strings.Index(s.text.String()[s.read:], words); i >= 0 {
		s.read += i + len(words)
		return true, nil
	}
	return false, s.more
}

// has reports whether the words were ever said, or gives what is closed when there is more to look at.
func (s *said) has(words string) (found bool, more <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Contains(s.text.String(), words), s.more
}

// until waits for the process to say the words, after those that were waited for before.
func (p *process) until(t *testing.T, words string) {
	t.Helper()
	p.wait(t, words, p.seen.pass)
}

// answers waits for the words on stdout, wherever they stand.
func (p *process) answers(t *testing.T, words string) {
	t.Helper()
	p.wait(t, words, p.out.has)
}

func (p *process) wait(t *testing.T, words string, look func(words string) (found bool, more <-chan struct{})) {
	t.Helper()
	stuck := time.After(waitLimit)
	for {
		found, more := look(words)
		if found {
			return
		}
		select {
		case <-more:
		case <-p.ended:
			if found, _ := look(words); !found {
				t.Fatalf("the process ended and never said %q: %s", words, p.seen.String())
			}
			return
		case <-stuck:
			t.Fatalf("for %v the process has not said %q: %s", waitLimit, words, p.seen.String())
		}
	}
}

// end waits for the process and returns its code. One that does not end has to say what it is at.
func (p *process) end(t *testing.T) int {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(waitLimit):
		_ = p.Process.Signal(syscall.SIGQUIT) // it may have ended just now
		<-p.ended
		t.Fatalf("after %v the process had not ended: %s", waitLimit, p.seen.String())
	}
	return p.ProcessState.ExitCode()
}
