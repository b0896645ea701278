package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/util/reasons"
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
	s, errStatus := parseOrdered(status)
	f, errFirm := parseOrdered(firm)
	if errStatus != nil || errFirm != nil || valueOf[string](f, "schema") != "failshut.firm/1" {
		return "", false
	}
	explained := adviser{}
	foldTrips(s, explained)
	trips := member{"active kill switches", valueOf[any](valueOf[any](s, "gate"), "latches")}
	var out strings.Builder
	err := drawTable(&out, slices.Concat(
		incidentsSummary(s), firmSummary(omit(f), explained), alertsSummary(s, hasConditions(f)),
		approvalsSummary(omit(s)), []member{trips}, nodeSummary(s, explained),
	))
	return Preformatted(out.String()), err == nil
}

// has returns a test for the value of a field.
func has(key string, values ...string) func(any) bool {
	return func(row any) bool { return slices.Contains(values, valueOf[string](row, key)) }
}

// tally returns "N of M" for the rows that are healthy, and the other rows.
func tally(rows []any, healthy func(any) bool) (count string, others []any) {
	others = slices.DeleteFunc(slices.Clone(rows), healthy)
	return fmt.Sprintf("%d of %d", len(rows)-len(others), len(rows)), others
}

func firmSummary(firm []member, explained adviser) []member {
	accounts := valueOf[[]any](firm, "accounts")
	for _, a := range accounts {
		if has("state", "trading")(a) && has("idle", "true")(a) {
			setField(a, "state", "idle")
		}
	}
	trading, blocked := tally(accounts, has("state", "trading"))
	out := []member{{"firm", trading + " accounts trading"}}
	out = append(out, conditionsSummary(firm, explained)...)
	for _, a := range blocked {
		code := valueOf[string](a, "reason")
		r := reasons.Of(reasons.Gate, code)
		if r.Code == "" {
			continue
		}
		subject := valueOf[string](a, "account") + " on " + valueOf[string](a, "owner") + ": "
		if lines := explained.advice(code); lines != nil {
			out = append(out, member{"restricted", subject + r.String()}, lines[1])
		} else {
			out = append(out, member{"restricted", subject + r.Meaning})
		}
	}
	up, down := tally(valueOf[[]any](firm, "nodes"), has("reachable", "true"))
	out = append(out, member{"cluster", up + " nodes up, leader " + cmp.Or(valueOf[string](firm, "leader"), "unknown")})
	for _, n := range down {
		out = append(out, member{"", valueOf[string](n, "detail")})
	}
	synced := make([]int, len(accounts)) // zero unless all standbys are in sync
	for i, a := range accounts {
		standbys := valueOf[[]any](a, "standbys")
		if !slices.ContainsFunc(standbys, has("in_sync", "false")) && !slices.ContainsFunc(standbys, has("usable", "false")) {
			synced[i] = len(standbys)
		}
	}
	view := omit(firmView(omit(firm, "conditions")), "schema", "node", "at", "leader", "nodes")
	var rows []any
	for i, a := range valueOf[[]any](view, "accounts") {
		protected := synced[i] == len(valueOf[[]any](a, "standbys"))
		if synced[i] > 0 {
			setField(a, "standbys", fmt.Sprint(synced[i], " in sync"))
		}
		if n := len(valueOf[[]any](a, "positions")); n > positionsShown {
			setField(a, "positions", fmt.Sprint(n, " symbols"))
		}
		if len(blocked) == 0 {
			a = omit(a, "mode")
		}
		if i < tradingAccountsShown || !protected || !has("state", "trading")(a) {
			rows = append(rows, a)
		}
	}
	if hidden := len(accounts) - len(rows); hidden > 0 {
		out[0].value = fmt.Sprintf("%s accounts trading; failshut account list shows %d more", trading, hidden)
	}
	setField(view, "accounts", rows)
	return slices.Concat(out, refusalsSummary(valueOf[[]any](view, "refused orders")), omit(view, "refused orders", "refusal codes"))
}

// refusalsSummary sums the rows of takeRefusals, which accumulate in a healthy firm too.
func refusalsSummary(rows []any) []member {
	total := 0
	for _, row := range rows {
		n, _ := strconv.Atoi(valueOf[string](row, "count")) // a JSON integer
		total += n
	}
	if total == 0 {
		return nil
	}
	return []member{{"refused orders", fmt.Sprint(total, "; failshut account list shows why")}}
}

// alertsSummary returns two lines for each alert that fires in the firm, unless the node has
// grouped them into incidents. A problem takes time to raise its alert, so none may fire although
// there is one.
func alertsSummary(status any, problems bool) (out []member) {
	firing := valueOf[[]any](status, "firing")
	switch {
	case len(firing) > 0 && len(valueOf[[]any](status, "incidents")) > 0:
		return nil
	case firing == nil, len(firing) > 0:
	case problems:
		return []member{{"alerts", "none firing yet, but see the problems above"}}
	default:
		return []member{{"alerts", "none firing"}}
	}
	for _, a := range firing {
		field := func(key string) string { return valueOf[string](a, key) }
		text := fmt.Sprintf("%s on %s (%s) since %s", field("name"), field("node"), field("severity"), FormatTime(field("since")))
		out = append(out, member{"alert", text}, member{"", field("summary")})
	}
	return out
}

func nodeSummary(status any, explained adviser) []member {
	markConditions(status)
	gate, journal := valueOf[[]member](status, "gate"), valueOf[any](status, "journal")
	ready, disk := "ready", valueOf[string](journal, "state")
	if !has("ready", "true")(status) {
		ready = "not ready (see failshut tree)"
	}
	if free := valueOf[string](journal, "free_bytes"); cmp.Or(free, absent) != absent {
		disk += ", " + formatValue("bytes", free) + " free"
	}
	lines := gateSummary(gate, "gate", "why", explained)
	if valueOf[[]member](gate, "standby") == nil && len(valueOf[[]any](status, "accounts")) == 0 {
		lines = []member{{"accounts", "none"}}
	}
	lines = append(lines, member{"warnings", valueOf[any](status, "warnings")}, member{"journal", disk})
	if has("seed_hash_differs", "true")(status) {
		lines = append(lines, member{"limits", "the initial limits differ from the config file; see failshut limits get"})
	}
	out := []member{{"this node", fmt.Sprintf("%s, %s, version %s", valueOf[string](status, "node"), ready, valueOf[string](status, "version"))}}
	for _, line := range lines {
		out = append(out, member{"  " + label(line.key), line.value})
	}
	for _, part := range nodeParts {
		rows := valueOf[[]any](status, part.field)
		count, others := tally(rows, part.healthy)
		for i, row := range others {
			others[i] = only(row, part.columns)
		}
		if len(rows) > 0 {
			out = append(out, member{"  " + part.name, count + " " + part.state}, member{"other " + part.name + " of this node", others})
		}
	}
	return append(out, member{"strategies that lag or have dropped events", lagging(valueOf[[]any](status, "strategies"))})
}

// lagging returns the load of each strategy that is overloaded, is noticeably behind or has dropped events.
func lagging(strategies []any) (rows []any) {
	for _, s := range strategies {
		lag, _ := strconv.Atoi(valueOf[string](s, "lag_ms")) // absent on an older node
		if lag >= lagShownMS || !has("dropped_events", "0", "")(s) || has("overloaded", "true")(s) {
			rows = append(rows, only(s, "name account lag_ms dropped_events overloaded"))
		}
	}
	return rows
}

// only returns the fields of row that columns lists.
func only(row any, columns string) []member {
	return slices.DeleteFunc(omit(row), func(m member) bool { return !slices.Contains(strings.Fields(columns), m.key) })
}

// nodeParts describes the lists of a node's status. The summary counts their healthy rows, and shows the others.
var nodeParts = []struct {
	field, name, state, columns string
	healthy                     func(any) bool
}{
	{
		"accounts", "sessions", "open, with verified positions and no UNKNOWN order",
		"account venue session problem position_check unknown_orders",
		func(a any) bool {
			return has("session", "open")(a) && has("problem", "")(a) && has("position_check", "verified")(a) && has("unknown_orders", "0")(a)
		},
	},
	{"feeds", "books", "live", "name symbol state age_ms trading_status", func(f any) bool {
		return has("state", "live")(f) && !has("trading_status", "paused", "halted")(f)
	}},
	{"strategies", "strategies", "running", "name account status since", has("status", "running")},
}
