package orders_test

import (
	"errors"
	"iter"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

func recordOf(tb testing.TB, now int64, in orders.Input) journal.Record {
	k, body, err := orders.Encode(nil, account, now, in)
	if err != nil {
		tb.Fatal(err)
	}
	return journal.Record{Kind: k, Version: 1, Body: body}
}

// filledOrder returns the records of the i-th order of an account, which the venue accepts and fills.
func filledOrder(tb testing.TB, i int) []journal.Record {
	now, px := int64(i)*1e6, market.Price(100e9+i%7*1e7)
	id, _ := orders.MakeID("10", 1, uint64(i+1))
	o := ours{New: orders.New{
		ID: id, Account: account, Strategy: strategy, Instrument: acme, Side: market.Side(1 + i%2), Type: market.Limit,
		TIF: market.IOC, Qty: market.Unit, Price: px, Decided: now,
	}}
	accepted := o.says(orders.ExecNew, orders.StatusNew, "E"+strconv.Itoa(2*i))
	o.cum = o.Qty
	filled := o.says(orders.ExecTrade, orders.StatusFilled, "E"+strconv.Itoa(2*i+1))
	filled.LastQty, filled.LastPx = o.Qty, px
	create := orders.Create{New: o.New, Cause: risk.Cause{1, 16: byte(i >> 16), byte(i >> 8), byte(i)}}
	return []journal.Record{recordOf(tb, now, create), recordOf(tb, now, accepted), recordOf(tb, now, filled)}
}

// numberedAfter joins records, and gives them the LSNs that follow last.
func numberedAfter(last journal.LSN, records ...[]journal.Record) []journal.Record {
	out := slices.Concat(records...)
	for i := range out {
		out[i].LSN = last + journal.LSN(i+1)
	}
	return out
}

func replayOf(records []journal.Record) iter.Seq2[journal.Record, error] {
	return func(yield func(journal.Record, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
	}
}

func copyOf(t *testing.T, records iter.Seq2[journal.Record, error], covers journal.LSN) (journal.LSN, []journal.Record) {
	t.Helper()
	at, parts, err := orders.Copy(orders.Options{Account: account}, records, covers)
	if err != nil || at < covers {
		t.Fatalf("Copy(%d) ends at %d, error = %v", covers, at, err)
	}
	return at, parts
}

func stateAfter(t *testing.T, records []journal.Record) *orders.Checkpoint {
	t.Helper()
	c := orders.NewCheckpoint(nil)
	foldAll(t, c, records)
	return c
}

func digestAfter(t *testing.T, records []journal.Record) [32]byte {
	t.Helper()
	digest, _ := stateAfter(t, records).Digest(account)
	return digest
}

func TestCopyAndLaterRecordsGiveTheOwnersState(t *testing.T) {
	seed := drawSeed(t)
	for i := range soak.N(100, 1000) {
		w, stale := randomRecords(t, seed, i), randomRecords(t, seed, i+1).recs
		if len(w.recs) == 0 {
			continue
		}
		covers, source := journal.LSN(1+w.r.IntN(len(w.recs))), w.recs
		if i%4 == 0 { // the owner's journal starts with a checkpoint, which may be ahead of the request
			cut := 1 + w.r.IntN(len(w.recs))
			source = slices.Concat(asRecords(t, stateAfter(t, w.recs[:cut]), journal.MaxPart), w.recs[cut:])
		}
		at, parts := copyOf(t, replayOf(source), covers)
		if digestAfter(t, numberedAfter(0, stale, parts, w.recs[at:])) != digestAfter(t, w.recs) {
			t.Fatalf("-seed %d, run %d: a copy at record %d and the later records give another state\n%s", seed, i, at, w.told())
		}
	}
}

func TestCopyOfTooShortAJournalFails(t *testing.T) {
	_, _, err := orders.Copy(orders.Options{Account: account}, replayOf(numberedAfter(0, filledOrder(t, 0))), 4)
	if !errors.Is(err, orders.ErrPartial) {
		t.Errorf("Copy() error = %v, want ErrPartial", err)
	}
}

func TestCopyReplacesTheOldStateOnlyWhenComplete(t *testing.T) {
	var source []journal.Record
	for i := range 200 {
		source = append(source, filledOrder(t, i)...)
	}
	source, old := numberedAfter(0, source), numberedAfter(0, filledOrder(t, 999))
	_, parts := copyOf(t, replayOf(source), journal.LSN(len(source)))
	if len(parts) < 3 {
		t.Fatalf("the copy has %d parts, want several", len(parts))
	}
	oldState, newState, restart := digestAfter(t, old), digestAfter(t, source), []journal.Record{recordOf(t, 0, orders.Crash{})}
	for n := 1; n < len(parts); n++ {
		begun := numberedAfter(0, old, parts[:n])
		for name, head := range map[string][]journal.Record{"records": begun, "checkpoint": asRecords(t, stateAfter(t, begun), journal.MaxPart)} {
			for _, c := range []struct {
				next    string
				records []journal.Record
				want    [32]byte
			}{{"nothing", nil, oldState}, {"a takeover", restart, oldState}, {"the rest", parts[n:], newState}, {"a new copy", parts, newState}} {
				records := slices.Concat(head, numberedAfter(journal.LSN(len(begun)), c.records))
				_, again := copyOf(t, replayOf(records), journal.LSN(len(begun)+len(c.records))) // replays as a manager does
				if digestAfter(t, records) != c.want || digestAfter(t, numberedAfter(0, again)) != c.want {
					t.Errorf("%s with %d of %d parts, then %s: wrong state", name, n, len(parts), c.next)
				}
			}
		}
	}
	gap := numberedAfter(0, parts[:1], parts[2:])
	if err := stateAfter(t, gap[:1]).Fold(gap[1]); !errors.Is(err, orders.ErrRecord) {
		t.Errorf("a copy that lacks a part: error = %v, want ErrRecord", err)
	}
}

// Epochs count the starts of one journal, so another node's can be equal by chance.
func TestTakeoverLooksUpTheOwnersReservedIDsDespiteAnEqualEpoch(t *testing.T) {
	b := aheadOf(t, 8)
	b.commit()
	_, parts := copyOf(t, b.log.Replay(), b.log.Watermark())
	b.place(1) // leaves at once, and its record never reaches the standby
	sent := b.wire.placed[0].ID

	disk, options := journal.NewMemFS(1), journal.Options{Node: "n2", Group: "20", Segment: 1 << 20, Floor: 1}
	first, _, err := journal.Open(disk, "j", options)
	if err != nil || first.Close() != nil {
		t.Fatal("the first start failed:", err)
	}
	log, _, err := journal.Open(disk, "j", options)
	if err != nil || log.Epoch() != b.log.Epoch() {
		t.Fatal("the second start failed, or is not in the owner's epoch:", err)
	}
	appendRecords(t, log, parts)
	commitAll(t, log)
	deps := b.parts()
	deps.Log, deps.Records = log, log.Replay()
	for _, start := range []string{"takeover", "restart of the manager"} {
		m, err := orders.Open(deps, b.risk.Now)
		if err != nil {
			t.Fatal(err)
		}
		if o, _ := m.Machine().Order(orders.Ref{ID: sent}); o.Status != orders.StatusUnknown || m.Machine().Reserved() != 8 {
			t.Errorf("%s: %s is %v and %d IDs are looked up, want UNKNOWN and the owner's 8", start, sent, o.Status, m.Machine().Reserved())
		}
		commitAll(t, log)
		deps.Records = log.Replay()
	}
}

// A continued copy includes the starts of order managers on other nodes. Each must have the same
// effect in every journal, whatever its epoch, and the owner's reserved IDs must still be looked up
// at a takeover.
func TestContinuedCopyLooksUpTheSameReservedIDsAsItsOwner(t *testing.T) {
	b := aheadOf(t, 8)
	b.commit()
	logs := []*journal.Log{b.log}
	for _, group := range []string{"20", "30"} {
		disk := journal.NewMemFS(1)
		options := journal.Options{Node: "n" + group, Group: group, Segment: 1 << 20, Floor: 1}
		log, _, err := journal.Open(disk, "j", options)
		for err == nil && log.Epoch() < b.log.Epoch() {
			if err = log.Close(); err == nil {
				log, _, err = journal.Open(disk, "j", options)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		_, parts := copyOf(t, b.log.Replay(), b.log.Watermark())
		appendRecords(t, log, parts)
		commitAll(t, log)
		logs = append(logs, log)
	}
	for i, start := range []struct{ node, lookedUp int }{{0, 0}, {1, 8}, {1, 8}, {2, 16}, {0, 24}} {
		own, deps := logs[start.node], b.parts()
		deps.Log, deps.Records = own, own.Replay()
		before := own.Watermark()
		m, err := orders.Open(deps, b.risk.Now)
		if err != nil || m.Machine().Reserved() != start.lookedUp {
			t.Fatalf("start %d: error %v, or not %d IDs are looked up", i, err, start.lookedUp)
		}
		commitAll(t, own)
		for _, log := range slices.DeleteFunc(slices.Clone(logs), func(l *journal.Log) bool { return l == own }) {
			for r, err := range own.Replay() {
				if err != nil {
					t.Fatal(err)
				}
				if r.LSN > before {
					appendRecords(t, log, []journal.Record{r})
				}
			}
			commitAll(t, log)
			c := orders.NewCheckpoint(nil)
			for r, err := range log.Replay() {
				if err != nil {
					t.Fatal(err)
				}
				foldAll(t, c, []journal.Record{r})
			}
			if got, _ := c.Digest(account); got != m.Machine().Digest() {
				t.Fatalf("start %d: the copy of group %s differs from the owner's state", i, log.Group())
			}
		}
	}
}

func appendRecords(tb testing.TB, log *journal.Log, records []journal.Record) {
	for _, r := range records {
		if _, err := log.Append(r.Kind, r.Version, r.Body); err != nil {
			tb.Fatal(err)
		}
	}
}

func commitAll(tb testing.TB, log *journal.Log) {
	for log.Queued() > 0 {
		if _, err := log.Commit(); err != nil {
			tb.Fatal(err)
		}
	}
}

// withLaggingStandby returns a bench with one resting order, whose standby has acknowledged nothing since.
// The function makes the standby catch up.
func withLaggingStandby(t *testing.T, block int, awaited *journal.LSN) (*bench, func()) {
	b, acknowledged := newBench(t), journal.LSN(math.MaxUint64)
	b.wrap = func(p orders.Deps) orders.Deps {
		p.Block, p.Replicated = block, func() journal.LSN { return acknowledged }
		p.Awaits = func(lsn journal.LSN) { *awaited = lsn }
		return p
	}
	b.commit()
	b.restart()
	b.commit()
	b.logon()
	b.hear(orders.MassEnd{})
	b.place(1)
	b.commit()
	b.hear(newReport(b.wire.placed[0]))
	b.commit()
	acknowledged = b.log.Watermark()
	return b, func() {
		acknowledged = b.log.Watermark()
		b.handle(orders.Durable{LSN: acknowledged})
	}
}

func TestRequestsWaitForTheStandby(t *testing.T) {
	replies := 0
	for name, c := range map[string]struct {
		block int
		act   func(b *bench)
	}{
		"order":   {0, func(b *bench) { b.place(2) }},
		"replace": {0, func(b *bench) { b.replace(orders.ReplaceOrder{ID: b.wire.placed[0].ID, Qty: 5 * market.Unit}) }},
		"operator's reply": {0, func(b *bench) {
			b.handle(orders.AdjustPosition{
				Adjustment: orders.Adjustment{Key: "k", Strategy: strategy, Instrument: acme, Qty: market.Unit, Price: 50e9, By: "ann", Why: "statement"},
				Reply: func(s orders.Signed) {
					if replies++; s.Refused != "" {
						t.Errorf("the adjustment was refused: %s", s.Refused)
					}
				},
			})
		}},
		"order in horizon mode, whose ID block the standby lacks": {2, func(b *bench) {
			b.place(2) // uses up the first block
			b.commit()
			b.wire.placed = b.wire.placed[:1]
			b.place(3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var awaited journal.LSN
			b, catchUp := withLaggingStandby(t, c.block, &awaited)
			replies = 0
			done := func() int { return len(b.wire.placed) - 1 + len(b.wire.replaced) + replies }
			c.act(b)
			if b.commit(); done() != 0 || awaited == 0 {
				t.Fatal("it did not wait for the standby")
			}
			if catchUp(); done() != 1 || awaited != 0 {
				t.Fatalf("it happened %d times after the acknowledgement, want once", done())
			}
		})
	}
}

func TestCancelsAndReportsDoNotWaitForTheStandby(t *testing.T) {
	var awaited journal.LSN
	b, _ := withLaggingStandby(t, 0, &awaited)
	order := b.wire.placed[0]
	b.hear(fill(order, "E1", market.Unit, market.Unit))
	b.handle(orders.CancelOrder{ID: order.ID})
	if got := b.manager.Machine().Position(acme); got != market.Unit || len(b.wire.cancelled) != 1 {
		t.Errorf("position %v and %d cancels, want 1 of each", got, len(b.wire.cancelled))
	}
	if awaited != 0 {
		t.Errorf("the manager awaits record %d, which would unlist the standby", awaited)
	}
}

func TestOrderSentAheadIsAwaitedOnTheStandby(t *testing.T) {
	var awaited journal.LSN
	b, catchUp := withLaggingStandby(t, 64, &awaited)
	b.place(2)
	if b.commit(); len(b.wire.placed) != 2 || awaited == 0 {
		t.Fatalf("%d orders, awaited record %d; want 2 and the second one's", len(b.wire.placed), awaited)
	}
	if catchUp(); awaited != 0 {
		t.Errorf("record %d is awaited after the acknowledgement", awaited)
	}
}
