package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/ports"
)

// guideShell follows a guide in a temporary directory. It runs the lines of sh blocks with the test binary
// as failshut, and applies the diff blocks. It keeps the background jobs and the environment itself, so
// that no process outlives the test.
//
// It departs from the guide in two ways: it substitutes free ports, and it appends tolerantSettings to the
// new config file.
type guideShell struct {
	t       *testing.T
	dir     string
	env     []string
	ports   *strings.Replacer
	jobs    map[string]*process // by the variable that holds the process ID
	started []*process
	section string
	output  string // of the last foreground command
	pending string // the last command that gave the first of two approvals

	before  map[string]func() // called before each command that has the prefix
	after   map[string]func() // called after it
	entered map[string]bool   // the prefixes that have occurred
}

// tolerantSettings lift the timeouts that only a busy machine would trigger, and save disk space.
const tolerantSettings = `
watchdog: {disk: {slow: 1m, dead: 2m, no_grants: 1MiB, no_grants_bps: 0, shut: 1MiB, ballast: 0B}, clock: {step: 1m}}
` + longSupervision + `
`

var backgroundJob = regexp.MustCompile(`^(.*) 2>>(\S+) & (\w+)=\$!(?: +#.*)?$`)

// newGuideShell substitutes the ports of the example files, and the further ones given, such as ":7300".
func newGuideShell(t *testing.T, morePorts ...string) *guideShell {
	t.Helper()
	var pairs []string
	for _, port := range append([]string{":7201", ":7202", ":7203", ":7204"}, morePorts...) {
		pairs = append(pairs, port, ":"+strconv.Itoa(ports.Reserve(t)))
	}
	dir, err := os.MkdirTemp("", "guide") //nolint:usetesting // short enough for the nodes' sockets
	s := &guideShell{t: t, dir: dir, ports: strings.NewReplacer(append(pairs, free(t)...)...), jobs: map[string]*process{}, entered: map[string]bool{}}
	s.check(err)
	t.Cleanup(func() {
		for _, p := range s.started {
			if <-p.ended; t.Failed() {
				t.Logf("%v:\n%s", p.Args[1:], strings.Join(tail(p.seen.String(), 25), "\n"))
			}
		}
		s.check(os.RemoveAll(dir))
	})
	self, err := os.Executable()
	s.check(err)
	s.check(os.Symlink(self, s.path("failshut")))
	s.env = append(os.Environ(), childVariable+"=trader", "PATH="+dir+":"+os.Getenv("PATH"), "FAILSHUT_ADDR=", "FAILSHUT_TOKEN=", "FAILSHUT_NODE=")
	return s
}

func (s *guideShell) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *guideShell) path(name string) string { return filepath.Join(s.dir, name) }

// logs returns what all background jobs have logged.
func (s *guideShell) logs() string {
	var all strings.Builder
	for _, p := range s.started {
		all.WriteString(p.seen.String())
	}
	return all.String()
}

// await polls until done returns true. Its second result is shown on a timeout.
func (s *guideShell) await(what string, done func() (bool, any)) {
	s.t.Helper()
	for end := time.Now().Add(waitLimit); ; <-time.After(100 * time.Millisecond) { // each poll is a TLS handshake
		if ok, last := done(); ok {
			return
		} else if time.Now().After(end) {
			s.t.Fatalf("%s: timed out waiting until %s: %+v", s.section, what, last)
		}
	}
}

// follow runs one section of the guide.
func (s *guideShell) follow(section string) {
	s.section, _, _ = strings.Cut(section, "\n")
	for _, block := range codeBlock.FindAllStringSubmatch(section, -1) {
		switch block[1] {
		case "sh":
			for line := range strings.Lines(block[2]) {
				s.enter(strings.TrimSpace(line))
			}
		case "diff":
			s.patch(s.ports.Replace(block[2]))
		}
	}
}

func (s *guideShell) edit(name string, change func(string) string) {
	s.check(os.WriteFile(s.path(name), []byte(change(readText(s.t, s.path(name)))), 0o600))
}

// patch applies a diff of one hunk, whose first line names the file.
func (s *guideShell) patch(diff string) {
	name, hunk, _ := strings.Cut(strings.TrimPrefix(diff, "--- "), "\n")
	var before, after strings.Builder
	for line := range strings.Lines(hunk) {
		if line[0] != '+' {
			before.WriteString(line[1:])
		}
		if line[0] != '-' {
			after.WriteString(line[1:])
		}
	}
	s.edit(name, func(text string) string {
		if strings.Count(text, before.String()) != 1 {
			s.t.Fatalf("%s does not have these lines once:\n%s\n%s", name, &before, text)
		}
		return strings.Replace(text, before.String(), after.String(), 1)
	})
}

func (s *guideShell) callHooks(hooks map[string]func(), line string) {
	for prefix, do := range hooks {
		if strings.HasPrefix(line, prefix) {
			s.entered[prefix] = true
			do()
		}
	}
}

func (s *guideShell) enter(line string) {
	s.callHooks(s.before, line)
	defer func() {
		if !s.t.Failed() {
			s.callHooks(s.after, line)
		}
	}()
	s.output = ""
	s.t.Log(time.Now().Format("04:05.0"), "$", line)
	switch job := backgroundJob.FindStringSubmatch(line); {
	case job != nil:
		s.startJob(job[3], job[2], strings.Fields(s.ports.Replace(job[1])))
	case strings.HasPrefix(line, "cd "):
		s.dir = s.path(strings.Fields(line)[1])
	case strings.HasPrefix(line, "kill "):
		s.kill(line)
	case strings.HasPrefix(line, "export "):
		s.env = strings.Split(strings.TrimSuffix(s.run(s.ports.Replace(line)+"\nenv -0"), "\x00"), "\x00")
	case strings.Contains(line, " cluster new desk "):
		s.output = s.run(line) // the admin ports follow from these
		for _, name := range []string{"venue", "operators/alice", "operators/bob"} {
			s.edit("desk/"+name+".yaml", s.ports.Replace)
		}
		s.edit("desk/cluster.yaml", func(text string) string {
			return strings.Replace(s.ports.Replace(text), "journal: {", "journal: {segment: 1MiB, ", 1) + tolerantSettings
		})
	default:
		s.output = s.run(s.ports.Replace(line))
	}
}

// startJob starts a command in the background, and waits until a venue or node listens. The program is
// failshut, or one that the reader has built. One without arguments must log "listening".
func (s *guideShell) startJob(name, logName string, args []string) {
	program, args := args[0], args[1:]
	cmd := child(s.t, "trader", args...)
	if program != "failshut" {
		cmd = exec.CommandContext(s.t.Context(), s.path(program), args...)
		runtime.LockOSThread() // Pdeathsig is sent when the starting thread ends, so the test keeps that thread
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}
	log, err := os.OpenFile(s.path(logName), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	s.check(err)
	s.t.Cleanup(func() { _ = log.Close() })
	cmd.Dir, cmd.Env, cmd.Stderr = s.dir, s.env, log
	p := startCommand(s.t, cmd)
	s.jobs[name], s.started = p, append(s.started, p)
	ready := "listening"
	if len(args) > 0 {
		ready = map[string]string{"venue": "control: ", "run": "admin: "}[args[0]]
	}
	p.until(s.t, ready)
}

// kill runs `kill -9 $A` or `kill $A $B; wait $A $B`. The second form must end each job with status 0.
func (s *guideShell) kill(line string) {
	line, _, _ = strings.Cut(line, "#")
	line, _, _ = strings.Cut(line, ";")
	names, signal := strings.Fields(strings.ReplaceAll(line, "$", ""))[1:], syscall.SIGTERM
	if names[0] == "-9" {
		names, signal = names[1:], syscall.SIGKILL
	}
	for _, name := range names {
		s.check(s.jobs[name].Process.Signal(signal))
	}
	for _, name := range names {
		if status := s.jobs[name].end(s.t); status != 0 && signal == syscall.SIGTERM {
			s.t.Fatalf("%s exited with status %d", name, status)
		}
	}
}

// run runs a foreground command, which must succeed unless its comment says "exits with status N". Like a
// reader, it repeats a command that had no response (4), or was refused (6) or incomplete (7).
func (s *guideShell) run(line string) (output string) {
	want := 0
	if m := documentedStatus.FindStringSubmatch(line); m != nil {
		want, _ = strconv.Atoi(m[1]) // it has only digits
	}
	inDoubt := false // an attempt may have taken effect
	s.await(line, func() (bool, any) {
		var status int
		output, status = s.runOnce(line)
		if status != want && !slices.Contains([]int{4, 6, 7}, status) {
			s.t.Fatalf("status %d, want %d:\n%s", status, want, output)
		}
		if status != want {
			s.t.Logf("status %d: %s", status, tail(strings.TrimSpace(output), 1))
		}
		if strings.Contains(output, "approval pending") {
			if want == 6 {
				s.pending = line
			} else if s.approveAgain() {
				return true, output
			}
		}
		inDoubt = inDoubt || strings.Contains(output, "outcome unknown")
		if inDoubt && want == 0 && strings.Contains(output, "no kill switch is active") {
			return true, output
		}
		return status == want && (want != 6 || strings.Contains(output, "approval pending")), output
	})
	return output
}

func (s *guideShell) runOnce(line string) (output string, status int) {
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Env = s.dir, s.env
	_, err := cmd.StdinPipe() // see endWithParent
	s.check(err)
	out, _ := cmd.CombinedOutput() // the status says it
	return string(out), cmd.ProcessState.ExitCode()
}

// approveAgain repeats the first operator's approval, which an election withdraws, and reports
// whether that completed the change.
func (s *guideShell) approveAgain() bool {
	if s.pending == "" {
		return false
	}
	_, status := s.runOnce(s.pending)
	return status == 0
}
