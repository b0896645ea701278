package strategy

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// recordingVersion is the version of the frames. Any change to an existing frame needs a new one.
// Up to version 4, so did a change to a rule that a replay repeats; see modes.go.
const recordingVersion = 4

// The first byte of a frame. A recording is a frameConfig, any number of frameWarmup, and then
// events. An event begins with frameMessage or frameStop, and ends with frameDone or frameFailed.
const (
	frameConfig   = 'C'
	frameWarmup   = 'W'
	frameMessage  = 'M'
	frameStop     = 'X'
	frameState    = 'S' // a read of a stateKey
	frameAnswer   = 'A' // a read of an answerKey
	frameTimer    = 'T' // a message that the shell scheduled for itself
	frameArrival  = 'I'
	frameDecision = 'D'
	frameDone     = '.'
	frameFailed   = '!'
)

// coder writes or reads the values in a frame, so that one function describes both directions. It
// does not modify what it writes.
type coder struct {
	binenc.Codec
	instruments []market.Instrument
	places      map[market.Instrument]int
	version     version // of the frames
}

// write starts a frame.
func (c *coder) write(frame byte) *coder {
	c.Buf = append(c.Buf[:0], frame)
	return c
}

// read starts to decode b.
func (c *coder) read(b []byte) *coder {
	c.Buf, c.Err, c.Reading = b, nil, true
	return c
}

type integer interface {
	~int | ~int8 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// number codes any integer as a signed varint.
func number[T integer](c *coder, v *T) {
	if c.Reading {
		*v = T(c.varint())
	} else {
		c.Buf = binary.AppendVarint(c.Buf, int64(*v))
	}
}

func (c *coder) varint() (n int64) {
	binenc.Int(&c.Codec, &n)
	return n
}

// relative codes v as its distance from base.
func relative[T ~int64](c *coder, v *T, base T) {
	d := *v - base
	if number(c, &d); c.Reading {
		*v = base + d
	}
}

func text[T ~string](c *coder, v *T) { binenc.String(&c.Codec, v) }

// present codes whether an optional value follows.
func (c *coder) present(is bool) bool {
	c.Bool(&is)
	return is && c.Err == nil
}

// bytes keeps nil apart from empty.
func (c *coder) bytes(v *[]byte) {
	if !c.present(*v != nil) {
		return
	}
	if n := c.Len(len(*v)); c.Reading {
		*v = make([]byte, n)
	}
	c.Fixed(*v)
}

func sequence[T any](c *coder, v *[]T, item func(*coder, *T)) {
	for n := range c.Len(len(*v)) {
		if c.Err != nil {
			return
		}
		if c.Reading {
			*v = append(*v, *new(T))
		}
		item(c, &(*v)[n])
	}
}

func table[K comparable, V any](c *coder, v *map[K]V, order func(K, K) int, key func(*coder, *K), value func(*coder, *V)) {
	keys := slices.SortedFunc(maps.Keys(*v), order)
	sequence(c, &keys, func(c *coder, k *K) {
		key(c, k)
		x := (*v)[*k]
		if value(c, &x); !c.Reading {
			return
		}
		if *v == nil {
			*v = map[K]V{}
		}
		(*v)[*k] = x
	})
}

// instrument codes the 1-based index of a contract, 0 for no instrument, or -1 and a name.
func (c *coder) instrument(i *market.Instrument) {
	place := 0
	if n, ok := c.places[*i]; ok {
		place = n + 1
	} else if i.Valid() {
		place = -1
	}
	switch number(c, &place); {
	case place == -1:
		c.instrumentName(i)
	case !c.Reading || place == 0:
	case place < 0 || place > len(c.instruments):
		c.Failf("instrument %d of %d", place, len(c.instruments))
	default:
		*i = c.instruments[place-1]
	}
}

func (c *coder) instrumentName(i *market.Instrument) {
	name := i.String()
	if text(c, &name); c.Reading && c.Err == nil {
		var err error
		*i, err = market.ParseInstrument(name)
		if err != nil {
			c.Failf("%w", err)
		}
	}
}

func (c *coder) notional(v *market.Notional) {
	hi, lo := v.Words()
	number(c, &hi)
	if number(c, &lo); c.Reading {
		*v = market.NotionalFromWords(hi, lo)
	}
}

// time omits the monotonic reading.
func (c *coder) time(t *time.Time) {
	if !c.present(!t.IsZero()) {
		return
	}
	seconds, nanos := t.Unix(), t.Nanosecond()
	number(c, &seconds)
	number(c, &nanos)
	at := time.Unix(seconds, int64(nanos))
	if zone := c.zone(t.Location(), at); c.Reading {
		*t = at.In(zone)
	}
}

// zone codes a location. If the reader's location of that name has another offset at the given
// time, as Local may, the result has the recorded offset throughout.
func (c *coder) zone(loc *time.Location, at time.Time) *time.Location {
	if loc == nil {
		loc = time.UTC
	}
	name := loc.String()
	_, offset := at.In(loc).Zone()
	text(c, &name)
	if number(c, &offset); !c.Reading {
		return loc
	}
	if loc, err := time.LoadLocation(name); err == nil {
		if _, here := at.In(loc).Zone(); here == offset {
			return loc
		}
	}
	return time.FixedZone(name, offset)
}

// sentinels are the errors that a recorded error still wraps. Their positions are stored.
var sentinels = [...]error{
	mailbox.ErrFull, actors.ErrFenced, actors.ErrNotReady, context.Canceled, context.DeadlineExceeded,
	market.ErrOverflow, market.ErrInvalid, market.ErrPrecision,
}

// recordedError is an error that was read from a recording.
type recordedError struct {
	text  string
	wraps uint64 // a bit for each of sentinels
}

func (e recordedError) Error() string { return e.text }

func (e recordedError) Is(target error) bool {
	n := slices.Index(sentinels[:], target)
	return n >= 0 && e.wraps>>n&1 == 1
}

func (c *coder) error(err *error) {
	if !c.present(*err != nil) {
		if c.Reading {
			*err = nil
		}
		return
	}
	var e recordedError
	if !c.Reading {
		e.text = (*err).Error()
		for n, sentinel := range sentinels {
			if errors.Is(*err, sentinel) {
				e.wraps |= 1 << n
			}
		}
	}
	text(c, &e.text)
	if number(c, &e.wraps); c.Reading {
		*err = e
	}
}

// runHeader is the content of frameConfig, after the version.
type runHeader struct {
	cfg     Config // in a replay, tap fills in the connections
	why     Why
	epoch   uint64
	started time.Time
	has     connections
	needs   Needs // of the recorded code
}

// connections tells which of a Config's optional functions and interfaces are set.
type connections struct {
	books, memory, show, sizeLimit, minValue, capital, throttles, fee, actions, meters bool
	signals, publishWarmup, intervention, exitTerms, commits, backfill                 bool

	routes []routeConnections // the first account, then Routing.Others
}

type routeConnections struct{ setExits, stopPasses bool }

func connectionsOf(cfg *Config) connections {
	has := connections{
		books: cfg.Books != nil && cfg.Books.of != nil, memory: cfg.Memory != nil, show: cfg.Show != nil, meters: cfg.Meters != nil,
		sizeLimit: cfg.OrderSizeLimit != nil, minValue: cfg.MinOrderValue != nil, capital: cfg.Funds.Capital != nil,
		throttles: cfg.Pacing.Throttles != nil, fee: cfg.Pacing.Fee != nil, actions: cfg.Actions != nil, signals: cfg.Signals != nil,
		publishWarmup: cfg.PublishWarmup != nil, intervention: cfg.Intervention != nil, exitTerms: cfg.ExitTerms != nil,
		commits: cfg.Commits != nil, backfill: cfg.Backfill != nil,
		routes: []routeConnections{{cfg.Routing.SetExits != nil, cfg.Routing.StopPasses != nil}},
	}
	for _, r := range cfg.Routing.Others {
		has.routes = append(has.routes, routeConnections{r.SetExits != nil, r.StopPasses != nil})
	}
	return has
}

func (c *coder) header(h *runHeader) {
	text(c, &h.why)
	number(c, &h.epoch)
	c.time(&h.started)
	c.config(&h.cfg)
	has, needs := &h.has, &h.needs
	for _, flag := range [...]*bool{
		&has.books, &has.memory, &has.show, &has.sizeLimit, &has.minValue, &has.capital, &has.throttles, &has.fee, &has.actions,
		&has.signals, &has.publishWarmup, &has.meters, &needs.Quotes, &needs.Depths, &needs.Trades, &needs.Statuses, &needs.Bars,
	} {
		c.Bool(flag)
	}
	if c.version.atLeast(2) {
		c.Bool(&has.intervention)
		c.Bool(&has.exitTerms)
		c.Bool(&has.commits)
		c.Bool(&has.backfill)
	}
	sequence(c, &has.routes, func(c *coder, r *routeConnections) {
		c.Bool(&r.setExits)
		c.Bool(&r.stopPasses)
	})
	if len(has.routes) != 1+len(h.cfg.Routing.Others) {
		c.Failf("%d routes for %d accounts", len(has.routes), 1+len(h.cfg.Routing.Others))
	}
}

// config codes the plain data of cfg except Warmup, and makes its contracts known to c.
func (c *coder) config(cfg *Config) {
	c.instruments, c.places = nil, nil
	sequence(c, &cfg.Contracts, (*coder).contract)
	c.places = make(map[market.Instrument]int, len(cfg.Contracts))
	for n, k := range cfg.Contracts {
		c.instruments, c.places[k.Instrument] = append(c.instruments, k.Instrument), n
	}
	text(c, &cfg.Name)
	text(c, &cfg.Account)
	number(c, &cfg.Incarnation)
	number(c, &cfg.TTL)
	number(c, &cfg.Seed)
	c.Bool(&cfg.Horizon)
	number(c, &cfg.MaxQuoteAge)
	sequence(c, &cfg.Params, func(c *coder, p *Param) {
		text(c, &p.Name)
		text(c, &p.Text)
		text(c, &p.From)
	})
	c.routing(&cfg.Routing)
	table(c, &cfg.Funds.Margins, market.Instrument.Compare, (*coder).instrument, (*coder).notional)
	text(c, &cfg.Funds.Currencies.Base)
	table(c, &cfg.Funds.Currencies.Rates, cmp.Compare[string], text[string], number[market.Factor])
	number(c, &cfg.Pacing.RepeatWindow)
	c.barConfig(cfg)
	if !c.version.atLeast(2) {
		cfg.NoContinuity = true
		return
	}
	c.Bool(&cfg.NoContinuity)
	table(c, &cfg.Funds.CashOnly, cmp.Compare[market.Venue], text[market.Venue], (*coder).Bool)
	table(c, &cfg.Funds.MinPurchase, cmp.Compare[market.Venue], text[market.Venue], (*coder).notional)
	if c.version.atLeast(3) {
		number(c, &cfg.Removed)
	}
}

func (c *coder) barConfig(cfg *Config) {
	number(c, &cfg.BarInterval)
	c.Bool(&cfg.MidBars)
	number(c, &cfg.WarmupUntil)
	sequence(c, &cfg.LongWarmup, func(c *coder, l *LongBars) {
		number(c, &l.Length)
		number(c, &l.Until)
	})
	table(c, &cfg.Series, market.Instrument.Compare, (*coder).instrument, func(c *coder, s *BarSeries) {
		if number(c, &s.Length); c.present(s.Zone != nil) {
			s.Zone = c.zone(s.Zone, time.Unix(0, 0))
		}
	})
	var seen []*calendar.Calendar // instruments share them
	table(c, &cfg.Calendars, market.Instrument.Compare, (*coder).instrument, func(c *coder, v **calendar.Calendar) {
		n := slices.Index(seen, *v)
		if number(c, &n); n >= 0 && n < len(seen) {
			*v = seen[n]
			return
		}
		*v = c.calendar(*v)
		seen = append(seen, *v)
	})
}

// calendar codes a built-in calendar by its name, and any other by the text of its file.
func (c *coder) calendar(v *calendar.Calendar) *calendar.Calendar {
	if !c.present(v != nil) {
		return nil
	}
	name, source := v.String(), v.Source()
	text(c, &name)
	if text(c, &source); !c.Reading {
		return v
	}
	var err error
	if source == "" {
		v, err = calendar.Lookup(name)
	} else {
		v, err = calendar.Read(strings.NewReader(source), name)
	}
	if err != nil {
		c.Failf("%w", err)
	}
	return v
}

func (c *coder) contract(k *market.Contract) {
	c.instrument(&k.Instrument)
	text(c, &k.Currency)
	number(c, &k.Tick)
	number(c, &k.Lot)
	number(c, &k.MinQty)
	number(c, &k.MaxQty)
	number(c, &k.Multiplier)
}

func (c *coder) routing(r *Routing) {
	c.Bool(&r.Replace)
	c.Bool(&r.Unpriced)
	c.Bool(&r.NoWashTrades)
	c.Bool(&r.NoReversal)
	sequence(c, &r.TIFs, number[market.TIF])
	sequence(c, &r.Others, func(c *coder, r *Route) {
		text(c, &r.Venue)
		text(c, &r.Account)
		c.Bool(&r.Replace)
		c.Bool(&r.NoWashTrades)
		c.Bool(&r.NoReversal)
		sequence(c, &r.TIFs, number[market.TIF])
	})
}

// pastEvent codes an event of Config.Warmup as the message that would carry it. The warm-up ignores
// the content of other events.
func (c *coder) pastEvent(e *feeds.Event) {
	var m Message
	switch e := (*e).(type) {
	case feeds.Quote:
		m = Message{kind: gotQuote, quote: e}
	case feeds.Trade:
		m = tradeMessage(gotTrade, 0, &e)
	case feeds.Bar:
		m.packBar(0, &e)
	}
	if c.message(&m); !c.Reading {
		return
	}
	switch m.kind {
	case gotQuote:
		*e = m.quote
	case gotTrade:
		*e = m.trade()
	case gotBar:
		var b feeds.Bar
		m.unpackBar(&b)
		*e = b
	default:
		*e = feeds.StateChange{}
	}
}
