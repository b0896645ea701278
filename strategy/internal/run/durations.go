package run

import (
	"math"
	"time"

	"github.com/failshut/failshut/market"
)

// This file holds the times that several packages must agree on.

// Never is later than any bar.
const Never = market.Timestamp(math.MaxInt64)

// BriefGap is the longest downtime that does not delay a start to complete the bars around it.
const BriefGap = market.Timestamp(5 * time.Second)

// PollEvery is how often a component checks for a change that no message announces, such as the
// price of an instrument whose market data the strategy does not receive, or an open gate.
const PollEvery = 100 * time.Millisecond

// GateWait is how long a catch-up waits at most for the gate to allow trading.
const GateWait = 10 * time.Second

// ClosingGrace is how long after the close a request still follows from the session's last bar.
const ClosingGrace = time.Minute
