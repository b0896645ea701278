package twin

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// virtualClock leaves the nodes of a synctest bubble time to start.
var virtualClock = Clock{Origin: time.Date(2000, 1, 3, 12, 0, 0, 0, time.UTC), Beat: time.Second}

const startup = 20 * time.Second

// nodes is a Rig in virtual time, with a broker for each account.
type nodes struct {
	*nodetest.Cluster
	t       *testing.T
	run     *Run
	brokers []*nodetest.Broker

	fillDelay time.Duration // at the last broker
	part      market.Qty    // likewise; 0 for whole fills
}

// playOnNodes is Play in virtual time. It also returns the end of the nodes' log.
func (r *Run) playOnNodes() (log string, err error) {
	synctest.Test(r.t, func(t *testing.T) {
		rig := startNodes(t, r)
		err = r.Play(rig)
		log = rig.Log.Tail(1 << 20)
	})
	return log, err
}

func startNodes(t *testing.T, r *Run) *nodes {
	books := time.Duration(r.portfolio().symbols) * 2 * time.Second // Binance's feed loads about one a second
	<-time.After(time.Until(r.clock.Origin) - startup - books)
	w := &nodes{t: t, run: r}
	setup := nodetest.Setup{
		Members: []string{"n1"}, File: w.configOf, Alerts: !r.isShipped(), Workers: nodetest.WorkersFor(r.Seed),
		Defs: func(p *nodetest.Process) []strategy.Def { return r.Defs(p.Killed) },
	}
	if r.has(Failover) {
		setup.Members = []string{"n1", "n2", "n3"}
	}
	for range r.venues() {
		b := w.newBroker(len(setup.Members))
		w.brokers = append(w.brokers, b)
		setup.Venues = append(setup.Venues, b)
	}
	w.Cluster = nodetest.New(t, setup)
	for _, id := range w.Members {
		w.Start(id)
	}
	return w
}

func (w *nodes) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *nodes) newBroker(members int) (b *nodetest.Broker) {
	deposit := w.run.cash() / int64(len(w.run.venues()))
	if w.run.Venue == Binance {
		b = nodetest.NewBinance(w.t, w.run.symbols())
		deposit -= 10_000 // it opens with as much
	} else {
		b = nodetest.NewAlpaca(w.t, w.run.symbols(), members)
	}
	amount, _ := market.NotionalOf(deposit, 0)
	b.Exchange.Deposit(b.Exchange.Listings()[0].Contract.Currency, amount)
	for n := range w.run.symbols() {
		if w.run.isShipped() {
			w.must(b.Move(w.run.Symbol(n), w.run.shipped.bars[n][0].open))
		} else {
			w.must(b.Exchange.Quote(w.run.Symbol(n), FirstPrice, FirstPrice+Tick, 1000*market.Unit))
		}
	}
	b.NoPastBars = w.run.isShipped() // the first bar must be that of the backtest
	if w.run.PerDay > 0 && w.run.Venue == Alpaca {
		b.SetHours(w.run.hours())
	}
	return b
}

// keysOf returns the keys of a broker.
func (w *nodes) keysOf(broker int, member string) string {
	text := w.brokers[broker].Keys(member, w.Members...)
	if w.run.isShipped() { // its days are seconds apart, so the feed's backoff would grow until it missed whole bars
		return strings.Replace(text, "stream_url:", "timing: {reconnect_max: 4s}, stream_url:", 1)
	}
	if !needHigherRate(w.run.Programs) {
		return text
	}
	return strings.Replace(text, "kind:", "rate: {orders: 20, cancels: 40, questions: 1, reserve_bps: 2000}, kind:", 1)
}

// needHigherRate reports whether programs can lose an entry to Alpaca's default rate, which the
// backtest cannot know. Together they can exceed it if one sends many orders at one bar. A target then
// waits for its turn, but a plain entry or a Rest is refused with RATE, as docs/venues/README.md says.
func needHigherRate(programs []Program) bool {
	isBusy := func(p Program) bool { return families[p.Family].rests || families[p.Family].reverses }
	isRefusable := func(p Program) bool { return !families[p.Family].patient }
	return slices.ContainsFunc(programs, isBusy) && slices.ContainsFunc(programs, isRefusable)
}

func (w *nodes) configOf(member string) string {
	text := w.keysOf(0, member)
	if !w.run.Accounts {
		return text + w.run.Keys()
	}
	_, second, _ := strings.Cut(w.keysOf(1, member), "venues:\n")
	if len(w.Members) == 1 {
		const listed = "accounts: [{account: A1}], kind:"
		text = strings.Replace(text, "kind:", listed, 1)
		second = strings.Replace(second, "kind:", listed, 1)
	}
	second = strings.NewReplacer("{venue: ALPACA", "{name: second, venue: "+secondVenue, "ALPACA", secondVenue, "A1", "A2").Replace(second)
	return strings.Replace(text, "feeds:\n", second, 1) + w.run.Keys()
}

func (w *nodes) brokerOf(symbol int) *nodetest.Broker { return w.brokers[symbol%len(w.brokers)] }

func (w *nodes) RunUntil(at time.Time) { w.Pass(time.Until(at)) }

func (w *nodes) Trade(symbol int, price market.Price) {
	w.must(w.brokerOf(symbol).Move(w.run.Symbol(symbol), price))
}

// SetOpen does nothing, because the mock has the hours.
func (*nodes) SetOpen(bool) {}

func (w *nodes) Holding(symbol int) (h Holding) {
	x := w.brokerOf(symbol).Exchange
	state := x.State()
	listing, _ := x.Listing(w.run.Symbol(symbol))
	for _, b := range state.Balances {
		if b.Asset == listing.Base {
			qty, err := market.ParseQty(b.Total.String())
			w.must(err)
			h.Qty = qty
		}
	}
	for _, o := range state.Orders {
		if o.Symbol == w.run.Symbol(symbol) && o.Status.Open() {
			h.Add(Order{Side: o.Side, Leaves: o.Leaves(), Limit: o.Price, Level: o.StopPrice})
		}
	}
	return h
}

// Pages returns none for the shipped strategies, whose runs judge only holdings.
func (w *nodes) Pages() (pages []slo.Alert) {
	if !w.Alerts {
		return nil
	}
	for _, p := range w.Running() {
		firing, _, _ := p.Alerts.Alerts()
		pages = append(pages, firing...)
	}
	return slices.DeleteFunc(pages, func(a slo.Alert) bool { return !a.Pages() })
}

func (w *nodes) Begin(t Trouble) (end func()) {
	owner := w.Owner("A1")
	if w.run.isShipped() { // its troubles overlap, so its only node may be down or without the account
		owner = w.Process(w.Members[0])
	} else if owner == nil {
		w.t.Fatal("no node owns the account")
	}
	switch t.Kind {
	case Panic:
		for _, s := range owner.Plan().Strategies {
			w.must(owner.Tree().Inject(string(node.StrategyActor(s.Name)), supervision.Panic))
		}
		return func() {}
	case Election:
		w.Raft.Depose(w.run.Duration(t.Lasts))
		return func() {}
	case Kill, Failover:
		w.Kill(owner.ID)
	case Restart:
		w.Stop(owner.ID)
	default: // of two accounts, only one has the trouble
		return w.disturb(w.brokers[len(w.brokers)-1], t)
	}
	return func() {
		if t.Kind == Failover && w.run.Venue == Alpaca {
			w.must(w.Fence("A1", owner.ID))
			return // the owner stays down
		}
		w.Start(owner.ID)
	}
}

// disturb begins trouble at a broker. Troubles of different kinds may overlap.
func (w *nodes) disturb(b *nodetest.Broker, t Trouble) (end func()) {
	switch t.Kind {
	case Disconnect:
		w.setOffline(b, true)
		return func() { w.setOffline(b, false) }
	case Rejections:
		setRejections(b, true)
		return func() { setRejections(b, false) }
	case SlowFills:
		w.setFills(b, w.run.Duration(cmp.Or(t.Delay, 1.5)), w.part)
		return func() { w.setFills(b, 0, w.part) }
	case PartialFills:
		w.setFills(b, w.fillDelay, w.run.Part(t))
		return func() { w.setFills(b, w.fillDelay, 0) }
	case Ban:
		b.Exchange.Ban(w.run.Duration(t.Lasts))
	case QuietQuote:
		b.PauseQuotes(w.run.Symbol(t.Symbol), w.run.Duration(t.Lasts))
	case WideQuote:
		bid, ask := w.run.wideQuote(t)
		b.ShowQuote(w.run.Symbol(t.Symbol), bid, ask)
	default:
		w.t.Fatalf("cannot cause %s", t.Kind)
	}
	return func() {}
}

func (w *nodes) setOffline(b *nodetest.Broker, offline bool) {
	for _, id := range w.Members {
		b.Network(id).SetOffline(offline)
	}
}

func setRejections(b *nodetest.Broker, active bool) {
	b.Gateway.Intercept(func(r nodetest.Request) (t nodetest.Treatment) {
		if active && r.Kind == nodetest.NewOrder {
			t.Failure = nodetest.Reject
		}
		return t
	})
}

func (w *nodes) setFills(b *nodetest.Broker, delay time.Duration, part market.Qty) {
	w.fillDelay = delay
	w.part = part
	b.Exchange.SetSlowFills(delay, part)
}
