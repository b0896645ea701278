package feeddelay

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

const lag = 8 * time.Second

var acme, bolt = market.MustListed("SIM", "ACME"), market.MustListed("SIM", "BOLT")

// line is a Meter with its three clocks.
type line struct {
	Meter
	mono        int64
	recv, venue market.Timestamp
}

func newLine(offset time.Duration) *line {
	now := market.StampOf(time.Date(2026, 3, 2, 15, 0, 0, 0, time.UTC))
	return &line{mono: 1, recv: now, venue: now - market.Timestamp(offset)}
}

// stall lets d pass on the node's clocks alone.
func (l *line) stall(d time.Duration) {
	l.mono += int64(d)
	l.recv += market.Timestamp(d)
}

func (l *line) quote(i market.Instrument, age time.Duration) time.Duration {
	event := l.venue - market.Timestamp(age)
	l.Quote(feeds.Quote{Instrument: i, Event: event, Recv: l.recv, Mono: l.mono})
	return l.Delay(l.mono, event)
}

func (l *line) trade(age time.Duration) time.Duration {
	event := l.venue - market.Timestamp(age)
	l.Trade(feeds.Trade{Instrument: acme, Event: event, Recv: l.recv, Mono: l.mono})
	return l.Delay(l.mono, event)
}

// play sends a quote each second for d, and returns the largest delay.
func (l *line) play(d time.Duration, speed float64) (worst time.Duration) {
	for range d / time.Second {
		l.stall(time.Second)
		l.venue += market.Timestamp(speed * float64(time.Second))
		worst = max(worst, l.quote(acme, 0), l.Blocking(l.mono))
	}
	return worst
}

func expect(t *testing.T, what string, got, want time.Duration) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %s, want %s", what, got, want)
	}
}

func TestDelayIsMeasuredBesideAnOffset(t *testing.T) {
	for _, offset := range []time.Duration{0, 30 * time.Second, -30 * time.Second, 10 * time.Minute, 5 * time.Hour} {
		t.Run(offset.String(), func(t *testing.T) {
			l := newLine(offset)
			expect(t, "before", l.play(5*time.Minute, 1), 0)
			l.stall(lag)
			expect(t, "first quote", l.play(time.Second, 1), lag)
			l.play(time.Hour, 1)
			expect(t, "feed after an hour", l.Delay(l.mono, 0), lag)
			expect(t, "alert", l.Blocking(l.mono), lag)
			expect(t, "alert of a quiet feed", l.Blocking(l.mono+int64(2*time.Minute)), 0)
			l.play(lag, 2)
			expect(t, "after", l.play(time.Minute, 1), 0)
		})
	}
}

func TestMeasurementStartsAgain(t *testing.T) {
	for name, change := range map[string]func(*line){
		"venue clock back":    func(l *line) { l.venue -= market.Timestamp(20 * time.Second) },
		"venue clock forward": func(l *line) { l.venue += market.Timestamp(20 * time.Second) },
		"node clock back":     func(l *line) { l.recv -= market.Timestamp(20 * time.Second) },
		"node clock forward":  func(l *line) { l.recv += market.Timestamp(20 * time.Second) },
		"trade in the future": func(l *line) { l.trade(-time.Hour) },
		"quote in the future": func(l *line) { l.quote(acme, -time.Hour) },
		"reconnect": func(l *line) {
			l.State(feeds.StateChange{State: feeds.Down})
			l.stall(20 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLine(0)
			l.play(5*time.Minute, 1)
			change(l)
			expect(t, "after the change", l.play(2*time.Minute, 1), 0)
			l.stall(lag)
			expect(t, "a later delay", l.play(time.Second, 1), lag)
		})
	}
}

func TestRecordingNeverBlocks(t *testing.T) {
	for _, age := range []time.Duration{5 * time.Minute, 5 * time.Hour, 1000 * time.Hour} {
		for _, speed := range []float64{0.01, 0.5, 0.99, 0.9997, 1, 1.01, 2, 1000} {
			if got := newLine(age).play(6*time.Hour, speed); got > 5*time.Second {
				t.Errorf("age %s, speed %v: delay %s", age, speed, got)
			}
		}
	}
}

func TestLateTradeDelaysOnlyItself(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	expect(t, "the trade", l.trade(lag), lag)
	expect(t, "feed", l.Delay(l.mono, 0), 0)
	expect(t, "alert", l.Blocking(l.mono), 0)
	expect(t, "next trade", l.trade(0), 0)
}

func TestOneDelayedBookAlerts(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	expect(t, "that book", l.quote(bolt, lag), lag)
	expect(t, "the other", l.quote(acme, 0), 0)
	expect(t, "alert", l.Blocking(l.mono), lag)
}

func TestSnapshotsAndUntimedMessagesAreNotMeasured(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	l.State(feeds.StateChange{Instrument: acme, State: feeds.Live, Mono: l.mono})
	expect(t, "snapshot", l.quote(acme, time.Hour), 0)
	l.stall(lag)
	expect(t, "no venue time", l.quote(acme, time.Duration(l.venue)), 0)
	expect(t, "next quote", l.play(time.Second, 1), lag)
}

func TestMeterDoesNotAllocate(t *testing.T) {
	l := newLine(0)
	if n := testing.AllocsPerRun(10, func() { l.play(3*time.Minute, 0.9) }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

func BenchmarkQuote(b *testing.B) {
	l := newLine(0)
	for b.Loop() {
		l.stall(time.Microsecond)
		l.venue += market.Timestamp(time.Microsecond)
		l.quote(acme, 0)
	}
}

// lateTrades sends n late trades, one in each interval, and no quote.
func (l *line) lateTrades(n int, interval time.Duration) {
	for range n {
		l.stall(interval)
		l.venue += market.Timestamp(interval)
		l.trade(lag)
	}
}

func TestFewLateTradesDelayOnlyFeedWithoutBooks(t *testing.T) {
	for _, interval := range []time.Duration{time.Millisecond, 20 * time.Second} {
		books, trades := newLine(0), newLine(0)
		books.play(time.Minute, 1)
		trades.trade(0)
		for l, want := range map[*line]time.Duration{books: 0, trades: lag} {
			l.lateTrades(3, interval)
			expect(t, "a trade", l.trade(lag), lag)
			expect(t, "feed", l.Delay(l.mono, 0), want)
			expect(t, "alert", l.Blocking(l.mono), want)
		}
	}
}

func TestBookUpdateCountsBesideTradeOfSameTime(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	for range 3 {
		l.lateTrades(1, 10*time.Second)
		l.quote(acme, lag)
	}
	expect(t, "feed", l.Delay(l.mono, 0), lag)
	expect(t, "a timely trade", l.trade(0), 0)
	expect(t, "feed after it", l.Delay(l.mono, 0), 0)
}

func TestSustainedLateTradesAlert(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	l.lateTrades(100, time.Millisecond)
	expect(t, "alert after a burst", l.Blocking(l.mono), 0)
	for range 30 {
		l.lateTrades(1, time.Second)
		l.quote(acme, 0)
	}
	expect(t, "feed", l.Delay(l.mono, 0), 0)
	expect(t, "alert", l.Blocking(l.mono), lag)
	expect(t, "alert without further trades", l.Blocking(l.mono+int64(2*time.Minute)), 0)
	l.trade(0)
	expect(t, "alert after a timely trade", l.Blocking(l.mono), 0)
}

func TestLateTradeDoesNotRenewExpiredDelay(t *testing.T) {
	l := newLine(0)
	l.play(time.Minute, 1)
	l.stall(lag)
	l.play(time.Minute, 1)
	l.lateTrades(1, 2*time.Minute)
	expect(t, "feed", l.Delay(l.mono, 0), 0)
}
