package request

import "time"

// A request that waits is reviewed on a timer, because a subscription to quotes would cost a bar
// strategy a message for each one.
const (
	// The interval between reviews grows from FirstReview to ReviewEvery.
	FirstReview = 20 * time.Millisecond
	ReviewEvery = 250 * time.Millisecond
	// NightReview is the interval until the calendar's next session.
	NightReview = 10 * time.Minute
)
