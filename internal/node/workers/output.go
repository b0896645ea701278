package workers

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"
)

const (
	maxLine  = 2000     // bytes; the rest of a longer line is dropped
	maxTrace = 64 << 10 // bytes
	// linesPerSecond bounds what a worker's output adds to the node's log.
	linesPerSecond = 100
	// floodPause is the wait after each buffer of dropped output. It limits the node's work, and makes
	// a strategy that prints without end wait for it.
	floodPause = 5 * time.Millisecond
	floodBytes = 64 << 10
	// recent is how long before its exit a worker must have printed a line for that to explain it.
	recent = time.Second
	// traceLasts is how long a trace is held back for the exit that it announces. The runtime can take
	// longer to print a deep stack.
	traceLasts = 10 * time.Second
)

// traceStarts holds the beginnings of the lines with which the Go runtime reports a fatal error.
var traceStarts = []string{"panic: ", "fatal error: ", "runtime: ", "SIGQUIT: ", "SIGSEGV: ", "SIGABRT: ", "SIGBUS: "}

// output logs what a worker prints, and keeps what may explain its exit. One goroutine uses it at a time.
type output struct {
	log *slog.Logger
	now func() time.Time

	last   string
	lastAt time.Time

	trace   strings.Builder // held back, to be logged with the exit
	traceAt time.Time
	reason  string // the line of the latest trace that names the failure

	second       time.Time // when the current second of the rate limit began
	logged       int       // lines in that second
	dropped      int       // lines since the last report of them
	droppedBytes int       // since the last floodPause
}

func newOutput(log *slog.Logger) *output { return &output{log: log, now: time.Now} }

func (o *output) readFrom(r io.Reader) {
	defer o.reportDropped()
	lines := bufio.NewReaderSize(r, floodBytes)
	for continued := false; ; {
		line, err := lines.ReadSlice('\n')
		if continued {
			o.droppedBytes += len(line)
		} else if text := strings.TrimRight(string(line[:min(len(line), maxLine)]), "\r\n"); text != "" {
			o.add(strings.ToValidUTF8(text, "\uFFFD"))
			o.droppedBytes += max(len(line)-maxLine, 0)
		} else {
			o.droppedBytes += len(line)
		}
		continued = errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !continued {
			return
		}
		if o.droppedBytes >= floodBytes {
			o.droppedBytes = 0
			<-time.After(floodPause)
		}
	}
}

func (o *output) add(line string) {
	now := o.now()
	if o.trace.Len() > 0 && now.Sub(o.traceAt) > traceLasts {
		o.print(o.trace.String(), now)
		o.trace.Reset()
	}
	starts := slices.ContainsFunc(traceStarts, func(s string) bool { return strings.HasPrefix(line, s) })
	switch {
	case o.trace.Len() == 0 && !starts:
		o.last = line
		o.lastAt = now
		o.print(line, now)
	case o.trace.Len() == 0:
		o.traceAt = now
		o.reason = ""
		o.trace.WriteString(line)
	case o.trace.Len() < maxTrace:
		o.trace.WriteString("\n" + line)
	default:
		o.droppedBytes += len(line)
	}
	if o.reason == "" && o.trace.Len() > 0 && !strings.HasPrefix(line, "runtime: ") { // those precede the fatal error
		o.reason = strings.TrimSpace(line)
	}
}

func (o *output) print(text string, now time.Time) {
	if now.Sub(o.second) >= time.Second {
		o.reportDropped()
		o.second = now
		o.logged = 0
	}
	if o.logged == linesPerSecond {
		o.dropped++
		o.droppedBytes += len(text)
		return
	}
	o.logged++
	o.log.Info("worker output", "text", text)
}

func (o *output) reportDropped() {
	if o.dropped > 0 {
		o.log.Warn("dropped lines of a worker's output", "lines", o.dropped, "limit_per_second", linesPerSecond)
		o.dropped = 0
	}
}

// lastWords returns the line that explains the exit of the worker, or "".
func (o *output) lastWords() string {
	now := o.now()
	switch {
	case o.reason != "" && now.Sub(o.traceAt) <= traceLasts:
		return o.reason
	case now.Sub(o.lastAt) > recent+outputWait:
		return ""
	case o.reason != "" && strings.HasPrefix(o.last, "\t"): // a file and line, which end a slow trace
		return o.reason
	}
	return o.last
}

func (o *output) logExit(cause error) {
	attrs := []any{"err", cause.Error()}
	if o.trace.Len() > 0 {
		attrs = append(attrs, "stack", o.trace.String())
	}
	o.log.Warn("worker process ended", attrs...)
}
