package cli

import (
	"fmt"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/safetext"
)

// A command is silent at first, so that short runs print nothing, and then reports at intervals.
const (
	progressDelay    = 2 * time.Second
	progressInterval = 5 * time.Second
)

// progress paces the progress lines of one long operation. It is safe for concurrent use.
type progress struct {
	now    func() time.Time
	printf func(format string, args ...any)

	mu    sync.Mutex
	start time.Time
	next  time.Duration // since start
}

func (c *cli) newProgress() *progress {
	return &progress{now: c.now, printf: c.progressf, start: c.now(), next: progressDelay}
}

// report prints the result of line, if a line is due.
func (p *progress) report(line func(elapsed time.Duration) string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if elapsed := p.now().Sub(p.start); elapsed >= p.next {
		p.next = elapsed + progressInterval
		p.printf("%s", line(elapsed))
	}
}

// percent returns a callback that reports a fraction from 0 to 1 with an estimate of the time left.
func (p *progress) percent(label string) func(done float64) {
	return func(done float64) {
		p.report(func(elapsed time.Duration) string {
			text := fmt.Sprintf("%s: %d%%", label, int(100*done))
			if 0.01 <= done && done < 1 {
				left := time.Duration(float64(elapsed) * (1 - done) / done)
				text += fmt.Sprintf(", about %v left", max(left.Round(time.Second), time.Second))
			}
			return text
		})
	}
}

// notice prints text that may come from a user's file on stderr, unless --quiet is set.
func (c *cli) notice(text string) { c.progressf("%s", safetext.Line(text)) }
