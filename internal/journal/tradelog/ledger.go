package tradelog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// ledger books an ordered history, and fills in a History's positions, fills, marks and days.
type ledger struct {
	h         *History
	dayOf     func(int64) int64
	contracts map[market.Instrument]Contract
	wanted    func(Key) bool // the fills of other positions only supply prices
	positions map[Key]*holding
	marks     map[market.Instrument]Mark
	traded    map[market.Instrument]lastTrade
	begun     bool             // the period has
	day       market.Timestamp // the start of the current trading day
	err       error
}

// lastTrade is the latest fill in an instrument, of any position.
type lastTrade struct {
	at       market.Timestamp
	price    market.Price
	unlisted bool // the History has its price neither as a Fill nor as a Mark
}

type holding struct {
	Position
	priced market.Timestamp // the time of Price

	// At the last close.
	realised, fees, unrealised market.Notional
	// Since then.
	active, estimated bool
}

func newLedger(
	h *History, dayOf func(int64) int64, contracts map[market.Instrument]Contract, wanted func(Key) bool,
) *ledger {
	return &ledger{
		h: h, dayOf: dayOf, contracts: contracts, positions: map[Key]*holding{}, marks: map[market.Instrument]Mark{},
		traded: map[market.Instrument]lastTrade{}, wanted: wanted,
	}
}

func (l *ledger) open(positions []Position) {
	for _, p := range positions {
		if l.wanted(p.Key) {
			p.Price, _ = p.Inventory.Average() // until there is a mark
			l.positions[p.Key] = &holding{Position: p}
		}
	}
}

func (l *ledger) run(all []booking, marks []Mark) error {
	fills := 0
	for _, b := range all {
		if l.wanted(b.Key) {
			fills++
		}
	}
	l.h.Fills = make([]Fill, 0, fills)
	for i, b := range all {
		all[i] = booking{} // frees its record
		for ; len(marks) > 0 && marks[0].Time < b.counts; marks = marks[1:] {
			l.mark(marks[0])
		}
		l.advance(b.counts)
		l.book(b)
	}
	for ; len(marks) > 0 && marks[0].Time < l.h.To; marks = marks[1:] {
		l.mark(marks[0])
	}
	l.advance(max(l.h.From, l.h.To-1))
	l.closeDay(l.h.To)
	if l.h.To > l.h.From {
		l.addPriceTimes(l.h.To)
	}
	for _, p := range l.sorted() {
		l.h.Closing = append(l.h.Closing, p.Position)
		l.h.Contracts[p.Instrument] = l.contract(p.Instrument)
	}
	l.h.Marks = slices.DeleteFunc(l.h.Marks, func(m Mark) bool { return l.h.Contracts[m.Instrument] == Contract{} })
	slices.SortStableFunc(l.h.Marks, func(a, b Mark) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), a.Instrument.Compare(b.Instrument))
	})
	if l.err != nil {
		return fmt.Errorf("compute the PnL of the trade history: %w", l.err)
	}
	return nil
}

func (l *ledger) contract(i market.Instrument) Contract {
	return cmp.Or(l.contracts[i], Contract{Multiplier: market.One})
}

func (l *ledger) sorted() []*holding {
	return slices.SortedFunc(maps.Values(l.positions), func(a, b *holding) int { return a.compare(b.Key) })
}

// advance begins the period or closes a day, if either comes before the time.
func (l *ledger) advance(at market.Timestamp) {
	if at < l.h.From {
		return
	}
	if !l.begun {
		l.begin()
	}
	if day := market.Timestamp(l.dayOf(int64(at))); day > l.day {
		l.closeDay(day)
		l.day = day
	}
}

func (l *ledger) begin() {
	l.begun, l.day = true, market.Timestamp(l.dayOf(int64(l.h.From)))
	maps.DeleteFunc(l.positions, func(_ Key, p *holding) bool { return p.Inventory.Qty() == 0 })
	for _, p := range l.sorted() {
		*p = holding{Position: Position{Key: p.Key, Inventory: withoutPnL(p.Inventory), Price: p.Price}, priced: p.priced}
		p.unrealised = l.value(p)
		p.estimated = l.marks[p.Instrument].Time == 0
		l.h.Opening = append(l.h.Opening, p.Position)
	}
	l.addPriceTimes(l.h.From)
}

// addPriceTimes lists the prices of the open positions, which must have been valued for the limit.
func (l *ledger) addPriceTimes(limit market.Timestamp) {
	oldest := map[market.Instrument]market.Timestamp{}
	for _, p := range l.positions {
		if at, found := oldest[p.Instrument]; p.Inventory.Qty() != 0 && (!found || p.priced < at) {
			oldest[p.Instrument] = p.priced
		}
	}
	for _, i := range slices.SortedFunc(maps.Keys(oldest), market.Instrument.Compare) {
		l.h.PriceTimes = append(l.h.PriceTimes, PriceTime{i, limit, oldest[i]})
	}
}

// withoutPnL keeps the exact cost, which an average price would round.
func withoutPnL(v market.Inventory) market.Inventory {
	const pnlAt = 3 * 8
	b, _ := v.AppendBinary(nil) // never fails
	clear(b[pnlAt:])
	_ = v.UnmarshalBinary(b) // has the right length
	return v
}

func (l *ledger) mark(m Mark) {
	l.advance(m.Time)
	l.marks[m.Instrument] = m
	if l.begun {
		l.h.Marks = append(l.h.Marks, m)
	}
}

func (l *ledger) book(b booking) {
	wanted := l.wanted(b.Key)
	if b.split == nil && b.Origin != Adjusted { // an adjustment's price may be long past
		l.traded[b.Instrument] = lastTrade{at: b.counts, price: b.Price, unlisted: l.begun && !wanted}
	}
	if !wanted {
		return
	}
	p := l.positions[b.Key]
	if p == nil {
		p = &holding{Position: Position{Key: b.Key}}
		l.positions[b.Key] = p
	}
	p.active = true
	if s := b.split; s != nil {
		l.value(p)
		l.check(p.Inventory.Restate(s.Qty - p.Inventory.Qty()))
		p.Price = market.Price(float64(p.Price) * float64(s.OldShares) / float64(max(1, s.NewShares)))
		p.priced = b.counts + 1 // a fill of the same time may have the old price
		if l.begun {
			s.Fills = len(l.h.Fills)
			l.h.Splits = append(l.h.Splits, *s)
		}
		return
	}
	l.check(p.Inventory.Take(b.Price, b.Qty))
	p.Fees = l.must(p.Fees.Add(b.Fee))
	p.Price, p.priced = b.Price, b.counts
	p.estimated = p.estimated || b.Estimated()
	if l.begun {
		l.h.Fills = append(l.h.Fills, *b.Fill)
	}
}

// value updates the price of p, and returns its unrealised PnL.
func (l *ledger) value(p *holding) market.Notional {
	if t, ok := l.traded[p.Instrument]; ok && t.at >= p.priced {
		p.Price = t.price
		p.priced = t.at
	}
	if m := l.marks[p.Instrument]; m.Time > p.priced {
		p.Price, p.priced = m.Long, m.Time
		if p.Inventory.Qty() < 0 {
			p.Price = m.Short
		}
	}
	return l.must(p.Inventory.Unrealised(p.Price, l.contract(p.Instrument).Multiplier))
}

// listPrices adds a Mark for each instrument whose latest price is a fill outside the selection, so
// that a reader of the History finds the same closing price.
func (l *ledger) listPrices() {
	for i, t := range l.traded {
		if t.unlisted && t.at > l.marks[i].Time {
			l.h.Marks = append(l.h.Marks, Mark{t.at, i, t.price, t.price})
			l.traded[i] = lastTrade{at: t.at, price: t.price}
		}
	}
}

// closeDay adds the rows of the current day. end is the start of the next day that has a record.
func (l *ledger) closeDay(end market.Timestamp) {
	l.listPrices()
	first := len(l.h.Days)
	for _, p := range l.sorted() {
		held := p.Inventory.Qty() != 0
		if !p.active && !held {
			continue
		}
		c := l.contract(p.Instrument)
		row := Day{Start: l.day, Account: p.Account, Strategy: p.Strategy, Currency: c.Currency}
		i := len(l.h.Days) - 1
		same := func(d *Day) bool {
			return d.Account == row.Account && d.Strategy == row.Strategy && d.Currency == row.Currency
		}
		for i >= first && !same(&l.h.Days[i]) {
			i--
		}
		if i < first {
			row.Estimated = slices.ContainsFunc(l.h.Gaps, func(g Gap) bool {
				return g.Account == p.Account && g.To > l.day && g.From < end && l.dayOf(int64(g.From)) <= int64(l.day)
			})
			i, l.h.Days = len(l.h.Days), append(l.h.Days, row)
		}
		d := &l.h.Days[i]
		realised, unrealised := l.must(p.Inventory.Realised(c.Multiplier)), l.value(p)
		gain, fees := l.must(realised.Sub(p.realised)), l.must(p.Fees.Sub(p.fees))
		change := l.must(unrealised.Sub(p.unrealised))
		d.Realised = l.must(d.Realised.Add(gain))
		d.Fees = l.must(d.Fees.Add(fees))
		d.Unrealised = l.must(d.Unrealised.Add(unrealised))
		d.PnL = l.must(l.must(d.PnL.Add(gain)).Add(l.must(change.Sub(fees))))
		d.Estimated = d.Estimated || p.estimated || held && l.marks[p.Instrument].Time < l.day
		*p = holding{Position: p.Position, priced: p.priced, realised: realised, fees: p.Fees, unrealised: unrealised}
	}
}

func (l *ledger) check(err error) { l.err = cmp.Or(l.err, err) }

func (l *ledger) must(n market.Notional, err error) market.Notional {
	l.check(err)
	return n
}
