package strategytest

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// bar adds a bar, given as open, high, low, close and volume.
func (m *scriptBuilder) bar(i market.Instrument, words []string) (err error) {
	b := feeds.Bar{Instrument: i, End: market.Timestamp(m.barLength)}
	for n, p := range [...]*market.Price{&b.Open, &b.High, &b.Low, &b.Close} {
		if *p, err = market.ParsePrice(words[n]); err != nil {
			return err
		}
	}
	if b.Volume, err = market.ParseQty(words[4]); err != nil {
		return err
	}
	if b.Low > min(b.Open, b.Close) || b.High < max(b.Open, b.Close) || b.Volume < 0 {
		return fmt.Errorf("invalid bar of %s: want the open and close to lie between the low and the high, and a volume of at least 0", i.Symbol())
	}
	step := strategy.Step{Events: []feeds.Event{b}}
	if book := m.books[i]; m.wait != 0 || !m.endsWithBar() || book.barStep > m.barsFrom {
		step.Wait, m.wait, m.barsFrom = m.wait+m.barLength, 0, len(m.steps)
	}
	m.steps = append(m.steps, step)
	m.books[i].barStep = len(m.steps)
	return nil
}

// endsWithBar reports whether the last step is a bar.
func (m *scriptBuilder) endsWithBar() bool {
	if len(m.steps) == 0 || len(m.steps[len(m.steps)-1].Events) == 0 {
		return false
	}
	_, isBar := m.steps[len(m.steps)-1].Events[0].(feeds.Bar)
	return isBar
}
