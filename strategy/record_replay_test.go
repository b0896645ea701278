package strategy_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

var newGolden = flag.String("replay.golden", "", "write a recording of the current version to this file")

// recording holds the frames of one run. It refuses any beyond a limit other than 0.
type recording struct {
	frames [][]byte
	limit  int
	flush  func()
}

func (r *recording) Append(frame []byte) bool {
	if r.limit > 0 && len(r.frames) >= r.limit {
		r.limit = -1 // a writer that has failed must not be called again
		return false
	}
	r.frames = append(r.frames, slices.Clone(frame))
	return true
}

func (*recording) Close() {}

func (r *recording) BeforeFlush(f func()) { r.flush = f }

// frames yields some frames and then an error.
type frames struct {
	left [][]byte
	err  error
}

func (f *frames) Next() ([]byte, error) {
	if len(f.left) == 0 {
		return nil, f.err
	}
	frame := f.left[0]
	f.left = f.left[1:]
	return frame, nil
}

func optionsFor(user any) replay.Options {
	return replay.Options{Before: 3, Fresh: func([]replay.Param) (any, []replay.Param, error) { return user, nil, nil }}
}

func (r *recording) replay(t testing.TB, user any) replay.Result {
	t.Helper()
	if r.flush != nil {
		r.flush()
	}
	result, err := replay.Run(&frames{r.frames, io.EOF}, optionsFor(user))
	if err != nil {
		t.Fatalf("Run() error = %v, want nil", err)
	}
	return result
}

func wantSame(t *testing.T, r replay.Result) {
	t.Helper()
	if r.Differences != 0 || r.Decisions != r.Recorded || r.Stopped != nil {
		t.Errorf("%d differences, %d of %d decisions, stopped by %v; want the same decisions\nfirst: %+v\npanic: %+v",
			r.Differences, r.Decisions, r.Recorded, r.Stopped, r.First, r.Panic)
	}
}

// recordQuotes records u on five quotes of ACME, a second apart, whose bids rise from 50.01.
func recordQuotes(t *testing.T, u any) *recording {
	t.Helper()
	r := newRig(t, nil)
	r.start(u, strategy.State{})
	feed := r.bookFeed(u)
	for n := range 5 {
		r.pass(time.Second)
		q := quote(acme, uint64(n+1))
		q.Bid.Price = (5001 + market.Price(n)) * cent
		r.board.quotes[acme] = q
		feed.Quote(q)
		r.settle()
	}
	r.stop()
	return r.runs[0]
}

// buyFrom buys at each bid from the given one on, after it has called also.
func buyFrom(bid market.Price, also func(*strategy.Context)) *trader {
	return &trader{quote: func(c *strategy.Context, q feeds.Quote) error {
		if also != nil {
			also(c)
		}
		if now, _ := c.Quote(acme); q.Bid.Price >= bid && c.Gate().Mode.String() == "OPEN" {
			c.Buy(acme, market.Unit, strategy.Limit(now.Bid.Price))
		}
		return nil
	}}
}

func TestReplayReportsTheFirstDifference(t *testing.T) {
	run := recordQuotes(t, buyFrom(5004*cent, nil))
	for name, c := range map[string]struct {
		user               *trader
		event              string
		recorded, replayed string
		differences        int
	}{
		"more":   {buyFrom(5002*cent, nil), "bid 50.02", "", "50.02", 2},
		"fewer":  {buyFrom(5005*cent, nil), "bid 50.04", "50.04", "", 1},
		"other":  {buyFrom(5004*cent, func(c *strategy.Context) { c.CancelAll() }), "bid 50.01", "", "cancel all orders", 6},
		"failed": {buyFrom(5004*cent, func(*strategy.Context) { panic("new") }), "bid 50.01", "", "panic: new", 3},
	} {
		r := run.replay(t, c.user)
		has := func(text, part string) bool { return strings.Contains(text, part) && (text == "") == (part == "") }
		if d := r.First; d == nil || !has(d.Event.Text, c.event) || !has(d.Recorded, c.recorded) || !has(d.Replayed, c.replayed) {
			t.Errorf("%s: first difference = %+v, want %q against %q at %q", name, d, c.recorded, c.replayed, c.event)
		} else if last := d.Before[len(d.Before)-1]; last.Number != d.Event.Number-1 || len(d.Before) > 3 {
			t.Errorf("%s: before event %d: %+v, want up to 3 events that lead to it", name, d.Event.Number, d.Before)
		}
		if r.Differences != c.differences || r.Recorded != 2 {
			t.Errorf("%s: %d differences in %d decisions, want %d in 2", name, r.Differences, r.Recorded, c.differences)
		}
	}
}

func TestHarmlessChangesMakeNoDifference(t *testing.T) {
	run := recordQuotes(t, buyFrom(5002*cent, nil))
	u := buyFrom(5002*cent, func(c *strategy.Context) {
		c.Log().Info("quote", "gate", c.Gate(bolt), "time", c.Now())
		if q, err := c.Quote(bolt); err != nil || q.Instrument != bolt {
			t.Errorf("Quote() = %v, %v, want the last known one", q, err)
		}
		_, _ = c.Quote(acme)
		c.After("log", time.Millisecond)
	})
	r := run.replay(t, u)
	wantSame(t, r)
	if timers := strings.Count(strings.Join(u.heard, " "), "timer log"); r.Guesses != 10 || timers != 4 {
		t.Errorf("%d guesses and %d timers, want 10 and 4", r.Guesses, timers)
	}
}

func TestDifferenceNamesGuessedReads(t *testing.T) {
	r := recordQuotes(t, &trader{}).replay(t, &trader{quote: func(c *strategy.Context, _ feeds.Quote) error {
		_, err := c.Quote(dart)
		return err
	}})
	if r.First == nil || !strings.Contains(strings.Join(r.First.Guessed, ""), "quote of DART@SIM: never recorded") || r.Failed == "" {
		t.Errorf("first difference = %+v, error %q, want an error after a guessed quote", r.First, r.Failed)
	}
}

// barBuyer has only OnBar, and logs each bar.
type barBuyer struct{ buys bool }

func (s *barBuyer) OnBar(c *strategy.Context, b feeds.Bar) error {
	if c.Log().With("close", b.Close).Info("bar"); s.buys {
		c.Place(buy(acme))
	}
	return nil
}

func TestReplayShowsBarsAndLogsAtTheRecordedTime(t *testing.T) {
	r := newRig(t, func(r *rig) { r.cfg.BarInterval = time.Minute })
	u := &barBuyer{}
	r.start(u, strategy.State{})
	feed := r.bookFeed(u)
	feed.State(feeds.StateChange{State: feeds.Live})
	r.pass(time.Minute)
	x := trade(acme, 1)
	x.Recv = market.StampOf(r.sys.Now())
	feed.Trade(x)
	r.pass(2 * time.Minute)
	r.stop()

	var log bytes.Buffer
	o := optionsFor(&barBuyer{buys: true})
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	got, err := replay.Run(&frames{r.runs[0].frames, io.EOF}, o)
	if err != nil || got.First == nil || !strings.Contains(got.First.Event.Text, "bar ACME@SIM open 50 ") {
		t.Fatalf("first difference = %+v, error %v, want one at the bar", got.First, err)
	}
	e := got.First.Event
	if want := fmt.Sprintf("time=%s level=INFO msg=bar close=50 event_number=%d\n", e.Time.Format("2006-01-02T15:04:05.000Z07:00"), e.Number); log.String() != want {
		t.Errorf("the log is %q, want %q", log.String(), want)
	}
}

func TestReplayFollowsAChangedTimer(t *testing.T) {
	every := func(d time.Duration) *trader {
		return &trader{
			start: func(c *strategy.Context, _ strategy.Start) error { c.Every("buy", d); return nil },
			timer: func(c *strategy.Context, _ strategy.Timer) error { c.Place(buy(acme)); return nil },
		}
	}
	run := recordQuotes(t, every(2200*time.Millisecond))
	wantSame(t, run.replay(t, every(2200*time.Millisecond)))
	r := run.replay(t, every(1500*time.Millisecond))
	if r.Recorded != 2 || r.Decisions != 3 || r.Differences != 5 || r.First.Event.Time.Sub(r.From) != 1500*time.Millisecond {
		t.Errorf("%d decisions for %d, %d differences from %+v, want 3 for 2, and 5 from 1.5 s", r.Decisions, r.Recorded, r.Differences, r.First)
	}
	spin := func(c *strategy.Context) error { c.After("spin", 0); return nil }
	idle := newRig(t, nil)
	idle.start(&trader{}, strategy.State{})
	idle.stop()
	wantSame(t, idle.runs[0].replay(t, &trader{
		start: func(c *strategy.Context, _ strategy.Start) error { return spin(c) },
		timer: func(c *strategy.Context, _ strategy.Timer) error { return spin(c) },
	}))
}

func plantedPanic(c *strategy.Context) {
	if q, _ := c.Quote(acme); q.Seq == 3 {
		c.CancelAll()
		panic(errPlanted)
	}
}

func TestReplayReproducesAPanic(t *testing.T) {
	run := recordQuotes(t, buyFrom(5002*cent, plantedPanic))
	r := run.replay(t, buyFrom(5002*cent, plantedPanic))
	wantSame(t, r)
	if p := r.Panic; p == nil || !p.Recorded || !strings.Contains(p.Stack, "plantedPanic") || r.Ended != "panic: planted" {
		t.Errorf("panic = %+v, end %q, want the recorded one with its stack", p, r.Ended)
	}
	if d := run.replay(t, buyFrom(5002*cent, nil)).First; d == nil || d.Recorded != "cancel all orders" {
		t.Errorf("first difference without the panic = %+v, want the cancel before it", d)
	}
	o := optionsFor(buyFrom(5002*cent, plantedPanic))
	o.Repanic = true
	defer func() {
		if p := recover(); p != any(errPlanted) {
			t.Errorf("Run() panicked with %v, want the strategy's value", p)
		}
	}()
	_, _ = replay.Run(&frames{run.frames, io.EOF}, o)
}

func TestUnfinishedEventRunsOnlyOnRequest(t *testing.T) {
	var hung [][]byte
	r := newRig(t, nil)
	u := &trader{trade: func(c *strategy.Context, _ feeds.Trade) error {
		_, _ = c.Quote(bolt)
		r.runs[0].flush()
		hung = slices.Clone(r.runs[0].frames) // all that a handler which stays here leaves behind
		return nil
	}}
	r.start(u, strategy.State{})
	r.board.quotes[bolt] = quote(bolt, 77)
	r.bookFeed(u).Trade(trade(acme, 1))
	r.settle()
	for want, repanic := range map[uint64]bool{0: false, 77: true} {
		var read feeds.Quote
		o := optionsFor(&trader{trade: func(c *strategy.Context, _ feeds.Trade) (err error) { read, err = c.Quote(bolt); return err }})
		o.Repanic = repanic
		got, err := replay.Run(&frames{hung, io.EOF}, o)
		if err != nil || got.Unfinished == nil || got.Unfinished.Text != "trade ACME@SIM 1 at 50" || read.Seq != want {
			t.Errorf("Repanic %t: unfinished %+v, error %v, quote %d, want the trade and quote %d", repanic, got.Unfinished, err, read.Seq, want)
		}
	}
}

func TestTruncatedRecordingReplaysUpToItsEnd(t *testing.T) {
	all := recordQuotes(t, buyFrom(5002*cent, nil)).frames
	for n := 1; n < len(all); n++ {
		r, err := replay.Run(&frames{all[:n], io.ErrUnexpectedEOF}, optionsFor(buyFrom(5002*cent, nil)))
		if err != nil || r.Differences != 0 || !errors.Is(r.Stopped, io.ErrUnexpectedEOF) {
			t.Errorf("%d frames: %d differences, stopped by %v, error %v, want only the source's error", n, r.Differences, r.Stopped, err)
		}
	}
	newer := [][]byte{{all[0][0], 2 * 5}} // version 5 as a signed varint
	if _, err := replay.Run(&frames{newer, io.EOF}, optionsFor(&trader{})); !errors.Is(err, replay.ErrVersion) {
		t.Errorf("Run() of a newer version: error = %v, want ErrVersion", err)
	}
}

func TestTradingContinuesAfterAGapInTheRecording(t *testing.T) {
	r, u := newRig(t, nil), buyFrom(0, nil)
	r.start(u, strategy.State{})
	run := r.runs[0]
	run.limit = len(run.frames) + 1
	for n := range uint64(3) {
		r.bookFeed(u).Quote(quote(acme, n))
		r.settle()
		r.event(r.of(int(n), orders.EventAccepted))
	}
	if got := run.replay(t, buyFrom(0, nil)); len(r.desk.placed) != 3 || got.Unfinished == nil || got.Recorded != 0 {
		t.Errorf("%d orders, %d of them recorded, want 3, and no frame after the gap", len(r.desk.placed), got.Recorded)
	}
}

func TestDigestVariesOnlyWithTheDecisions(t *testing.T) {
	run := recordQuotes(t, buyFrom(5002*cent, nil))
	digest := func(bid market.Price) uint64 { return run.replay(t, buyFrom(bid*cent, nil)).Digest }
	if a, again, b := digest(5003), digest(5003), digest(5004); a != again || a == b {
		t.Errorf("digests %x, %x and %x, want only the first two equal", a, again, b)
	}
}

func TestReplayStopsAtAValueThatWasNotRecorded(t *testing.T) {
	user := func() *trader {
		return buyFrom(0, func(c *strategy.Context) {
			strategy.Call(c, func(context.Context) (func(), error) { return func() {}, nil }, func(*strategy.Context, func(), error) error { return nil })
		})
	}
	if r := recordQuotes(t, user()).replay(t, user()); r.Stopped == nil || r.Differences != 0 || r.Decisions != 2 {
		t.Errorf("%d differences in %d decisions, stopped by %v, want a stop after an order and a call", r.Differences, r.Decisions, r.Stopped)
	}
}

func joinFrames(all [][]byte) (b []byte) {
	for _, frame := range all {
		b = append(binary.AppendUvarint(b, uint64(len(frame))), frame...)
	}
	return b
}

func splitFrames(b []byte) (all [][]byte) {
	for {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > uint64(len(b)-size) {
			return all
		}
		all, b = append(all, b[size:][:n]), b[size:][n:]
	}
}

// goldenRun was written with -replay.golden. It stays as it is: a new version adds a file.
func goldenRun(t testing.TB, version int) []byte {
	return gunzip(t, fmt.Sprintf("testdata/run-v%d.gz", version))
}

func gunzip(t testing.TB, name string) []byte {
	t.Helper()
	packed, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRecordingOfEachVersionReplays(t *testing.T) {
	if *newGolden != "" {
		w := newRandomWorld(t, 1)
		w.wander(150, true)
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, err := z.Write(joinFrames(w.runs[0].frames))
		if err := errors.Join(err, z.Close(), os.WriteFile(*newGolden, packed.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for version := 1; version <= 4; version++ {
		r := (&recording{frames: splitFrames(goldenRun(t, version))}).replay(t, &wanderer{plain: true})
		if wantSame(t, r); r.Decisions < 30 || r.Ended == "" {
			t.Errorf("%d decisions, end %q, want a whole run with at least 30", r.Decisions, r.Ended)
		}
	}
}

// replayBytes replays frames that may be damaged. Whatever they hold, Run must return.
func replayBytes(t *testing.T, all [][]byte) {
	t.Helper()
	o := optionsFor(buyFrom(0, func(c *strategy.Context) { _, _ = c.Equity() }))
	if r, err := replay.Run(&frames{all, io.EOF}, o); err == nil && (r.Differences > 0) != (r.First != nil) {
		t.Errorf("%d differences, the first is %+v", r.Differences, r.First)
	}
}

func TestDamagedFramesDoNotCrashTheReplay(t *testing.T) {
	golden, random := splitFrames(goldenRun(t, 3))[:600], rand.New(rand.NewPCG(1, 2))
	for range soak.N(300, 5000) {
		all := slices.Clone(golden)
		n := random.IntN(1 + random.IntN(len(all)))
		all[n] = slices.Clone(all[n])
		all[n][random.IntN(len(all[n]))] = byte(random.Uint32())
		replayBytes(t, all)
	}
}

func FuzzReplay(f *testing.F) {
	all := splitFrames(goldenRun(f, 3))
	f.Add(joinFrames(all[:300]))
	f.Add(joinFrames(slices.Delete(all[:300], 1, 2)))
	f.Fuzz(func(t *testing.T, b []byte) { replayBytes(t, splitFrames(b)) })
}
