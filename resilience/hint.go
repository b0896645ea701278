package resilience

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// HintMax caps the delay that a server can request.
const HintMax = 10 * time.Minute

// ErrHint means that a Retry-After value could not be parsed.
var ErrHint = errors.New("resilience: invalid Retry-After value")

// Hint is a retry delay requested by a server. It is ignored unless After is positive.
type Hint struct {
	// After is the minimum delay, capped at HintMax.
	After time.Duration
	// Spread randomizes the delay within [After, After+Spread]. For N clients and a server that
	// accepts C per second, use N/C seconds.
	Spread time.Duration
}

// delay returns the capped delay, or false if the hint is empty.
func (h Hint) delay() (time.Duration, bool) {
	if h.After <= 0 {
		return 0, false
	}
	return min(h.After, HintMax), true
}

// spread returns Spread clamped to [0, HintMax].
func (h Hint) spread() time.Duration { return min(max(h.Spread, 0), HintMax) }

// ParseRetryAfter parses an HTTP Retry-After header, either seconds or a date (RFC 9110, 10.2.3). A
// date is measured from wall, the current time. Zero seconds or a past date gives the zero Hint.
// Errors wrap ErrHint.
func ParseRetryAfter(text string, wall time.Time) (Hint, error) {
	text = strings.TrimSpace(text)
	for _, layout := range []string{time.RFC1123, time.RFC850, time.ANSIC} { // RFC 9110, 5.6.7
		if at, err := time.Parse(layout, text); err == nil {
			return Hint{After: min(max(at.Sub(wall), 0), HintMax)}, nil
		}
	}
	seconds, err := strconv.ParseUint(text, 10, 64)
	if errors.Is(err, strconv.ErrRange) {
		seconds, err = math.MaxUint64, nil
	}
	if err != nil || text[0] == '+' {
		return Hint{}, fmt.Errorf("%w: %.40q, want seconds or a date", ErrHint, text)
	}
	return Hint{After: time.Duration(min(seconds, uint64(HintMax/time.Second))) * time.Second}, nil
}
