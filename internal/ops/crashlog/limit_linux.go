package crashlog

import (
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/failshut/failshut/internal/util/meter"
)

// After a stack overflow, Go walks every frame of every goroutine, whatever the traceback level. That
// takes up to a second for each deep stack, and a strategy's calls can have hundreds. The restart
// waits for it, so a watcher aborts the process once the trace has the failed goroutine.
const (
	pollInterval = 250 * time.Millisecond
	traceTime    = 2 * time.Second  // enough for a whole trace without deep stacks
	maxTraceTime = 30 * time.Second // even if the failed goroutine is incomplete
)

// The runtime writes a fatal error to stderr before the crash file. If nobody reads stderr, it
// blocks there with all goroutines stopped. The watcher also aborts the process once that has
// lasted this long.
const frozenTime = 5 * time.Second

// frozenTrace stands for the trace in that case, so that the next start reports a crash.
const frozenTrace = "fatal error: the Go runtime was blocked on standard error\n"

// A crashing runtime stops each goroutine that is not in a system call, so the watcher stays in one.
// Go keeps these two functions linkable; see go.dev/issue/67401.

//go:linkname entersyscall runtime.entersyscall
func entersyscall()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// limitTrace starts the watcher, which runs until the result is closed. It takes ownership of f, the
// file that was passed to debug.SetCrashOutput.
func limitTrace(f *os.File) (io.Closer, error) {
	text, err := os.Open(f.Name())
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	stopped, stop, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, f.Close(), text.Close())
	}
	w := &watcher{output: f.Fd(), text: text.Fd(), interval: syscall.NsecToTimespec(int64(pollInterval))}
	w.stop.fd = int32(stopped.Fd())
	w.stderr = pollFD{fd: int32(syscall.Stderr), events: pollOut}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for meter.Pause(ctx, pollInterval) == nil {
			w.beats.Add(1)
		}
	}()
	go func() {
		defer cancel()
		w.run()
		_ = errors.Join(f.Close(), text.Close(), stopped.Close()) // nothing was written
	}()
	return stop, nil
}

// pollFD is a struct pollfd.
type pollFD struct {
	fd              int32
	events, revents int16
}

const pollOut = 4 // POLLOUT

// watcher runs without the Go scheduler. Its methods must not allocate, grow the stack or write a
// pointer.
type watcher struct {
	output   uintptr // shares its offset with the runtime's descriptor, so only a crash moves it
	text     uintptr // the same file, for reading
	interval syscall.Timespec
	stop     pollFD // hangups are always reported
	stderr   pollFD

	beats  atomic.Uint32 // advances while goroutines run
	seen   uint32        // beats at the last poll
	frozen time.Duration // since beats advanced or stderr had room

	buf        [4096]byte
	recent     uint32 // the last four bytes read
	goroutines int    // how many have begun in the trace
}

//go:norace
func (w *watcher) run() {
	entersyscall()
	var elapsed time.Duration
	for w.pause() {
		offset, _, errno := syscall.RawSyscall6(syscall.SYS_LSEEK, w.output, 0, io.SeekCurrent, 0, 0, 0)
		if errno != 0 || offset == 0 {
			w.checkFrozen()
			continue
		}
		w.read()
		if elapsed >= traceTime && w.goroutines > 1 || elapsed >= maxTraceTime {
			abort()
		}
		elapsed += pollInterval
	}
	exitsyscall()
}

// pause waits for one interval. It returns false if the watcher is to stop.
//
//go:nosplit
//go:norace
func (w *watcher) pause() bool {
	left := w.interval // the kernel updates it
	for {
		n, _, errno := syscall.RawSyscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&w.stop)), 1, uintptr(unsafe.Pointer(&left)), 0, 0, 0)
		if errno != syscall.EINTR {
			return errno == 0 && n == 0
		}
	}
}

// checkFrozen aborts the process if no goroutine has run for frozenTime while stderr had no room.
//
//go:nosplit
//go:norace
func (w *watcher) checkFrozen() {
	var now syscall.Timespec
	ready, _, errno := syscall.RawSyscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&w.stderr)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	beats := *(*uint32)(unsafe.Pointer(&w.beats)) // under the race detector, Load would call the runtime
	if errno != 0 || ready > 0 || beats != w.seen {
		w.seen = beats
		w.frozen = 0
		return
	}
	w.frozen += pollInterval
	if w.frozen >= frozenTime {
		trace := unsafe.StringData(frozenTrace)
		_, _, _ = syscall.RawSyscall6(syscall.SYS_WRITE, w.output, uintptr(unsafe.Pointer(trace)), uintptr(len(frozenTrace)), 0, 0, 0)
		abort()
	}
}

// read counts the goroutines in the new part of the trace, until the second has begun.
//
//go:nosplit
//go:norace
func (w *watcher) read() {
	const header = '\n'<<24 | '\n'<<16 | 'g'<<8 | 'o'
	for w.goroutines < 2 {
		n, _, errno := syscall.RawSyscall6(syscall.SYS_READ, w.text, uintptr(unsafe.Pointer(&w.buf)), uintptr(len(w.buf)), 0, 0, 0)
		if errno != 0 || n == 0 {
			return
		}
		for i := range n {
			w.recent = w.recent<<8 | uint32(w.buf[i%uintptr(len(w.buf))])
			if w.recent == header {
				w.goroutines++
			}
		}
	}
}

// abort ends the process as the runtime would after the trace. Go's handler for SIGABRT would wait
// for the trace, so abort first restores the default action.
//
//go:nosplit
//go:norace
func abort() {
	const sigabrt, sigsetSize = uintptr(syscall.SIGABRT), 8
	var action [4]uint64 // a zero struct sigaction means SIG_DFL
	_, _, _ = syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, sigabrt, uintptr(unsafe.Pointer(&action)), 0, sigsetSize, 0, 0)
	process, _, _ := syscall.RawSyscall6(syscall.SYS_GETPID, 0, 0, 0, 0, 0, 0)
	thread, _, _ := syscall.RawSyscall6(syscall.SYS_GETTID, 0, 0, 0, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(syscall.SYS_TGKILL, process, thread, sigabrt, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(syscall.SYS_EXIT_GROUP, 2, 0, 0, 0, 0, 0) // PID 1 ignores the signal
}
