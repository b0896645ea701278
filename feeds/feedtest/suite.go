package feedtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Top is the best bid and ask of an order book.
type Top struct{ Bid, Ask feeds.Level }

// Suite describes a WebSocket feed adapter and a recording with which to test it.
type Suite struct {
	Adapter feeds.Adapter
	// Configure points every endpoint in the options, which come from Adapter.New, at the server.
	// It should also shorten the delay before a reconnect.
	Configure func(options feeds.Driver, s *Server)
	// Venue returns the venue's side of the protocol, at the start of the recording. It is called
	// once for each case.
	Venue func() Venue
	// Frames is the recording, without the snapshots and acknowledgements that Venue sends. It needs
	// at least 30 book updates. A fault is injected after the first third, and the rest must update
	// each book several times.
	Frames [][]byte
	// IsBook reports whether a frame updates an order book. Only such a frame gets a fault. If IsBook
	// is nil, all frames do.
	IsBook func(frame []byte) bool
	// Want lists the symbols to subscribe to, with their prices after the last frame. Take them
	// from the venue's data, not from the adapter.
	Want map[market.Symbol]Top
}

// Run checks an adapter in these subtests:
//
//   - clean: the books become live, stay live and end at Suite.Want.
//   - cut, gap, duplicate, malformed, unavailable: after the fault, the adapter publishes only
//     quotes and books that the clean run also had, and recovers. A cut or a malformed frame must
//     take the books out of state Live. The last case is a cut followed by a failed HTTP request.
//   - instruments: a feeds.Lister returns valid contracts, and rejects an unknown symbol.
//   - replay: Adapter.Replay, if set, builds the same books from the inputs of a run with a cut.
//   - garbage: damaged frames cause no panic.
func Run(t *testing.T, s Suite) {
	t.Helper()
	if err := s.validate(); err != nil {
		t.Fatal(err)
	}
	check := func(name string, f func(t *testing.T) error) {
		t.Run(name, func(t *testing.T) {
			if err := f(t); err != nil {
				t.Fatal(err)
			}
		})
	}
	clean, err := s.play(t, scenario{}) // outside a subtest, because -run may select only another
	check("clean", func(*testing.T) error { return err })
	if err != nil {
		return
	}
	for _, c := range scenarios {
		check(c.name, func(t *testing.T) error { return s.checkFault(t, c, clean) })
	}
	check("instruments", func(t *testing.T) error { return s.checkInstruments(t) })
	check("replay", func(t *testing.T) error { return s.checkReplay(t) })
	check("garbage", func(*testing.T) error { return s.checkGarbage(clean) })
}

func (s Suite) validate() error {
	switch {
	case s.Adapter.Name == "" || s.Adapter.New == nil:
		return errors.New("feedtest: Suite.Adapter needs Name and New")
	case s.Configure == nil || s.Venue == nil || len(s.Want) == 0:
		return errors.New("feedtest: Suite.Configure, Suite.Venue and Suite.Want are required")
	case len(s.bookFrames()) < 30:
		return errors.New("feedtest: Suite.Frames needs at least 30 book updates")
	}
	return nil
}

func (s Suite) symbols() []market.Symbol { return slices.Sorted(maps.Keys(s.Want)) }

// bookFrames returns the indexes of the frames that update a book.
func (s Suite) bookFrames() (out []int) {
	for n, frame := range s.Frames {
		if s.IsBook == nil || s.IsBook(frame) {
			out = append(out, n)
		}
	}
	return out
}

// scenario is one run of the recording.
type scenario struct {
	name     string
	fault    Fault
	failHTTP bool
	earliest int // frame that may get the fault
}

var scenarios = []scenario{
	{name: "cut", fault: Cut},
	{name: "gap", fault: Gap},
	{name: "duplicate", fault: Duplicate},
	{name: "malformed", fault: Malformed},
	{name: "unavailable", fault: Cut, failHTTP: true},
}

func (s Suite) checkFault(t testing.TB, c scenario, clean *session) error {
	c.earliest = clean.faultAt // the clean run may lack earlier prices
	got, err := s.play(t, c)
	if got == nil || got.faultAt == 0 {
		return err
	}
	known := map[string]bool{}
	for _, text := range clean.published {
		known[text] = true
	}
	for _, text := range got.published[got.before:] {
		if !known[text] {
			return fmt.Errorf("after the fault the adapter published prices that the venue never had: %s", text)
		}
	}
	if err != nil {
		return err
	}
	// A checksum cannot see a lost update that the next one overwrites.
	noticed := c.fault == Cut || c.fault == Malformed || c.fault == Gap && (got.detects == feeds.BySequence || got.detects == feeds.ByChain)
	if noticed && got.outages == 0 {
		return errors.New("the books stayed live through the fault")
	}
	return sameBooks(got.final, clean.final)
}

func sameBooks(got, want map[market.Symbol]finalBook) error {
	for symbol, w := range want {
		if got[symbol] != w {
			return fmt.Errorf("the final book of %s is %+v, want %+v", symbol, got[symbol], w)
		}
	}
	return nil
}

func (s Suite) checkInstruments(t testing.TB) error {
	driver, env, err := s.driver(NewServer(t, s.Venue()))
	if err != nil {
		return err
	}
	lister, ok := driver.(feeds.Lister)
	if !ok {
		t.Skip("the adapter does not load instruments")
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	listings, err := lister.Instruments(ctx, env)
	if err != nil || len(listings) != len(env.Symbols) {
		return errors.Join(fmt.Errorf("got %d instruments, want %d", len(listings), len(env.Symbols)), err)
	}
	for n, l := range listings {
		if i := l.Contract.Instrument; i.Symbol() != env.Symbols[n] || i.Venue() != env.Venue {
			return fmt.Errorf("instrument %d is %s, want %s@%s", n, i, env.Symbols[n], env.Venue)
		}
		if err := l.Contract.Validate(); err != nil {
			return err
		}
	}
	env.Symbols = []market.Symbol{"NOSUCHSYMBOL"}
	if _, err := lister.Instruments(ctx, env); err == nil {
		return errors.New("the adapter returned no error for a symbol that the venue does not list")
	}
	return nil
}

func (s Suite) checkReplay(t testing.TB) error {
	if s.Adapter.Replay == nil {
		t.Skip("the adapter cannot replay recordings")
	}
	live, err := s.play(t, scenario{fault: Cut})
	if err != nil {
		return err
	}
	o, cfg := newObserver(s.symbols()), live.config
	cfg.Sink, cfg.Offline = o, true
	feed, err := s.Adapter.Replay(cfg)
	if err != nil {
		return err
	}
	for _, in := range live.inputs {
		feed.Step(int64(in.Recv), in)
	}
	if counts := feed.Desk().Counts; counts.Packets == 0 || counts.First == 0 {
		return errors.New("the feed must count Packets and call BookSet.Seen, or its recordings look empty")
	}
	return errors.Join(o.violation, sameBooks(o.finalBooks(), live.final))
}

// checkGarbage passes damaged copies of the inputs to new feeds.
func (s Suite) checkGarbage(clean *session) (err error) {
	var in feeds.Input
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic on the input %.200q: %v", in.Data, p)
		}
	}()
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // must be reproducible
	for range 20 {
		o, cfg := newObserver(nil), clean.config
		cfg.Sink = o
		feed, err := clean.newFeed(cfg)
		if err != nil {
			return err
		}
		for _, in = range clean.inputs[:min(len(clean.inputs), 200)] {
			if len(in.Data) > 0 && random.IntN(8) == 0 {
				in.Data = damage(random, in.Data)
			}
			feed.Step(int64(in.Recv), in)
		}
		if o.violation != nil {
			return o.violation
		}
	}
	return nil
}

var junk = []string{"", "null", "[]", "{}", `""`, "-1", "1e999", "99999999999999999999999", "\x00\xff"}

func damage(random *rand.Rand, data []byte) []byte {
	at, piece := random.IntN(len(data)), []byte(junk[random.IntN(len(junk))])
	switch random.IntN(4) {
	case 0:
		return data[:at]
	case 1:
		return piece
	case 2: // replace a JSON value, which often leaves the frame well-formed
		if start := bytes.LastIndexAny(data[:at], ":,["); start >= 0 {
			return slices.Concat(data[:start+1], piece, data[at+max(0, bytes.IndexAny(data[at:], ",]}")):])
		}
	}
	return slices.Concat(data[:at], piece, data[at+1:])
}
