package strategy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// recordingVersion is the version of the frames. Any change to an existing frame needs a new one.
// Up to version 4, so did a change to a rule that a replay repeats; see internal/run/rules.go.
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

func codeHeader(c *coding.Coder, h *runHeader) {
	coding.Text(c, &h.why)
	coding.Number(c, &h.epoch)
	c.Time(&h.started)
	codeConfig(c, &h.cfg)
	has, needs := &h.has, &h.needs
	for _, flag := range [...]*bool{
		&has.books, &has.memory, &has.show, &has.sizeLimit, &has.minValue, &has.capital, &has.throttles, &has.fee, &has.actions,
		&has.signals, &has.publishWarmup, &has.meters, &needs.Quotes, &needs.Depths, &needs.Trades, &needs.Statuses, &needs.Bars,
	} {
		c.Bool(flag)
	}
	if c.Version.AtLeast(2) {
		c.Bool(&has.intervention)
		c.Bool(&has.exitTerms)
		c.Bool(&has.commits)
		c.Bool(&has.backfill)
	}
	coding.Sequence(c, &has.routes, func(c *coding.Coder, r *routeConnections) {
		c.Bool(&r.setExits)
		c.Bool(&r.stopPasses)
	})
	if len(has.routes) != 1+len(h.cfg.Routing.Others) {
		c.Failf("%d routes for %d accounts", len(has.routes), 1+len(h.cfg.Routing.Others))
	}
}

// codeConfig codes the plain data of cfg except Warmup, and makes its contracts known to c.
func codeConfig(c *coding.Coder, cfg *Config) {
	c.Instruments, c.Indexes = nil, nil
	coding.Sequence(c, &cfg.Contracts, codeContract)
	c.Indexes = make(map[market.Instrument]int, len(cfg.Contracts))
	for n, k := range cfg.Contracts {
		c.Instruments, c.Indexes[k.Instrument] = append(c.Instruments, k.Instrument), n
	}
	coding.Text(c, &cfg.Name)
	coding.Text(c, &cfg.Account)
	coding.Number(c, &cfg.Incarnation)
	coding.Number(c, &cfg.TTL)
	coding.Number(c, &cfg.Seed)
	c.Bool(&cfg.Horizon)
	coding.Number(c, &cfg.MaxQuoteAge)
	coding.Sequence(c, &cfg.Params, func(c *coding.Coder, p *Param) {
		coding.Text(c, &p.Name)
		coding.Text(c, &p.Text)
		coding.Text(c, &p.From)
	})
	codeRouting(c, &cfg.Routing)
	coding.Table(c, &cfg.Funds.Margins, market.Instrument.Compare, (*coding.Coder).Instrument, (*coding.Coder).Notional)
	coding.Text(c, &cfg.Funds.Currencies.Base)
	coding.Table(c, &cfg.Funds.Currencies.Rates, cmp.Compare[string], coding.Text[string], coding.Number[market.Factor])
	coding.Number(c, &cfg.Pacing.RepeatWindow)
	codeBarConfig(c, cfg)
	if !c.Version.AtLeast(2) {
		cfg.NoContinuity = true
		return
	}
	c.Bool(&cfg.NoContinuity)
	coding.Table(c, &cfg.Funds.CashOnly, cmp.Compare[market.Venue], coding.Text[market.Venue], (*coding.Coder).Bool)
	coding.Table(c, &cfg.Funds.MinPurchase, cmp.Compare[market.Venue], coding.Text[market.Venue], (*coding.Coder).Notional)
	if c.Version.AtLeast(3) {
		coding.Number(c, &cfg.Removed)
	}
}

func codeBarConfig(c *coding.Coder, cfg *Config) {
	coding.Number(c, &cfg.BarInterval)
	c.Bool(&cfg.MidBars)
	coding.Number(c, &cfg.WarmupUntil)
	coding.Sequence(c, &cfg.LongWarmup, func(c *coding.Coder, l *LongBars) {
		coding.Number(c, &l.Length)
		coding.Number(c, &l.Until)
	})
	coding.Table(c, &cfg.Series, market.Instrument.Compare, (*coding.Coder).Instrument, func(c *coding.Coder, s *BarSeries) {
		if coding.Number(c, &s.Length); c.Present(s.Zone != nil) {
			s.Zone = c.Zone(s.Zone, time.Unix(0, 0))
		}
	})
	var seen []*calendar.Calendar // instruments share them
	coding.Table(c, &cfg.Calendars, market.Instrument.Compare, (*coding.Coder).Instrument, func(c *coding.Coder, v **calendar.Calendar) {
		n := slices.Index(seen, *v)
		if coding.Number(c, &n); n >= 0 && n < len(seen) {
			*v = seen[n]
			return
		}
		*v = codeCalendar(c, *v)
		seen = append(seen, *v)
	})
}

// codeCalendar codes a built-in calendar by its name, and any other by the text of its file.
func codeCalendar(c *coding.Coder, v *calendar.Calendar) *calendar.Calendar {
	if !c.Present(v != nil) {
		return nil
	}
	name, source := v.String(), v.Source()
	coding.Text(c, &name)
	if coding.Text(c, &source); !c.Reading {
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

func codeContract(c *coding.Coder, k *market.Contract) {
	c.Instrument(&k.Instrument)
	coding.Text(c, &k.Currency)
	coding.Number(c, &k.Tick)
	coding.Number(c, &k.Lot)
	coding.Number(c, &k.MinQty)
	coding.Number(c, &k.MaxQty)
	coding.Number(c, &k.Multiplier)
}

func codeRouting(c *coding.Coder, r *Routing) {
	c.Bool(&r.Replace)
	c.Bool(&r.Unpriced)
	c.Bool(&r.NoWashTrades)
	c.Bool(&r.NoReversal)
	coding.Sequence(c, &r.TIFs, coding.Number[market.TIF])
	coding.Sequence(c, &r.Others, func(c *coding.Coder, r *Route) {
		coding.Text(c, &r.Venue)
		coding.Text(c, &r.Account)
		c.Bool(&r.Replace)
		c.Bool(&r.NoWashTrades)
		c.Bool(&r.NoReversal)
		coding.Sequence(c, &r.TIFs, coding.Number[market.TIF])
	})
}

// codePastEvent codes an event of Config.Warmup as the message that would carry it. The warm-up ignores
// the content of other events.
func codePastEvent(c *coding.Coder, e *feeds.Event) {
	var m Message
	switch e := (*e).(type) {
	case feeds.Quote:
		m = Message{kind: gotQuote, quote: e}
	case feeds.Trade:
		m = tradeMessage(gotTrade, 0, &e)
	case feeds.Bar:
		m.packBar(0, &e)
	}
	if codeMessage(c, &m); !c.Reading {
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
