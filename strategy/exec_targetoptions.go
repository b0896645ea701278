package strategy

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
)

type goalOptions struct {
	targetCall
	price   market.Price
	rests   bool
	bounded bool
}

// check returns the reason and the cause for refusing the options, if any.
func (o *goalOptions) check(stands bool) (reason string, err error) {
	switch b := o.within; {
	case o.rests && !o.price.Valid(): // At(0) must not fall back to a marketable order
		return request.ReasonBadIntent, errors.New("the price of At is 0")
	case !o.bounded:
	case o.rests:
		err = errors.New("the options At and Within exclude each other")
	case !stands:
		err = errors.New("the option Within needs `continuity: true`")
	case b.bps < 0 || b.bps > maxWithinBps || b.time <= 0 || b.time > maxWithinTime:
		err = fmt.Errorf("the bounds of Within are %d bps and %v, want 0 to %d bps and a positive time of at most 366 days", b.bps, b.time, maxWithinBps)
	}
	return request.ReasonBadIntent + ":Within", err
}

const (
	// invalidLevel stands for a price of Protect that is not positive.
	invalidLevel market.Price = -1
)

// The largest arguments of Within.
const (
	maxWithinBps  = 9_999
	maxWithinTime = 366 * 24 * time.Hour
)
