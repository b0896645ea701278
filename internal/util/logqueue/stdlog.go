package logqueue

import (
	"io"
	"log"
	"runtime"
	"slices"
	"strings"
)

// FlushOnFatal makes log.Fatal and log.Panic flush q, until the output of the standard logger is set
// again. That logger must already write to q.
func (q *Queue) FlushOnFatal() { log.SetOutput(fatalFlusher{log.Writer(), q}) }

type fatalFlusher struct {
	to    io.Writer
	queue *Queue
}

// Write implements io.Writer.
func (f fatalFlusher) Write(text []byte) (int, error) {
	n, err := f.to.Write(text)
	if calledByFatal() {
		f.queue.Flush()
	}
	return n, err
}

// fatalFunctions holds the prefixes of the functions that may end the process after their line.
var fatalFunctions = []string{"log.Fatal", "log.Panic", "log.(*Logger).Fatal", "log.(*Logger).Panic"}

// calledByFatal inspects the stack, because package log offers no hook before its exit.
func calledByFatal() bool {
	var callers [8]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers[:])])
	for {
		frame, more := frames.Next()
		if slices.ContainsFunc(fatalFunctions, func(prefix string) bool { return strings.HasPrefix(frame.Function, prefix) }) {
			return true
		}
		if !more {
			return false
		}
	}
}
