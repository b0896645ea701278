package wholenode

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

const (
	step   = 10 * time.Millisecond // also the latency of every message
	warmup = 2 * time.Second
	reopen = 8 * time.Second // a logon may take 2s, and the proof that an order was lost 5s more
	grace  = time.Second
)

var (
	accounts = []market.Account{"A1", "A2", "A3"} // at home on n1, n2 and n3
	opening  = time.Date(2026, time.January, 5, 14, 30, 0, 0, time.UTC)
)

// setup describes one run.
type setup struct {
	seed               uint64
	cancelOnDisconnect bool
	oneLogon           bool // the exchange refuses a second logon
	watchDisk          bool // a rig keeps watchdog.disk, whose polls slow a long run down
	lossLimit          bool // so low that the accounts soon turn REDUCE_ONLY
	quotes             bool // the strategies receive quotes, so brackets need not poll
	standbys           int  // of each account: the next one or two nodes
	scripted           bool // puppets replace the portfolio, and a dealer the background orders; see script
	recorded           bool // the strategies of recordedDefs replace the portfolio, and receive books
	faults             []fault
}

func (s setup) String() string {
	return fmt.Sprintf("seed %d, cancel on disconnect %t, loss limit %t, quotes %t, %d standbys, faults %v",
		s.seed, s.cancelOnDisconnect, s.lossLimit, s.quotes, s.standbys, s.faults)
}

// world is the exchange and the cluster. Everything runs on the test's goroutine.
type world struct {
	setup
	t       *testing.T
	rng     *rand.Rand
	now     time.Time
	venue   *sim.Venue
	ledger  *sim.Ledger
	quote   feeds.Quote
	raft    raft
	members []*member

	accounts []*account
	sessions map[sim.SessionID]*wire // the connection that is logged on
	network  network
	moves    []*move
	puppets  map[string]*puppetState // by strategy name
	feed     func(*process)          // if set, it replaces process.publish

	// These are set only in a rig.
	market     func()                          // runs in each step, before the nodes
	outage     *outage                         // that has yet to begin
	stopPrices map[market.ClOrdID]market.Price // the ledger has none
}

// current is the world that is running. The strategies in the cached plans report to it.
var current *world

func must(t *testing.T, err error) {
	if err != nil {
		t.Helper() // too slow for every step
		t.Fatal(err)
	}
}

// simulate runs s and returns what the checks need.
func simulate(t *testing.T, s setup) *portfolio.Run {
	_, run := simulateWorld(t, s)
	return run
}

// newWorld opens the exchange. The members have not started.
func newWorld(t *testing.T, s setup, now time.Time) *world {
	w := &world{setup: s, t: t, rng: rand.New(rand.NewPCG(s.seed, 1)), now: now, sessions: map[sim.SessionID]*wire{}}
	current, w.raft.w = w, w
	for i, name := range accounts {
		m := &member{w: w, plan: w.plan(i), disk: journal.NewMemFS(s.seed), recordings: journal.NewMemFS(s.seed)}
		w.members, w.accounts = append(w.members, m), append(w.accounts, newAccount(name, m))
	}
	w.openExchange()
	return w
}

func simulateWorld(t *testing.T, s setup) (*world, *portfolio.Run) {
	w := newWorld(t, s, opening)
	for _, m := range w.members {
		m.start()
		defer m.kill()
	}
	w.run(warmup)
	run := &portfolio.Run{Limits: w.members[0].plan.Risk.Limits, Start: w.now, Reopen: reopen, Grace: grace}
	w.injectFaults()
	w.run(reopen + 2*grace)
	run.End = w.now

	must(t, w.venue.Operate(w.stamp(), sim.SetPhase{Phase: sim.PhaseHalt}))
	w.run(grace + grace/2) // so that the last views must show the last fills
	run.Accounts = map[market.Account]portfolio.Account{}
	for _, a := range w.accounts {
		run.Accounts[a.name] = portfolio.Account{Book: a.book(), Faults: w.faultsOf(a), Views: a.views, Rebuilt: a.rebuilt}
	}
	var err error
	run.Ledger, err = ledger.Kept(w.ledger.Kept())
	must(t, err)
	return w, run
}

// quoted makes a strategy subscribe to quotes.
type quoted struct{ portfolio.Trader }

func (*quoted) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

// plans caches the plans, because parsing a node file takes longer than a run.
var plans = map[string]*nodeplan.Plan{}

// plan returns the plan of a node. Its timings are the defaults, except that backoffs end at 2s.
func (w *world) plan(i int) *nodeplan.Plan {
	key := fmt.Sprint(i, w.cancelOnDisconnect, w.lossLimit, w.quotes, w.standbys, w.scripted, w.recorded)
	if plans[key] != nil {
		return plans[key]
	}
	strategies := portfolio.Strategies(accounts...)
	if w.standbys == 0 { // nothing is taken over
		strategies = slices.DeleteFunc(strategies, func(row string) bool { return strings.Contains(row, portfolio.Resting) })
	}
	set := []string{
		fmt.Sprintf("node.id=n%d", i+1), fmt.Sprintf(`journal.group="%d0"`, i+1), fmt.Sprintf("cluster.listen=127.0.0.1:%d", i+1),
		"instruments=[{venue: SIM, " + portfolio.Terms + "}]", "strategies=[" + strings.Join(strategies, ",") + "]",
		"risk.controls.phases.continuous=[limit, market, stop]", "risk.controls.short_sale.locates=[]",
		"venues[0].session.connect={base: 250ms, cap: 2s, spread: 100ms}", fmt.Sprint("venues[0].session.cancel_on_disconnect=", w.cancelOnDisconnect),
		"orders.ask_again={base: 1s, cap: 2s}", "supervision.stop_after_deaths=false",
		"supervision.groups.strategy={intensity: 100, period: 60s, backoff: {base: 1s, cap: 2s, reset: 5m}}",
	}
	for j, a := range accounts {
		standbys := []string{fmt.Sprint("n", (j+1)%3+1), fmt.Sprint("n", (j+2)%3+1)}[:w.standbys]
		names := slices.DeleteFunc(portfolio.Names(a), func(name string) bool { return w.standbys == 0 && strings.HasPrefix(name, portfolio.Resting) })
		set = append(set,
			fmt.Sprintf(`cluster.peers[%d]={id: n%d, addr: "127.0.0.1:%[2]d", role: voter}`, j, j+1),
			fmt.Sprintf(`venues[0].accounts[%d]={account: %s, addr: "127.0.0.1:4", sender: %[2]s, target: SIM, home: n%d, standby: [%s]}`,
				j, a, j+1, strings.Join(standbys, ",")),
			fmt.Sprintf("risk.controls.entitlements[%d]={account: %s, strategies: [%s], traders: [], venues: [SIM], instruments: [%s]}",
				j, a, strings.Join(names, ","), portfolio.Symbol),
			fmt.Sprintf(`risk.controls.short_sale.locates[%d]={account: %s, symbol: %s, qty: "1000000"}`, j, a, portfolio.Symbol))
	}
	// The strategies of A2 and A3 reach a notional limit before their quantity limit.
	for j, row := range append(portfolio.Limits(),
		`{scope: "A2/+/*", max_long_notional: "550", max_short_notional: "650"}`, `{scope: "A3/*/*", max_long_notional: "1500"}`) {
		set = append(set, fmt.Sprintf("risk.limits[%d]=%s", 6+j, row))
	}
	if w.lossLimit {
		set = append(set, `risk.limits[1].daily_loss_reduce="0.08"`)
	}
	defs := strategy.Defs{}
	for _, def := range portfolio.Observed(func(v portfolio.View) { current.saw(v) }) {
		if defs[def.Name()] = def; w.quotes {
			defs[def.Name()] = strategy.Define(def.Name(), func() *quoted { return &quoted{*def.Fresh().(*portfolio.Trader)} })
		}
	}
	if w.scripted {
		set, defs["puppet"] = append(set, scriptedKeys()...), strategy.Define("puppet", func() *puppet { return &puppet{} })
	}
	if w.recorded {
		set, defs = append(set, recordedKeys()...), recordedDefs()
	}
	file := config.Read("node.yaml", scenario.NodeFile(w.t, set...), defs)
	must(w.t, file.Err())
	plan, err := nodeplan.FromFile(file, defs)
	must(w.t, err)
	plans[key] = plan
	return plan
}

func (w *world) stamp() market.Timestamp { return market.StampOf(w.now) }

func (w *world) openExchange() {
	cfg, contract := sim.DefaultConfig(), w.members[0].plan.Contracts[0]
	cfg.Seed, cfg.MarkEvery, cfg.Flow = w.seed, step, sim.DefaultFlow()
	cfg.Flow.Rate, cfg.Flow.DriftBpsPerMinute = 80, 50
	cfg.Listings = []sim.Listing{{Contract: contract, Reference: 100_000 * contract.Tick}}
	for _, a := range accounts {
		session := sim.DefaultSession(a)
		session.Takeover = !w.oneLogon
		if !w.cancelOnDisconnect {
			session.COD = sim.CODOff
		}
		cfg.Sessions = append(cfg.Sessions, session)
	}
	if w.scripted {
		cfg.Flow, cfg.Sessions = sim.FlowConfig{}, append(cfg.Sessions, sim.DefaultSession(dealer))
	}
	engine, err := sim.NewEngine(cfg)
	must(w.t, err)
	w.quote, w.ledger = feeds.Quote{Pos: feeds.Pos{Epoch: 1}, Instrument: contract.Instrument, State: feeds.Live}, sim.KeepLedger()
	w.venue = sim.NewVenue(engine, sim.Outlets{Ledger: w.ledger, Clock: w.stamp, Line: w.observe})
	must(w.t, w.venue.Open(w.stamp()))
}

// observe derives the market data from the ledger's marks.
func (w *world) observe(line sim.Line) {
	switch l := line.(type) {
	case *sim.MarkLine:
		q := &w.quote
		q.Seq++
		q.Bid, q.Ask, q.Last = feeds.Level{Price: l.Bid, Qty: market.Unit}, feeds.Level{Price: l.Ask, Qty: market.Unit}, l.Last
	case *sim.OrderLine:
		if a := w.account(l.Account); a != nil {
			a.arrived[l.Cl0] = true
			w.trace("%s %s %s %s %v at %v, %v open: %s %s", l.Cl0, a.origins[l.Cl0].Strategy, l.Type, l.Side, l.Qty, l.Px, l.Leaves, l.Status, l.Why)
		}
	}
}

func (w *world) trace(format string, args ...any) {
	if *traced {
		_, _ = fmt.Fprintf(w.t.Output(), "%7.2f %s\n", (w.now.Sub(opening) - warmup).Seconds(), fmt.Sprintf(format, args...))
	}
}

// run advances the exchange, Raft and the nodes in lockstep.
func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.now.Add(step)
		must(w.t, w.venue.Tick(w.stamp()))
		if w.market != nil {
			w.market()
		}
		w.raft.step()
		w.watchOwners()
		w.pollMoves()
		for _, i := range w.rng.Perm(len(w.members)) {
			w.members[i].step()
		}
	}
}
