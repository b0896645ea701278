package risk

import (
	"strings"

	"github.com/failshut/failshut/market"
)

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
