package orders

import (
	"errors"
	"fmt"
	"math"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// ErrPartial indicates a journal that has failed, is corrupt or lacks durable records. The missing
// records may be fills, so the account must not trade.
var ErrPartial = errors.New("orders: the journal cannot be read completely")

// replay rebuilds the state from the records up to Deps.Settled; later ones may not be durable. Its
// errors wrap ErrPartial.
func (m *Manager) replay() error {
	settled := m.deps.Settled
	if settled == 0 {
		settled = m.deps.Log.Watermark()
	}
	var why error
	if !m.adopt(settled) {
		why = m.fold(settled)
	}
	if why == nil && m.read < settled {
		why = fmt.Errorf("journal ends at record %d, want %d", m.read, settled)
	}
	if s := m.deps.Log.State(); s != journal.OK {
		why = errors.Join(fmt.Errorf("cannot read the order journal while it is %v", s), why)
	}
	if why == nil {
		return nil
	}
	return fmt.Errorf("%w: account %s: %w", ErrPartial, m.deps.Options.Account, why)
}

// fold applies the records up to the LSN settled, and fails on a gap.
func (m *Manager) fold(settled journal.LSN) error {
	if m.deps.Records == nil || settled == 0 {
		return nil
	}
	for r, err := range m.deps.Records {
		switch {
		case err != nil:
			return err
		case m.read == 0 && r.Kind == journal.KindCheckpoint:
			if err := m.load(r); err != nil {
				return err
			}
			if m.read >= settled { // any later records in the checkpoint belong to other accounts
				return nil
			}
			continue
		case r.LSN > settled:
			return nil
		case r.LSN != m.read+1:
			return fmt.Errorf("gap in the journal: record %d follows record %d", r.LSN, m.read)
		}
		if err := m.foldRecord(r); err != nil {
			return err
		}
		m.read = r.LSN
		if m.read == settled {
			return nil // later records may be partly written and look corrupt
		}
	}
	return nil
}

// salvage applies every readable record and skips the rest. In cancel-only mode, finding as many
// orders as possible matters more than accuracy.
func (m *Manager) salvage() {
	last := m.deps.Log.Watermark()
	if m.deps.Log.State() == journal.Corrupt {
		last = math.MaxUint64 // a corrupt journal has no watermark and no writer
	}
	if m.deps.Records == nil {
		return
	}
	for r, err := range m.deps.Records {
		if r.LSN > last {
			return
		}
		switch {
		case err == nil && m.read == 0 && r.Kind == journal.KindCheckpoint:
			_ = m.load(r) // later records are useful even without the checkpoint
			continue
		case err != nil || r.LSN <= m.read:
			continue
		}
		_ = m.foldRecord(r) // skip records that cannot be decoded
		m.read = r.LSN
		if m.read == last {
			return
		}
	}
}

func (m *Manager) foldRecord(r journal.Record) error {
	p := accountState{m: m.machine, nextIn: m.nextIn}
	err := p.foldRecord(r, m.rows)
	m.machine, m.nextIn = p.m, p.nextIn
	return err
}

// foldRecord applies r if it belongs to the account. rows may be nil unless the machine is watched.
func (p *accountState) foldRecord(r journal.Record, rows *blotterBuilder) error {
	if !isOrders(r) {
		return nil
	}
	account, now, in, err := decode(r)
	if err != nil || account != p.m.opt.Account {
		return err
	}
	err = p.fold(r.Epoch, now, in)
	if p.m.watched && r.Kind != kindCommit {
		rows.replayed(p.m, stamp{r.LSN, r.Wall}, in)
	}
	return err
}

// load collects this account's checkpoint parts, and restores the state at the final one.
func (m *Manager) load(r journal.Record) error {
	account, b, covers, err := partOf(r)
	switch {
	case err != nil:
		return err
	case covers == 0:
		if account == m.deps.Options.Account {
			m.loading = append(m.loading, b...)
		}
		return nil
	}
	b, m.loading = m.loading, nil
	if len(b) > 0 { // empty if the checkpoint does not include the account
		p := newAccountState(m.machine.opt)
		if err := p.load(b); err != nil {
			return err
		}
		p.m.partial, p.m.watched = m.machine.partial, m.machine.watched
		m.machine, m.nextIn = p.m, p.nextIn
	}
	m.read = covers
	return nil
}

// count advances a session's inbound sequence number. Deriving it from journal records ensures that
// a report that was not journalled is requested again.
func count(nextIn map[string]uint64, in Input) {
	if _, takeover := in.(TakeOver); takeover {
		clearProgress(nextIn)
	}
	if o, ok := originOf(in); ok {
		o.countIn(nextIn)
	}
}

func (o *Origin) countIn(nextIn map[string]uint64) {
	if o.Session != "" && o.Seq > 0 {
		nextIn[o.Session] = o.Seq + 1
	}
}

func originOf(in Input) (Origin, bool) {
	switch v := in.(type) {
	case Report:
		return v.Origin, true
	case *Report:
		return v.Origin, true
	case Answer:
		return v.report.Origin, v.kind == found
	case CancelReject, BusinessReject, SessionReject, MassEnd, MassCancelAck, Missed, PositionReport, PositionsUnavailable, Link, Cursor:
		return v.(interface{ origin() Origin }).origin(), true
	default:
		return Origin{}, false
	}
}

// OpenToClose returns a Manager that only cancels orders, for an account whose journal is damaged
// or stalled. The error argument describes that failure. The Manager cancels every order that it
// finds in the readable records or at the venue.
//
// Its state may be wrong, so it does not update the risk checks, write to the journal or report the
// account as reconciled. OpenToClose returns ErrParts or ErrIdentity for invalid dependencies.
func OpenToClose(p Deps, now risk.Reading, why error) (*Manager, error) {
	m, err := newManager(p, now)
	if err != nil {
		return nil, err
	}
	m.deps.Gate, m.deps.Log = denyingGate{}, readOnly{p.Log}
	m.partial, m.dead, m.machine.partial, m.deps.Block = why, true, true, 0
	m.salvage()
	if p.Events.JournalDead != nil {
		p.Events.JournalDead(p.Log.State(), why)
	}
	m.begin()
	return m, nil
}

// denyingGate rejects every order and ignores all updates.
type denyingGate struct{}

func (denyingGate) Check(risk.Intent, risk.Reading) (risk.Permit, error) {
	return risk.Permit{}, ErrPartial
}
func (denyingGate) Veto(market.ClOrdID)                   {}
func (denyingGate) Hold(risk.Held)                        {}
func (denyingGate) Execute(risk.Execution)                {}
func (denyingGate) Restore([]risk.Position, []risk.Held)  {}
func (denyingGate) Count(risk.Deed, string, risk.Reading) {}
func (denyingGate) Watch(risk.Reading)                    {}
func (denyingGate) Break(risk.Mode)                       {}
func (denyingGate) TakeOver()                             {}

// readOnly is a Log that rejects appends.
type readOnly struct{ Log }

// Append refuses every record.
func (readOnly) Append(journal.Kind, uint8, []byte) (journal.LSN, error) { return 0, ErrPartial }

func (o Origin) origin() Origin { return o }
