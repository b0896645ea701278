package async

import (
	"errors"
	"log/slog"
	"regexp"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/resilience"
)

// callHealth follows the failures of the calls of one name.
type callHealth struct {
	failed     int              // in a row
	logged     bool             // a failure was logged since the last success
	quietUntil map[string]int64 // by kind of failure: it is not logged before this instant
}

// log logs each kind of failure once a minute, and the first success after a logged failure.
func (h *callHealth) log(log *slog.Logger, now int64, name string, outcome calls.Outcome, err error) {
	if err == nil {
		if h.logged {
			log.Info("call succeeded again", "call", name, "failures", h.failed)
		}
		h.logged = false
		return
	}
	kind, text := string(outcome), "call failed; further failures of this kind are not logged for a minute"
	if e, ok := errors.AsType[*resilience.CallError](err); ok && e.Why == resilience.WhyBreaker {
		kind, text = string(e.Why), "call failed because its circuit breaker is open; this is logged once a minute"
	}
	if until, seen := h.quietUntil[kind]; seen && now < until {
		return
	}
	if h.quietUntil == nil {
		h.quietUntil = map[string]int64{}
	}
	h.quietUntil[kind], h.logged = now+int64(time.Minute), true
	log.Warn(text, "call", name, "outcome", outcome, "in_a_row", h.failed+1, "err", withoutURLSecrets(err))
}

var urlParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(://)(?:[^\s"/?#]*@)?([^\s"?#]*)(?:[?#][^\s"]*)?`)
})

// withoutURLSecrets returns the text of err without the user information and query of any URL in
// it. Errors of net/http quote the URL, which may hold an API key.
func withoutURLSecrets(err error) string { return urlParts().ReplaceAllString(err.Error(), "$1$2") }
