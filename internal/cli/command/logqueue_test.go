package command

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/supervision"
)

// pausedWriter blocks until resume is closed.
type pausedWriter struct {
	resume <-chan struct{}
	text   strings.Builder
}

func (w *pausedWriter) Write(b []byte) (int, error) {
	<-w.resume
	return w.text.Write(b)
}

func TestServerWaitsForNoOutput(t *testing.T) {
	for format, notice := range map[string]string{"text": "event=log dropped=", "json": `"event":"log","dropped":`, "host": "event=log dropped="} {
		t.Run(format, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				resume := make(chan struct{})
				stdout, stderr := &pausedWriter{resume: resume}, &pausedWriter{resume: resume}
				env := &Env{Stdout: stdout, Stderr: stderr}
				switch format {
				case "json":
					env.JSONLog = logging.NewJSON(stderr)
				case "host":
					env.HostLog = slog.New(slog.NewTextHandler(stderr, nil))
				}
				env.QueueOutput()
				logger := env.LogAs(config.Log{Format: format})
				for range logqueue.MaxLines {
					logger.Warn("routine")
					env.Progressf("progress")
				}
				if err := env.Print(Preformatted("summary")); err != nil {
					t.Error(err)
				}
				env.Fail(errors.New("the cause of the exit"), false, false)
				close(resume)
				synctest.Wait()
				env.CloseOutput()
				for _, want := range []string{notice, "routine", "progress", "the cause of the exit"} {
					if !strings.Contains(stderr.text.String(), want) {
						t.Errorf("the log lacks %q", want)
					}
				}
				if stdout.text.String() != "summary" {
					t.Errorf("stdout has %q", stdout.text.String())
				}
			})
		})
	}
}

// slowWriter takes a second for each write.
type slowWriter struct{ io.Writer }

func (w slowWriter) Write(b []byte) (int, error) {
	<-time.After(time.Second)
	return w.Writer.Write(b)
}

func TestStandardLoggerWaitsOnlyBeforeItEndsTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(lineChannel, 2)
		env := &Env{Stderr: slowWriter{lines}}
		env.JSONLog = logging.NewJSON(env.Stderr)
		env.QueueOutput()
		defer env.CaptureDefaultLog()()
		log.Print("routine")
		if len(lines) != 0 {
			t.Error("log.Print has waited")
		}
		env.LogQueue.Flush()
		defer func() {
			if recover() == nil || len(lines) != 2 {
				t.Error("log.Panic has not waited for its line")
			}
		}()
		log.Panic("fatal")
	})
}

type lineChannel chan string

func (c lineChannel) Write(b []byte) (int, error) {
	c <- string(b)
	return len(b), nil
}

// hungDisk is a process that cannot write its kill switch until resume is closed.
type hungDisk struct {
	Process
	resume chan struct{}
	ended  chan supervision.Result
}

func (p hungDisk) Trip()                            { <-p.resume }
func (p hungDisk) Ended() <-chan supervision.Result { return p.ended }
func (p hungDisk) Shutdown()                        { p.ended <- supervision.Result{Code: 7} }

func TestKillSwitchOnAHungDiskDoesNotDisableTheStopSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := hungDisk{resume: make(chan struct{}), ended: make(chan supervision.Result, 1)}
		defer close(p.resume)
		signals := Signals{trip: make(chan os.Signal, 1)}
		signals.trip <- syscall.SIGUSR1
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if result, err := AwaitShutdown(ctx, p, signals); result.Code != 7 || err != nil || len(signals.trip) > 0 {
			t.Errorf("got %+v and error %v, want the result of the shutdown", result, err)
		}
	})
}
