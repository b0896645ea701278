package daemon_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/parity"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

func TestParity(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	parity.Each(t, func(t *testing.T, seed uint64) {
		t.Parallel()
		run := parity.New(t, seed)
		synctest.Test(t, func(t *testing.T) {
			r := newParityRig(t, run, nodetest.WorkersFor(seed))
			if err := run.Play(r); err != nil {
				t.Error(err)
				all := r.Exchange.State().Orders
				for _, o := range all[max(0, len(all)-12):] {
					t.Log(o.Created.Format(time.StampMilli), o.Symbol, o.Side, o.Qty, o.Type, o.TIF, max(o.Price, o.StopPrice),
						o.Status, o.Cum, "at", o.Avg, o.Updated.Format(time.StampMilli))
				}
			}
		})
	}, parity.Alpaca, parity.Binance)
}

func TestParityFailsWithoutContinuity(t *testing.T) {
	t.Parallel()
	run := parity.New(t, parity.DailySMA)
	run.Continuity = false
	synctest.Test(t, func(t *testing.T) {
		if err := run.Play(newParityRig(t, run, nodetest.WorkersAsConfigured)); !errors.Is(err, parity.ErrDiffers) {
			t.Errorf("got %v, want a difference", err)
		}
	})
}

// parityRig is a trader as a parity.Rig.
type parityRig struct {
	*trader
	delay   time.Duration
	maxFill market.Qty
	bootAt  time.Time // if the node is down
}

func newParityRig(t *testing.T, run *parity.Run, workers nodetest.Workers) *parityRig {
	create, deposit, startup := newStockTrader, int64(parity.Cash), 5*time.Second
	if run.Venue == parity.Binance { // it loads about one book a second
		create, deposit, startup = newCoinTrader, deposit-10_000, startup+time.Duration(len(run.Contracts))*2*time.Second
	}
	// Disconnects on different days are only seconds apart here, so the feed's backoff would grow until
	// it missed whole bars.
	r := create(t, len(run.Contracts), "stream_url:", "timing: {reconnect_max: 4s}, stream_url:")
	r.text, _, _ = strings.Cut(r.text, "instruments:")
	r.text += run.Keys(time.Now().Add(startup)) + parity.Risk + parity.Supervision
	r.defs = parity.Defs()
	r.NoPastBars = true
	r.Workers = workers
	cash, _ := market.NotionalOf(deposit, 0)
	r.Exchange.Deposit(run.Contracts[0].Currency, cash)
	for n, c := range run.Contracts {
		r.must(r.Move(c.Instrument.Symbol(), run.FirstPrice(n)))
	}
	if opens, closes, period := run.Hours(); r.Alpaca != nil {
		r.SetHours(opens, closes, period)
	}
	r.start()
	return &parityRig{trader: r}
}

func (r *parityRig) RunUntil(at time.Time) {
	if r.node() == nil && r.bootAt.Before(at) {
		r.Pass(time.Until(r.bootAt))
		r.Start(n1)
	}
	r.Pass(time.Until(at))
}

func (r *parityRig) Apply(e parity.Event) {
	switch e.Kind {
	case parity.Close: // the mock has the hours
	case parity.PreOpen:
		if r.Alpaca != nil {
			r.must(r.Move(e.Symbol, e.Price))
		}
	case parity.Trade:
		r.must(r.Move(e.Symbol, e.Price))
	case parity.QuietQuote:
		r.PauseQuotes(e.Symbol, e.Lasts)
	case parity.WideQuote:
		r.ShowQuote(e.Symbol, e.Price, e.Price/cent*103/100*cent)
	case parity.SlowFills:
		r.slowFills(e.Lasts, r.maxFill)
	case parity.PartialFills:
		r.slowFills(r.delay, e.Qty)
	case parity.Calm:
		r.slowFills(0, 0)
	case parity.RateLimit:
		r.Exchange.Ban(e.Lasts)
	case parity.Disconnect:
		r.Network(n1).SetOffline(true)
		time.AfterFunc(e.Lasts, func() { r.Network(n1).SetOffline(false) })
	case parity.Election:
		r.Raft.Depose(e.Lasts)
	case parity.Panic:
		for _, s := range r.node().Plan().Strategies {
			r.must(r.node().Tree().Inject(string(node.StrategyActor(s.Name)), supervision.Panic))
		}
	case parity.Kill:
		r.bootAt = time.Now().Add(e.Lasts)
		r.Kill(n1)
	case parity.Restart:
		r.bootAt = time.Now().Add(e.Lasts)
		r.Stop(n1)
	default:
		r.t.Fatalf("cannot apply %v", e)
	}
}

func (r *parityRig) slowFills(delay time.Duration, maxFill market.Qty) {
	r.delay, r.maxFill = delay, maxFill
	r.Exchange.SetSlowFills(delay, maxFill)
}

func (r *parityRig) Holdings() map[market.Symbol]parity.Holding {
	all := map[market.Symbol]parity.Holding{}
	for _, o := range r.Exchange.State().Orders {
		h := all[o.Symbol]
		h.Qty += o.Cum * market.Qty(o.Side.Sign())
		if o.Type == market.Stop && o.Status.Open() {
			h.Stops = append(h.Stops, parity.Stop{Side: o.Side, Qty: o.Leaves(), Price: o.StopPrice})
		}
		all[o.Symbol] = h
	}
	return all
}

// cutAtClose is a parityRig that loses its connections at each closing bell.
type cutAtClose struct {
	*parityRig
	closes time.Time
	period time.Duration
}

func (r *cutAtClose) RunUntil(at time.Time) {
	if cut := r.closes.Add(-time.Second); at.After(cut) {
		r.parityRig.RunUntil(cut)
		r.Apply(parity.Event{Kind: parity.Disconnect, Lasts: 2 * time.Second})
		r.closes = r.closes.Add(r.period)
	}
	r.parityRig.RunUntil(at)
}

func TestWeightsAreSizedFromTheCloseAfterADisconnect(t *testing.T) {
	t.Parallel()
	run := parity.New(t, parity.DailyRotation)
	synctest.Test(t, func(t *testing.T) {
		r := &cutAtClose{parityRig: newParityRig(t, run, nodetest.WorkersAsConfigured)}
		_, r.closes, r.period = run.Hours()
		r.must(run.Play(r))
	})
}

// wideAtClose is a cutAtClose whose quotes widen before each closing bell, and whose node is then
// killed. The next process gets those quotes, but no last trade.
type wideAtClose struct {
	cutAtClose
	killAfter time.Duration // the bell
	last      map[market.Symbol]market.Price
}

// Apply takes only the prices from the run's schedule, whose faults could hit a node that is down.
func (r *wideAtClose) Apply(e parity.Event) {
	if e.Kind == parity.Trade || e.Kind == parity.PreOpen {
		r.last[e.Symbol] = e.Price
		r.parityRig.Apply(e)
	}
}

func (r *wideAtClose) RunUntil(at time.Time) {
	if closes := r.closes; at.After(closes.Add(-time.Second)) {
		r.parityRig.RunUntil(closes.Add(-time.Second))
		for symbol, price := range r.last {
			r.parityRig.Apply(parity.Event{Kind: parity.WideQuote, Symbol: symbol, Price: price})
		}
		r.cutAtClose.RunUntil(closes.Add(r.killAfter))
		r.parityRig.Apply(parity.Event{Kind: parity.Kill, Lasts: 3 * time.Second})
	}
	r.parityRig.RunUntil(at)
}

func TestWeightsAreSizedFromTheCloseBesideAWideQuote(t *testing.T) {
	t.Parallel()
	for _, killAfter := range []time.Duration{-time.Second / 2, time.Second / 2} {
		t.Run(killAfter.String(), func(t *testing.T) {
			run := parity.New(t, parity.DailyRotation)
			synctest.Test(t, func(t *testing.T) {
				r := &wideAtClose{killAfter: killAfter, last: map[market.Symbol]market.Price{}}
				r.parityRig = newParityRig(t, run, nodetest.WorkersAsConfigured)
				_, r.closes, r.period = run.Hours()
				r.must(run.Play(r))
			})
		})
	}
}
