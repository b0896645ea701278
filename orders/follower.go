package orders

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/internal/util/feenote"
	"github.com/failshut/failshut/market"
)

// follower replays a journal for the trade history and the checkpoints, independently of the running
// order managers.
type follower struct {
	state    *Checkpoint
	activity map[market.Account]map[string][]byte // the entries of activity.Owner as last seen
	scratch  scratch
}

// Follow returns the source of the trade history. options is as for [NewCheckpoint]. Follow is
// runtime plumbing.
func Follow(options func(market.Account) Options) tradelog.Source {
	return &follower{state: NewCheckpoint(options), activity: map[market.Account]map[string][]byte{}}
}

// Fold implements tradelog.Source.
func (f *follower) Fold(r journal.Record, emit func(tradelog.Record)) (err error) {
	if isOrders(r) {
		err = f.foldOrders(r, emit)
	} else {
		err = f.state.Fold(r)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", tradelog.ErrFold, err)
	}
	return nil
}

func (f *follower) foldOrders(r journal.Record, emit func(tradelog.Record)) error {
	account, now, in, err := decodeWith(&f.scratch, r)
	if err != nil {
		return err
	}
	_, known := f.state.accounts[account]
	p := f.state.stateOf(account)
	before := p.m
	c := change{
		m: before, at: market.Timestamp(r.Wall), emit: emit, executed: before.executed, takingOver: before.takingOver,
	}
	if !known && emit != nil {
		c.books(false)
	}
	var unsplit []PositionRow
	if v, is := in.(adjusted); is && v.isSplit() && emit != nil {
		unsplit = positionsOf(before)
	}
	before.watched = true
	if err := p.fold(r.Epoch, now, in); err != nil {
		return err
	}
	f.state.at, c.m = r.LSN, p.m
	switch {
	case emit == nil:
	case p.m != before:
		c.copied(before)
		f.noteActivity(c)
	default:
		c.stepped(in, unsplit)
		if part, is := in.(commitPart); is && part.last && part.strategy == activity.Owner {
			f.noteActivity(c)
		}
	}
	for _, o := range p.m.changed {
		o.edited = false
	}
	clear(p.m.changed)
	p.m.changed = p.m.changed[:0]
	return nil
}

// List implements tradelog.Source.
func (f *follower) List(at market.Timestamp, emit func(tradelog.Record)) {
	for _, a := range f.state.Accounts() {
		c := change{m: f.state.accounts[a].m, at: at, emit: emit}
		c.list(nil)
		f.noteActivity(c)
	}
}

// Books implements tradelog.Source.
func (f *follower) Books(at market.Timestamp, emit func(tradelog.Record)) {
	for _, a := range f.state.Accounts() {
		change{m: f.state.accounts[a].m, at: at, emit: emit}.books(false)
	}
}

// Points implements tradelog.Source.
func (f *follower) Points() iter.Seq2[market.Account, tradelog.Point] {
	return func(yield func(market.Account, tradelog.Point) bool) {
		for a, p := range f.state.accounts {
			if !yield(a, p.m.point()) {
				return
			}
		}
	}
}

// Freeze implements tradelog.Source.
func (f *follower) Freeze() iter.Seq2[[]byte, error] {
	parts := f.state.freeze()
	for _, p := range f.state.accounts {
		p.m.archive.due = 0 // as in a state that was loaded from these parts, so that both pack the same orders
	}
	return parts
}

// noteActivity emits the lapses and outages that are new or have changed.
func (f *follower) noteActivity(c change) {
	account := c.m.opt.Account
	s := c.m.commits.strategies[activity.Owner]
	if s == nil {
		return
	}
	fresh := maps.Clone(s.entries)
	maps.DeleteFunc(fresh, func(key string, value []byte) bool { return bytes.Equal(value, f.activity[account][key]) })
	f.activity[account] = maps.Clone(s.entries)
	lapses, outages := activity.Read(fresh)
	for _, l := range lapses {
		key := tradelog.Key{Account: account, Strategy: l.Strategy, Instrument: l.Instrument}
		c.emit(&tradelog.Lapse{Key: key, Time: l.At, Side: l.Side, Qty: l.Qty, Reason: l.Reason, Count: l.Count})
	}
	for _, o := range outages {
		c.emit(&tradelog.Outage{Account: account, From: o.From, To: o.To, Mode: o.Mode, Reason: o.Reason})
	}
}

func (m *Machine) point() tradelog.Point {
	return tradelog.Point{Takeover: m.takeover, Executed: m.executed}
}

// positionsOf returns the open positions, as a blotter has them. It reads every order.
func positionsOf(m *Machine) []PositionRow {
	rows := newBlotterBuilder()
	rows.recompute(m)
	return slices.DeleteFunc(rows.positions(m), func(p PositionRow) bool { return p.Inventory.Qty() == 0 })
}

// change describes what one record did to m.
type change struct {
	m    *Machine
	at   market.Timestamp
	emit func(tradelog.Record)

	// Before the record.
	executed   uint64
	takingOver bool
}

func (c change) key(strategy string, i market.Instrument) tradelog.Key {
	return tradelog.Key{Account: c.m.opt.Account, Strategy: strategy, Instrument: i}
}

func (c change) books(restated bool) {
	if c.m.takingOver {
		return
	}
	b := &tradelog.Books{Account: c.m.opt.Account, Point: c.m.point(), At: c.at, Restated: restated}
	for _, p := range positionsOf(c.m) {
		b.Positions = append(b.Positions, tradelog.Position{Key: c.key(p.Strategy, p.Instrument), Inventory: p.Inventory})
	}
	c.emit(b)
}

// stepped emits the effects of an input. For a split, unsplit holds the positions before it.
func (c change) stepped(in Input, unsplit []PositionRow) {
	adjustment, adjusts := in.(adjusted)
	_, assigns := in.(stopAssigned)
	restated := false
	for _, o := range c.m.changed {
		restated = restated || o.edited && o.foreign // the books may have counted its fills already
		for i := range o.execs {
			e := &o.execs[i]
			if e.nth <= c.executed && !o.edited && !assigns {
				continue
			}
			x := c.execution(o, e)
			switch {
			case adjusts:
				x.Origin, x.Cause = tradelog.Adjusted, attribution.Operator.String()
				x.FeeEstimated = false
			case e.synthetic && (c.takingOver || c.m.takingOver):
				x.Origin = tradelog.Counted
			}
			c.emit(x)
			c.charged(in, o, i)
		}
	}
	if len(unsplit) > 0 {
		c.split(adjustment.Adjustment, unsplit)
	}
	if restated || c.takingOver {
		c.books(restated)
	}
}

// charged emits the fee in another asset, if the input is the report of execution i or corrects it.
func (c change) charged(in Input, o *order, i int) {
	r := valueIn[Report](in)
	amount, asset := feenote.Find(r.Text)
	reports := r.Type == ExecTrade && asset != "" && o.execIndex(r.ExecID) == i
	corrects := r.Type == ExecCorrect && (asset != "" || r.statesFee()) && o.execIndex(r.ExecRef) == i
	if reports || corrects {
		c.emit(&tradelog.Charge{
			AssetFee: tradelog.AssetFee{Amount: amount, Asset: asset},
			Account:  c.m.opt.Account, Order: heldID(o.ID, o.oid), Exec: o.execs[i].id, At: c.at,
		})
	}
}

func (c change) split(a Adjustment, before []PositionRow) {
	after := map[positionKey]market.Qty{}
	for _, p := range positionsOf(c.m) {
		after[positionKey{p.Strategy, p.Instrument}] = p.Inventory.Qty()
	}
	for _, p := range before {
		if qty := after[positionKey{p.Strategy, p.Instrument}]; qty != p.Inventory.Qty() {
			s := tradelog.Split{
				Key: c.key(p.Strategy, p.Instrument), Time: c.at, NewShares: a.NewShares, OldShares: a.OldShares, Qty: qty,
			}
			c.emit(&tradelog.Restatement{Split: s, Point: c.m.point()})
		}
	}
}

// copied emits how a whole copy differs from the state that it replaced.
func (c change) copied(replaced *Machine) {
	had := map[uint64]bool{}
	for o := range replaced.each(hasExecutions) {
		for i := range o.execs {
			had[o.fingerprint(&o.execs[i])] = true
		}
	}
	c.list(had)
	c.books(false)
}

var fingerprintSeed = maphash.MakeSeed()

func (o *order) fingerprint(e *execution) uint64 {
	type identity struct {
		order    market.ClOrdID
		strategy string
		execution
	}
	id := identity{o.ID, o.Strategy, *e}
	id.stocked = false
	return maphash.Comparable(fingerprintSeed, id)
}

// list emits the executions of the state, except those with the given fingerprints.
func (c change) list(except map[uint64]bool) {
	for o := range c.m.each(hasExecutions) {
		for i := range o.execs {
			if e := &o.execs[i]; !except[o.fingerprint(e)] {
				x := c.execution(o, e)
				x.Listed = true
				if x.Time == 0 {
					x.Origin = max(x.Origin, tradelog.Inferred)
				}
				c.emit(x)
			}
		}
	}
}

func (c change) execution(o *order, e *execution) *tradelog.Execution {
	x := &tradelog.Execution{
		Fill: tradelog.Fill{
			Key: c.key(o.Strategy, o.Instrument), Time: e.time, Order: heldID(o.ID, o.oid), Exec: e.id, Price: e.px,
			Cause: o.attribution.Cause.String(), Bid: o.attribution.Bid, Ask: o.attribution.Ask, Level: o.level(),
		},
		Point: tradelog.Point{Takeover: c.m.takeover, Executed: e.nth}, At: c.at,
	}
	if !e.gone {
		x.Qty, x.Fee = e.qty*market.Qty(o.Side.Sign()), e.fee
		x.FeeEstimated = !e.feeStated
	}
	switch {
	case strings.HasPrefix(e.id, "OLD/"):
		x.Origin = tradelog.Counted
	case e.synthetic:
		x.Origin = tradelog.Inferred
	case strings.HasPrefix(e.id, feeExec):
		x.Origin = tradelog.CoinFee
		x.FeeEstimated = false
	}
	return x
}
