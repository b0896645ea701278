package strategytest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// booksOf returns what a strategy reads of the book when each part is passed to Feed in turn.
func booksOf(t *testing.T, parts ...strategytest.Feed) (said []string) {
	t.Helper()
	w := strategytest.New(t, failshut.World(), failshut.Strategy("reading", func() *reading { return &reading{&said} }), strategytest.Setup{})
	for _, f := range parts {
		w.Feed(f)
	}
	w.ExpectNoMore()
	return said
}

func TestSplitScriptShowsTheSameBooks(t *testing.T) {
	lines := []string{
		"quote ACME 99.99 5 100.01 6", "quote ACME 101 7 101.02 4", "trade ACME 103 1", "suspect ACME", "quote ACME 98 1 102 2", "live ACME",
	}
	want := booksOf(t, strategytest.Lines(lines...))
	for n := range lines {
		if got := booksOf(t, strategytest.Lines(lines[:n]...), strategytest.Lines(lines[n:]...)); !slices.Equal(got, want) {
			t.Errorf("split after line %d: got %q, want %q", n, got, want)
		}
	}
}

func TestQuoteAfterRandomFeedReplacesItsBook(t *testing.T) {
	outages := 0
	for seed := range uint64(20) {
		random := strategytest.Random(seed, 8)
		if said := booksOf(t, strategytest.Lines("quote ACME 99 1 101 1"), random); strings.HasPrefix(said[len(said)-1], "suspect") {
			outages++
		}
		if said := booksOf(t, random, strategytest.Lines("quote ACME 98 1 102 2")); said[len(said)-1] != "book 98×1 102×2" {
			t.Errorf("seed %d: got %q, want only the quote's levels at the end", seed, said)
		}
	}
	if outages == 0 {
		t.Error("no random feed ended during an outage")
	}
}

// secondCounter counts the seconds since its first quote.
type secondCounter struct{ seconds *int }

func (*secondCounter) OnQuote(c *strategy.Context, _ feeds.Quote) error {
	c.Every("second", time.Second)
	return nil
}

func (s *secondCounter) OnTimer(*strategy.Context, strategy.Timer) error {
	*s.seconds++
	return nil
}

func TestWaitAtTheEndOfAScriptAdvancesTheClock(t *testing.T) {
	count := func(lines ...string) (seconds int) {
		def := failshut.Strategy("counter", func() *secondCounter { return &secondCounter{&seconds} })
		w := strategytest.New(t, failshut.World(), def, strategytest.Setup{})
		for _, line := range lines {
			w.Feed(strategytest.Lines(line))
		}
		w.ExpectNoMore()
		return seconds
	}
	const quote = "quote ACME 99.99 5 100.01 6"
	if got := count(quote, "wait 7s", "wait 3s") - count(quote); got != 10 {
		t.Errorf("the waits took %d s, want 10", got)
	}
}

// bracketOnce enters one bracket.
type bracketOnce struct{}

func (*bracketOnce) OnQuote(c *strategy.Context, q feeds.Quote) error {
	c.Buy(q.Instrument, 10*market.Unit, strategy.Limit(q.Ask.Price), strategy.StopLoss(q.Bid.Price-1e9), strategy.Once("entry"))
	return nil
}

// The book is too thin for the exit, so the rest of the position is left to the node when the strategy ends.
func TestExitPlacedByTheOrderManagerIsNoViolation(t *testing.T) {
	def := failshut.Strategy("bracket", func() *bracketOnce { return &bracketOnce{} })
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{})
	w.Feed(strategytest.Lines("quote ACME 100 10 100.02 10", "quote ACME 99 1 99.02 1", "quote ACME 98.9 1 98.92 1"))
	if _, after, _ := strings.Cut(w.Journal(), "stopping\n"); !strings.Contains(after, "order accepted") {
		t.Errorf("no exit was placed after the strategy ended:\n%s", w.Journal())
	}
}
