package request

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

var (
	acme  = market.MustListed("SIM", "ACME")
	sells = SetbackKey{acme, market.Sell}
)

// at returns the monotonic time d after the first failure of a test.
func at(d time.Duration) int64 { return int64(time.Hour + d) }

// waitAt returns how long sales are still blocked at the time d.
func waitAt(s *Setbacks, d time.Duration) time.Duration {
	return time.Duration(max(0, s.Current(sells, at(d)).BlockedUntil()-at(d)))
}

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	for _, tt := range []struct {
		name     string
		liftedAt int64
		seconds  []float64
	}{
		{"without a stop", 0, []float64{0.25, 0.5, 1, 2, 4, 8, 16, 30, 30}},
		{"with a lifted stop", at(0), []float64{1, 2, 4, 5, 5}},
	} {
		var s Setbacks
		var now time.Duration
		for n, want := range tt.seconds {
			s.Failed(sells, HeldRejected, tt.liftedAt, at(now))
			wait := waitAt(&s, now)
			if wait.Seconds() != want {
				t.Errorf("%s, failure %d: waits %v, want %vs", tt.name, n+1, wait, want)
			}
			now += wait
		}
	}
}

func TestOnlyAFillOrAQuietMinuteEndsASetback(t *testing.T) {
	other := market.MustListed("SIM", "BOLT")
	for _, tt := range []struct {
		name  string
		event orders.Event
		after time.Duration
		lasts bool
	}{
		{"fill", orders.Event{Kind: orders.EventFill, Instrument: acme, Side: market.Sell}, 0, false},
		{"fill on the other side", orders.Event{Kind: orders.EventFill, Instrument: acme, Side: market.Buy}, 0, false},
		{"fill in another instrument", orders.Event{Kind: orders.EventFill, Instrument: other, Side: market.Sell}, 0, true},
		{"acceptance", orders.Event{Kind: orders.EventAccepted, Instrument: acme, Side: market.Sell}, 0, true},
		{"almost a minute after the retry was due", orders.Event{}, time.Minute + 249*time.Millisecond, true},
		{"a minute after it", orders.Event{}, time.Minute + 250*time.Millisecond, false},
	} {
		var s Setbacks
		s.Failed(sells, HeldRejected, 0, at(0))
		s.OnOrder(&tt.event, at(0))
		if got := s.Current(sells, at(tt.after)) != nil; got != tt.lasts {
			t.Errorf("%s: setback lasts = %v, want %v", tt.name, got, tt.lasts)
		}
	}
}

func TestReturnedStopStaysFourTimesAsLongAsItWasAway(t *testing.T) {
	accepted := orders.Event{Kind: orders.EventAccepted, Instrument: acme, Side: market.Sell, StopPrice: 1}
	for _, tt := range []struct{ away, want time.Duration }{
		{100 * time.Millisecond, 900 * time.Millisecond}, // the backoff of one second is longer
		{2 * time.Second, 8 * time.Second},
		{20 * time.Second, 30 * time.Second},
	} {
		var s Setbacks
		s.Failed(sells, HeldRejected, at(0), at(0))
		s.OnOrder(&accepted, at(tt.away))
		if got := waitAt(&s, tt.away); got != tt.want {
			t.Errorf("away for %v: the next exit waits %v, want %v", tt.away, got, tt.want)
		}
	}
}

func TestRejectedStopWaitsOnlyForAnExitThatLiftedIt(t *testing.T) {
	for _, tt := range []struct {
		name                string
		liftedAt, now, want int64
	}{
		{"the exit is due in a second", at(0), at(0), at(2 * time.Second)},
		{"the exit is overdue", at(0), at(time.Second), 0},
		{"no stop was lifted", 0, at(0), 0},
	} {
		var s Setbacks
		s.Failed(sells, HeldRejected, tt.liftedAt, at(0))
		if got := s.StopWaitsUntil(sells, tt.now); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
