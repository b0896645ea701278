package simulator

import (
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

const (
	aimFor      = 90 * time.Second // after which a fault begins without an order
	lateBy      = 3 * time.Second
	slowFill    = 3 * time.Second
	largestPart = 4 * market.Unit
)

// trouble is a Fault as it happened.
type trouble struct {
	Fault
	Phase      phase
	Begin, End time.Duration
	FirstHit   time.Duration
	Hits       int           // requests or processes that it affected
	Stalled    time.Duration // when a rolling change gave up waiting for the cluster, or 0

	Assigned [symbolCount]market.Qty // the size of the adjustments to each program after a takeover
	Declared time.Duration           // when the operator put a transfer's cure in the files, or 0

	// These describe a command, or the recovery from a takeover.
	Answered time.Duration
	Err      error
	Order    string // the client ID that it has cancelled
}

type phase uint8

const (
	waiting phase = iota
	due           // an incident or a fault of a process, which the run has yet to cause
	active
	over
)

// arrival is a new order as it reached the gateway. That is when it left the node, because a fault
// delays it only afterwards.
type arrival struct {
	nodetest.Request
	nodetest.Terms // only at Alpaca
	At             time.Duration
}

// rejection is the venue's refusal of an order, which is then in none of its books.
type rejection struct {
	nodetest.Rejection
	At    time.Duration
	First arrival // of its client ID
}

// injector keeps the state of the faults, and causes those of the venue. It is safe for concurrent use.
type injector struct {
	origin     time.Time
	venue      Traits
	exchange   *venuetest.Exchange
	directions map[market.Symbol]Direction
	wake       chan struct{} // receives when an order has made a fault due

	mu         sync.Mutex
	troubles   []trouble
	arrivals   []arrival
	logons     []time.Duration // that Binance has answered
	rejections []rejection
	terms      map[string]nodetest.Terms // the latest of each client ID
}

func newInjector(s Scenario, origin time.Time, x *venuetest.Exchange) *injector {
	in := &injector{origin: origin, venue: s.Venue, exchange: x, wake: make(chan struct{}, 1)}
	in.terms = map[string]nodetest.Terms{}
	in.directions = map[market.Symbol]Direction{}
	for n, l := range x.Listings() {
		in.directions[l.Contract.Instrument.Symbol()] = s.directionOf(n)
	}
	for _, f := range s.Faults {
		if !f.Kind.Has(wholeRun) {
			in.troubles = append(in.troubles, trouble{Fault: f})
		}
	}
	return in
}

// advance begins and ends the faults whose time has come.
func (in *injector) advance(now time.Duration) {
	for i := range in.troubles {
		t := &in.troubles[i]
		switch {
		case t.Phase == waiting && (now >= t.At && t.Aim == AtTime || now >= t.At+aimFor):
			in.begin(t, now)
		case t.Phase == active && now >= t.End && !t.Kind.Has(restarts|redeploys) && t.Incident == NoIncident:
			t.Phase = over
			if t.Kind == PartialFills {
				in.exchange.SetSlowFills(0, 0)
			}
		}
	}
}

func (in *injector) begin(t *trouble, now time.Duration) {
	t.Phase = active
	t.Begin = now
	t.End = now + t.Lasts
	switch {
	case t.Incident == Halt:
		t.Phase = due
		t.Begin = t.At
		t.End = t.At + t.Lasts
	case t.Kind.Has(restarts | redeploys), t.Incident != NoIncident:
		t.Phase = due
	case t.Kind == Ban:
		in.exchange.Ban(t.Lasts)
	case t.Kind == PartialFills && t.Severe:
		in.exchange.SetSlowFills(slowFill, largestPart)
	case t.Kind == PartialFills:
		in.exchange.SetSlowFills(0, largestPart)
	}
}

func (t *trouble) hit(now time.Duration) {
	if t.Hits == 0 {
		t.FirstHit = now
	}
	t.Hits++
}

// noteTerms keeps those of an order that treat is about to get.
func (in *injector) noteTerms(clientID string, terms nodetest.Terms) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.terms[clientID] = terms
}

func (in *injector) noteRejection(r nodetest.Rejection) {
	in.mu.Lock()
	defer in.mu.Unlock()
	first := in.arrivals[slices.IndexFunc(in.arrivals, func(a arrival) bool { return a.ClientID == r.ClientID })]
	in.rejections = append(in.rejections, rejection{r, time.Since(in.origin), first})
}

// treat decides on a request at the gateway.
func (in *injector) treat(r nodetest.Request) (treatment nodetest.Treatment) {
	in.mu.Lock()
	defer in.mu.Unlock()
	now := time.Since(in.origin)
	in.advance(now)
	if r.Kind == nodetest.NewOrder {
		in.arrivals = append(in.arrivals, arrival{r, in.terms[r.ClientID], now})
		treatment = in.aimAt(r, now)
	}
	for i := range in.troubles {
		t := &in.troubles[i]
		if t.Incident == Halt && t.Phase == active && r.Kind == nodetest.NewOrder && !r.Stop { // the mock would fill it
			treatment.Failure = nodetest.Reject
		}
		if t.Phase != active || t.Kind == Ban || !in.affects(t.Kind, r) || treatment.Failure != nodetest.NoFailure {
			continue
		}
		// The node never reads the reply to a late request, or to one whose connection a maintenance ends.
		if t.Kind != RefusedKey || treatment.Delay < lateBy && !in.inMaintenance() {
			t.hit(now)
		}
		treatment.Failure = failures[t.Kind]
		switch {
		case t.Kind == RefusedKey && t.Severe:
			treatment.Failure = nodetest.RevokeSession
		case t.Kind == LateOrders && t.Severe:
			treatment.Delay = t.End - now
		case t.Kind == LateOrders:
			treatment.Delay = lateBy
		}
	}
	if treatment.Failure == nodetest.NoFailure {
		in.hitBans(r, now)
		if treatment.Delay < lateBy && in.exchange.Admit() == nil {
			in.noteAnswered(r, now)
		}
	}
	return treatment
}

// inMaintenance reports whether a maintenance lasts, or begins before a request is answered. The venue
// then neither refuses the key nor answers with a rate limit, which docs/venues/README.md makes the
// conditions of KEY_REFUSED and BANNED.
func (in *injector) inMaintenance() bool {
	return slices.ContainsFunc(in.troubles, func(t trouble) bool {
		return t.Incident == Maintenance && (t.Phase == due || t.Phase == active)
	})
}

// hitBans takes a request whose answer comes from the mock. Only such an answer shows a ban, and none
// does during maintenance.
func (in *injector) hitBans(r nodetest.Request, now time.Duration) {
	if in.inMaintenance() {
		return
	}
	for i := range in.troubles {
		if t := &in.troubles[i]; t.Kind == Ban && t.Phase == active && in.affects(Ban, r) {
			t.hit(now)
		}
	}
}

// noteAnswered takes a request for which the mock checks the key, and whose reply the node reads.
func (in *injector) noteAnswered(r nodetest.Request, now time.Duration) {
	if r.Logon {
		in.logons = append(in.logons, now)
	}
	for i := range in.troubles {
		t := &in.troubles[i]
		if t.Incident == ReadOnlyKey && t.Phase == active && (r.Kind == nodetest.NewOrder || r.Kind == nodetest.CancelOrder) {
			t.hit(now)
		}
	}
}

var failures = map[Traits]nodetest.Failure{
	Rejections: nodetest.Reject, LostOrders: nodetest.FailBefore, HiddenOrders: nodetest.FailAfter,
	RefusedKey: nodetest.RefuseKey, MissingBars: nodetest.FailBefore,
}

func (in *injector) affects(kind Traits, r nodetest.Request) bool {
	switch kind {
	case Rejections, LostOrders, HiddenOrders, LateOrders, PartialFills:
		return r.Kind == nodetest.NewOrder
	case RefusedKey: // an Alpaca key expires, and a Binance key loses its permission to trade
		return r.Kind == nodetest.NewOrder || r.Kind == nodetest.CancelOrder || in.venue == Alpaca && r.Kind == nodetest.Query
	case Ban:
		return r.Kind != nodetest.PastBars
	case MissingBars:
		return r.Kind == nodetest.PastBars
	default:
		return false
	}
}

// aimAt begins the faults that wait for this order. If one stops a node, the order is still under way
// then.
func (in *injector) aimAt(order nodetest.Request, now time.Duration) (treatment nodetest.Treatment) {
	aim := AtEntry
	if order.Side == in.directions[order.Symbol].exit() {
		aim = AtExit
	}
	for i := range in.troubles {
		t := &in.troubles[i]
		if t.Phase != waiting || t.Aim != aim || now < t.At {
			continue
		}
		in.begin(t, now)
		if t.Kind.Has(Kills|Failovers|redeploys) || t.Incident != NoIncident {
			treatment.Delay = 20 * time.Millisecond
		}
		if t.Kind == Kills && t.Severe {
			treatment.Failure = nodetest.FailBefore
		}
		select {
		case in.wake <- struct{}{}:
		default:
		}
	}
	return treatment
}

// current advances the faults, and returns a copy of their states.
func (in *injector) current() []trouble {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.advance(time.Since(in.origin))
	return slices.Clone(in.troubles)
}

// add appends a fault, and returns its index.
func (in *injector) add(t trouble) int {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.troubles = append(in.troubles, t)
	return len(in.troubles) - 1
}

// update changes the state of the fault with an index.
func (in *injector) update(i int, change func(t *trouble, now time.Duration)) {
	in.mu.Lock()
	defer in.mu.Unlock()
	change(&in.troubles[i], time.Since(in.origin))
}

func (in *injector) rejected() []rejection {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.rejections)
}

func (in *injector) loggedOn() []time.Duration {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.logons)
}

func (in *injector) arrived() []arrival {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.arrivals)
}
