// Package tickrig holds the parts of the tick-to-trade benchmark: a venue that publishes trades and
// times the orders that answer them, and the two clients that are compared. All times are
// nanoseconds since 1970, because the venue and its client are separate processes.
package tickrig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
)

// venueEnv is set in the environment of a venue process.
const venueEnv = "FAILSHUT_BENCH_VENUE"

// timeout bounds each wait for the venue or a client.
const timeout = 30 * time.Second

// Addresses are the loopback addresses of a venue.
type Addresses struct {
	FIX     string // the venue accepts orders here
	Feed    string // the venue sends market data here
	Request string // the source of the market data; it ignores retransmission requests
}

// request asks the venue to publish trades on a fixed schedule.
type request struct {
	Ticks, Rate int
	Hold        bool // send no replies until the next request
}

// Times holds, for each trade, when its packet was sent and when its order arrived. Arrived is
// shorter than Sent if orders are missing.
type Times struct{ Sent, Arrived []int64 }

// Serve runs the process of a venue or a [Standby] until the benchmark ends. Requests and replies use
// descriptors 3 and 4, because a user's binary may use its standard input and output. change is a
// standby's NodeConfig.Change.
func Serve(ctx context.Context, change func(*nodeplan.Plan)) error {
	feedAddr := os.Getenv(venueEnv)
	if feedAddr == "" && os.Getenv(standbyEnv) == "" {
		return errors.New("this command is internal; use `failshut bench tick`")
	}
	requests, replies := json.NewDecoder(os.NewFile(3, "requests")), json.NewEncoder(os.NewFile(4, "replies"))
	if feedAddr == "" {
		return serveStandby(ctx, requests, replies, change)
	}
	return serveVenue(ctx, requests, replies, feedAddr)
}

func serveVenue(ctx context.Context, requests *json.Decoder, replies *json.Encoder, feedAddr string) error {
	feed, err := newPublisher(feedAddr)
	if err != nil {
		return err
	}
	defer feed.close()
	orders, err := newAcceptor()
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() { orders.run(ctx) })
	running.Go(func() { feed.keepAlive(ctx) })

	err = replies.Encode(Addresses{FIX: orders.listener.Addr().String(), Feed: feedAddr, Request: feed.conn.LocalAddr().String()})
	for err == nil {
		var r request
		var t Times
		if err = requests.Decode(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read benchmark request: %w", err)
		}
		orders.hold(r.Hold)
		if t.Sent, err = feed.publish(ctx, r); err == nil {
			t.Arrived = orders.take(ctx, len(t.Sent))
			err = replies.Encode(t)
		}
	}
	return err
}

func loopback() net.IP { return net.IPv4(127, 0, 0, 1) }

func now() int64 { return time.Now().UnixNano() }
