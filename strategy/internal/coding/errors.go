package coding

import (
	"context"
	"errors"
	"slices"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
)

// sentinels are the errors that a recorded error still wraps. Their positions are stored, so a new
// one goes at the end.
var sentinels = [...]error{
	mailbox.ErrFull, actors.ErrFenced, actors.ErrNotReady, context.Canceled, context.DeadlineExceeded,
	market.ErrOverflow, market.ErrInvalid, market.ErrPrecision, actors.ErrDone,
}

// RecordedError is an error that was read from a recording.
type RecordedError struct {
	Text  string
	Wraps uint64 // a bit for each of sentinels
}

// Error returns the text of the original error.
func (e RecordedError) Error() string { return e.Text }

// Is reports whether target is one of the sentinels that the original error wrapped.
func (e RecordedError) Is(target error) bool {
	n := slices.Index(sentinels[:], target)
	return n >= 0 && e.Wraps>>n&1 == 1
}

// Error codes an error, which may be nil. It is read as a RecordedError.
func (c *Coder) Error(err *error) {
	if !c.Present(*err != nil) {
		if c.Reading {
			*err = nil
		}
		return
	}
	var e RecordedError
	if !c.Reading {
		e.Text = (*err).Error()
		for n, sentinel := range sentinels {
			if errors.Is(*err, sentinel) {
				e.Wraps |= 1 << n
			}
		}
	}
	Text(c, &e.Text)
	if Number(c, &e.Wraps); c.Reading {
		*err = e
	}
}
