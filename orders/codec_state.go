package orders

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/market"
)

// stateVersion is the version of an account's state in a checkpoint.
// Versions 5 to 12 each append fields to the version before, which is still read.
const (
	stateVersion        = 12
	levelStateVersion   = 11 // written for a state without the fallback of a stop
	datedStateVersion   = 10 // written for an account that has never journalled a protection
	undatedStateVersion = 9  // written for a state without times of executions or attributions either
	plainStateVersion   = 8  // written for a state without commits either
	oldestStateVersion  = 4
)

var (
	errState  = errors.New("invalid checkpoint data")
	errSum    = errors.New("checksum mismatch")
	errDigest = errors.New("the order state restored from the checkpoint does not match its stored hash")
)

// accountState is the result of replaying one account: its machine and each session's next inbound
// sequence number.
type accountState struct {
	m      *Machine
	nextIn map[string]uint64

	// verifyOnly makes load leave the pages in its input, without an index. The state is then good
	// only for its digest.
	verifyOnly bool
}

func newAccountState(o Options) *accountState {
	return &accountState{m: NewMachine(o), nextIn: map[string]uint64{}}
}

// fold applies a record that was written in the given journal epoch.
func (p *accountState) fold(epoch uint32, now int64, in Input) error {
	if part, is := in.(copyPart); is {
		return p.takePart(part)
	}
	if part, is := in.(commitPart); is {
		return p.m.commits.fold(epoch, part)
	}
	p.m.epoch = epoch
	p.m.Fold(now, in)
	count(p.nextIn, in)
	return nil
}

// isOrders reports whether this package wrote r.
func isOrders(r journal.Record) bool { return r.Kind >= KindIntent && r.Kind <= kindCommit }

// An encoded state consists of the version, the fields, the machine's digest and a SHA-256 of all
// three. The digest verifies decoding; the checksum also covers fields that the digest omits.
const sumSize = sha256.Size

// orderSizeGuess is enough for most encoded orders, with their keys.
const orderSizeGuess = 512

// lowestVersion returns the lowest version that can represent the state, so that older standbys can read it.
func (m *Machine) lowestVersion() byte {
	switch {
	case len(m.fallbacks) > 0:
		return stateVersion
	case m.hasProtections:
		return levelStateVersion
	case m.dated:
		return datedStateVersion
	case !m.commits.empty():
		return undatedStateVersion
	}
	return plainStateVersion
}

// encode appends the whole state to buf, which is empty.
func (p *accountState) encode(buf []byte) []byte {
	size := 0
	for _, page := range p.m.archive.pages {
		size += len(page.data) + 32
	}
	buf = slices.Grow(buf, size+orderSizeGuess*len(p.m.orders)) // growing in steps would copy all pages several times
	version := p.m.lowestVersion()
	s := stateCoder{Buf: append(buf, version), at: map[*order]int64{nil: -1}}
	for i, o := range p.m.orders {
		s.at[o] = int64(i)
	}
	s.state(p)
	s.sinceVersion5(p.m)
	s.sinceVersion6(p.m)
	s.sinceVersion7(p.m)
	s.sinceVersion8(p.m)
	if version >= undatedStateVersion {
		s.commitStore(&p.m.commits)
	}
	if version >= datedStateVersion {
		s.sinceVersion10(p.m)
	}
	if version >= levelStateVersion {
		s.sinceVersion11(p.m)
	}
	if version >= stateVersion {
		s.sinceVersion12(p.m)
	}
	digest := p.m.Digest()
	b := append(s.Buf, digest[:]...)
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

// load decodes b into an empty state. If it returns ErrRecord, p must be discarded.
func (p *accountState) load(b []byte) error {
	if len(b) < 1+2*sumSize || b[0] < oldestStateVersion || b[0] > stateVersion {
		return fmt.Errorf("%w: checkpoint (%d bytes) is truncated, or its format version is not in the range %d to %d", ErrRecord, len(b), oldestStateVersion, stateVersion)
	}
	b, sum := b[:len(b)-sumSize], b[len(b)-sumSize:]
	if sha256.Sum256(b) != [sumSize]byte(sum) {
		return fmt.Errorf("%w: checkpoint state: %w", ErrRecord, errSum)
	}
	b, digest := b[:len(b)-sumSize], b[len(b)-sumSize:]
	if err := p.read(b[0], b[1:]); err != nil {
		return err
	}
	if p.m.Digest() != [sumSize]byte(digest) {
		return fmt.Errorf("%w: checkpoint state: %w", ErrRecord, errDigest)
	}
	return nil
}

// read decodes the fields of a state of the given version.
func (p *accountState) read(version byte, b []byte) error {
	s := stateCoder{coder: coder{Codec: binenc.Codec{Buf: b, Reading: true}}, verifyOnly: p.verifyOnly}
	s.state(p)
	if version == oldestStateVersion {
		p.m.upgradeVersion4()
	} else {
		s.sinceVersion5(p.m)
	}
	if version >= 6 {
		s.sinceVersion6(p.m)
	}
	if version >= 7 {
		s.sinceVersion7(p.m)
	} else {
		for _, o := range p.m.orders {
			o.serial = p.m.created
			p.m.created++
		}
	}
	if version >= 8 {
		s.sinceVersion8(p.m)
	}
	if version >= 9 {
		s.commitStore(&p.m.commits)
	}
	if version >= 10 {
		p.m.dated = true
		s.sinceVersion10(p.m)
	}
	if version >= 11 {
		p.m.hasProtections = true
		s.sinceVersion11(p.m)
	}
	if version >= 12 {
		s.sinceVersion12(p.m)
	}
	if s.Err == nil && len(s.Buf) != 0 {
		s.Err = errState
	}
	if s.Err != nil {
		return fmt.Errorf("%w: checkpoint state: %w", ErrRecord, s.Err)
	}
	for _, o := range p.m.orders {
		if o.phantom && !o.toldClosed {
			p.m.sought++
		}
	}
	p.m.restoreKeys()
	if !p.verifyOnly {
		p.m.archive.moveAllGroups()
	}
	return nil
}

// restoreKeys tells each order of a checkpoint which keys it has.
func (m *Machine) restoreKeys() {
	execs, causes := maps.Collect(m.execs.All()), maps.Collect(m.causes.All())
	for _, key := range slices.SortedFunc(maps.Keys(execs), compareExecs) {
		execs[key].execKeys = append(execs[key].execKeys, key)
	}
	for _, key := range slices.SortedFunc(maps.Keys(causes), compareKeys) {
		if o := causes[key]; key.cause != o.cause {
			o.replaceCauses = append(o.replaceCauses, key.cause)
		}
	}
}

// stateCoder reads or writes an account's state. It refers to orders by their index in creation
// order.
type stateCoder struct {
	coder
	at     map[*order]int64 // used when writing
	orders []*order         // used when reading
	pages  pageReader

	verifyOnly bool // see accountState
}

func (s *stateCoder) state(p *accountState) {
	m := p.m
	for _, n := range []*uint64{&m.lastDifference, &m.executed, &m.changes, &m.lists} {
		s.uint(n)
	}
	number64(&s.coder, &m.unknowns)
	number64(&s.coder, &m.foreigns)
	small(&s.coder, &m.session)
	s.bool(&m.listWhole)
	s.bool(&m.listing)
	narrowInt(s, &m.epoch)
	list(s, &m.blocks, s.block)
	number64(&s.coder, &m.phantoms)
	number64(&s.coder, &m.answers)
	narrowInt(s, &m.round)
	narrowInt(s, &m.day)
	s.int(&m.dayStart)
	s.uint(&m.takeover)
	s.bool(&m.takingOver)
	s.int(&m.now)
	list(s, &m.orders, func(o **order) {
		if *o == nil {
			*o = &order{}
		}
		s.one(*o)
	})
	s.orders = m.orders
	list(s, &m.live, s.ref)
	orderKeys(s, &m.ids, cmp.Compare, func(k *market.ClOrdID) { code(&s.coder, k) })
	orderKeys(s, &m.oids, cmp.Compare, func(k *string) { code(&s.coder, k) })
	orderKeys(s, &m.causes, compareKeys, s.key)
	orderKeys(s, &m.execs, compareExecs, s.execKey)
	table(s, m.pos, market.Instrument.Compare, s.instrument, func(q *market.Qty) { number64(&s.coder, q) })
	table(s, m.unknown, market.Instrument.Compare, s.instrument, func(n *int) { number64(&s.coder, n) })
	table(s, m.carried, positionKey.compare, func(k *positionKey) { code(&s.coder, &k.strategy); s.instrument(&k.instrument) }, s.stock)
	table(s, m.spent, cmp.Compare, func(k *string) { code(&s.coder, k) }, func(n *idRank) { narrowInt(s, &n.epoch); s.uint(&n.seq) })
	table(s, p.nextIn, cmp.Compare, func(k *string) { code(&s.coder, k) }, s.uint)
}

func (s *stateCoder) sinceVersion5(m *Machine) {
	for _, o := range m.orders {
		s.bool(&o.arrived)
	}
	s.reports(m)
	table(s, m.adjustments, cmp.Compare, func(k *string) { code(&s.coder, k) }, s.adjustment)
	s.mismatches(&m.mismatches)
	s.bool(&m.reset)
}

// reports reads or writes the reports that were applied, as one list for all orders.
func (s *stateCoder) reports(m *Machine) {
	type entry struct {
		of *order
		seenReport
	}
	var all []entry
	for _, o := range m.orders {
		for _, r := range o.seen.sorted() {
			all = append(all, entry{o, r})
		}
	}
	list(s, &all, func(e *entry) {
		s.ref(&e.of)
		code(&s.coder, &e.exec)
		small(&s.coder, &e.kind)
		number64(&s.coder, &e.cum)
		if e.of == nil {
			s.fail()
		} else if s.Reading {
			e.of.seen.put(e.reportKey, e.cum)
		}
	})
}

func (s *stateCoder) sinceVersion6(m *Machine) {
	for _, o := range m.orders {
		for i := range o.reqs {
			number64(&s.coder, &o.reqs[i].stop)
		}
		for i := range o.execs {
			s.notional(&o.execs[i].fee)
		}
		for i := range o.parked {
			s.notional(&o.parked[i].fee)
			s.bool(&o.parked[i].hasFee)
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		s.notional(&m.carried[key].fees)
	}
	table(s, m.brackets, compareKeys, s.key, s.exits)
}

func (s *stateCoder) sinceVersion7(m *Machine) {
	s.uint(&m.created)
	for _, o := range m.orders {
		s.uint(&o.serial)
	}
	list(s, &m.archive.pages, func(p **page) {
		if *p == nil {
			*p = &page{}
		}
		s.page(*p, m)
	})
	if s.Reading {
		m.archive.index.sort()
	}
	byNumber := func(a, b *page) int { return cmp.Compare(a.number, b.number) }
	if !slices.IsSortedFunc(m.orders, bySerial) || !slices.IsSortedFunc(m.archive.pages, byNumber) {
		s.fail()
	}
}

func (s *stateCoder) sinceVersion8(m *Machine) {
	table(s, m.stops, compareKeys, s.key, s.stop)
	s.bool(&m.copied)
	if n := s.Len(len(m.incoming)); s.Reading && n > 0 {
		m.incoming = make([]byte, n)
	}
	s.Fixed(m.incoming)
	s.bool(&m.takeoverOnce)
	table(s, m.hadStop, positionKey.compare, func(k *positionKey) { code(&s.coder, &k.strategy); s.instrument(&k.instrument) }, s.bool)
	table(s, m.takeoverFills, market.Instrument.Compare, s.instrument, func(q *market.Qty) { number64(&s.coder, q) })
	table(s, m.stopCancels, compareKeys, s.key, s.stopCancel)
	for _, key := range slices.SortedFunc(maps.Keys(m.brackets), compareKeys) {
		exits := m.brackets[key]
		if number64(&s.coder, &exits.Trail); s.Reading {
			m.brackets[key] = exits
		}
	}
}

// sinceVersion10 covers the attributions of orders, and the times and fee sources of executions. A
// page has its own.
func (s *stateCoder) sinceVersion10(m *Machine) {
	for _, o := range m.orders {
		s.attribution(&o.attribution)
		for i := range o.execs {
			number64(&s.coder, &o.execs[i].time)
			s.bool(&o.execs[i].feeStated)
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		number64(&s.coder, &m.carried[key].opened)
	}
	s.eventTimes(&m.commits)
}

func (s *stateCoder) sinceVersion11(m *Machine) {
	s.bool(&m.dated)
	table(s, m.protections, exitKey.compare, s.exitKey, s.protection)
}

func (s *stateCoder) sinceVersion12(m *Machine) {
	s.bool(&m.hasProtections)
	table(s, m.fallbacks, compareKeys, s.key, s.fallback)
}

// page reads or writes a page. Reading also validates it and adds its keys to m's index, and
// leaves its data in the input.
func (s *stateCoder) page(p *page, m *Machine) {
	s.uint(&p.number)
	list(s, &p.overs, s.int)
	n := s.Len(len(p.data))
	if !s.Reading {
		s.Fixed(p.data)
		runtime.KeepAlive(p)
		return
	}
	if s.Err != nil {
		return
	}
	p.data, s.Buf = s.Buf[:n], s.Buf[n:]
	orders, err := s.pages.decode(p)
	if err != nil {
		s.Failf("page %d: %w", p.number, err)
		return
	}
	if m.opt.progress != nil {
		m.opt.progress()
	}
	p.summarize(orders)
	if !s.verifyOnly {
		m.archive.index.loadPage(p.number, orders)
	}
}

// upgradeVersion4 derives the fields that version 4 lacks. It kept neither type nor CumQty of a
// report, so each gets the most that its order is known to have executed, busted fills included.
func (m *Machine) upgradeVersion4() {
	most := map[*order]market.Qty{}
	for _, o := range m.orders {
		for i := range o.execs {
			most[o] = sumQty(most[o], o.execs[i].qty)
		}
	}
	for k, o := range m.execs.All() {
		o.arrived = true
		o.seen.put(reportKey{exec: k.id}, max(most[o], o.greatest))
	}
}

func (s *stateCoder) one(o *order) {
	s.order(&o.New)
	s.cause(&o.cause)
	number64(&s.coder, &o.ttl)
	code(&s.coder, &o.oid)
	for _, q := range []*market.Qty{&o.qty, &o.cum, &o.greatest, &o.worst, &o.synthetic, &o.toldQty} {
		number64(&s.coder, q)
	}
	number64(&s.coder, &o.px)
	number64(&s.coder, &o.toldPrice)
	s.int(&o.cost.hi)
	s.uint(&o.cost.lo)
	list(s, &o.execs, s.execution)
	list(s, &o.aliases, func(a *alias) { code(&s.coder, &a.id); number64(&s.coder, &a.idx) })
	list(s, &o.parked, s.correction)
	list(s, &o.reqs, s.request)
	code(&s.coder, &o.why)
	small(&s.coder, &o.w)
	narrowInt(s, &o.doubts)
	for _, b := range []*bool{
		&o.foreign, &o.phantom, &o.signed, &o.recovered, &o.paper, &o.closing, &o.again, &o.stuck, &o.listed, &o.toldUnknown, &o.toldClosed, &o.toldDoubt,
	} {
		s.bool(b)
	}
	s.uint(&o.difference)
	narrowInt(s, &o.tries)
	narrowInt(s, &o.absents)
	s.int(&o.absentAt)
	narrowInt(s, &o.round)
	narrowInt(s, &o.named)
	s.int(&o.heard)
	s.int(&o.over)
}

func (s *stateCoder) stock(v **carried) {
	if *v == nil {
		*v = &carried{}
	}
	sum, _ := (*v).inventory.AppendBinary(nil)
	written := string(sum)
	code(&s.coder, &written)
	if err := (*v).inventory.UnmarshalBinary([]byte(written)); err != nil {
		s.fail()
	}
	number64(&s.coder, &(*v).executions)
	for _, t := range []*turnover{&(*v).bought, &(*v).sold} {
		number64(&s.coder, &t.qty)
		s.int(&t.cost.hi)
		s.uint(&t.cost.lo)
	}
}

func (s *stateCoder) execution(e *execution) {
	code(&s.coder, &e.id)
	s.uint(&e.nth)
	number64(&s.coder, &e.qty)
	number64(&s.coder, &e.px)
	narrowInt(s, &e.day)
	s.bool(&e.gone)
	s.bool(&e.synthetic)
	s.bool(&e.stocked)
}

func (s *stateCoder) correction(v *correction) {
	code(&s.coder, &v.id)
	code(&s.coder, &v.ref)
	number64(&s.coder, &v.qty)
	number64(&s.coder, &v.px)
	s.bool(&v.bust)
}

func (s *stateCoder) request(q *request) {
	code(&s.coder, &q.id)
	code(&s.coder, &q.orig)
	number64(&s.coder, &q.qty)
	number64(&s.coder, &q.px)
	small(&s.coder, &q.kind)
	small(&s.coder, &q.ev)
	s.bool(&q.held)
	s.bool(&q.again)
	s.int(&q.due)
}

func (s *stateCoder) block(b *block) {
	code(&s.coder, &b.group)
	narrowInt(s, &b.epoch)
	s.uint(&b.from)
	s.uint(&b.to)
}

func (s *stateCoder) execKey(k *execKey) {
	code(&s.coder, &k.id)
	s.instrument(&k.sym)
	narrowInt(s, &k.day)
}

func compareKeys(a, b idempotencyKey) int {
	return cmp.Or(cmp.Compare(a.strategy, b.strategy), slices.Compare(a.cause[:], b.cause[:]))
}

func compareExecs(a, b execKey) int {
	return cmp.Or(cmp.Compare(a.id, b.id), a.sym.Compare(b.sym), cmp.Compare(a.day, b.day))
}

// ref reads or writes an order's index, with -1 for nil.
func (s *stateCoder) ref(o **order) {
	if !s.Reading {
		n := s.at[*o]
		s.int(&n)
		return
	}
	var n int64
	s.int(&n)
	switch {
	case n >= 0 && n < int64(len(s.orders)):
		*o = s.orders[n]
	case n != -1:
		s.fail()
	}
}

func (s *stateCoder) fail() { s.Failf("%w", errState) }

// narrowInt reads or writes an integer of fewer than 64 bits, and fails on overflow.
func narrowInt[N ~int8 | ~int32 | ~uint16 | ~uint32](s *stateCoder, v *N) {
	n := int64(*v)
	s.int(&n)
	if *v = N(n); int64(*v) != n {
		s.fail()
	}
}

// list reads or writes a slice. A corrupt length cannot cause a large allocation.
func list[T any](s *stateCoder, v *[]T, one func(*T)) {
	n := s.Len(len(*v))
	if s.Reading && n > 0 {
		*v = make([]T, 0, min(n, 4096))
	}
	for i := 0; i < n && s.Err == nil; i++ {
		if s.Reading {
			var zero T
			*v = append(*v, zero)
		}
		one(&(*v)[i])
	}
}

// table reads or writes a map in key order.
func table[K comparable, V any](s *stateCoder, m map[K]V, order func(a, b K) int, key func(*K), value func(*V)) {
	n := s.Len(len(m))
	if !s.Reading {
		for _, k := range slices.SortedFunc(maps.Keys(m), order) {
			v := m[k]
			key(&k)
			value(&v)
		}
		return
	}
	for i := 0; i < n && s.Err == nil; i++ {
		var k K
		var v V
		key(&k)
		value(&v)
		m[k] = v
	}
	if s.Err == nil && len(m) != n {
		s.fail() // duplicate key
	}
}

// orderKeys encodes or decodes a table that maps keys to orders.
func orderKeys[K comparable](s *stateCoder, t *keyTable[K], compare func(a, b K) int, key func(*K)) {
	all := make(map[K]*order, t.Len())
	maps.Insert(all, t.All())
	if table(s, all, compare, key, s.ref); !s.Reading {
		return
	}
	for k, o := range all {
		if o != nil { // an old checkpoint has the ExecIDs of reports without an order
			t.Set(k, o)
		}
	}
}
