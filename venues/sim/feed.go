package sim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/mold"
	"github.com/failshut/failshut/market"
)

// FeedLine is a destination of the market data feed: a multicast group or a unicast address.
type FeedLine struct {
	Name      string
	Address   netip.AddrPort
	Interface string // required for multicast, to keep packets off the default route
}

// FeedConfig configures the market data feed, ITCH 5.0 over MoldUDP64. Start from DefaultFeed.
type FeedConfig struct {
	Session   string // one to ten characters; FeedSession makes one
	Lines     []FeedLine
	Heartbeat time.Duration
	Packet    int           // maximum packet size in bytes
	Flush     time.Duration // maximum wait before a partly filled packet is sent
	// Request is the address of the retransmission server. Port 0 picks a free port, and the zero
	// address disables the server. The Answers field sets the server's limits. Outside loopback,
	// lower Answers.Packet to fit the network's MTU.
	Request netip.AddrPort
	Answers mold.Limits
	// Snapshots configures the snapshot server, for clients that join too late to recover by
	// retransmission. The zero value disables it.
	Snapshots SnapshotConfig
	Hooks     FeedHooks
}

// FeedHooks are optional callbacks for feed events. They must not block.
type FeedHooks struct {
	// Bound receives the address of the retransmission server.
	Bound func(at netip.AddrPort)
	// Snapshots receives the address of the snapshot server.
	Snapshots func(at string)
	// Answered receives the outcome of each retransmission request.
	Answered func(v mold.Verdict)
	// Lost is called when a packet could not be sent to one of the feed's destinations
	// ([FeedLine]). Clients can request a retransmission of the packet.
	Lost func(line string)
	// Withhold lets tests drop packets. It is called before each packet is sent, and returns true
	// to drop the packet.
	Withhold func(line string, packet []byte) bool
}

// DefaultFeed returns a configuration with one heartbeat per second and 1,400-byte packets that are
// flushed after 1 ms. The retransmission and snapshot servers use free loopback ports.
// Retransmission covers the last million messages, in packets of up to 60,000 bytes. The caller
// must set Lines and Session.
func DefaultFeed() FeedConfig {
	c := FeedConfig{
		Heartbeat: time.Second, Packet: 1400, Flush: time.Millisecond,
		Request: netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0), Answers: mold.DefaultLimits(),
	}
	c.Answers.Packet = 60_000
	c.Snapshots = DefaultSnapshots()
	return c
}

// FeedSession derives a ten-character MoldUDP64 session name from the seed and opening time. The
// chance of a collision is about 1 in 10^15.
func FeedSession(seed uint64, opened market.Timestamp) string {
	b := binary.LittleEndian.AppendUint64(nil, seed)
	b = binary.LittleEndian.AppendUint64(b, uint64(opened))
	s := "000000000" + strconv.FormatUint(feeds.Digest(b), 36)
	return s[len(s)-10:]
}

// largestITCH is the size in bytes of the longest ITCH message.
const largestITCH = 50

// Validate returns all configuration errors, joined.
func (c FeedConfig) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf("feed: "+format, args...)) }
	if _, err := mold.NameSession(c.Session); err != nil {
		errs = append(errs, err)
	}
	names := map[string]bool{}
	for _, l := range c.Lines {
		switch {
		case l.Name == "" || names[l.Name]:
			bad("line name = %q, want a unique, non-empty name", l.Name)
		case !l.Address.IsValid() || l.Address.Port() == 0:
			bad("line %s = %q, want an address with a port", l.Name, l.Address)
		case l.Address.Addr().IsMulticast() && l.Interface == "":
			bad("line %s = %s is multicast and requires an interface", l.Name, l.Address)
		}
		names[l.Name] = true
	}
	if len(c.Lines) == 0 {
		bad("no lines, want at least one UDP destination for market data")
	}
	if c.Heartbeat <= 0 || c.Flush <= 0 {
		bad("heartbeat = %v, flush = %v, want both above 0 (the heartbeat interval and the longest wait before sending a partly filled packet)", c.Heartbeat, c.Flush)
	}
	least := mold.HeaderSize + 2 + largestITCH
	if c.Packet < least || c.Packet > math.MaxUint16-28 {
		bad("packet = %d, want %d to %d bytes per packet", c.Packet, least, math.MaxUint16-28)
	}
	if c.Answers.Packet < least {
		bad("retransmission packet = %d, want at least %d bytes", c.Answers.Packet, least)
	}
	return errors.Join(append(errs, c.Answers.Validate(), c.Snapshots.validate())...)
}

// validateForITCH rejects listings that ITCH cannot encode: long symbols, ticks finer than 0.0001,
// fractional lots and quantities beyond 32 bits.
func validateForITCH(listings []Listing) error {
	const finest = market.Price(100_000)
	var errs []error
	for _, l := range listings {
		c := l.Contract
		errs = append(errs, itch.Writable(c.Instrument.Symbol()))
		if c.Tick%finest != 0 {
			errs = append(errs, fmt.Errorf("feed: tick of %s = %s, want a multiple of %s", c.Instrument, c.Tick, finest))
		}
		if c.Lot%market.Unit != 0 {
			errs = append(errs, fmt.Errorf("feed: lot of %s = %s, want whole shares", c.Instrument, c.Lot))
		}
		if c.MaxQty/market.Unit > math.MaxUint32 {
			errs = append(errs, fmt.Errorf("feed: max_qty of %s = %s, want at most %d", c.Instrument, c.MaxQty, uint32(math.MaxUint32)))
		}
	}
	return errors.Join(errs...)
}

// maxReadyPackets limits the packets queued for the sender. Further packets are dropped, and
// clients recover them by retransmission.
const maxReadyPackets = 4096

// Feed is the simulated exchange's market data feed. Set Outlets.Feed to its Publish method, and
// run the supervisor from its Spec method to send packets and serve retransmissions. The Feed
// stores published messages, so the sequence continues when the sender restarts.
//
// Publish shares a lock with the sender and the servers instead of using a queue. A full queue
// would have to drop an event before numbering it, and clients could not detect that loss.
type Feed struct {
	cfg     FeedConfig
	session mold.Session

	mu     sync.Mutex
	state  *snapshotState // nil if snapshots are disabled
	packer *mold.Packer
	server *mold.Server
	ready  [][]byte // packets waiting to be sent
	woken  bool     // the sender has been notified of pending data
	wake   func(full bool) error
	ended  bool // the day has ended or encoding failed
	err    error
	msg    []byte
}

// NewFeed returns a feed for the listings. It fails if cfg is invalid or ITCH cannot encode a
// listing.
func NewFeed(listings []Listing, cfg FeedConfig) (*Feed, error) {
	if err := errors.Join(cfg.Validate(), validateForITCH(listings)); err != nil {
		return nil, err
	}
	session, err := mold.NameSession(cfg.Session)
	if err != nil {
		return nil, err
	}
	f := &Feed{cfg: cfg, session: session}
	if cfg.Snapshots.Listen != "" {
		f.state = newSnapshotState()
	}
	if f.packer, err = mold.NewPacker(session, cfg.Packet, 1); err != nil {
		return nil, err
	}
	if f.server, err = mold.NewServer(session, 1, cfg.Answers); err != nil {
		return nil, err
	}
	return f, nil
}

// Publish assigns e a sequence number and queues it for sending. It does not wait for I/O. If ITCH
// cannot encode e, the feed ends its session instead of skipping the event; see Err.
func (f *Feed) Publish(e MarketEvent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return
	}
	if f.err = f.number(e); f.err != nil {
		f.err = fmt.Errorf("feed: %s of %s: %w", e.Kind, e.Symbol, f.err)
	}
	f.ended = f.err != nil || e.Kind == DayClosed
	if full := len(f.ready) > 0; !f.woken || full {
		f.woken = f.wake != nil && f.wake(full) == nil
	}
}

// number encodes e, assigns its sequence number and stores it for retransmission.
func (f *Feed) number(e MarketEvent) error {
	var err error
	if f.msg, err = appendITCH(f.msg[:0], e); err != nil {
		return err
	}
	full, err := f.packer.Add(f.msg)
	if err != nil {
		return err
	}
	if full != nil {
		f.queue(full)
	}
	if f.state != nil {
		f.state.take(e)
	}
	return f.server.Add(f.msg)
}

func (f *Feed) queue(packet []byte) {
	if len(f.ready) < maxReadyPackets {
		f.ready = append(f.ready, append([]byte(nil), packet...))
	}
}

// take removes and returns all pending packets, including a partly filled one.
func (f *Feed) take() [][]byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	if rest := f.packer.Flush(); rest != nil {
		f.queue(rest)
	}
	packets := f.ready
	f.ready, f.woken = nil, false
	return packets
}

// Forget discards unsent packets; their messages remain available for retransmission. Call it after
// Exchange.Resume to avoid sending the replayed events again.
func (f *Feed) Forget() { f.take() }

// beat returns a heartbeat packet, or an end-of-session packet once the feed has ended.
func (f *Feed) beat() []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	packet := f.packer.Heartbeat()
	if f.ended && f.packer.Pending() == 0 {
		packet = f.packer.End()
	}
	return append([]byte(nil), packet...)
}

// answer handles a retransmission request.
func (f *Feed) answer(now int64, from netip.AddrPort, request, buf []byte) ([]byte, mold.Verdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.server.Answer(now, from, request, buf)
}

// Err returns the error that ended the feed early, or nil.
func (f *Feed) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// Next returns the sequence number of the next event.
func (f *Feed) Next() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.packer.Next()
}

// appendITCH appends the message that carries e.
func appendITCH(b []byte, e MarketEvent) ([]byte, error) {
	h := itch.Head{Locate: e.Locate, Time: e.Time}
	switch e.Kind {
	case DayOpened:
		return itch.AppendSystem(b, h, itch.StartOfMessages), nil
	case PreOpenEnded:
		return itch.AppendSystem(b, h, 'S'), nil // start of system hours
	case Listed:
		return itch.AppendDirectory(b, h, e.Symbol, 1)
	case Trading:
		return itch.AppendTrading(b, h, e.Symbol, itch.Trading)
	case Added:
		return itch.AppendAdd(b, h, itch.Order{Ref: e.Ref, Side: e.Side, Qty: e.Qty, Symbol: e.Symbol, Price: e.Price})
	case Executed:
		return itch.AppendExecuted(b, h, e.Ref, e.Qty, e.Match)
	case ExecutedAt:
		return itch.AppendExecutedAt(b, h, e.Ref, e.Qty, e.Match, e.Price)
	case Printed:
		return itch.AppendTrade(b, h, itch.Order{Ref: e.Ref, Side: e.Side, Qty: e.Qty, Symbol: e.Symbol, Price: e.Price}, e.Match)
	case Broken:
		return itch.AppendBroken(b, h, e.Match), nil
	case Reduced:
		return itch.AppendCancel(b, h, e.Ref, e.Qty)
	case Deleted:
		return itch.AppendDelete(b, h, e.Ref), nil
	case Halted:
		return itch.AppendTrading(b, h, e.Symbol, itch.Halted)
	case Quoting:
		return itch.AppendTrading(b, h, e.Symbol, 'Q') // quotation only
	case DayClosed:
		return itch.AppendSystem(b, h, itch.EndOfMessages), nil
	}
	return b, fmt.Errorf("unknown event kind %d", e.Kind)
}
