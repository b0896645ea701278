package request

import "time"

const (
	// The interval between reviews grows from FirstReview to ReviewEvery.
	FirstReview = 20 * time.Millisecond
	ReviewEvery = 250 * time.Millisecond
	// NightReview is the interval until the calendar's next session.
	NightReview = 10 * time.Minute
)
