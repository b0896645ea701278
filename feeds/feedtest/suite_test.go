package feedtest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/wsfeed"
	"github.com/failshut/failshut/market"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The toy protocol sends a snapshot on connect, and then numbered changes of the bid's size.
type toyFrame struct {
	Seq      uint64
	Snapshot bool
	Add      []int64
}

// bug is a mistake that an adapter's author could make.
type bug int

const (
	noBug bug = iota
	ignoresGaps
	appliesDuplicates
	ignoresMalformed
	panicsOnGarbage
	neverRecovers
)

type toyDriver struct {
	url string
	bug bug
}

func (*toyDriver) Validate() error        { return nil }
func (*toyDriver) Profile() feeds.Profile { return feeds.Profile{Venue: "TOY"} }

func (d *toyDriver) Open(env feeds.Env) (feeds.ServiceConfig, error) {
	return wsfeed.Open(env, wsfeed.Protocol{New: d.bug.newFeed, Sockets: []wsfeed.Socket{{URL: d.url}}, Timing: wsfeed.Timing{Reconnect: time.Millisecond}})
}

type toyFeed struct {
	bug   bug
	books feeds.BookSet
	state *feeds.BookState
	book  *feeds.Book
	seq   uint64
}

func (b bug) newFeed(cfg feeds.Config) (_ feeds.Feed, err error) {
	f := &toyFeed{bug: b, books: feeds.NewBookSet(cfg, feeds.Down, true), book: feeds.NewBook(1)}
	f.state, err = f.books.Seat(market.MustListed(cfg.Venue, "X"), f.book, feeds.Syncing)
	return f, err
}

func (f *toyFeed) Deadline() int64           { return 0 }
func (f *toyFeed) Desk() *feeds.BookSet      { return &f.books }
func (f *toyFeed) ByType() map[string]uint64 { return nil }
func (f *toyFeed) Detects() feeds.Detection  { return feeds.BySequence }

func (f *toyFeed) Step(now int64, in feeds.Input) []feeds.Output {
	f.books.Stamp(in.Recv, now)
	switch in.Kind {
	case feeds.LineUp:
		f.books.TurnAll(feeds.Live, "connected")
	case feeds.LineDown:
		f.books.Turn(f.state, feeds.Down, "disconnected")
	case feeds.Packet:
		f.books.Counts.Packets++
		f.books.Seen(in.Recv, 0)
		f.frame(in.Data)
	default:
	}
	return f.books.TakeOutputs()
}

func (f *toyFeed) frame(data []byte) {
	var m toyFrame
	err := json.Unmarshal(data, &m)
	switch {
	case err != nil && f.bug == ignoresMalformed:
		f.seq++
	case err != nil, len(m.Add) == 0 && f.bug != panicsOnGarbage:
		f.books.Contradict(f.state, "malformed")
	case m.Snapshot:
		f.seq = m.Seq
		f.book.Set(market.Buy, 1, market.Qty(m.Add[0]))
		f.books.Turn(f.state, feeds.Live, "snapshot")
	case f.state.Own() != feeds.Live, m.Seq <= f.seq && f.bug != appliesDuplicates && len(m.Add) > 0:
	case m.Seq > f.seq+1 && f.bug == neverRecovers:
		f.books.Turn(f.state, feeds.Suspect, "gap")
	case m.Seq > f.seq+1 && f.bug != ignoresGaps:
		f.books.Contradict(f.state, "gap")
	default:
		qty := f.book.Best(market.Buy).Qty + market.Qty(m.Add[0])
		f.seq = m.Seq
		f.book.Set(market.Buy, 1, qty)
		f.books.Level(f.state, market.Buy, 1, qty, true)
		f.books.Publish(f.state)
	}
}

// toySuite adds 1 to 30 to a size of 1000, which gives 1465.
func toySuite(b bug) Suite {
	s := Suite{
		Adapter:   feeds.Adapter{Name: "toy", New: func() feeds.Driver { return &toyDriver{bug: b} }, Replay: b.newFeed},
		Configure: func(d feeds.Driver, s *Server) { d.(*toyDriver).url = s.WebSocketURL },
		Want:      map[market.Symbol]Top{"X": {Bid: feeds.Level{Price: 1, Qty: 1465}}},
	}
	for n := 1; n <= 30; n++ {
		s.Frames = append(s.Frames, fmt.Appendf(nil, `{"Seq":%d,"Add":[%[1]d]}`, n))
	}
	s.Venue = func() Venue {
		seq := 0
		return Venue{
			Frame: func([]byte) { seq++ },
			Connect: func(c *Client) {
				c.Send(fmt.Appendf(nil, `{"Seq":%d,"Snapshot":true,"Add":[%d]}`, seq, 1000+seq*(seq+1)/2))
				c.Subscribe(nil)
			},
		}
	}
	return s
}

func TestCorrectAdapterPasses(t *testing.T) { Run(t, toySuite(noBug)) }

func TestBuggyAdaptersFail(t *testing.T) {
	for _, c := range []struct {
		bug   bug
		fault Fault
		want  string
	}{
		{ignoresGaps, Gap, "prices that the venue never had"},
		{appliesDuplicates, Duplicate, "prices that the venue never had"},
		{ignoresMalformed, Malformed, "prices that the venue never had"},
		{neverRecovers, Gap, "not live at the end"},
		{panicsOnGarbage, 0, "panic on the input"},
	} {
		s := toySuite(c.bug)
		if c.bug == neverRecovers { // the server waits longer with each frame that finds the book not live
			s.Frames, s.Want["X"] = s.Frames[:6], Top{Bid: feeds.Level{Price: 1, Qty: 1021}}
		}
		clean, err := s.play(t, scenario{})
		if err != nil {
			t.Fatalf("bug %d without a fault: %v", c.bug, err)
		}
		if err = s.checkGarbage(clean); c.fault != 0 {
			err = s.checkFault(t, scenario{fault: c.fault}, clean)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("bug %d: got %v, want %q", c.bug, err, c.want)
		}
	}
}

func TestObserverRemembersAnOutageThatHasEnded(t *testing.T) {
	o, x := newObserver([]market.Symbol{"X"}), market.MustListed("TOY", "X")
	o.State(feeds.StateChange{State: feeds.Live})
	o.Quote(feeds.Quote{Instrument: x})
	o.ending = true
	if o.input(feeds.Input{Kind: feeds.LineDown}); o.dropped {
		t.Fatal("dropped is set while the book is still live")
	}
	o.State(feeds.StateChange{State: feeds.Down})
	o.State(feeds.StateChange{State: feeds.Live})
	if o.Quote(feeds.Quote{Instrument: x}); !o.dropped || !o.live() {
		t.Errorf("after a reconnect, dropped = %t and live = %t, want both", o.dropped, o.live())
	}
}
