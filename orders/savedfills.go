package orders

import (
	"maps"

	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
)

// savedFills finds out, in a takeover without a current copy, what has been traded since the
// previous owner saved its stops. Take a long position, whose stops sell. The saved state names
// every order that could buy, so their status gives what was bought. That, less the change of the
// position, is what was sold, whether by a stop or by an exit that was never saved.
//
// An order without a status counts as filled. That can withhold a stop, but never repeats a sale.
// The report of the unprotected position then says so; see noteWithheld.
type savedFills struct {
	*managerState
	host    statusRequester
	queries map[market.ClOrdID]statusQuery // since the last logon
}

// statusRequester is what savedFills needs of the Manager.
type statusRequester interface {
	requestStatus(n New) (tried bool)
}

// statusQuery is the status request for a saved order.
type statusQuery struct {
	state statusState
	since int64 // monotonic time of the first request
	asks  int64
	cum   market.Qty // if state is statusFound
}

type statusState uint8

const (
	statusAwaited statusState = iota
	statusFound               // the venue has reported the order
	statusMissing             // the venue does not know the order, or has not answered in time
)

// statusAsks is how often at most the status of a saved order is requested within Deps.AnswerAfter.
const statusAsks = 3

func newSavedFills(state *managerState, host statusRequester) *savedFills {
	return &savedFills{managerState: state, host: host, queries: map[market.ClOrdID]statusQuery{}}
}

func (f *savedFills) onLogon() { clear(f.queries) }

// deduct takes the fills of their own orders out of the saved levels, and returns how much more
// may have been traded on their side, given the positions in net. known is false while a reply is
// due.
func (f *savedFills) deduct(saved stoplevels.State, net map[market.Instrument]market.Qty) (shrunk map[exitKey]market.Qty, known bool) {
	shrunk = map[exitKey]market.Qty{}
	for _, l := range saved.Levels {
		decrease := sumQty(net[l.Instrument], -l.Net) * market.Qty(l.Side.Sign())
		shrunk[accountExitKey(l.Instrument, l.Side)] = sumQty(decrease, l.Adding)
	}
	known = true
	missing := map[exitKey]bool{}
	for n, l := range saved.Levels {
		k := accountExitKey(l.Instrument, l.Side)
		if o := f.machine.find(Ref{ID: l.Order}); o != nil && !o.closed() {
			continue
		}
		missing[k] = true
		if l.Order == "" || l.Adding == 0 && l.Net == net[l.Instrument] {
			continue
		}
		cum, state := f.status(l.Order, l.Instrument, l.Side)
		known = known && state != statusAwaited
		if state == statusFound {
			filled := min(l.Qty, max(0, cum-l.Cum))
			saved.Levels[n].Qty -= filled
			shrunk[k] -= filled
		}
	}
	for _, o := range saved.Orders {
		k := accountExitKey(o.Instrument, o.Side.Opposite())
		if !missing[k] {
			continue
		}
		cum, state := f.status(o.ID, o.Instrument, o.Side)
		known = known && state != statusAwaited
		if state == statusFound {
			shrunk[k] = sumQty(shrunk[k], max(0, cum-o.Cum)-o.Open)
		}
	}
	for k, qty := range shrunk {
		shrunk[k] = max(0, qty)
	}
	return shrunk, known
}

// withoutAssumed returns the result of deduct as it would be if no order without a status had filled.
func (f *savedFills) withoutAssumed(saved stoplevels.State, shrunk map[exitKey]market.Qty) map[exitKey]market.Qty {
	proven := maps.Clone(shrunk)
	for _, o := range saved.Orders {
		k := accountExitKey(o.Instrument, o.Side.Opposite())
		if f.queries[o.ID].asks == 0 { // the journal has its status, or no stop depends on it
			continue
		}
		if cum, state := f.status(o.ID, o.Instrument, o.Side); state != statusFound {
			proven[k] = max(0, proven[k]+max(0, cum-o.Cum)-o.Open)
		}
	}
	return proven
}

// endedAtVenue reports whether the venue has reported a cancel or expiry of o, which gives its
// final quantity. Other ends prove less: an outdated copy can end an order as unsent that was sent
// later, and an order that is known only from a fill looks filled.
func endedAtVenue(o *order) bool {
	return o.oid != "" && o.ended() && o.status() != StatusRejected && !o.writtenOff()
}

// status returns the filled quantity of a saved order, and requests it if that is due.
func (f *savedFills) status(id market.ClOrdID, i market.Instrument, side market.Side) (cum market.Qty, state statusState) {
	o, q := f.machine.find(Ref{ID: id}), f.queries[id]
	cum = q.cum
	if o != nil {
		cum = max(cum, o.cum, o.greatest)
	}
	switch {
	case o != nil && (!o.closed() || endedAtVenue(o)):
		return cum, statusFound
	case q.state != statusAwaited:
		return cum, q.state
	}
	if q.asks == 0 {
		q.since = f.now.Mono
	}
	waited, limit := f.now.Mono-q.since, int64(f.deps.AnswerAfter)
	if q.asks > 0 && waited >= limit {
		return 0, statusMissing
	}
	due := waited >= q.asks*limit/statusAsks
	if due && f.host.requestStatus(New{ID: id, Account: f.deps.Options.Account, Instrument: i, Side: side}) {
		q.asks++
		f.queries[id] = q
	}
	return 0, statusAwaited
}

// onAnswer takes the reply to a request of status. It reports whether the machine has no use for
// in: the inherited positions include the fills of an order that has ended.
func (f *savedFills) onAnswer(in Inbound) bool {
	a, ok := in.(Answer)
	if !ok {
		return false
	}
	id := a.id
	if f.queries[id].asks == 0 { // a FIX venue may name the order by its last cancel or replace
		id = a.report.Orig
	}
	q := f.queries[id]
	answered := q.state != statusAwaited
	failed := a.kind == garbled || a.kind == noAnswer && !a.notFound
	switch {
	case q.asks == 0, answered && a.kind == garbled, (answered || failed) && f.machine.byID(a.id) != nil:
		return false
	case failed: // the request is repeated
	case answered:
	case a.kind == found:
		f.queries[id] = statusQuery{state: statusFound, asks: q.asks, cum: a.report.Cum}
	default:
		f.queries[id] = statusQuery{state: statusMissing, asks: q.asks}
	}
	return !f.machine.listing && !a.report.Status.reportedOpen()
}
