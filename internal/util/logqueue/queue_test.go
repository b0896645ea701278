package logqueue

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reader takes one line for each value from pace, or all once that is closed.
type reader struct {
	pace  chan struct{}
	lines []string
	err   error
}

func (r *reader) Write(line []byte) (int, error) {
	<-r.pace
	if r.err == nil {
		r.lines = append(r.lines, string(line))
	}
	return len(line), r.err
}

// withQueue runs test with a queue whose reader is blocked in the line "first".
func withQueue(t *testing.T, test func(t *testing.T, q *Queue, w io.Writer, r *reader)) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{pace: make(chan struct{})}
		q := New(slog.NewTextHandler(r, nil))
		w := q.Writer(r)
		_, _ = io.WriteString(w, "first")
		synctest.Wait()
		test(t, q, w, r)
	})
}

func expectLosses(t *testing.T, q *Queue, want uint64, wantOngoing bool) {
	t.Helper()
	if got, ongoing := q.Losses(); got != want || ongoing != wantOngoing {
		t.Errorf("dropped %d, ongoing %t; want %d, %t", got, ongoing, want, wantOngoing)
	}
}

func TestFullQueueDropsTheOldestLinesAndSaysSoInTheirPlace(t *testing.T) {
	for name, c := range map[string]struct{ width, room int }{"lines": {8, MaxLines}, "bytes": {1 << 19, 8}} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, func(t *testing.T, q *Queue, w io.Writer, r *reader) {
				var sent []string
				for i := range c.room + 3 {
					sent = append(sent, fmt.Sprintf("%*d", c.width, i))
					_, _ = io.WriteString(w, sent[i])
				}
				expectLosses(t, q, 3, true)
				close(r.pace)
				q.Close()
				expectLosses(t, q, 3, false)
				const notice = `level=WARN msg="log lines were dropped" event=log dropped=3` + "\n"
				if r.lines[0] != "first" || !strings.HasSuffix(r.lines[1], notice) || !slices.Equal(r.lines[2:], sent[3:]) {
					t.Errorf("got %d lines that begin with %q, want the notice and the newest %d", len(r.lines), r.lines[:2], c.room)
				}
			})
		})
	}
}

func TestCloseAbandonsABlockedReader(t *testing.T) {
	withQueue(t, func(t *testing.T, q *Queue, _ io.Writer, r *reader) {
		q.Close()
		if q.Flush() {
			t.Error("Flush reports an empty queue")
		}
		close(r.pace)
		synctest.Wait()
		if !q.Flush() {
			t.Error("Flush fails although the reader is back")
		}
	})
}

func TestCloseGivesASlowReaderTheLastLines(t *testing.T) {
	withQueue(t, func(t *testing.T, q *Queue, w io.Writer, r *reader) {
		for range 1000 {
			_, _ = io.WriteString(w, "routine")
		}
		_, _ = io.WriteString(w, "fatal")
		go func() {
			for {
				<-time.After(30 * time.Millisecond)
				select {
				case r.pace <- struct{}{}:
				default:
					return
				}
			}
		}()
		q.Close()
		if last := r.lines[len(r.lines)-1]; last != "fatal" {
			t.Errorf("the last line is %q", last)
		}
		<-time.After(time.Second)
	})
}

func TestFailedWritesCountAsDropped(t *testing.T) {
	withQueue(t, func(t *testing.T, q *Queue, w io.Writer, r *reader) {
		r.err = io.ErrClosedPipe
		close(r.pace)
		_, _ = io.WriteString(w, "second")
		q.Flush()
		expectLosses(t, q, 2, true)
		r.err = nil
		_, _ = io.WriteString(w, "third")
		q.Flush()
		expectLosses(t, q, 2, false)
		if len(r.lines) != 2 || !strings.Contains(r.lines[0], "dropped=2") {
			t.Errorf("got %q, want the notice and one line", r.lines)
		}
	})
}

func TestQueuedRecordKeepsTheValuesOfItsCall(t *testing.T) {
	withQueue(t, func(t *testing.T, q *Queue, _ io.Writer, r *reader) {
		held := map[string]int{"KO": 10}
		log := slog.New(q.Handler(slog.NewJSONHandler(r, nil))).With("node", "n1").WithGroup("g")
		log.Debug("below the level")
		log.Info("m", "held", held, slog.Group("in", "held", held), "err", io.EOF, "none", nil)
		held["KO"] = 0
		close(r.pace)
		q.Close()
		const want = `"msg":"m","node":"n1","g":{"held":{"KO":10},"in":{"held":{"KO":10}},"err":"EOF","none":null}}` + "\n"
		if len(r.lines) != 2 || !strings.HasSuffix(r.lines[1], want) {
			t.Errorf("got %q, want the suffix %s", r.lines, want)
		}
	})
}

type panickingHandler struct{ slog.Handler }

func (panickingHandler) Handle(context.Context, slog.Record) error { panic("a bug of the program") }

func TestPanicOfAHandlerDropsItsRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := panickingHandler{slog.NewTextHandler(new(strings.Builder), nil)}
		q := New(h)
		log := slog.New(q.Handler(h))
		log.Info("one")
		log.Info("two")
		q.Close()
		expectLosses(t, q, 2, true)
	})
}
