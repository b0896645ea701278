package target

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
)

type Options struct {
	Call
	Price   market.Price
	Rests   bool
	Bounded bool
}

// Check returns the reason and the cause for refusing the options, if any.
func (o *Options) Check(stands bool) (reason string, err error) {
	switch b := o.Within; {
	case o.Rests && !o.Price.Valid(): // At(0) must not fall back to a marketable order
		return request.ReasonBadIntent, errors.New("the price of At is 0")
	case !o.Bounded:
	case o.Rests:
		err = errors.New("the options At and Within exclude each other")
	case !stands:
		err = errors.New("the option Within needs `continuity: true`")
	case b.Bps < 0 || b.Bps > maxWithinBps || b.Time <= 0 || b.Time > maxWithinTime:
		err = fmt.Errorf("the bounds of Within are %d bps and %v, want 0 to %d bps and a positive time of at most 366 days", b.Bps, b.Time, maxWithinBps)
	}
	return request.ReasonBadIntent + ":Within", err
}

const (
	// InvalidLevel stands for a price of Protect that is not positive.
	InvalidLevel market.Price = -1
)

// The largest arguments of Within.
const (
	maxWithinBps  = 9_999
	maxWithinTime = 366 * 24 * time.Hour
)
