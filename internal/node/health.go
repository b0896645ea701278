package node

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Warnings returns the conditions that need an operator's attention.
func (n *Node) Warnings() []string {
	out := []string{}
	if n.plan.Risk.FirstOpen == risk.PolicyAuto {
		out = append(out, "risk.first_open is auto: a new cluster starts trading without operator approval")
	}
	if c := n.journal.Load(); c != nil && c.lowSpace.Load() {
		out = append(out, advice.Warning(advice.DiskFilling, lowSpaceWarning, nil))
	}
	out = append(out, n.journalWarnings()...)
	out = append(out, crashWarnings(n.Risk.Latches())...)
	out = append(out, n.configWarnings()...)
	out = append(out, n.limitEditWarnings()...)
	out = append(out, n.quorumWarnings()...)
	out = append(out, n.Peers().AddressWarnings()...)
	out = append(out, n.calendarWarnings()...)
	out = append(out, n.RecordingWarnings()...)
	out = append(out, n.history.warnings()...)
	out = append(out, n.StandbyWarnings()...)
	for _, a := range n.OwnedAccounts() {
		out = append(out, a.connector.warnings()...)
		out = append(out, a.fitness.warnings()...)
	}
	out = append(out, n.takeoverWarnings()...)
	if n.adminTLS != nil {
		out = append(out, certExpiryWarnings(n.adminTLS.DaysLeft())...)
	}
	for _, read := range n.moreWarnings {
		out = append(out, read()...)
	}
	return out
}

// AddWarnings adds a source of Warnings, which must not block. Call it before Start.
func (n *Node) AddWarnings(read func() []string) { n.moreWarnings = append(n.moreWarnings, read) }

// certWarningDays is how many days before a certificate expires the warning appears.
const certWarningDays = 14

// certExpiryWarnings returns a warning if a certificate has expired or will soon.
func certExpiryWarnings(days int) []string {
	switch {
	case days < 0:
		const text = "admin.tls: the certificate has expired; clients that verify it cannot connect"
		return []string{advice.Warning(advice.CertificateExpiring, text, nil)}
	case days < certWarningDays:
		return []string{advice.Warning(advice.CertificateExpiring, fmt.Sprintf("admin.tls: the certificate expires in %d days", days), nil)}
	}
	return nil
}

// JournalStatus is the journal section of the node's status.
type JournalStatus struct {
	State     string `json:"state"`
	Group     string `json:"group"`
	Epoch     uint32 `json:"epoch"`
	Watermark string `json:"watermark"`
	FreeBytes *int64 `json:"free_bytes"` // at the last check; null if unknown
}

// JournalStatus returns the current state of the order journal.
func (n *Node) JournalStatus() JournalStatus {
	c := n.journal.Load()
	if c == nil {
		return JournalStatus{State: "closed"}
	}
	log := c.log
	s := JournalStatus{State: stateOf(c), Group: log.Group(), Epoch: log.Epoch(), Watermark: strconv.FormatUint(uint64(log.Watermark()), 10)}
	if free, known := log.Free(); known {
		s.FreeBytes = &free
	}
	return s
}

// stateOf returns the journal's state or, if the journal is intact, any problem with its disk.
func stateOf(c *committer) string {
	stall := c.stall()
	switch {
	case c.log.State() != journal.OK:
		return c.log.State().String()
	case stall == risk.StallStuck:
		return "stuck"
	case c.log.Low():
		return "full"
	case stall == risk.StallSlow:
		return "slow"
	}
	return c.log.State().String()
}

// Up reports whether every owned account is OPEN and all their strategies are ready.
func (n *Node) Up() bool { return n.WhyNotUp() == "" }

// WhyNotUp returns the first reason why Up is false, or "" if it is true.
func (n *Node) WhyNotUp() string {
	if len(n.OwnedAccounts()) == 0 {
		return "this node owns no account"
	}
	for _, a := range n.OwnedAccounts() {
		mode, why := n.Risk.Mode(a.plan.Account, n.Now())
		if mode != risk.Open {
			reasons := make([]string, len(why))
			for i, r := range why {
				reasons[i] = fmt.Sprintf("%s (%s)", r.Code, r.Scope)
			}
			return fmt.Sprintf("account %s is %s: %s", a.plan.Account, mode, strings.Join(reasons, ", "))
		}
	}
	snapshot := n.TreeSnapshot()
	for _, s := range n.plan.Strategies {
		if !n.Risk.Here(s.Account) {
			continue
		}
		at := string(StrategyActor(s.Name))
		if e, ok := snapshot.Find(at); !ok || !e.Ready {
			return "strategy " + s.Name + " is not ready"
		}
	}
	return ""
}

// Positions returns the non-zero net position of each symbol, summed over the owned accounts.
func (n *Node) Positions() map[string]market.Qty {
	out := map[string]market.Qty{}
	for _, a := range n.OwnedAccounts() {
		for _, p := range a.Status().Positions {
			symbol := string(p.Instrument.Symbol())
			if out[symbol] += p.Qty; out[symbol] == 0 {
				delete(out, symbol)
			}
		}
	}
	return out
}

// Leader returns the Raft leader and term as known to this node. The ID is empty if none is known.
func (n *Node) Leader() (id string, term uint64) {
	r := n.replica.Load()
	if r == nil {
		return "", 0
	}
	if p := n.peers.Load(); p != nil {
		id = p.Leader()
	} else if r.leads {
		id = n.plan.Node
	} else if n.env.Network != nil {
		id = n.env.Network.Leader()
	}
	return id, r.log.Term()
}

// calendarWarnings names the calendars that do not know the current holidays.
func (n *Node) calendarWarnings() []string {
	now := n.sys.Now()
	out := n.plan.CalendarWarnings(now, now)
	for i := range out {
		out[i] += "; " + config.CalendarRemedy
	}
	return out
}

// logCalendarWarnings logs them if they are due, and returns when they are due next.
func (n *Node) logCalendarWarnings(now, due time.Time) time.Time {
	if now.Before(due) {
		return due
	}
	for _, text := range n.calendarWarnings() {
		n.Log().Warn(text, "event", "calendar")
	}
	return now.Add(24 * time.Hour)
}
