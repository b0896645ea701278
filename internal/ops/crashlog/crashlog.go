// Package crashlog keeps the trace of a fatal Go error, and finds the strategy that caused it.
package crashlog

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
)

// Files in the data directory.
const (
	Pending = "crash.new" // empty until the process crashes
	Last    = "crash.txt" // the latest trace that a start has handled
)

const (
	maxRead = 1 << 20 // the failed goroutine comes first

	// With Go's default, a memory limit would kill an endless recursion before it leaves a trace.
	maxStack, defaultMaxStack = 64 << 20, 1_000_000_000
)

// Read returns the report in a file. It is zero if the file is empty or missing.
func Read(name string) (Report, error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return Report{}, nil
	}
	if err != nil {
		return Report{}, err
	}
	defer func() { _ = f.Close() }()
	info, errStat := f.Stat()
	text, err := io.ReadAll(io.LimitReader(f, maxRead))
	if err := errors.Join(errStat, err); err != nil {
		return Report{}, err
	}
	r := parse(string(text))
	if r.Cause != "" {
		r.At = info.ModTime()
	}
	return r, nil
}

// Capture makes a fatal error write its trace to Pending in dir, and end the process with SIGABRT. Go's own
// exit status, 2, means a usage error to the service manager. An earlier trace becomes Last. The settings
// apply to the whole process, and those that succeed stay in effect after an error.
//
// On Linux, a slow trace is cut short until the caller closes limit, which is nil if that is not so.
func Capture(dir string) (limit io.Closer, err error) {
	debug.SetTraceback("crash")
	if was := debug.SetMaxStack(maxStack); was != defaultMaxStack {
		debug.SetMaxStack(was) // the program's own choice
	}
	limit, err = redirect(dir)
	return limit, errors.Join(os.Setenv("GODEBUG", "tracebacklabels=1,"+os.Getenv("GODEBUG")), disableCoreDump(), err)
}

// debugging reports whether the operator has asked for the whole trace and a core dump.
func debugging() bool { return os.Getenv("GOTRACEBACK") == "crash" }

// disableCoreDump prevents a core file that nobody asked for. It would hold secrets and delay the restart.
func disableCoreDump() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_CORE, &limit); err != nil || debugging() {
		return err
	}
	limit.Cur = min(1, limit.Max) // Linux pipes a dump to a handler at any other limit, even 0
	return syscall.Setrlimit(syscall.RLIMIT_CORE, &limit)
}

func redirect(dir string) (limit io.Closer, err error) {
	name := filepath.Join(dir, Pending)
	var errKeep error
	if info, err := os.Stat(name); err == nil && info.Size() > 0 {
		errKeep = os.Rename(name, filepath.Join(dir, Last))
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	if err := debug.SetCrashOutput(f, debug.CrashOptions{}); err != nil || debugging() {
		return nil, errors.Join(errKeep, err, f.Close())
	}
	limit, err = limitTrace(f)
	return limit, errors.Join(errKeep, err)
}
