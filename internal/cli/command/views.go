package command

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/risk"
)

// textViews rearranges the results of some schemas for table output. JSON output is not affected.
var textViews = map[string]func([]member) []member{
	"failshut.status/1":         statusView,
	"failshut.strategies/1":     strategiesView,
	"failshut.gate/1":           gateView,
	"failshut.reset/1":          resetView,
	"failshut.trip/1":           tripView,
	"failshut.positions/1":      positionsView,
	"failshut.positions.firm/1": positionsView,
	"failshut.firm/1":           firmView,
	"failshut.cluster.peers/1":  peersView,
	"failshut.feed.verify/1":    verifyView,
	"failshut.new.strategy/1":   newStrategyView,
}

// valueOf returns a field of a parsed object, or the zero value if it is missing or of another type.
func valueOf[T any](object any, key string) (v T) {
	members, _ := object.([]member)
	if i := slices.IndexFunc(members, func(m member) bool { return m.key == key }); i >= 0 {
		v, _ = members[i].value.(T)
	}
	return v
}

// omit returns a copy of a parsed object without the given fields.
func omit(object any, keys ...string) []member {
	members, _ := object.([]member)
	return slices.DeleteFunc(slices.Clone(members), func(m member) bool { return slices.Contains(keys, m.key) })
}

// gateSummary returns the gate's mode followed by the reasons that restrict trading, with advice.
func gateSummary(gate []member, heading, field string, explained adviser) []member {
	if standby := valueOf[[]member](gate, "standby"); standby != nil {
		return standbySummary(standby, heading)
	}
	out := []member{{heading, valueOf[string](gate, "mode")}}
	for _, why := range valueOf[[]any](gate, field) {
		code := valueOf[string](why, "code")
		text := code + " in " + valueOf[string](why, "scope")
		if since := valueOf[string](why, "since"); cmp.Or(since, absent) != absent {
			text += " since " + FormatTime(since)
		}
		out = append(out, member{field, text})
		out = append(out, explained.advice(code)...)
	}
	return out
}

func gateView(v []member) []member {
	explained := adviser{}
	return slices.Concat(
		gateSummary(v, "mode", "why", explained), conditionsSummary(v, explained), approvalsSummary(v),
		omit(v, "open", "mode", "why", "standby", "approvals", "conditions"),
	)
}

func statusView(v []member) []member {
	v = append(v, takeTargets(valueOf[[]any](v, "accounts"))...)
	v = append(v, takeRefusals(valueOf[[]any](v, "accounts"))...)
	v = append(v, takeOwnerChanges(valueOf[[]any](v, "accounts"))...)
	markUnconfirmedOwners(valueOf[[]any](v, "accounts"))
	for _, account := range valueOf[[]any](v, "accounts") {
		summariseStandbys(account)
		positions := valueOf[[]any](account, "positions")
		for i, p := range positions {
			positions[i] = valueOf[string](p, "symbol") + "=" + valueOf[string](p, "qty")
		}
		fields, _ := account.([]member)
		for i, m := range fields {
			if list, _ := m.value.([]any); m.key == "unprotected" && len(list) > 0 { // each has a warning
				fields[i].value = strconv.Itoa(len(list))
			}
		}
	}
	gate := valueOf[[]member](v, "gate")
	details := member{"gate", omit(gate, "open", "mode", "why", "standby", "approvals", "conditions", "node", "incarnation")}
	explained := adviser{}
	return slices.Concat(
		incidentsSummary(v),
		gateSummary(gate, "gate", "why", explained), conditionsSummary(v, explained), alertsSummary(v, hasConditions(v)), approvalsSummary(v),
		omit(v, "gate", "approvals", "firing", "incidents", "conditions"), []member{details},
	)
}

// strategiesView moves the warnings out of the table, and adds a suspension to the status.
func strategiesView(v []member) []member {
	var warnings []member
	rows := valueOf[[]any](v, "strategies")
	for i, row := range rows {
		for _, text := range valueOf[[]any](row, "warnings") {
			warnings = append(warnings, member{"warning", text})
		}
		cells := omit(row, "warnings", "suspended")
		for n := range cells {
			if cells[n].key == "status" && valueOf[string](row, "suspended") == "true" {
				cells[n].value = valueOf[string](row, "status") + " (suspended)"
			}
		}
		rows[i] = cells
	}
	return append(warnings, v...)
}

// approvalsSummary describes each request that waits for a second operator.
func approvalsSummary(v []member) (out []member) {
	for _, a := range valueOf[[]any](v, "approvals") {
		what := cmp.Or(valueOf[string](a, "what"), valueOf[string](a, "kind")+" in "+valueOf[string](a, "scope")) // empty without a token
		if by := valueOf[string](a, "by"); by != "" {
			what += ", requested by " + by
		}
		out = append(out, member{"pending approval", what})
		for _, detail := range [][2]string{{"old", "old value: "}, {"reason", "reason: "}} {
			if text := valueOf[string](a, detail[0]); text != "" {
				out = append(out, member{"", detail[1] + text})
			}
		}
		out = append(out, member{"", "a second operator must run the same command by " + FormatTime(valueOf[string](a, "expires_at"))})
	}
	return out
}

// tripView replaces the number of live orders where a node has not reported it, or not lately.
func tripView(v []member) []member {
	total := valueOf[string](v, "live_orders")
	for _, n := range valueOf[[]any](v, "nodes") {
		if has("state", "ASSUMED")(n) || has("state", "PENDING")(n) && has("acked_at", "", absent)(n) {
			setField(n, "live_orders", "unknown")
			setField(v, "live_orders", "unknown, because a node has not answered; the nodes have reported "+total)
		}
	}
	return v
}

func resetView(v []member) []member {
	head := []member{{"result", "reset applied; the cluster allows trading in this scope (see failshut gate)"}}
	if valueOf[[]member](v, "approval") != nil {
		head[0].value = "not reset yet: a second operator must run the same command"
	} else if valueOf[string](v, "mode") != risk.Open.String() {
		head[0].value = "reset applied, but trading is still restricted"
		head = append(head, gateSummary(v, "mode", "waiting_for", adviser{})...)
	}
	return slices.Concat(head, []member{{"trips still active", valueOf[any](v, "remaining")}}, omit(v, "remaining", "mode", "waiting_for"))
}

// positionsView keeps the main columns. Accounts, price states and unknown orders appear only when
// they need attention.
func positionsView(v []member) []member {
	rows := valueOf[[]any](v, "positions")
	for i, row := range rows {
		rows[i] = slices.DeleteFunc(omit(row, "multiplier", "cost", "mark_age_ms", "executions"), func(m member) bool {
			return m.key == "mark_state" && m.value == "live" || m.key == "unknown" && m.value == "0"
		})
	}
	var funds []any
	all := valueOf[[]any](v, "accounts")
	for i, a := range all {
		if cash := valueOf[string](a, "cash"); cash != "" {
			equity := cmp.Or(valueOf[string](a, "equity"), "unknown")
			funds = append(funds, []member{{"account", valueOf[string](a, "account")}, {"equity", equity}, {"cash", cash}})
		}
		all[i] = omit(a, "equity", "cash", "equity_unknown")
	}
	if funds != nil {
		v = append(v, member{"funds", funds})
	}
	accounts := slices.DeleteFunc(all, func(a any) bool {
		return valueOf[string](a, "whole") == "true" && valueOf[string](a, "unverified") == "" && len(valueOf[[]any](a, "differences")) == 0
	})
	v = append([]member{{"accounts", accounts}}, omit(v, "accounts")...)
	switch elsewhere := valueOf[[]any](v, "elsewhere"); {
	case elsewhere == nil: // an older release
	case len(elsewhere) == 0:
		v = omit(v, "node") // the figures are the firm's
	default:
		v = append(v, member{"note", "other nodes own the accounts that are not shown; use --firm to include them"})
	}
	return v
}

func verifyView(v []member) (out []member) {
	for _, m := range v {
		if m.key == "messages" || m.value != "0" && m.value != "false" {
			out = append(out, member{cmp.Or(verifyLabels[m.key], m.key), m.value})
		}
	}
	return out
}

func newStrategyView(v []member) []member {
	return append(omit(v, "next"), member{"next", strings.Join(items(member{value: valueOf[any](v, "next")}), " && ")})
}

var verifyLabels = map[string]string{
	"detection_limit": "loss detected by", "control": "recorder log lines", "gap_messages": "missing messages",
	"strays": "packets outside the stream", "stale_dropped": "outdated messages", "unapplied": "skipped while out of sync",
	"oracle_ok": "venue quotes matched", "oracle_bad": "venue quotes mismatched", "oracle_skipped": "venue quotes not compared",
	"saturated": "quantities capped", "refused": "unsupported values", "late_join": "starts mid-session",
	"silences": "heartbeat timeouts", "crossed": "bid above ask", "locked": "bid equal to ask",
}

var orderStatuses = map[string]string{
	"F": "filled", "PF": "partly filled", "REJ": "rejected", "CXL": "cancelled", "EXP": "expired", "DFD": "done for day",
	"PN": "pending new", "PC": "pending cancel", "PR": "pending replace", "SUS": "suspended", "STP": "stopped", "CALC": "calculated",
}

// setField replaces a field of a parsed object.
func setField(object any, key string, value any) {
	fields, _ := object.([]member)
	if i := slices.IndexFunc(fields, func(m member) bool { return m.key == key }); i >= 0 {
		fields[i].value = value
	}
}

// peersView names the role of a running member without accounts, in place of its closed gate.
func peersView(v []member) []member {
	for _, n := range valueOf[[]any](v, "nodes") {
		owns := valueOf[[]any](n, "owns") // nil from an older release
		switch {
		case owns == nil || len(owns) > 0 || valueOf[string](n, "mode") == absent:
		case len(valueOf[[]any](n, "standby_for")) > 0:
			setField(n, "mode", "STANDBY")
		default:
			setField(n, "mode", "no account")
		}
	}
	return v
}

// standbySummary is gateSummary for a node that is only a standby.
func standbySummary(standby []member, heading string) []member {
	accounts := strings.Join(items(member{value: valueOf[any](standby, "for")}), ", ")
	return []member{{heading, "STANDBY for " + accounts}, {"problem", valueOf[string](standby, "detail")}}
}
