package orders_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

// stopBench returns a bench whose strategy holds 10 with a stop at 45, and that stop.
func stopBench(t *testing.T, edits ...func(*orders.Deps)) (*bench, orders.New) {
	b := newBench(t, market.Stop)
	b.wrap = func(p orders.Deps) orders.Deps {
		p.ModeOf = func(string, market.Instrument, risk.Reading) risk.Mode { return risk.Open }
		for _, edit := range edits {
			edit(&p)
		}
		return p
	}
	b.restart()
	b.logOn()
	b.place(1)
	b.commit()
	b.hear(fill(b.wire.placed[0], "E1", 10*market.Unit, 10*market.Unit))
	in := intent(2)
	in.Side, in.Type, in.TIF, in.Price, in.StopPrice = market.Sell, market.Stop, market.GTC, 0, 45*dollar
	b.handle(orders.Place{Intent: in})
	b.commit()
	stop := b.wire.placed[1]
	b.hear(stopReport(stop, orders.ExecNew, orders.StatusNew))
	b.commit()
	return b, stop
}

// logOn opens a session in which the venue reports the given status of its orders.
func (b *bench) logOn(status ...orders.Report) {
	b.hear(orders.Link{Event: orders.LinkLogon})
	b.hear(orders.Link{Event: orders.LinkReplayed})
	for _, r := range status {
		b.hear(orders.Found(r))
	}
	b.hear(orders.MassEnd{Count: len(status)})
}

func stopReport(n orders.New, t orders.ExecType, s orders.Status) orders.Report {
	r := orders.Report{
		ID: n.ID, OrderID: "V-" + string(n.ID), ExecID: string(n.ID) + s.String(), Type: t, Status: s,
		Instrument: n.Instrument, Side: n.Side, Qty: n.Qty, StopPrice: n.StopPrice,
	}
	if s == orders.StatusNew {
		r.Leaves = n.Qty
	}
	return r
}

// raftLog takes the saved stops of a bench.
type raftLog struct {
	inSync  bool     // every standby is
	down    bool     // there is no quorum
	delayed []func() // the writes since then
}

func (l *raftLog) attach(t *testing.T) func(*orders.Deps) {
	log := records.NewMemory()
	return func(p *orders.Deps) {
		p.StopLevels = &stoplevels.Store{Records: log, Needed: func() bool { return !l.inSync }, Propose: func(r records.Record, _ func(error)) {
			write := func() { _, _ = log.Set(t.Context(), r.Key, r.Value, r.Revision) } // one that fails is repeated
			if l.down {
				l.delayed = append(l.delayed, write)
			} else {
				write()
			}
		}}
	}
}

// savedStopBench is stopBench once the Raft log has the stop.
func savedStopBench(t *testing.T) (*bench, orders.New, *raftLog) {
	log := &raftLog{inSync: true}
	b, stop := stopBench(t, log.attach(t))
	b.tickFor(200 * time.Millisecond)
	log.inSync = false
	return b, stop, log
}

// tickFor lets d pass with live quotes.
func (b *bench) tickFor(d time.Duration) {
	for range d / (100 * time.Millisecond) {
		b.risk.Pass(100 * time.Millisecond)
		b.quotes[acme] = risktest.Live(50*dollar, b.risk.Now.Mono)
		b.handle(orders.Tick{})
		b.commit()
	}
}

func TestMoveOfAStopAndEntryWaitForTheRaftLog(t *testing.T) {
	for _, needed := range []bool{true, false} {
		b, stop, log := savedStopBench(t)
		*log = raftLog{inSync: !needed, down: true}
		b.handle(orders.ReplaceOrder{ID: stop.ID, StopPrice: 44 * dollar})
		b.place(3)
		b.commit()
		if move, entry := len(b.wire.replaced) == 0, len(b.wire.placed) == 2; move != needed || entry != needed {
			t.Fatalf("levels needed %t: the replace waits: %t; the entry waits: %t", needed, move, entry)
		}
		if !needed {
			continue
		}
		b.tickAfter(2 * time.Second)
		if o := b.order(stop.ID); len(b.wire.replaced) != 0 || !b.saw(orders.EventUnsent) || o.Trigger != stop.StopPrice {
			t.Errorf("the stop is %+v, want it unchanged and the replace ended as unsent", o)
		}
		if b.handle(orders.CancelOrder{ID: stop.ID}); len(b.wire.cancelled) != 1 {
			t.Errorf("%d cancels left, want 1", len(b.wire.cancelled))
		}
		if len(b.wire.placed) != 2 {
			t.Errorf("the stale entry has left: %+v", b.wire.placed)
		}
	}
}

// A bid could hide the fill of a new stop. The stop waits only if the Raft log lacks the bid, and
// is retried if it lapses meanwhile.
func TestStopWaitsOnlyForABidThatTheRaftLogLacks(t *testing.T) {
	for _, lacksBid := range []bool{true, false} {
		b, stop, log := savedStopBench(t)
		*log = raftLog{inSync: lacksBid, down: lacksBid}
		b.place(3)
		b.tickFor(200 * time.Millisecond)
		b.hear(stopReport(b.wire.placed[2], orders.ExecNew, orders.StatusNew))
		*log = raftLog{down: true}
		b.handle(orders.CancelOrder{ID: stop.ID})
		b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
		in := intent(4)
		in.Side, in.Type, in.TIF, in.Price, in.StopPrice = market.Sell, market.Stop, market.GTC, 0, 46*dollar
		b.handle(orders.Place{Intent: in})
		b.tickFor(1500 * time.Millisecond)
		if got := b.wire.placed[3:]; (len(got) == 0) != lacksBid {
			t.Fatalf("the Raft log lacks the bid: %t; the orders that left without a quorum are %+v", lacksBid, got)
		}
		log.down = false
		b.tickFor(1500 * time.Millisecond)
		if got := b.wire.placed[3:]; len(got) != 1 || got[0].StopPrice != 46*dollar {
			t.Errorf("the further orders are %+v, want one stop at 46; the last event is %+v", got, b.last())
		}
	}
}

func TestOrderThatOutwaitsTheRaftLogNamesIt(t *testing.T) {
	b, _, log := savedStopBench(t)
	log.down = true
	in := intent(3)
	in.TTL = 50 * time.Millisecond
	b.handle(orders.Place{Intent: in})
	b.commit()
	b.tickFor(100 * time.Millisecond)
	if e := b.last(); e.Reason != orders.ReasonRaftLog || len(b.wire.placed) != 2 {
		t.Errorf("%d orders have left and the last event is %+v, want 2 and the reason raft_log", len(b.wire.placed), e)
	}
}

func TestOrderWhosePermitExpiresFirstNamesTheRaftLog(t *testing.T) {
	b, _, log := savedStopBench(t)
	log.down = true
	in := intent(3)
	in.TTL = time.Minute
	b.handle(orders.Place{Intent: in})
	b.commit()
	b.tickFor(1500 * time.Millisecond)
	if e := b.last(); e.Reason != orders.ReasonRaftLog || len(b.wire.placed) != 2 {
		t.Errorf("%d orders have left and the last event is %+v, want 2 and the reason raft_log", len(b.wire.placed), e)
	}
}

func TestYieldWithdrawsAnEntryThatWaitsForTheRaftLog(t *testing.T) {
	b, _, log := savedStopBench(t)
	log.down = true
	b.place(3)
	b.commit()
	b.handle(orders.CancelAll{OnlyUnsent: true})
	if live := b.manager.Machine().Live(orders.Scope{}); len(live) != 1 || len(b.wire.placed) != 2 {
		t.Errorf("the live orders are %v and %d have left, want only the stop, and not the entry", live, len(b.wire.placed))
	}
}

func TestMoveAfterAStaleMoveNamesTheStopAtTheVenue(t *testing.T) {
	b, stop, log := savedStopBench(t)
	log.down = true
	b.handle(orders.ReplaceOrder{ID: stop.ID, StopPrice: 44 * dollar, TTL: time.Millisecond})
	b.handle(orders.ReplaceOrder{ID: stop.ID, StopPrice: 43 * dollar})
	b.commit()
	b.tickAfter(2 * time.Millisecond)
	for i := 0; i < len(log.delayed); i++ {
		log.delayed[i]()
		b.tickAfter(time.Millisecond)
	}
	if got := b.wire.replaced; len(got) != 1 || got[0].Orig != stop.ID || got[0].StopPrice != 43*dollar {
		t.Errorf("the venue got the replaces %+v, want one that moves %s to 43", got, stop.ID)
	}
}

func TestCancelledStopIsPlacedOnceAfterCrashAtAnyPoint(t *testing.T) {
	for _, point := range []int{orders.CrashHeard, orders.CrashEvidence, orders.CrashStepped, orders.CrashPosted, orders.CrashChecked, orders.CrashAppended} {
		b, stop := stopBench(t)
		b.crash = func(p int) {
			if p == point {
				panic("crash")
			}
		}
		func() {
			defer func() {
				if recover() == nil {
					t.Fatalf("point %d was not reached", point)
				}
			}()
			b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
		}()
		b.restart()
		b.logOn(stopReport(stop, orders.ExecStatus, orders.StatusCanceled))
		b.place(3)
		b.commit()
		got := b.wire.placed[2:]
		if len(got) != 2 || got[0].StopPrice != stop.StopPrice || got[0].Qty != stop.Qty || got[1].Side != market.Buy {
			t.Errorf("point %d: sent %+v, want the stop and then the new order", point, got)
		}
	}
}

func TestStopIsPlacedAtOnceAfterEachDisconnect(t *testing.T) {
	b, stop := stopBench(t)
	for disconnects := 1; disconnects <= 5; disconnects++ {
		b.hear(orders.Link{Event: orders.LinkLogout})
		b.logOn(stopReport(stop, orders.ExecStatus, orders.StatusCanceled))
		b.handle(orders.Tick{})
		b.commit()
		if got := len(b.wire.placed) - 2; got != disconnects {
			t.Fatalf("placed the stop again %d times after %d disconnects", got, disconnects)
		}
		stop = b.wire.placed[len(b.wire.placed)-1]
		b.hear(stopReport(stop, orders.ExecNew, orders.StatusNew))
		b.commit()
	}
}

func TestCheckpointKeepsGuardedStop(t *testing.T) {
	b, stop := stopBench(t)
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	state := b.manager.Machine().Encoded()
	m, again, err := orders.LoadState(state)
	if err != nil || !bytes.Equal(state, again) || orders.GuardedStops(m) != 1 {
		t.Fatalf("the checkpoint does not restore the stop: %v", err)
	}
}

func TestCancelOnlyModeKeepsStops(t *testing.T) {
	b, stop := stopBench(t)
	b.place(3)
	b.commit()
	bid, lost, foreign := b.wire.placed[2], stop, stop
	var err error
	if lost.ID, err = orders.MakeID("10", 1, 999); err != nil {
		t.Fatal(err)
	}
	foreign.ID = "PHONE"
	if b.manager, err = orders.OpenToClose(b.parts(), b.risk.Now, errDisk); err != nil {
		t.Fatal(err)
	}
	b.hear(orders.Link{Event: orders.LinkLogon})
	resent := stopReport(lost, orders.ExecNew, orders.StatusNew)
	resent.StopPrice = 0
	b.hear(resent)
	b.hear(orders.Link{Event: orders.LinkReplayed})
	for _, n := range []orders.New{stop, bid, lost, foreign} {
		b.hear(orders.Found(stopReport(n, orders.ExecStatus, orders.StatusNew)))
	}
	b.hear(orders.MassEnd{Count: 4})
	b.handle(orders.CancelAll{KeepStops: true})
	b.handle(orders.Tick{})
	var cancelled []market.ClOrdID
	for _, c := range b.wire.cancelled {
		cancelled = append(cancelled, c.Orig)
	}
	if want := []market.ClOrdID{bid.ID}; !slices.Equal(slices.Compact(cancelled), want) || b.wire.mass != 0 {
		t.Errorf("cancelled %v and sent %d mass cancels, want %v and none", cancelled, b.wire.mass, want)
	}
}

func TestRevivedOrderOfGuardedStopIsCancelled(t *testing.T) {
	b, stop := stopBench(t)
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.commit()
	b.hear(orders.Found(stopReport(stop, orders.ExecStatus, orders.StatusNew)))
	b.handle(orders.Tick{})
	if got := b.wire.cancelled; len(b.wire.placed) != 3 || len(got) != 1 || got[0].Orig != stop.ID {
		t.Errorf("sent %d orders and the cancels %+v, want 3 and one for the first stop", len(b.wire.placed), got)
	}
}

func TestLiftedStopWaitsUntilRestart(t *testing.T) {
	b, stop := stopBench(t)
	b.handle(orders.CancelOrder{ID: stop.ID, Lift: true})
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.handle(orders.Tick{})
	b.commit()
	state := b.manager.Machine().Encoded()
	if _, again, err := orders.LoadState(state); err != nil || !bytes.Equal(state, again) || len(b.wire.placed) != 2 {
		t.Fatalf("sent %d orders, want 2 and a checkpoint that restores the state: %v", len(b.wire.placed), err)
	}
	b.restart()
	b.logOn()
	b.handle(orders.Tick{})
	b.commit()
	if got := b.wire.placed[2:]; len(got) != 1 || got[0].StopPrice != stop.StopPrice {
		t.Errorf("sent %+v after the restart, want the stop", got)
	}
}

func TestListThatCrossesAStatusReplyIsRequestedAgainAtOnce(t *testing.T) {
	b, stop := stopBench(t)
	b.hear(orders.Link{Event: orders.LinkLogout})
	b.logon()
	asked := len(b.wire.asked)
	for range 2 { // a venue that always miscounts causes no loop
		b.hear(orders.Found(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled)))
		b.hear(orders.MassEnd{})
		if again := len(b.wire.asked) - asked; again != 1 {
			t.Fatalf("%d further requests, want 1", again)
		}
	}
}

func TestOverlappingListsAreRequestedAgainAtOnce(t *testing.T) {
	b, stop := stopBench(t)
	b.hear(orders.Link{Event: orders.LinkLogout})
	b.logon()
	listed := orders.Found(stopReport(stop, orders.ExecStatus, orders.StatusNew))
	b.hear(listed)
	b.handle(orders.Reconcile{})
	asked := len(b.wire.asked)
	b.hear(orders.MassEnd{Count: 1})
	for range 2 { // the second reply is whole
		b.hear(listed)
		b.hear(orders.MassEnd{Count: 1})
		if again := len(b.wire.asked) - asked; again != 1 {
			t.Fatalf("%d further requests, want 1", again)
		}
	}
}
