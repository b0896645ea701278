package kraken

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// feed turns frames into order books. Like every feeds.Feed it does no I/O and reads no clock, so
// the same code decodes a live connection and a recording.
type feed struct {
	cfg   feeds.Config
	set   feeds.BookSet
	books map[market.Symbol]*book
	depth int
	types map[string]uint64
}

func newFeed(cfg feeds.Config) (feeds.Feed, error) {
	f := &feed{cfg: cfg, set: feeds.NewBookSet(cfg, feeds.Down, true), books: map[market.Symbol]*book{}, types: map[string]uint64{}}
	return f, cfg.Limits.Validate()
}

func (f *feed) Desk() *feeds.BookSet      { return &f.set }
func (f *feed) Detects() feeds.Detection  { return feeds.ByChecksum }
func (f *feed) ByType() map[string]uint64 { return maps.Clone(f.types) }
func (f *feed) Deadline() int64           { return 0 }

func (f *feed) Step(now int64, in feeds.Input) []feeds.Output {
	f.set.Stamp(in.Recv, now)
	var err error
	switch in.Kind {
	case feeds.LineUp:
		f.set.TurnAll(feeds.Live, "connected")
	case feeds.LineDown:
		f.set.TurnAll(feeds.Down, "disconnected")
		f.turn(feeds.Live, feeds.Syncing, "disconnected")
	case feeds.Retry:
		f.resync(feeds.Quarantined, "retry")
	case feeds.Body:
		err = f.setup(in.Data)
	case feeds.Packet:
		f.set.Counts.Packets++
		f.set.Seen(in.Recv, 0)
		err = f.frame(in.Data)
	case feeds.Garbled:
		err = errors.New("not a frame")
	default:
	}
	if err != nil { // it could have been an update of any book
		f.set.Counts.Malformed++
		if hook := f.cfg.Events.Malformed; hook != nil {
			hook(in.Line, err.Error())
		}
		f.resync(feeds.Live, "malformed frame")
	}
	return f.set.TakeOutputs()
}

// turn changes the state of the books that are in state from.
func (f *feed) turn(from, to feeds.State, why string) {
	for _, s := range f.set.Seats() {
		if s.Own() == from {
			f.set.Turn(s, to, why)
		}
	}
}

// resync makes the books in state from suspect, and asks for new snapshots of all books.
func (f *feed) resync(from feeds.State, why string) {
	f.turn(from, feeds.Suspect, why)
	f.set.Ask(feeds.Output{Kind: feeds.NeedSnapshot})
}

// setup creates the books, and notes the precision and status of each pair.
func (f *feed) setup(body []byte) error {
	var s setup
	if err := json.Unmarshal(body, &s); err != nil {
		return err
	}
	if !slices.Contains(depths, s.Depth) {
		return fmt.Errorf("depth is %d, want one of %v", s.Depth, depths)
	}
	f.depth = s.Depth
	for _, p := range s.Pairs {
		b, err := f.bookOf(p)
		if err != nil {
			f.set.RefuseSymbol(fmt.Errorf("%s: %w", p.Symbol, err))
			continue
		}
		b.priceUnit, b.qtyUnit = unitOf(p.PricePrecision), unitOf(p.QtyPrecision)
		f.set.SetStatus(b.state, statusOf(p.Status))
	}
	return nil
}

func (f *feed) bookOf(p pair) (*book, error) {
	i, err := market.Listed(f.cfg.Venue, p.Symbol)
	if err = errors.Join(err, p.checkPrecision()); err != nil || f.books[p.Symbol] != nil {
		return f.books[p.Symbol], err
	}
	b := &book{Book: feeds.NewBook(f.cfg.Limits.Levels)}
	if b.state, err = f.set.Seat(i, b.Book, feeds.Syncing); err == nil {
		f.books[p.Symbol] = b
	}
	return b, err
}

func (f *feed) frame(data []byte) error {
	var m message
	if err := json.Unmarshal(data, &m); err != nil {
		return err
	}
	switch {
	case m.Method != "":
		f.set.Counts.Control++
	case m.Channel == "heartbeat":
		f.set.Counts.Heartbeats++
		f.set.ProveAll()
	case m.Channel == "book":
		return each(f, m, func(b wireBook) error { return f.book(b, m.Type == "snapshot") })
	case m.Channel == "trade" && m.Type == "update": // a snapshot holds old trades
		return each(f, m, f.trade)
	case m.Channel == "status":
		return each(f, m, func(s struct{ System string }) error {
			f.set.SetMarketStatus(statusOf(s.System))
			return nil
		})
	case m.Channel == "":
		return errors.New("the frame has neither a channel nor a method")
	default:
		f.set.Counts.UnknownTypes++
	}
	return nil
}

// each decodes and counts the items of a channel's frame, and handles them in order.
func each[T any](f *feed, m message, handle func(T) error) error {
	var items []T
	if err := json.Unmarshal(m.Data, &items); err != nil {
		return err
	}
	for _, item := range items {
		f.set.Counts.Messages++
		f.types[m.Channel]++
		if err := handle(item); err != nil {
			return err
		}
	}
	return nil
}

// book applies a snapshot or an update. It publishes nothing until the checksum has matched.
func (f *feed) book(m wireBook, snapshot bool) error {
	b := f.books[m.Symbol]
	switch {
	case m.Symbol == "" || m.Checksum == nil:
		return errors.New("a book message lacks its symbol or checksum")
	case b == nil, snapshot && !f.set.Renews(b.state), !snapshot && !f.set.Applies(b.state):
		return nil
	case snapshot:
		f.set.Turn(b.state, feeds.Syncing, "snapshot")
		b.Clear()
		b.pos = feeds.Pos{Epoch: b.pos.Epoch + 1}
	}
	b.pos.Seq++
	f.set.At(b.pos, f.set.Counts.Messages-1, stampOf(m.Timestamp))
	switch changes, err := b.apply(m, f.depth); {
	case err != nil:
		f.set.Refuse(b.state, err.Error())
	case b.checksum() != *m.Checksum:
		f.set.Counts.ChecksumsBad++
		f.set.Turn(b.state, feeds.Suspect, "checksum mismatch")
		f.set.Ask(feeds.Output{Kind: feeds.NeedSnapshot, Instrument: b.state.Instrument()})
	default:
		f.set.Counts.ChecksumsOK++
		f.publish(b, changes, snapshot)
	}
	return nil
}

func (f *feed) publish(b *book, changes []change, snapshot bool) {
	if snapshot {
		f.set.Counts.Snapshots++
		f.set.Turn(b.state, feeds.Live, "snapshot") // publishes every level
	} else {
		for n, c := range changes {
			f.set.Level(b.state, c.side, c.Price, c.Qty, n == len(changes)-1)
		}
	}
	f.set.Applied(b.state)
	f.set.Judge(b.state)
	f.set.Publish(b.state)
	f.set.Prove(b.state)
}

func (f *feed) trade(t wireTrade) error {
	b := f.books[t.Symbol]
	if b == nil {
		return nil
	}
	l, err := t.parse()
	if err != nil || l.Price == 0 || l.Qty == 0 {
		return fmt.Errorf("the trade is %.40s at %.40s, want two positive numbers", t.Qty, t.Price)
	}
	f.set.At(b.pos, f.set.Counts.Messages-1, stampOf(t.Timestamp))
	f.set.TradeWithID(b.state, l.Price, l.Qty, t.Side, t.ID)
	return nil
}
