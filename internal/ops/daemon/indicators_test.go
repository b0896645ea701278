package daemon_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

type indicatorPanel struct {
	ADX        indicator.ADX
	Stochastic indicator.Stochastic
	Supertrend indicator.Supertrend
	OBV        indicator.OBV
	CCI        indicator.CCI
	WMA        indicator.WMA
	Keltner    indicator.Keltner
}

func (p *indicatorPanel) add(b feeds.Bar) string {
	return fmt.Sprint(p.ADX.Add(b, 14), p.Stochastic.Add(b, 14, 3, 3), p.Supertrend.Add(b, 10, 3), p.OBV.Add(b),
		p.CCI.Add(b, 20), p.WMA.Add(b.Close, 10), p.Keltner.Add(b, 20, 10, 2))
}

// panelReader has one panel that a restart restores, and one that it rebuilds from the bars.
type panelReader struct {
	strategy.Saved[indicatorPanel]
	rebuilt indicatorPanel
	notes   *panelNotes
}

// panelNotes outlasts the restarts.
type panelNotes struct {
	sync.Mutex
	bars           map[market.Timestamp]feeds.Bar
	saved, rebuilt string
}

func (s *panelReader) OnBar(_ *strategy.Context, b feeds.Bar) error {
	s.notes.Lock()
	defer s.notes.Unlock()
	s.notes.bars[b.End] = b
	s.notes.saved = s.State.add(b)
	s.notes.rebuilt = s.rebuilt.add(b)
	return nil
}

func TestIndicatorsHaveTheSameValuesAfterARestart(t *testing.T) {
	const past, live = 40, 12
	withStocks(t, 1, func(r *trader) {
		notes := panelNotes{bars: map[market.Timestamp]feeds.Bar{}}
		r.use(0, strategy.Define("panel", func() *panelReader { return &panelReader{notes: &notes} }))
		for n := past; n > 0; n-- {
			r.AddPastTrade(stock(0).Symbol(), time.Now().Add(-time.Duration(n)*time.Minute), market.Price(100+n*n%7)*dollar, 100)
		}
		r.start()
		for n := range market.Price(live) {
			switch n {
			case 3:
				r.Stop(n1)
			case 7:
				r.Kill(n1)
			case 4, 9:
				r.start()
			}
			r.must(r.Move(stock(0).Symbol(), (99+n%3)*dollar))
			r.closeBar(100 + n*n%5)
		}
		r.expectWarnings("panel")

		notes.Lock()
		defer notes.Unlock()
		var uninterrupted indicatorPanel
		var want string
		for _, end := range slices.Sorted(maps.Keys(notes.bars)) {
			want = uninterrupted.add(notes.bars[end])
		}
		if len(notes.bars) != past+live || notes.saved != want || notes.rebuilt != want {
			t.Errorf("after %d bars, the saved and rebuilt panels show\n%s\n%s\nwant, after %d,\n%s",
				len(notes.bars), notes.saved, notes.rebuilt, past+live, want)
		}
	})
}
