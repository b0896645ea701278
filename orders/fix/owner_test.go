package fix_test

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

const (
	unit   = market.Unit
	dollar = market.Price(1_000_000_000)
)

// soon bounds each wait for something that another goroutine or process does at once. It is met only where something is wrong.
const soon = time.Minute

// owner is one incarnation of an account's owner behind a session, with the gate of a real node.
type owner struct {
	t      *testing.T
	engine *fix.Engine
	line   orders.Line
	risk   *risktest.Node
	quotes risktest.Quotes
	cfg    fix.Config
	next   uint64                   // number of the first message of the venue that its journal lacks
	book   map[uint64]orders.Report // what its journal has, by number
	heard  chan orders.Inbound
	hand   func(orders.Inbound) error // nil: to heard
	start  time.Time
	ended  chan error // of the present life
	stop   func()

	sending func() // ends the turn Send
	goOn    func() // begins it again
}

// now is the real time, an hour after a reading of 0, which is none.
func (o *owner) now() risk.Reading {
	since := time.Since(o.start)
	return risk.Reading{Wall: o.start.UnixNano() + int64(since), Mono: int64(time.Hour + since)}
}

func quiet() *slog.Logger {
	if os.Getenv("FIX_LOG") != "" {
		return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	return slog.New(slog.DiscardHandler)
}

// compID names the client of a test, also for a venue that keeps files under that name.
func compID(t *testing.T) string { return strings.ReplaceAll(t.Name(), "/", "-") }

// newOwner makes an owner whose session has not begun. Its name is the test's, since the engine's table of sessions is the process's.
func newOwner(t *testing.T, addr string, change func(*fix.Config)) *owner {
	t.Helper()
	contract := market.Contract{
		Instrument: acme, Currency: "USD", Tick: 10_000_000, Lot: unit, MinQty: unit, MaxQty: 1000 * unit, Multiplier: market.One,
	}
	catalogue, err := market.NewCatalogue([]market.Contract{contract})
	if err != nil {
		t.Fatal(err)
	}
	o := &owner{t: t, next: 1, book: map[uint64]orders.Report{}, heard: make(chan orders.Inbound, 100_000), start: time.Now(), quotes: risktest.Quotes{}}
	o.quotes[acme] = risktest.Live(100*dollar, o.now().Mono)
	rules := risktest.Config(risk.Entitlement{Account: "A1", Strategies: []string{"s"}, Instruments: []market.Instrument{acme}})
	rules.Permission.TTL = 2 * soon // a busy machine may take its time between a permit and the wire
	o.risk = risktest.New(t, rules, catalogue, o.quotes, o.now())
	o.risk.Open(t)
	cfg := fix.DefaultConfig()
	cfg.Addr, cfg.Sender, cfg.Target, cfg.Venue, cfg.Log, cfg.Now = addr, compID(t), "SIM", "SIM", quiet(), o.now
	cfg.Heartbeat = 60 * time.Second                               // none within a test that does not wait for one
	cfg.LogonWithin, cfg.WriteStuck, cfg.MaxAge = soon, soon, soon // nor is anything late that a test does not want late
	if change != nil {
		change(&cfg)
	}
	o.cfg = cfg
	if o.engine, err = fix.NewEngine(cfg); err != nil {
		t.Fatal(err)
	}
	return o
}

// openOwner makes one whose session has begun, and is down.
func openOwner(t *testing.T, addr string, change func(*fix.Config)) *owner {
	t.Helper()
	o := newOwner(t, addr, change)
	o.begin(o.engine.Begin)
	o.dial()
	return o
}

// begin runs a life until stop, or the end of the test. What it ended with is in ended.
func (o *owner) begin(begin func() (*fix.Life, error)) {
	o.t.Helper()
	life, err := begin()
	if err != nil {
		o.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	o.ended = ended
	var turns sync.WaitGroup
	turns.Go(func() {
		defer cancel() // a child whose turn ends takes the others along
		ended <- life.Outward(ctx)
	})
	turns.Go(func() { _ = life.Inward(ctx) })
	goOn := func() {
		sending, hold := context.WithCancel(ctx)
		held := make(chan struct{})
		turns.Go(func() { _ = life.Send(sending); close(held) })
		o.sending = func() { hold(); <-held }
	}
	goOn()
	o.goOn = goOn
	o.stop = func() { cancel(); turns.Wait() }
	o.t.Cleanup(o.stop)
}

// hold has what is handed over from now on wait for the wire, until goOn.
func (o *owner) hold() (goOn func()) {
	o.sending()
	return o.goOn
}

func (o *owner) dial() {
	o.t.Helper()
	var err error
	o.line, err = o.engine.Dial(orders.SessionCallbacks{
		NextIn: func(string) uint64 { return o.next },
		Hand: func(in orders.Inbound) error {
			if o.hand != nil {
				return o.hand(in)
			}
			o.heard <- in
			return nil
		},
	})
	if err != nil {
		o.t.Fatal(err)
	}
}

// connect logs on and waits until what was missed is told.
func (o *owner) connect() {
	o.t.Helper()
	if err := o.line.Connect(); err != nil {
		o.t.Fatal(err)
	}
	o.link(orders.LinkLogon)
	o.link(orders.LinkReplayed)
}

// hear waits for what comes next, and counts it as a journal does.
func (o *owner) hear() orders.Inbound {
	o.t.Helper()
	select {
	case in := <-o.heard:
		o.count(in)
		return in
	case <-time.After(soon):
		o.t.Fatal("nothing is heard")
		return nil
	}
}

func (o *owner) count(in orders.Inbound) {
	var seq uint64
	switch v := in.(type) {
	case orders.Report:
		seq = v.Seq
		if was, ok := o.book[seq]; ok && was.ExecID != v.ExecID {
			o.t.Errorf("number %d was %+v, and is %+v", seq, was, v)
		}
		o.book[seq] = v
	case orders.Link:
		seq = v.Seq
	}
	if seq > 0 {
		o.next = seq + 1
	}
}

func (o *owner) link(want orders.LinkEvent) orders.Link {
	o.t.Helper()
	in := o.hear()
	l, ok := in.(orders.Link)
	if !ok || l.Event != want {
		o.t.Fatalf("heard %T %+v, want link %v", in, in, want)
	}
	return l
}

func (o *owner) report(id market.ClOrdID, typ orders.ExecType) orders.Report {
	o.t.Helper()
	in := o.hear()
	r, ok := in.(orders.Report)
	if !ok || r.Type != typ || r.ID != id {
		o.t.Fatalf("heard %T %+v, want %v of %s", in, in, typ, id)
	}
	return r
}

func limit(id market.ClOrdID, side market.Side, qty market.Qty, px market.Price) orders.New {
	return orders.New{ID: id, Account: "A1", Strategy: "s", Instrument: acme, Side: side, Type: market.Limit, TIF: market.Day, Qty: qty, Price: px}
}

// try hands an order over under a permit of the gate, which is not to judge how much is open here.
func (o *owner) try(n orders.New) error {
	o.t.Helper()
	o.risk.Pass(time.Duration(o.now().Mono - o.risk.Now.Mono))
	o.quotes.Set(acme, risktest.Live(100*dollar, o.risk.Now.Mono))
	permit, err := o.risk.Desk.Gate("A1").Check(risk.Intent{
		ID: n.ID, Account: n.Account, Strategy: n.Strategy, Instrument: n.Instrument, Side: n.Side, Type: n.Type, TIF: n.TIF, Qty: n.Qty, Price: n.Price,
		Decided: o.risk.Now.Mono, TTL: time.Second,
	}, o.risk.Now)
	if err != nil {
		o.t.Fatal(err)
	}
	defer o.risk.Desk.Gate("A1").Hold(risk.Held{Order: n.ID, Strategy: n.Strategy, Instrument: n.Instrument, Side: n.Side})
	return o.line.Place(permit, n)
}

func (o *owner) place(n orders.New) {
	o.t.Helper()
	if err := o.try(n); err != nil {
		o.t.Fatal(err)
	}
}
