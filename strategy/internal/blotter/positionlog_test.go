package blotter

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func atSecond(n int) market.Timestamp { return market.Timestamp(time.Duration(n) * time.Second) }

// loggingBlotter returns the blotter of a run that starts at second 100.
func loggingBlotter(state Recovered, stored commit.Entries) *Blotter {
	b := New(state, noContract)
	b.LogPositions(&state, []market.Instrument{lotted}, stored, nil, new(atSecond(100).Time()))
	return b
}

func TestPositionLogKnowsOnlyWhatItCanDate(t *testing.T) {
	trade := func(n string, second int) Execution {
		return Execution{Instrument: lotted, Qty: qty(n), Price: px("10"), Time: atSecond(second)}
	}
	stored := commit.Entries(loggingBlotter(Recovered{Executions: []Execution{trade("5", 10)}}, nil).history.save(nil, true))
	retired := []orders.Stock{{Instrument: lotted, Inventory: market.Opened(px("10"), qty("5")), Opened: atSecond(10)}}
	for name, c := range map[string]struct {
		state  Recovered
		stored commit.Entries
		want   string // at seconds 10, 20, 40 and 101
	}{
		"never traded":      {Recovered{}, nil, "0 0 0 0 "},
		"whole history":     {Recovered{Executions: []Execution{trade("5", 10), trade("-2", 30)}}, nil, "0 5 3 3 "},
		"older release":     {Recovered{Executions: []Execution{trade("5", 0)}}, nil, "0? 0? 0? 5 "},
		"retired":           {Recovered{Stocks: retired, Executions: []Execution{trade("-2", 30)}}, nil, "0? 0? 3 3 "},
		"retired and saved": {Recovered{Stocks: retired, Executions: []Execution{trade("-2", 30)}}, stored, "0 5 3 3 "},
		"undated exit":      {Recovered{Executions: []Execution{trade("5", 10), trade("-5", 0)}}, stored, "0 5 5 0 "},
	} {
		past, got := loggingBlotter(c.state, c.stored).history, ""
		for _, second := range []int{10, 20, 40, 101} {
			p := past.before(lotted, atSecond(second))
			got += fmt.Sprint(p.Qty, map[bool]string{true: "?"}[p.Unknown], " ")
		}
		if got != c.want {
			t.Errorf("%s: positions %q, want %q", name, got, c.want)
		}
	}
}

func TestPositionLogDropsItsOldestChanges(t *testing.T) {
	b := loggingBlotter(Recovered{}, nil)
	for n := 1; n <= maxPositionChanges+1; n++ {
		b.Apply(&orders.Event{Kind: orders.EventFill, Instrument: lotted, Side: market.Buy, LastQty: 1, LastPx: 1, Time: atSecond(n)})
	}
	kept := 0
	for _, e := range b.history.save(nil, true) {
		kept += min(1, len(e.Value))
	}
	dropped, oldest := b.history.before(lotted, atSecond(2)), b.history.before(lotted, atSecond(3))
	if kept != maxPositionChanges || !dropped.Unknown || oldest.Qty != 2 {
		t.Errorf("%d entries, with %+v and then %+v; want %d, Unknown and 2e-9", kept, dropped, oldest, maxPositionChanges)
	}
}
