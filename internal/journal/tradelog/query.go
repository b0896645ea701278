package tradelog

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
)

// skew bounds how far a record's time is from any member's clock, for choosing the Books at which a
// query starts, and the end of one that ends now.
const skew = market.Timestamp(time.Minute)

// Firm is what a query needs of a cluster.
type Firm struct {
	Now      market.Timestamp
	Accounts []market.Account // for which missing records are a Gap
	Day      func(wall int64) int64
	// Amendable is how long after a fill a bust or correction is still booked.
	Amendable time.Duration
	// Ask returns the answer of every member, each from ReadAll. The query consumes their pages.
	Ask func(Request) []Part
}

// Part is a member's answer to a Request.
type Part struct {
	Pages [][]byte // the Records of each
	Err   error    // names the member
}

// maxRead bounds the bytes that a query takes from all members together, and so its memory on a
// node that trades. The decoded records take up to four times as much.
const maxRead = 128 << 20

// ErrTooLarge means that a query would take too much memory.
var ErrTooLarge = errors.New("the period and the days around it have more than 128 MiB of trade history, " +
	"counting each member's copy of a fill, which would take too much of the node's memory; " +
	"select a shorter period or one account (selecting a strategy does not help)")

// ReadAll collects the pages that read returns. The calls for one Request of a Firm share its limit.
func ReadAll(q Request, read func(Request) (Page, error)) Part {
	var part Part
	taken := cmp.Or(q.taken, new(atomic.Int64))
	for {
		p, err := read(q)
		if err != nil {
			return Part{Err: err}
		}
		if taken.Add(int64(len(p.Records))) > maxRead {
			return Part{Err: ErrTooLarge}
		}
		part.Pages = append(part.Pages, p.Records)
		if p.Next <= q.Next {
			return part
		}
		q.Next = p.Next
	}
}

// Query merges the members' records. It fails only with ErrTooLarge, or if an amount overflows.
func (f Firm) Query(q Query) (*History, error) {
	endsNow := q.To == 0 || q.To > f.Now
	if endsNow {
		q.To = f.Now + 1
	}
	c := f.read(q, "") // the fills of other accounts are prices too
	if c.tooLarge && q.Account != "" {
		c = f.read(q, q.Account)
	}
	if c.tooLarge {
		return nil, ErrTooLarge
	}
	if endsNow {
		q.To = c.endWith(q.Current, f.Now)
		if q.StartsNow {
			q.From = q.To
		}
	}
	if q.From == 0 {
		q.From = c.begins(q)
	}
	h := &History{From: q.From, To: q.To, Contracts: map[market.Instrument]Contract{}, Unreachable: c.unreachable}
	books := newLedger(h, f.Day, c.contracts, q.selects)
	var all []booking
	for _, name := range slices.Sorted(maps.Keys(c.accounts)) {
		a, m := c.accounts[name], c.merged[name]
		selected := slices.Contains(f.Accounts, name)
		if m.start != nil {
			books.open(m.start.Positions)
		}
		var latest market.Timestamp
		all = slices.Grow(all, len(m.bookings))
		for _, b := range m.bookings {
			latest = max(latest, b.Time)
			b.counts = latest
			if latest < q.To && (b.Qty != 0 || b.split != nil) {
				all = append(all, b)
				selected = selected || q.selects(b.Key)
			}
		}
		m.bookings = nil // frees them
		if selected {
			h.addActivity(a, m.gaps, q.selects)
		}
	}
	slices.SortStableFunc(all, func(a, b booking) int { return cmp.Compare(a.counts, b.counts) })
	slices.SortStableFunc(c.marks, func(a, b Mark) int { return cmp.Compare(a.Time, b.Time) })
	slices.SortStableFunc(h.Lapses, func(a, b Lapse) int { return cmp.Compare(a.Time, b.Time) })
	slices.SortStableFunc(h.Outages, func(a, b Outage) int { return cmp.Compare(a.From, b.From) })
	slices.SortStableFunc(h.Gaps, func(a, b Gap) int { return cmp.Compare(a.From, b.From) })
	return h, books.run(all, slices.Compact(c.marks))
}

func (q Query) selects(k Key) bool {
	return (q.Account == "" || k.Account == q.Account) && (q.Strategy == "" || k.Strategy == q.Strategy)
}

// read collects the records that the period of q needs, of one account or, if it is empty, of all.
func (f Firm) read(q Query, account market.Account) *collection {
	late := int64(f.Amendable)
	r := Request{Since: int64(max(0, q.From-skew)), Until: int64(q.To) + late, Account: account}
	c := f.collect(r)
	if c.partial && r.Since > 0 && !c.tooLarge {
		r.Since = max(0, r.Since-late)
		c = f.collect(r)
	}
	return c
}

// collection holds the decoded answers to a Request.
type collection struct {
	accounts    map[market.Account]*account
	merged      map[market.Account]*merged
	contracts   map[market.Instrument]Contract
	marks       []Mark
	unreachable []string
	partial     bool
	tooLarge    bool
}

func (f Firm) collect(r Request) *collection {
	c := &collection{
		accounts: map[market.Account]*account{}, merged: map[market.Account]*merged{},
		contracts: map[market.Instrument]Contract{},
	}
	for _, name := range f.Accounts {
		c.account(name)
	}
	r.taken = new(atomic.Int64)
	parts := f.Ask(r)
	if r.taken.Load() > maxRead {
		return &collection{tooLarge: true}
	}
	for member, part := range parts {
		for i, page := range part.Pages {
			part.Pages[i] = nil // frees it
			part.Err = cmp.Or(part.Err, c.decode(member, page))
		}
		if part.Err != nil {
			c.unreachable = append(c.unreachable, part.Err.Error())
		}
	}
	for name, a := range c.accounts {
		m := a.merge(market.Timestamp(r.Since), f.Now)
		if a.end == nil && slices.Contains(f.Accounts, name) || m.start == nil {
			m.gaps = append(m.gaps, Gap{name, m.known, f.Now + 1, gapOwner})
		}
		a.charges.attach(m.bookings)
		a.executions = nil // frees the versions that were not booked
		c.merged[name], c.partial = m, c.partial || m.partial
	}
	return c
}

func (c *collection) account(name market.Account) *account {
	a := c.accounts[name]
	if a == nil {
		a = &account{name: name, owner: -1, charges: charges{}}
		c.accounts[name] = a
	}
	return a
}

func (c *collection) decode(member int, page []byte) error {
	var d coder
	for e, err := range eachEncoded(page) {
		if err != nil {
			return err
		}
		r, err := d.decode(e)
		if err != nil {
			return err
		}
		switch v := r.(type) {
		case nil:
		case *Mark:
			c.marks = append(c.marks, *v)
		case *listing:
			c.contracts[v.instrument] = v.Contract
		default:
			_, name := r.header()
			c.account(*name).add(member, r)
		}
	}
	return nil
}

func (a *account) add(member int, r Record) {
	switch v := r.(type) {
	case *Execution:
		a.executions = append(a.executions, version{v, member})
	case *Charge:
		a.charges.add(v)
	case *Books:
		a.books = append(a.books, v)
	case *Restatement:
		a.splits = append(a.splits, v)
	case *Lapse:
		a.lapses = append(a.lapses, v)
	case *Outage:
		a.outages = append(a.outages, v)
	case *head:
		a.heads = append(a.heads, v)
		if v.owned && v.current && (a.end == nil || v.Point.compare(a.end.Point) > 0) {
			a.end, a.owner = v, member
		}
	}
}

// begins returns the earliest time in the history of the accounts of q, or q.To if that is earlier.
func (c *collection) begins(q Query) market.Timestamp {
	latest := q.To
	for name, m := range c.merged {
		if q.Account != "" && name != q.Account {
			continue
		}
		if m.start != nil {
			latest = min(latest, m.start.At)
		}
		if len(m.bookings) > 0 {
			latest = min(latest, m.bookings[0].Time)
		}
	}
	return latest
}

// endWith adds the current marks after all other records, and returns the end of a period that ends
// now. The members answer after now, and they and the venues have their own clocks, so the latest
// samples and fills are often later.
func (c *collection) endWith(current []Mark, now market.Timestamp) market.Timestamp {
	last := now
	follow := func(at market.Timestamp) {
		if at < now+skew {
			last = max(last, at+1)
		}
	}
	for _, m := range c.marks {
		follow(m.Time)
	}
	for _, m := range c.merged {
		for _, b := range m.bookings {
			follow(b.Time)
		}
	}
	for _, m := range current {
		m.Time = last
		c.marks = append(c.marks, m)
	}
	return last + 1
}

// addActivity adds an account's lapses, outages and gaps in the period, each once.
func (h *History) addActivity(a *account, gaps []Gap, wanted func(Key) bool) {
	slices.SortFunc(a.lapses, func(x, y *Lapse) int {
		return cmp.Or(cmp.Compare(x.Time, y.Time), cmp.Compare(y.Count, x.Count))
	})
	for _, l := range slices.CompactFunc(a.lapses, func(x, y *Lapse) bool { return x.Time == y.Time }) {
		if wanted(l.Key) && h.From <= l.Time && l.Time < h.To {
			h.Lapses = append(h.Lapses, *l)
		}
	}
	slices.SortFunc(a.outages, func(x, y *Outage) int {
		return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(y.To, x.To))
	})
	for _, o := range slices.CompactFunc(a.outages, func(x, y *Outage) bool { return x.From == y.From }) {
		if from, to := max(knownFrom(o, gaps), h.From), min(o.To, h.To); from < to {
			h.Outages = append(h.Outages, Outage{o.Account, from, to, o.Mode, o.Reason})
		}
	}
	for _, g := range gaps {
		g.From = min(g.From, g.To-1) // the members' clocks may differ
		if from, to := max(g.From, h.From), min(g.To, h.To); from < to {
			h.Gaps = append(h.Gaps, Gap{g.Account, from, to, g.Reason})
		}
	}
}

// knownFrom returns the time from which an outage is certain. A restored journal has no sign of an
// owner after its backup, although one may have traded until the takeover.
func knownFrom(o *Outage, gaps []Gap) market.Timestamp {
	from := o.From
	for _, g := range gaps {
		if o.Reason == activity.NoOwner && g.Reason == gapTakeover && g.From < o.To {
			from = max(from, g.To)
		}
	}
	return from
}
