package command

import (
	"log"
	"log/slog"
	"os"
	"slices"

	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/internal/util/logqueue"
)

// QueueOutput is QueueLog for a command that must not wait for stdout either. LoadConfig calls it for a
// server.
func (env *Env) QueueOutput() {
	env.QueueLog()
	if env.stdoutQueue == nil {
		env.stdoutQueue = logqueue.New(nil)
		env.Stdout = env.stdoutQueue.Writer(env.Stdout)
	}
}

// QueueLog puts a queue in front of stderr and HostLog, so that no later write waits for their reader.
// A command that runs actors in real time calls it before it creates a logger. The owner of env must
// call CloseOutput.
func (env *Env) QueueLog() {
	if env.LogQueue != nil {
		return
	}
	env.LogQueue = logqueue.New(env.directHandler())
	env.Stderr = env.LogQueue.Writer(env.Stderr)
	if env.JSONLog != nil {
		env.JSONLog = logging.NewJSON(env.Stderr)
	}
	if env.HostLog != nil {
		env.HostLog = slog.New(env.LogQueue.Handler(env.HostLog.Handler()))
	}
}

// directHandler returns a handler in the format of the log. Call it before the log has its queue.
func (env *Env) directHandler() slog.Handler {
	switch {
	case env.HostLog != nil:
		return env.HostLog.Handler()
	case env.JSONLog != nil:
		return env.JSONLog.Logger(slog.LevelWarn, logging.TraceIDs{}).Handler()
	}
	return slog.NewTextHandler(env.Stderr, nil)
}

// CaptureDefaultLog sends the default loggers of packages log and slog, which strategies and libraries
// may use, through the log's queue until restore is called. In the text format, it leaves them alone if
// the program has redirected them.
func (env *Env) CaptureDefaultLog() (restore func()) {
	switch {
	case env.JSONLog != nil:
		restore = env.JSONLog.CaptureDefault()
	case log.Writer() == os.Stderr:
		log.SetOutput(env.LogQueue.Writer(os.Stderr))
		restore = func() { log.SetOutput(os.Stderr) }
	default:
		return func() {}
	}
	env.LogQueue.FlushOnFatal()
	return restore
}

// queues returns those that exist.
func (env *Env) queues() []*logqueue.Queue {
	return slices.DeleteFunc([]*logqueue.Queue{env.LogQueue, env.stdoutQueue}, func(q *logqueue.Queue) bool { return q == nil })
}

// flushOutput keeps the order of stderr and stdout, which may be one terminal.
func (env *Env) flushOutput() {
	for _, q := range env.queues() {
		q.Flush()
	}
}

// CloseOutput gives queued output a few seconds to be written.
func (env *Env) CloseOutput() {
	for _, q := range env.queues() {
		q.Close()
	}
}
