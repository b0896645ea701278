package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Limits that keep the summary of a healthy firm on one screen.
const (
	tradingAccountsShown = 8
	positionsShown       = 2
	lagShownMS           = 1000
)

// StatusSummary renders the responses of /status and /firm: the incidents, the firm, the node that
// sent them, and tables of what needs attention. It returns false if it cannot read either.
func StatusSummary(status, firm []byte) (Preformatted, bool) {
	v, f := new(api.Status), new(api.Firm)
	s, errStatus := decode(status, v)
	sentFirm, errFirm := decode(firm, f)
	if errStatus != nil || errFirm != nil || f.Schema != "failshut.firm/1" {
		return "", false
	}
	explained := adviser{}
	foldTrips(s, v, explained)
	explained.coverConditions(v.Incidents, f.Conditions)
	trips := member{"active kill switches", s.value(&v.Gate.Latches)}
	var out strings.Builder
	err := drawTable(&out, slices.Concat(
		incidentsSummary(v.Incidents), firmSummary(sentFirm, f, v, explained), alertsSummary(v, f.Conditions),
		approvalsSummary(v.Approvals), []member{trips}, nodeSummary(s, v, explained),
	))
	return Preformatted(out.String()), err == nil
}

func firmSummary(s sent, f *api.Firm, v *api.Status, explained adviser) []member {
	lines := conditionsSummary(f.Conditions, explained)
	trading := 0
	for a := range each(f.Accounts) {
		if a.State == api.AccountTrading && a.Idle {
			a.State = "idle"
			s.set(&a.State, a.State)
		}
		if a.Owner == v.Node { // this node's warnings say more
			a.Unprotected = nil
		}
		r := reasons.Of(reasons.Gate, string(a.Reason))
		subject := fmt.Sprintf("%s on %s: ", a.Account, a.Owner)
		if a.State == api.AccountTrading {
			trading++
		} else if r.Code != "" {
			lines = append(lines, restrictedSummary(subject, r, a.Account, explained)...)
		}
	}
	var down []member
	for _, n := range f.Nodes {
		if !n.Reachable {
			down = append(down, member{"", n.Detail})
		}
	}
	up := fmt.Sprintf("%d of %d nodes up", len(f.Nodes)-len(down), len(f.Nodes))
	up += ", leader " + cmp.Or(f.Leader, "unknown")
	if q := f.Quorum; q != nil {
		up += fmt.Sprintf(", %d of %d voters up", q.Responding, q.Voters)
	}
	lines = slices.Concat(slowDiskSummary(f), lines, []member{{"cluster", up}}, down)

	warnings, tables := arrangeAccounts(s, f)
	if tables.refusedOrders > 0 { // they accumulate in a healthy firm too
		text := fmt.Sprint(tables.refusedOrders, "; failshut account list shows why")
		lines = append(lines, member{"refused orders", text})
	}
	head := fmt.Sprintf("%d of %d accounts trading", trading, len(f.Accounts))
	rows := summaryRows(s, f.Accounts, trading == len(f.Accounts))
	if more := len(f.Accounts) - len(rows); more > 0 {
		head += fmt.Sprintf("; failshut account list shows %d more", more)
	}
	s.hide(&f.Node, &f.At, &f.Leader, &f.Complete, &f.Nodes, &f.Accounts, &f.Firing, &f.Conditions, &f.Quorum)
	return slices.Concat(
		[]member{{"firm", head}}, lines, s.object(f), []member{{"warnings", warningsSummary(v, warnings)}, {"accounts", rows}},
		tables.targets(), tables.ownerChanges(),
	)
}

// restrictedSummary says why an account does not trade and, unless the output has that already, what to do.
func restrictedSummary(subject string, r reasons.Reason, a market.Account, explained adviser) []member {
	if explained.covers(r.Code) {
		return []member{{"restricted", subject + r.Code + " (see its incident)"}}
	}
	isFirst := !explained[r.Code]
	more := explained.advice(r.Code, "", a)
	if isFirst {
		return []member{{"restricted", fmt.Sprint(subject, more[0].value)}, more[1]}
	}
	return append([]member{{"restricted", subject + r.Meaning}}, more...)
}

// slowDiskSummary names the slow disks on which the quorum depends, if an account does not trade.
func slowDiskSummary(f *api.Firm) (out []member) {
	if f.Quorum == nil || !slices.ContainsFunc(f.Accounts, func(a api.FirmAccount) bool { return a.State != api.AccountTrading }) {
		return nil
	}
	for _, id := range f.Quorum.SlowDisks {
		const text = "the disk of node %s is slow, and every trading lease waits for it because no faster voter is spare"
		out = append(out, member{"slow disk", advice.Attach(fmt.Sprintf(text, id), advice.For(advice.GateClosed, "DISK_SLOW", nil))})
	}
	return out
}

// summaryRows returns the first accounts, and all that need attention.
func summaryRows(s sent, accounts []api.FirmAccount, allTrading bool) (rows []any) {
	for i := range accounts {
		a := &accounts[i]
		synced := !slices.ContainsFunc(a.Standbys, func(b api.FirmStandby) bool { return !b.InSync || !b.Usable })
		if synced && len(a.Standbys) > 0 {
			s.set(&a.Standbys, fmt.Sprint(len(a.Standbys), " in sync"))
		}
		if a.Reported && len(a.Positions) > positionsShown {
			s.set(&a.Positions, fmt.Sprint(len(a.Positions), " symbols"))
		}
		if allTrading {
			s.hide(&a.Mode)
		}
		if i < tradingAccountsShown || !synced || a.State != api.AccountTrading {
			rows = append(rows, s.value(a))
		}
	}
	return rows
}

// alertsSummary returns two lines for each alert that fires in the firm, unless the node has
// grouped them into incidents. A problem takes time to raise its alert, so none may fire although
// there is one.
func alertsSummary(v *api.Status, problems []api.Condition) (out []member) {
	switch {
	case len(v.Firing) > 0 && len(v.Incidents) > 0:
		return nil
	case v.Firing == nil, len(v.Firing) > 0:
	case len(problems) > 0:
		return []member{{"alerts", "none firing yet, but see the problems above"}}
	case len(v.Incidents) > 0: // a stop after crashes pages without an alert
	default:
		return []member{{"alerts", "none firing"}}
	}
	for _, a := range v.Firing {
		text := fmt.Sprintf("%s on %s (%s) since %s", a.Name, a.Node, a.Severity, FormatTime(a.Since))
		out = append(out, member{"alert", text}, member{"", a.Summary})
	}
	return out
}

func nodeSummary(s sent, v *api.Status, explained adviser) []member {
	ready, disk := "ready", v.Journal.State
	if !v.Ready {
		ready = "not ready (see failshut tree)"
	}
	if free := v.Journal.FreeBytes; free != nil {
		disk += ", " + formatValue("bytes", fmt.Sprint(*free)) + " free"
	}
	lines := gateSummary(s, &v.Gate, "gate", explained)
	if v.Gate.Standby == nil && len(v.Accounts) == 0 {
		lines = []member{{"accounts", "none"}}
	}
	lines = append(lines, member{"warnings", warningsSummary(v, v.Warnings)}, member{"journal", disk})
	out := []member{{"this node", fmt.Sprintf("%s, %s, version %s", v.Node, ready, v.Version)}}
	for _, line := range lines {
		out = append(out, member{"  " + label(line.key), line.value})
	}
	return append(out, nodeParts(s, v)...)
}

// nodeParts counts the healthy sessions, books and strategies of a node, and lists the others.
func nodeParts(s sent, v *api.Status) []member {
	var sessions, books, strategies, lagging []any
	problems := map[market.Account]string{}
	for _, c := range v.Conditions {
		problems[c.Account] = string(c.Code)
	}
	for a := range each(v.Accounts) {
		verified := a.PositionCheck == string(orders.PositionsVerified)
		problem := problems[a.Account]
		if a.Session != "open" || problem != "" || !verified || a.UnknownOrders > 0 {
			row := s.pick(&a.Account, &a.Venue, &a.Session, &a.UnknownOrders, &a.PositionCheck)
			sessions = append(sessions, append(row, member{"problem", problem}))
		}
	}
	for f := range each(v.Feeds) {
		if f.State != "live" || f.TradingStatus == "paused" || f.TradingStatus == "halted" {
			books = append(books, s.pick(&f.Name, &f.Symbol, &f.State, &f.AgeMS, &f.TradingStatus))
		}
	}
	for x := range each(v.Strategies) {
		if x.Status != "running" {
			s.set(&x.Status, x.Status+retryNote(s, &x.StrategyRetry))
			strategies = append(strategies, s.pick(&x.Name, &x.Account, &x.Status, &x.Since))
		}
		if x.LagMS >= lagShownMS || x.Dropped > 0 || x.Overloaded {
			lagging = append(lagging, s.pick(&x.Name, &x.Account, &x.LagMS, &x.Dropped, &x.Overloaded))
		}
	}
	return slices.Concat(
		tally("sessions", len(v.Accounts), "open, with verified positions and no UNKNOWN order", sessions),
		tally("books", len(v.Feeds), "live", books),
		tally("strategies", len(v.Strategies), "running", strategies),
		[]member{{"strategies that lag or have dropped events", lagging}, {droppingQueues, queueRows(s, v.Queues)}},
	)
}

// tally returns how many of all are in a healthy state, and a table of the others.
func tally(name string, all int, state string, others []any) []member {
	if all == 0 {
		return nil
	}
	count := fmt.Sprintf("%d of %d %s", all-len(others), all, state)
	return []member{{"  " + name, count}, {"other " + name + " of this node", others}}
}
