package feeds

import (
	"context"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
)

// Fetch downloads a snapshot of all books in a session and returns it as the Data of a Snapshot
// input. A supervised worker makes one call at a time. Fetch must return when ctx is done.
type Fetch func(ctx context.Context, out actors.Outside, session Session) ([]byte, error)

// fetcher downloads snapshots for a channel actor. The Channel decides when to retry.
type fetcher struct {
	service *Service
	queue   *actors.Pipe[Output]
}

// fetchQueueSize limits the queued snapshot requests. The Channel waits for one at a time.
const fetchQueueSize = 2

// run fetches the requested snapshots. It also reports failures, so that the channel need not wait
// for its timeout.
func (f *fetcher) run(ctx context.Context, out actors.Outside, to actors.Recipient[Message]) error {
	for {
		req, err := f.queue.Next(ctx, out)
		if err != nil {
			return err
		}
		data, err := f.service.cfg.Fetch(ctx, out, req.Session)
		if err != nil {
			out.Log().Warn("snapshot fetch failed", "feed", f.service.cfg.Feed.Name, "err", err)
			data = nil
		}
		f.service.forward(to, Snapshot, 0, data, out.Instant(), market.StampOf(out.Now()))
	}
}
