package admin

import (
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

// RetryFeed asks the feed to end its quarantine. It returns before the books are rebuilt.
func (svc *Service) RetryFeed(r control.FeedRetryRequest) (api.FeedRetry, error) {
	if len(r.Reason) > maxReasonBytes {
		return api.FeedRetry{}, badValue("reason has %d bytes, want at most %d", len(r.Reason), maxReasonBytes)
	}
	books := map[string]int{} // by state
	for _, c := range svc.n.Plan().Contracts {
		books[svc.feedStatus(c.Instrument, 0).State]++
	}
	change := api.Changed(api.Values{"books": books}, api.Values{"retry": "requested"})
	if err := svc.n.RetryFeed(); err != nil {
		return api.FeedRetry{}, control.Precondition("precondition", "the market data feed did not accept the retry: %v", err)
	}
	who := by(r.Who, r.By)
	svc.n.Log().Warn("an operator requested a retry of the market data feed", "event", "feed_retry", "by", who, "reason", r.Reason)
	return api.FeedRetry{Schema: control.FeedRetrySchema, RequestedBy: who, Audit: change}, nil
}
