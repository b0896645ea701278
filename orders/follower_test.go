package orders

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

var historyStock = market.MustListed("SIM", "ACME")

const historyDay = 24 * time.Hour

// historyFirm is some members whose journals a test writes, on one clock.
type historyFirm struct {
	tb      testing.TB
	now     time.Time
	price   market.Price // of the market; 0 while it is closed
	owner   *historyMember
	members []*historyMember
	orders  uint64
}

type historyMember struct {
	*historyFirm
	log     *journal.Log
	disk    *historyDisk
	maxSize int64
	store   *tradelog.Store
	down    bool
}

// historyDisk calls fault, unless it is nil, before it opens a file for writing.
type historyDisk struct {
	*journal.MemFS
	fault func() error
}

func (d *historyDisk) writable(open func(string) (journal.File, error), name string) (journal.File, error) {
	if d.fault != nil {
		if err := d.fault(); err != nil {
			return nil, err
		}
	}
	return open(name)
}

func (d *historyDisk) Open(name string) (journal.File, error) { return d.writable(d.MemFS.Open, name) }

func (d *historyDisk) Create(name string) (journal.File, error) {
	return d.writable(d.MemFS.Create, name)
}

func newHistoryFirm(tb testing.TB) (*historyFirm, *historyMember) {
	f := &historyFirm{tb: tb, now: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)}
	f.owner = f.join()
	f.owner.write(Crash{})
	return f, f.owner
}

func (f *historyFirm) must(err error) {
	f.tb.Helper()
	if err != nil {
		f.tb.Fatal(err)
	}
}

func (f *historyFirm) wall() int64 { return f.now.UnixNano() }

func (f *historyFirm) join() *historyMember {
	m := &historyMember{historyFirm: f, disk: &historyDisk{MemFS: journal.NewMemFS(1)}}
	var err error
	m.log, _, err = journal.Open(journal.NewMemFS(1), "journal", journal.Options{
		Node: "n", Group: "10", Segment: journal.SegmentMin, Floor: 1, Wall: f.wall,
	})
	f.must(err)
	m.restart()
	f.members = append(f.members, m)
	return m
}

func (m *historyMember) restart() {
	m.store = tradelog.NewStore(tradelog.Config{
		FS: m.disk, Dir: "history", MaxSize: m.maxSize, Now: m.wall, Day: utcDayOf, Checkpoints: true,
		Source: func() tradelog.Source { return Follow(nil) },
		Owns:   func(market.Account) bool { return m.owner == m },
		Prices: func(market.Instrument) (long, short market.Price) { return m.price, m.price },
		Contract: func(market.Instrument) (market.Contract, bool) {
			return market.Contract{Currency: "USD", Multiplier: market.One}, true
		},
	})
}

func utcDayOf(wall int64) int64 { return wall - wall%int64(historyDay) }

func (m *historyMember) appendRecord(k journal.Kind, version uint8, body []byte) {
	_, err := m.log.Append(k, version, body)
	m.must(err)
	m.commit()
}

func (m *historyMember) commit() {
	for m.log.Queued() > 0 {
		_, err := m.log.Commit()
		m.must(err)
	}
}

func (m *historyMember) write(inputs ...Input) {
	for _, in := range inputs {
		m.now = m.now.Add(time.Millisecond)
		k, body, err := encode(nil, "A1", 0, in)
		m.must(err)
		m.appendRecord(k, recordVersion, body)
	}
}

// copyFrom gives m a whole copy of the account.
func (m *historyMember) copyFrom(owner *historyMember) {
	_, parts, err := Copy(Options{Account: "A1"}, owner.log.Replay(), owner.log.Watermark())
	m.must(err)
	for _, r := range parts {
		m.appendRecord(r.Kind, r.Version, r.Body)
	}
}

// checkpoint writes a checkpoint, starts another segment, and deletes the segments older than keep.
func (m *historyMember) checkpoint(keep time.Duration) {
	state := NewCheckpoint(nil)
	for r, err := range m.log.Replay() {
		m.must(errors.Join(err, state.Fold(r)))
	}
	m.writeCheckpoint(state)
	m.pad()
	_, err := m.log.Retire(m.wall(), keep)
	m.must(err)
}

func (m *historyMember) writeCheckpoint(state *Checkpoint) {
	w, err := m.log.BeginCheckpoint(state.At())
	m.must(err)
	for part, err := range state.Parts(journal.MaxPart) {
		m.must(err)
		_, err = w.Part(part)
		m.must(err)
	}
	_, err = w.Close()
	m.must(err)
	m.commit()
}

// pad fills a segment with records that concern no account.
func (m *historyMember) pad() {
	for range journal.SegmentMin/journal.MaxBody + 1 {
		m.appendRecord(255, 1, make([]byte, journal.MaxBody))
	}
}

// pass advances the clock, with a step of each running member before and after.
func (f *historyFirm) pass(d time.Duration) {
	for _, d := range []time.Duration{time.Millisecond, d} {
		f.now = f.now.Add(d)
		for _, m := range f.members {
			if !m.down {
				m.store.Step(f.tb.Context(), m.log)
			}
		}
	}
}

// trade returns a new order and its fill, which costs a fee of 1.
func (f *historyFirm) trade(qty market.Qty, price market.Price) (Create, Report) {
	f.orders++
	side := market.Buy
	if qty < 0 {
		side, qty = market.Sell, -qty
	}
	qty, price = qty*market.Unit, price*market.Price(market.Unit)
	id := market.ClOrdID(fmt.Sprintf("1000001%09d", f.orders))
	fee, err := market.NotionalOf(1, 0)
	f.must(err)
	create := Create{New: New{
		ID: id, Account: "A1", Strategy: "s1", Instrument: historyStock, Side: side, Type: market.Limit,
		TIF: market.Day, Qty: qty, Price: price,
	}}
	return create, Report{
		ID: id, OrderID: fmt.Sprint("o", f.orders), ExecID: fmt.Sprint("x", f.orders), Type: ExecTrade,
		Status:     StatusFilled,
		Instrument: historyStock, Side: side, Qty: qty, Cum: qty, LastQty: qty, LastPx: price, Fee: fee, HasFee: true,
		Time: market.Timestamp(f.wall()) + 2e6,
	}
}

func (m *historyMember) fill(qty market.Qty, price market.Price) Report {
	order, fill := m.trade(qty, price)
	m.write(order, fill)
	return fill
}

func (f *historyFirm) query(q tradelog.Query) *tradelog.History {
	h, err := tradelog.Firm{
		Now: market.Timestamp(f.wall()), Accounts: []market.Account{"A1"}, Day: utcDayOf, Amendable: 9 * historyDay,
		Ask: func(r tradelog.Request) (parts []tradelog.Part) {
			for _, m := range f.members {
				if !m.down {
					parts = append(parts, tradelog.ReadAll(r, m.store.Read))
				}
			}
			return parts
		},
	}.Query(q)
	f.must(err)
	return h
}

// want compares a period's opening position, fills, splits, gaps and closing position.
func (f *historyFirm) want(q tradelog.Query, want string) *tradelog.History {
	f.tb.Helper()
	h := f.query(q)
	var got []string
	for _, p := range h.Opening {
		average, _ := p.Inventory.Average()
		got = append(got, fmt.Sprintf("from %s@%s", p.Inventory.Qty(), average))
	}
	for _, x := range h.Fills {
		got = append(got, fmt.Sprintf("%s@%s%s", x.Qty, x.Price, map[bool]string{true: "?"}[x.Estimated()]))
	}
	for _, s := range h.Splits {
		got = append(got, fmt.Sprintf("split to %s after %d", s.Qty, s.Fills))
	}
	for range h.Gaps {
		got = append(got, "gap")
	}
	for _, p := range h.Closing {
		realised, _ := p.Inventory.Realised(market.One)
		got = append(got, fmt.Sprintf("holds %s, realised %s, fees %s", p.Inventory.Qty(), realised, p.Fees))
	}
	if text := strings.Join(got, "; "); text != want {
		f.tb.Errorf("got  %s\nwant %s\ngaps %+v", text, want, h.Gaps)
	}
	return h
}

func (m *historyMember) wantWarning(want string) {
	m.tb.Helper()
	if got := strings.Join(m.store.Warnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		m.tb.Errorf("warnings %q, want %q", got, want)
	}
}

func (f *historyFirm) today() market.Timestamp { return market.Timestamp(utcDayOf(f.wall())) }

func amended(fill Report, how ExecType, qty market.Qty, price market.Price) Report {
	fill.Type, fill.ExecRef, fill.ExecID, fill.HasFee = how, fill.ExecID, fill.ExecID+"a", false
	fill.Cum, fill.LastQty, fill.LastPx = qty*market.Unit, qty*market.Unit, price*market.Price(market.Unit)
	fill.Status, fill.Fee = StatusCanceled, market.Notional{}
	return fill
}

func TestHistoryAppliesLaterBustsAndCorrectionsToEveryPeriod(t *testing.T) {
	f, m := newHistoryFirm(t)
	first := f.today()
	m.fill(10, 100)
	busted, corrected := m.fill(10, 200), m.fill(10, 104)
	f.pass(historyDay)
	f.pass(historyDay)
	m.fill(-10, 110)
	m.write(amended(busted, ExecBust, 0, 0), amended(corrected, ExecCorrect, 10, 102), corrected)
	f.pass(time.Second)
	f.want(tradelog.Query{}, "10@100; 10@102; -10@110; holds 10, realised 90, fees 3")
	f.want(tradelog.Query{From: f.today()}, "from 20@101; -10@110; holds 10, realised 90, fees 1")
	f.want(tradelog.Query{To: first + market.Timestamp(historyDay)}, "10@100; 10@102; holds 20, realised 0, fees 2")
	f.want(tradelog.Query{Strategy: "s2"}, "")
}

func TestHistoryKeepsAFeeInAnotherAssetUntilItIsCorrected(t *testing.T) {
	f, m := newHistoryFirm(t)
	var fills []Report
	for range 4 {
		order, fill := f.trade(10, 100)
		fill.Text = `fee=0.003 asset="BNB"`
		m.write(order, fill, fill)
		fills = append(fills, fill)
	}
	f.pass(time.Second)
	for n, text := range []string{"", `fee=0.002 asset="BNB"`, ""} {
		correction := amended(fills[n], ExecCorrect, 10, 99)
		correction.Text = text
		correction.HasFee = n == 2 // in the contract's currency
		m.write(correction)
	}
	m.restart()
	f.pass(time.Second)
	var got []string
	for _, x := range f.query(tradelog.Query{}).Fills {
		got = append(got, fmt.Sprint(x.AssetFee))
	}
	if got, want := strings.Join(got, " "), "&{0.003 BNB} &{0.002 BNB} <nil> &{0.003 BNB}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestHistoryReplacesAnEstimateWithTheVenuesFill(t *testing.T) {
	f, m := newHistoryFirm(t)
	order, fill := f.trade(5, 100)
	m.write(order, Crash{}, Resolve{Of: Ref{ID: order.ID}, As: EndingFilled, Qty: order.Qty, By: "ann", Why: "phoned"})
	f.pass(time.Second)
	f.want(tradelog.Query{}, "5@100?; holds 5, realised 0, fees 0")
	fill.LastPx -= market.Price(market.Unit)
	m.write(fill)
	f.pass(time.Second)
	f.want(tradelog.Query{}, "5@99; holds 5, realised 0, fees 1")
}

func TestHistoryClosesEachDayThroughAdjustmentsSplitsAndRestarts(t *testing.T) {
	f, m := newHistoryFirm(t)
	trade := Adjustment{Key: "a", Instrument: historyStock, Qty: 10 * market.Unit, Price: 90e9, By: "ann", Why: "held"}
	m.write(adjusted{trade, "10000019999999AA", "s1"})
	m.fill(10, 110)
	f.price = 105e9
	f.pass(time.Hour)
	f.price = 0
	f.pass(time.Hour)
	m.restart()
	f.pass(historyDay)
	m.write(adjusted{
		Adjustment{Key: "b", Instrument: historyStock, NewShares: 2, OldShares: 1, By: "ann", Why: "split"},
		"10000019999999AB", "",
	})
	m.fill(-10, 55)
	f.price = 56e9
	f.pass(time.Hour)

	days := func(h *tradelog.History) (all []string) {
		for _, d := range h.Days {
			all = append(all, fmt.Sprint(d.Strategy, " ", d.Currency, " ",
				d.Realised, " ", d.Unrealised, " ", d.PnL, " ", d.Estimated))
		}
		return all
	}
	want := []string{"s1 USD 0 100 99 false", "s1 USD 50 180 129 false"}
	h := f.want(tradelog.Query{}, "10@90; 10@110; -10@55; split to 40 after 2; holds 30, realised 50, fees 2")
	if got := days(h); !slices.Equal(got, want) || h.Fills[0].Origin != tradelog.Adjusted ||
		h.Fills[0].Cause != "operator" {
		t.Errorf("days %q and the fill %+v, want %q and an operator's adjustment", got, h.Fills[0], want)
	}
	h = f.want(tradelog.Query{From: f.today() + 3600e9},
		"from 20@100; -10@55; split to 40 after 0; holds 30, realised 50, fees 1")
	if got := days(h); !slices.Equal(got, want[1:]) {
		t.Errorf("days %q, want %q", got, want[1:])
	}
}

func TestHistoryFollowsTheCopyThatReplacesADivergedOne(t *testing.T) {
	f, a := newHistoryFirm(t)
	b := f.join()
	a.fill(1, 100)
	order2, fill2 := f.trade(2, 100)
	order3, fill3 := f.trade(3, 100)
	a.write(order2, order3)
	b.copyFrom(a)
	a.write(fill2, fill3) // b does not get them
	f.pass(time.Second)

	f.owner = b
	b.write(Crash{}, fill3)
	f.pass(time.Second)
	f.want(tradelog.Query{}, "1@100; 3@100; holds 4, realised 0, fees 2")
	b.write(fill2)
	f.pass(time.Second)
	const all = "1@100; 3@100; 2@100; holds 6, realised 0, fees 3"
	f.want(tradelog.Query{}, all)

	a.copyFrom(b)
	f.owner, b.down = a, true
	f.pass(time.Second)
	f.want(tradelog.Query{}, all)
}

func TestHistoryBridgesATakeoverWithoutACopy(t *testing.T) {
	f, a := newHistoryFirm(t)
	b := f.join()
	a.fill(1, 100)
	b.copyFrom(a)
	f.pass(time.Hour)
	replayed := a.fill(2, 100)
	f.pass(time.Hour)

	// Another 4 were bought that neither journal has.
	f.owner, a.down = b, true
	lot := Lot{
		ID: "20000010000000AA", Strategy: "s1", Instrument: historyStock, Side: market.Buy,
		Qty: 6 * market.Unit, Price: 100e9,
	}
	offset := Lot{
		ID: "20000010000000AB", Instrument: historyStock, Side: market.Sell,
		Qty: 2 * market.Unit, Price: 100e9,
	}
	b.write(Crash{}, TakeOver{7}, takeoverOnce{}, replayed, Inherit{[]Lot{lot, offset}})
	b.fill(-7, 101)
	f.pass(time.Hour)
	f.want(tradelog.Query{Strategy: "s1"}, "1@100; 6@100?; -7@101; gap; holds 0, realised 7, fees 2")
	a.down = false
	a.copyFrom(b)
	f.pass(time.Hour)
	h := f.want(tradelog.Query{}, "1@100; 2@100; 4@100?; -7@101; gap; holds 0, realised 7, fees 3")
	if !h.Days[0].Estimated {
		t.Errorf("the day %+v is not marked", h.Days[0])
	}
	f.pass(historyDay)
	f.want(tradelog.Query{From: f.today()}, "")
}

func TestHistoryOfAnUpgradedNodeStartsAtItsOldestCheckpoint(t *testing.T) {
	f, m := newHistoryFirm(t)
	begun := f.today()
	m.fill(1, 100)
	m.pad()
	m.checkpoint(0)
	f.now = f.now.Add(historyDay)
	m.fill(2, 100)
	m.checkpoint(2 * historyDay)
	m.fill(3, 100)
	f.pass(time.Second)
	f.want(tradelog.Query{From: begun}, "from 1@100; 2@100; 3@100; gap; holds 6, realised 0, fees 2")
	m.restart()
	f.pass(time.Second)
	f.want(tradelog.Query{}, "from 1@100; 2@100; 3@100; holds 6, realised 0, fees 2")
}

func TestHistoryRecoversFromAFullDiskAfterTheJournalWasTrimmed(t *testing.T) {
	f, m := newHistoryFirm(t)
	m.fill(1, 100)
	f.pass(time.Second)
	m.disk.fault = func() error { return syscall.ENOSPC }
	m.fill(2, 100)
	m.pad()
	m.checkpoint(0)
	f.pass(time.Minute)
	m.wantWarning("not being written: no space left")
	f.want(tradelog.Query{}, "1@100; gap; holds 1, realised 0, fees 1")

	m.disk.fault = nil
	m.fill(3, 100)
	f.pass(time.Minute)
	m.wantWarning("")
	f.want(tradelog.Query{}, "1@100; 2@100; 3@100; holds 6, realised 0, fees 3")
}

func TestHistoryNamesAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, m := newHistoryFirm(t)
		responds := make(chan error)
		m.disk.fault = func() error { return <-responds }
		m.fill(1, 100)
		go m.store.Step(t.Context(), m.log)
		synctest.Wait()
		m.store.Watch()
		f.now = f.now.Add(time.Minute)
		m.store.Watch()
		m.wantWarning("its disk does not respond")
		if h := f.want(tradelog.Query{From: f.today()}, "gap"); len(h.Unreachable) != 1 {
			t.Errorf("unreachable %q, want the member", h.Unreachable)
		}
		close(responds)
		synctest.Wait()
		m.wantWarning("")
		f.pass(time.Second)
		f.want(tradelog.Query{}, "1@100; holds 1, realised 0, fees 1")
	})
}

func TestHistoryShowsDamageAsAGap(t *testing.T) {
	f, m := newHistoryFirm(t)
	for qty := range market.Qty(3) {
		m.fill(qty+1, 100)
		f.pass(time.Second)
	}
	names, err := m.disk.List("history")
	f.must(err)
	name := "history/" + names[0]
	m.disk.Flip(name, int64(strings.Index(string(m.disk.Bytes(name)), "x2")), 0)
	f.pass(historyDay)
	f.want(tradelog.Query{}, "1@100; 2@100?; 3@100; gap; holds 6, realised 0, fees 2")
	m.wantWarning("1 damaged files, such as " + name)

	// The journal still has everything.
	names, err = m.disk.List("history")
	f.must(err)
	for _, name := range names {
		f.must(m.disk.Remove("history/" + name))
	}
	m.fill(4, 100)
	f.pass(time.Minute)
	m.wantWarning("")
	f.want(tradelog.Query{}, "1@100; 2@100; 3@100; 4@100; holds 10, realised 0, fees 4")
}

// churn writes fills that leave no position, 10,000 a day.
func (m *historyMember) churn(fills int) {
	for n := range fills / 2 {
		m.fill(1, 100)
		m.fill(-1, 101)
		if n%5000 == 4999 {
			m.pass(historyDay)
		}
	}
	m.pass(time.Second)
}

func (m *historyMember) size() (total int) {
	names, err := m.disk.List("history")
	m.must(err)
	for _, name := range names {
		total += len(m.disk.Bytes("history/" + name))
	}
	return total
}

func TestHistoryDropsItsOldestFilesAtItsSizeLimit(t *testing.T) {
	f, m := newHistoryFirm(t)
	begun := f.today()
	m.maxSize = 2 << 20
	m.restart()
	m.churn(30_000)
	h := f.query(tradelog.Query{From: begun})
	if size := m.size(); size > 2<<20 || len(h.Fills) != 10_000 || len(h.Gaps) != 1 || h.Gaps[0].To > h.Fills[0].Time {
		t.Errorf("%d bytes, %d fills and the gaps %+v; want the last day's fills after a gap", size, len(h.Fills), h.Gaps)
	}
}

func BenchmarkHistoryQuery(b *testing.B) {
	for _, fills := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(fills), func(b *testing.B) {
			f, m := newHistoryFirm(b)
			m.churn(fills)
			for b.Loop() {
				if h := f.query(tradelog.Query{}); len(h.Fills) != fills || len(h.Gaps) > 0 {
					b.Fatalf("%d fills and the gaps %+v", len(h.Fills), h.Gaps)
				}
			}
			b.ReportMetric(float64(m.size())/float64(fills), "disk-B/fill")
		})
	}
}
