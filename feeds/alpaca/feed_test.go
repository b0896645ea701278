package alpaca

import (
	"fmt"
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// recorder describes the events of a feed, except level changes.
type recorder struct {
	feeds.Discard
	events []string
	last   feeds.Quote
}

func (r *recorder) add(format string, args ...any) {
	r.events = append(r.events, fmt.Sprintf(format, args...))
}

func (r *recorder) Quote(q feeds.Quote) {
	r.last = q
	r.add("quote %s %s@%s %s@%s", q.Instrument.Symbol(), q.Bid.Qty, q.Bid.Price, q.Ask.Qty, q.Ask.Price)
}

func (r *recorder) Trade(t feeds.Trade) {
	r.add("trade %s %s@%s", t.Instrument.Symbol(), t.Qty, t.Price)
}

func (r *recorder) Status(c feeds.StatusChange) {
	r.add("status %s %s", c.Instrument.Symbol(), c.Status)
}

func (r *recorder) State(c feeds.StateChange) {
	if c.Instrument.Valid() {
		r.add("state %s %s", c.Instrument.Symbol(), c.State)
	}
}

// play passes frames to a new feed. The frame "cut" stands for a reconnect.
func play(t *testing.T, frames ...string) (*recorder, feeds.Feed) {
	t.Helper()
	r := &recorder{}
	f, err := newFeed(feeds.Config{Venue: "ALPACA", Limits: feeds.DefaultLimits(), Sink: r})
	if err != nil {
		t.Fatal(err)
	}
	for n, frame := range frames {
		if frame == "cut" {
			f.Step(int64(n), feeds.Input{Kind: feeds.LineDown})
			f.Step(int64(n), feeds.Input{Kind: feeds.LineUp})
			continue
		}
		f.Step(int64(n), feeds.Input{Kind: feeds.Packet, Data: []byte(frame)})
	}
	return r, f
}

const (
	quoteFrame = `[{"T":"q","S":"ACME","bx":"V","bp":41.07,"bs":300,"ax":"V","ap":41.1,"as":200,"c":["R"],"z":"C","t":"2026-03-02T14:30:00.123456789Z"}]`
	tradeFrame = `[{"T":"t","S":"ACME","i":7,"x":"V","p":41.085,"s":25,"c":["@","I"],"z":"C","t":"2026-03-02T14:30:01Z"}]`
	haltFrame  = `[{"T":"s","S":"ACME","sc":"H","sm":"Trading Halt","rc":"T1","rm":"","z":"C","t":"2026-03-02T14:30:02Z"}]`

	live, quoted, traded = "state ACME live", "quote ACME 300@41.07 200@41.1", "trade ACME 25@41.085"
)

func TestMessagesAfterFirstQuote(t *testing.T) {
	status := func(code, reason string) string {
		return fmt.Sprintf(`[{"T":"s","S":"ACME","sc":%q,"rc":%q}]`, code, reason)
	}
	trade := func(tape, condition string) string {
		return fmt.Sprintf(`[{"T":"t","S":"ACME","p":40,"s":1,"c":[" ",%q],"z":%q}]`, condition, tape)
	}
	quote := func(fields string) string { return `[{"T":"q","S":"ACME",` + fields + `}]` }
	const suspect, halted = "state ACME suspect", "status ACME halted"
	for _, c := range []struct {
		name         string
		frames, want []string
	}{
		{"odd lot trade", []string{tradeFrame}, []string{traded}},
		{"unchanged quote", []string{quoteFrame}, nil},
		{"no bid", []string{quote(`"bp":0,"bs":0,"ap":0.1234,"as":5`)}, []string{"quote ACME 0@0 5@0.1234"}},
		{"ask not firm", []string{quote(`"bp":1,"bs":2,"ap":3,"as":4,"c":["R","N"]`)}, []string{"quote ACME 2@1 0@0"}},
		{"closed quote", []string{quote(`"bp":1,"bs":2,"ap":3,"as":4,"c":["L"]`)}, []string{"quote ACME 0@0 0@0"}},
		{"off-market trades", []string{trade("A", "B"), trade("C", "W"), trade("C", "Z"), trade("B", "4"), trade("A", "M")}, nil},
		{"bunched trade", []string{trade("C", "B")}, []string{"trade ACME 1@40"}},
		{
			"UTP statuses",
			[]string{haltFrame, status("Q", "T3"), status("T", "R4"), status("P", "LUDP")},
			[]string{halted, "status ACME auction", "status ACME trading", "status ACME paused"},
		},
		{
			"CTA statuses",
			[]string{status("2", "P"), status("5", ""), status("3", ""), status("E", ""), status("2", "M")},
			[]string{halted, "status ACME trading", "status ACME paused"},
		},
		{"unknown status", []string{status("?", "")}, []string{halted}},
		{"a trade does not end a halt", []string{haltFrame, tradeFrame}, []string{halted, traded}},
		{
			"a halt outlasts a reconnect until a quote and a trade",
			[]string{haltFrame, "cut", tradeFrame, quoteFrame, tradeFrame},
			[]string{halted, "state ACME syncing", traded, live, quoted, "status ACME trading", traded},
		},
		{"other types", []string{`[{"T":"b","S":"ACME","c":41.2,"v":9},{"T":"x","S":"ACME","p":40,"s":1,"a":"C"}]`, `[{"T":"subscription","quotes":["ACME"]}]`}, nil},
		{"truncated", []string{quoteFrame[:40], quoteFrame}, []string{suspect, live, quoted}},
		{"missing price", []string{quote(`"bs":2,"ap":3,"as":4`)}, []string{suspect}},
		{"negative size", []string{quote(`"bp":1,"bs":-2,"ap":3,"as":4`)}, []string{suspect}},
		{"ten decimals", []string{quote(`"bp":1.0000000001,"bs":2,"ap":3,"as":4`)}, []string{suspect}},
		{"no symbol", []string{`[{"T":"t","p":1,"s":1}]`}, []string{suspect}},
		{"no type", []string{`[{"t":"2026-03-02T14:30:02Z"}]`}, []string{suspect}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, _ := play(t, append([]string{quoteFrame}, c.frames...)...)
			if want := append([]string{live, quoted}, c.want...); !slices.Equal(r.events, want) {
				t.Errorf("events:\n got %q\nwant %q", r.events, want)
			}
		})
	}
}

func TestQuoteKeepsNanosecondsAndLastPrice(t *testing.T) {
	r, f := play(t, tradeFrame, quoteFrame)
	if q := r.last; q.Event != 1772461800123456789 || q.Last.String() != "41.085" || q.Tradable() != nil {
		t.Errorf("quote = %+v", q)
	}
	if by := f.ByType(); by["quote"] != 1 || by["trade"] != 1 || f.Detects() != feeds.ByNothing {
		t.Errorf("counts = %v, detection = %s", by, f.Detects())
	}
}

func FuzzFrame(f *testing.F) {
	for _, frame := range []string{quoteFrame, tradeFrame, haltFrame, `[{"T":"error","code":406,"msg":"x"}]`} {
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, frame string) {
		_ = inspect([]byte(frame)) // must not panic
		r, feed := play(t, quoteFrame, frame)
		if q := r.last; q.Bid.Price < 0 || q.Ask.Price < 0 || q.Bid.Qty < 0 || q.Ask.Qty < 0 {
			t.Errorf("quote = %+v", q)
		}
		for _, s := range feed.Desk().Seats() {
			if s.Ladder().Len(market.Buy) > 1 || s.Ladder().Len(market.Sell) > 1 {
				t.Errorf("the book of %s has more than one level on a side", s.Instrument())
			}
			if feed.Desk().Counts.Malformed > 0 && s.Own() == feeds.Live {
				t.Errorf("the book of %s is live after a malformed frame", s.Instrument())
			}
		}
	})
}
