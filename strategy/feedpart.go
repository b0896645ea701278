package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// feedPart turns the state changes of a feed into changes of single instruments, so that an outage
// of one feed does not affect the books and bars of a strategy's other feeds.
type feedPart struct {
	instruments []market.Instrument
	feed        feeds.State
	notLive     map[market.Instrument]feeds.State // books whose own state is not Live
}

func newFeedPart(contracts []market.Contract) *feedPart {
	p := &feedPart{feed: feeds.Live, notLive: map[market.Instrument]feeds.State{}}
	for _, c := range contracts {
		if c.Instrument.Valid() {
			p.instruments = append(p.instruments, c.Instrument)
		}
	}
	return p
}

// split calls send with the effective state of each instrument that c affects.
func (p *feedPart) split(c feeds.StateChange, send func(feeds.StateChange)) {
	affected := []market.Instrument{c.Instrument}
	switch {
	case !c.Instrument.Valid():
		if p.feed, affected = c.State, p.instruments; c.Reset {
			clear(p.notLive) // the feed repeats the states of books that are still not live
		}
	case c.State == feeds.Live:
		delete(p.notLive, c.Instrument)
	default:
		p.notLive[c.Instrument] = c.State
	}
	for _, i := range affected {
		c.Instrument, c.State = i, p.feed
		if own, ok := p.notLive[i]; ok && p.feed == feeds.Live {
			c.State = own
		}
		send(c)
	}
}
