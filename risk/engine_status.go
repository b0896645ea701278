package risk

import (
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// Status is an immutable snapshot of the node's risk state, refreshed by each call of
// [Holder.Step]. Kill switches and the node's right to trade can change between refreshes; use
// [Engine.Gatez] for their current state.
type Status struct {
	Node        string
	Incarnation uint64 // 0 until the node is registered in the ledger
	Term        uint64 // latest term opened by a leader; 0 if none
	Epoch       uint64 // increases with each mode change
	Revision    uint64 // increases with each change to limits, latches or modes
	Index       uint64 // index of the last applied entry
	Phase       string // TERM_OPENING, COLLECT, RECONCILING, REDUCE_ONLY, OPEN, TRIPPED or WAITING
	SeedHash    string // hash of the cluster's initial limits
	SeedDiffers bool   // this node's configured limits differ from the initial ones
	Firm        Mode
	Accounts    []AccountStatus
	OpenedAt    market.Timestamp // 0 while not open
	ShutAt      market.Timestamp // when the node last stopped being open
	Logged      map[string]bool  // IDs of the latches that have been replicated
	Waiting     []WaitingScope   // in the whole cluster, sorted
	Unapplied   []Limit          // the edits of this node's configured limits that only an operator can apply
	since       map[Reason]int64
	approvals   []PendingApproval
}

// AccountStatus is the risk state of one account.
type AccountStatus struct {
	Account market.Account
	Owner   string // the owning node, if any
	Session bool   // the venue session is up
	Unknown int    // orders in an unknown state at the last reconciliation
	Mode    Mode   // effective mode when the snapshot was taken
	Why     []Reason
	// VacantSince is when the account's latest [Vacancy] began, or 0 if that is not known or a
	// planned move has followed. It is runtime plumbing.
	VacantSince market.Timestamp `json:"-"`
}

// Reason is the cause of a trading restriction and the scope it applies to.
type Reason struct {
	Code  Code
	Scope Scope
}

// Status returns the latest snapshot of the node's risk state, or nil before the first call of
// [Holder.Step]. It is safe for concurrent use.
func (e *Engine) Status() *Status { return e.status.Load() }

// Confirm records that the kill switch with the given ID has taken effect at the venue: no order
// sent before it was activated is still in flight. The record is never cleared. Call it once the
// order manager has seen the kill switch and the venue has either answered a later request or ended
// the session.
func (e *Engine) Confirm(tripID string) {
	for {
		old := e.confirmed.Load()
		next := map[string]bool{tripID: true}
		if old != nil {
			maps.Copy(next, *old)
		}
		if e.confirmed.CompareAndSwap(old, &next) {
			return
		}
	}
}

// Confirmed reports whether the kill switch activation with the given ID is known to have taken
// effect at the venue; see [Engine.Confirm].
func (e *Engine) Confirmed(tripID string) bool {
	p := e.confirmed.Load()
	return p != nil && (*p)[tripID]
}

// Mode returns an account's effective trading mode and all reasons for it, strictest first. An
// unknown account is CLOSED. It is lock-free and safe for concurrent use.
func (e *Engine) Mode(a market.Account, now Reading) (Mode, []Reason) {
	return e.accountMode(e.gates[a], a, now)
}

// accountMode is Mode for an account whose gate is g, which may be nil.
func (e *Engine) accountMode(g *Gate, a market.Account, now Reading) (Mode, []Reason) {
	if g == nil {
		return Closed, []Reason{{CodeNoAccount, AccountScope(a)}}
	}
	var all causes
	local, code := g.localMode()
	all.add(local, code, AccountScope(a))
	if v := g.view.Load(); v == nil {
		all.add(Closed, CodeTermOpening, Firm)
	} else {
		all.add(v.mode, v.why, v.scope)
	}
	all.add(g.valuationMode())
	if e.latches.Load() != nil {
		all.add(e.latched(AccountScope(a)))
	}
	if p := e.permission.Load(); !p.valid(now) || p.Term != e.logTerm.Load() {
		m := CancelOnly
		if p == nil || now.Mono >= e.closesAt(p) {
			m = Closed
		}
		all.add(m, CodeNoPermission, AccountScope(a))
	}
	return all.mode(), all.why
}

// LeaseEnding reports whether the node's lease is still valid, but its renewal is overdue by half the
// time that it may be. It is runtime plumbing, and is safe for concurrent use.
func (e *Engine) LeaseEnding(now Reading) bool {
	p, margin := e.permission.Load(), (e.cfg.Permission.TTL-e.cfg.Permission.Renew)/2
	return p.valid(now) && p.Until.Mono-now.Mono < int64(margin)
}

// ModeOf returns the trading mode of one strategy in one instrument, and the reasons for it. Unlike
// [Engine.Mode], it includes kill switches and exceeded limits that affect only part of the
// account. With the zero Instrument it returns the mode that applies to the strategy as a whole. It
// is lock-free and safe for concurrent use.
func (e *Engine) ModeOf(a market.Account, strategy string, i market.Instrument, now Reading) (Mode, []Reason) {
	g := e.gates[a]
	mode, why := e.accountMode(g, a, now)
	if e.latches.Load() == nil && g.restrictedView() == nil {
		return mode, why
	}
	all := causes{mode.Severity(), why}
	k := Scope{string(a), strategy, All}
	if i.Valid() {
		k.Instrument = i.String()
		if at, code := e.restriction(a, strategy, i); at != nil {
			all.add(ReduceOnly, code, *at)
		}
	}
	if m, code, at := e.latched(k); !all.named(Reason{code, at}) {
		all.add(m, code, at)
	}
	return all.mode(), all.why
}

// ModeVariesByInstrument reports whether the trading mode of account a may differ between
// instruments. While it is false, one call of [Engine.ModeOf] with the zero Instrument gives a
// strategy's mode for all instruments. It is safe for concurrent use.
func (e *Engine) ModeVariesByInstrument(a market.Account) bool {
	ofInstrument := func(l Latch) bool { return l.Scope.Instrument != All }
	return e.gates[a].restrictedView() != nil || slices.ContainsFunc(e.Latches(), ofInstrument)
}

// ModeVersion returns a number that changes after a kill switch is activated or reset, and after a
// scope goes over a limit or back under it. While both the number and the result of [Engine.Mode]
// stay the same, so do the results of [Engine.ModeOf]. It is safe for concurrent use.
func (e *Engine) ModeVersion() uint64 { return e.narrowed.Load() }

// restrictedView returns the view if it restricts some leaves, and otherwise nil. g may be nil.
func (g *Gate) restrictedView() *view {
	if g != nil {
		if v := g.view.Load(); v != nil && g.restricts(v) {
			return v
		}
	}
	return nil
}

// restriction is Gate.restriction for a strategy in an instrument.
func (e *Engine) restriction(a market.Account, strategy string, i market.Instrument) (*Scope, Code) {
	if v := e.gates[a].restrictedView(); v != nil {
		if l := e.gates[a].lookUp(strategy, i); l != nil && int(l.at) < len(v.places) {
			return e.gates[a].restriction(v, l)
		}
	}
	return nil, ""
}

// causes collects restrictions, keeping the strictest first.
type causes struct {
	severity int
	why      []Reason
}

func (c *causes) add(m Mode, code Code, k Scope) {
	r := Reason{code, k}
	switch {
	case m == Open:
	case m.Severity() > c.severity:
		c.severity, c.why = m.Severity(), append([]Reason{r}, c.why...)
	default:
		c.why = append(c.why, r)
	}
}

func (c *causes) named(r Reason) bool { return slices.Contains(c.why, r) }

func (c *causes) mode() Mode { return Open - Mode(c.severity) }

// Positions returns an account's nonzero positions, leaving their Price and Cash fields unset. It
// returns nil if the account is unknown or its positions are changing too quickly to read
// consistently. It is safe for concurrent use.
func (e *Engine) Positions(a market.Account) []Position {
	g := e.gates[a]
	if g == nil {
		return nil
	}
	all, ok := g.snapshotLeaves()
	if !ok {
		return nil
	}
	var out []Position
	for _, s := range all {
		if s.pos != 0 {
			out = append(out, Position{Strategy: s.leaf.strategy, Instrument: s.leaf.instrument, Qty: s.pos})
		}
	}
	return out
}

// GatezBody is the JSON response of the /gatez endpoint, which shows whether trading is allowed
// and, if not, why.
type GatezBody struct {
	Open        bool            `json:"open"`
	Mode        Mode            `json:"mode"`
	Why         []GatezReason   `json:"why"`
	Node        string          `json:"node"`
	Incarnation uint64          `json:"incarnation"`
	Term        uint64          `json:"term"`
	Phase       string          `json:"phase"`
	Epoch       uint64          `json:"epoch"`
	Revision    uint64          `json:"revision"`
	OpenedAt    *string         `json:"opened_at"`
	ShutAt      *string         `json:"shut_at"`
	Permission  GatezPermission `json:"permission"`
	Scopes      []GatezScope    `json:"scopes"`
	Latches     []GatezLatch    `json:"latches"`
}

// GatezReason is one reason why trading is restricted. The Since field is in RFC 3339 UTC, or null
// if unknown.
type GatezReason struct {
	Code  Code    `json:"code"`
	Scope Scope   `json:"scope"`
	Since *string `json:"since"`
}

// GatezPermission is the part of the /gatez HTTP response that describes the node's trading lease,
// its time-limited right to trade.
type GatezPermission struct {
	Valid  bool   `json:"valid"`
	Term   uint64 `json:"term"`
	LeftMS int64  `json:"left_ms"`
}

// GatezScope is the part of the /gatez HTTP response that gives the effective trading mode of one
// [Scope], such as an account or a strategy.
type GatezScope struct {
	Scope Scope `json:"scope"`
	Mode  Mode  `json:"mode"`
}

// GatezLatch describes an active kill switch in the /gatez HTTP response.
type GatezLatch struct {
	TripID string  `json:"trip_id"`
	Scope  Scope   `json:"scope"`
	Mode   Mode    `json:"mode"`
	By     string  `json:"by"`
	Reason string  `json:"reason"`
	At     *string `json:"at"`
	State  string  `json:"state"`
}

// Gatez builds the response of the /gatez HTTP endpoint, which shows whether trading is allowed.
// The scope is written account/strategy/instrument; an empty scope selects all of this node's
// accounts. An invalid scope or unknown account is reported as CLOSED.
//
// The response's Open field is true only if everything selected is OPEN and the node's right to
// trade has not expired at now. Gatez takes no locks, so it works even when the rest of the node is
// stuck.
func (e *Engine) Gatez(now Reading, scope string) GatezBody {
	s := e.status.Load()
	if s == nil {
		s = &Status{Node: e.cfg.Node, Phase: "TERM_OPENING"}
	}
	body := GatezBody{
		Node: s.Node, Incarnation: s.Incarnation, Term: s.Term, Phase: s.Phase, Epoch: s.Epoch, Revision: s.Revision,
		Why: []GatezReason{}, Scopes: []GatezScope{{Firm, s.Firm.Merge(e.firmLatch())}}, Latches: []GatezLatch{},
		OpenedAt: stamp(int64(s.OpenedAt)), ShutAt: stamp(int64(s.ShutAt)),
	}
	if p := e.permission.Load(); p != nil {
		body.Permission = GatezPermission{Valid: p.valid(now) && p.Term == e.logTerm.Load(), Term: p.Term}
		if p.valid(now) {
			body.Permission.LeftMS = min(p.Until.Mono-now.Mono, p.Until.Wall-now.Wall) / 1e6
		}
	}
	mode, why := e.modeOf(now, scope, &body)
	body.Mode, body.Open = mode, mode == Open && body.Permission.Valid
	for _, r := range why {
		body.Why = append(body.Why, GatezReason{r.Code, r.Scope, stamp(s.since[r])})
	}
	if !body.Open && body.OpenedAt != nil {
		body.OpenedAt = nil
		if p := e.permission.Load(); p != nil && !p.valid(now) {
			body.ShutAt = stamp(min(p.Until.Wall, now.Wall))
		}
	}
	for _, t := range e.Latches() {
		state := "PENDING"
		if e.Confirmed(t.ID) {
			state = "CONFIRMED"
		}
		body.Latches = append(body.Latches, GatezLatch{t.ID, t.Scope, t.Mode, t.By, t.Reason, stamp(int64(t.At)), state})
		if !body.Open && body.ShutAt == nil {
			body.ShutAt = stamp(int64(t.At))
		}
	}
	return body
}

// firmLatch returns the mode imposed by firm-wide latches, including those not yet replicated.
func (e *Engine) firmLatch() Mode {
	m, _, _ := e.latched(Firm)
	return m
}

// modeOf returns a scope's mode and reasons, and adds the matching accounts to body.
func (e *Engine) modeOf(now Reading, scope string, body *GatezBody) (Mode, []Reason) {
	k := Firm
	if scope != "" {
		var err error
		if k, err = ParseScope(scope, false); err != nil {
			return Closed, []Reason{{CodeInvalid, Firm}}
		}
	}
	mode := Open
	var why []Reason
	seen := map[Reason]bool{}
	found := false
	for _, a := range e.accounts {
		if k.Account != All && k.Account != string(a) || !e.Here(a) {
			continue
		}
		found = true
		m, reasons := e.Mode(a, now)
		if latched, code, at := e.latched(k); latched.Severity() > m.Severity() {
			m, reasons = latched, append([]Reason{{code, at}}, reasons...)
		}
		if at, code := e.gates[a].restrictionOver(k); at != nil && m == Open {
			m, reasons = ReduceOnly, []Reason{{code, *at}}
		}
		body.Scopes = append(body.Scopes, GatezScope{AccountScope(a), m})
		mode = mode.Merge(m)
		for _, r := range reasons {
			if !seen[r] {
				seen[r] = true
				why = append(why, r)
			}
		}
	}
	if !found {
		return Closed, []Reason{{CodeNoAccount, k}}
	}
	return mode, why
}

func stamp(wall int64) *string {
	if wall == 0 {
		return nil
	}
	s := strings.Clone(market.Timestamp(wall).String())
	return &s
}

// closesAt returns the monotonic time at which the gates close unless the lease p is renewed. The
// delay is meant for a node that is cut off. An entry of a new term shows that this node is not, so
// the delay starts again with each election.
func (e *Engine) closesAt(p *Permission) int64 {
	return max(p.Until.Mono, e.termBegan.Load()) + int64(e.cfg.Permission.CancelAfter)
}

// Approvals returns the cluster's pending approvals, oldest first, as of the latest [Status]. It takes
// no locks.
func (e *Engine) Approvals() []PendingApproval {
	if s := e.status.Load(); s != nil {
		return slices.Clone(s.approvals)
	}
	return nil
}
