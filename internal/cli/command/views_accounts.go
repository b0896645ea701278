package command

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/util/reasons"
)

// takeRefusals moves the refusals of accounts into a table with a row for each code.
func takeRefusals(accounts []any) []member {
	var rows []any
	for i, a := range accounts {
		for _, r := range valueOf[[]any](a, "refusals") {
			for _, code := range valueOf[[]member](r, "by_code") {
				rows = append(rows, []member{
					{"account", valueOf[string](a, "account")}, {"strategy", valueOf[string](r, "strategy")}, {"code", code.key}, {"count", code.value},
				})
			}
		}
		accounts[i] = omit(a, "refusals")
	}
	return []member{{"refused orders", rows}, {"refusal codes", legend(reasons.Order, "code", rows)}}
}

// markUnconfirmedOwners replaces the column owner_unconfirmed with a note on the owner.
func markUnconfirmedOwners(accounts []any) {
	for i, a := range accounts {
		if valueOf[string](a, "owner_unconfirmed") == "true" {
			setField(a, "owner", valueOf[string](a, "owner")+" (unconfirmed)")
		}
		accounts[i] = omit(a, "owner_unconfirmed")
	}
}

// takeOwnerChanges moves the latest change of each account's owner into a table.
func takeOwnerChanges(accounts []any) []member {
	var rows []any
	for i, a := range accounts {
		if change := valueOf[[]member](a, "owner_change"); change != nil {
			rows = append(rows, append([]member{{"account", valueOf[string](a, "account")}}, omit(change, "index")...))
		}
		accounts[i] = omit(a, "owner_change")
	}
	return []member{{"owner changes", rows}}
}

// summariseStandbys replaces each standby of an account with its name and state.
func summariseStandbys(account any) {
	var standbys []any
	for _, s := range valueOf[[]any](account, "standbys") {
		state := "in sync"
		switch lag := valueOf[string](s, "lag_ms"); {
		case valueOf[string](s, "usable") == "false": // a node's status lacks this field
			state = "down"
		case valueOf[string](s, "in_sync") != "true":
			state = "not in sync"
		case lag != absent:
			state = "lag " + formatValue("lag_ms", lag)
		}
		standbys = append(standbys, valueOf[string](s, "node")+" ("+state+")")
	}
	setField(account, "standbys", standbys)
}

// firmView prints a row for each account, and puts what needs attention above.
func firmView(v []member) []member {
	var warnings []any
	accounts := valueOf[[]any](v, "accounts")
	for _, a := range accounts {
		warn := func(text string) { warnings = append(warnings, "account "+valueOf[string](a, "account")+": "+text) }
		if detail := valueOf[string](a, "detail"); detail != "" {
			warn(detail)
		}
		if valueOf[string](a, "all_stopped") == "true" {
			warn("all its strategies are stopped; see failshut strategy list")
		} else if has("idle", "true")(a) {
			warn("all its strategies are suspended, down or stopped; see failshut strategy list")
		}
		for _, s := range valueOf[[]any](a, "down_strategies") {
			warn("strategy " + valueOf[string](s, "strategy") + " is down: " + valueOf[string](s, "detail"))
		}
		for _, s := range valueOf[[]any](a, "standbys") {
			if unfit := valueOf[string](s, "unfit"); unfit != "" {
				warn("unfit standby: " + unfit)
			}
		}
		var positions []any
		for _, p := range valueOf[[]any](a, "positions") {
			positions = append(positions, valueOf[string](p, "symbol")+"="+valueOf[string](p, "qty"))
		}
		for _, u := range valueOf[[]any](a, "unprotected") {
			owner := " of no strategy"
			if name := valueOf[string](u, "strategy"); name != "-" && name != "" {
				owner = " of strategy " + name
			}
			warn(valueOf[string](u, "qty") + " " + valueOf[string](u, "symbol") + owner + " has no stop-loss: " + valueOf[string](u, "detail"))
		}
		for _, r := range valueOf[[]any](a, "refusals") {
			if valueOf[string](r, "all_refused") == "true" {
				warn("the last " + valueOf[string](r, "in_a_row") + " orders of strategy " + valueOf[string](r, "strategy") + " were all refused")
			}
		}
		if valueOf[string](a, "reported") != "true" {
			positions = []any{"unknown"}
		}
		if pnl, err := strconv.ParseFloat(valueOf[string](a, "day_pnl"), 64); err == nil {
			setField(a, "day_pnl", round(pnl))
		}
		summariseStandbys(a)
		setField(a, "positions", positions)
	}
	targets, refusals, changes := takeTargets(accounts), takeRefusals(accounts), takeOwnerChanges(accounts)
	for i, a := range accounts {
		accounts[i] = omit(a, "detail", "reported", "unprotected", "all_stopped", "down_strategies", "idle")
	}
	head := append(omit(v, "complete", "nodes", "accounts", "firing", "conditions"), conditionsSummary(v, adviser{})...)
	head = append(head, member{"warnings", warnings}, member{"accounts", accounts})
	return slices.Concat(head, targets, refusals, changes, []member{{"nodes", valueOf[any](v, "nodes")}})
}

// targetsShown limits the rows of one account in a table of targets.
const targetsShown = 10

// takeTargets removes the targets from the accounts, and returns them as tables.
func takeTargets(accounts []any) (out []member) {
	var waiting, unreached []any
	hidden := 0
	for i, a := range accounts {
		lists := valueOf[[]member](a, "targets")
		rows := func(list, last string) (rows []any) {
			all := valueOf[[]any](lists, list)
			for _, t := range all[:min(len(all), targetsShown)] {
				rows = append(rows, targetRow(valueOf[string](a, "account"), t, last))
			}
			hidden += len(all) - len(rows)
			return rows
		}
		waiting, unreached = append(waiting, rows("waiting", "deadline")...), append(unreached, rows("unreached", "ended_at")...)
		omitted, _ := strconv.Atoi(valueOf[string](lists, "omitted")) // an older node sends no targets
		hidden += omitted
		accounts[i] = omit(a, "targets")
	}
	if hidden > 0 {
		out = append(out, member{"targets", fmt.Sprintf("%d are not shown; failshut status --output json on the owner lists all", hidden)})
	}
	explained := legend(reasons.Target, "reason", slices.Concat(waiting, unreached))
	return append(out, member{"waiting targets", waiting}, member{"unreached targets", unreached}, member{"target reasons", explained})
}

// targetRow returns a row that ends with the time in the field last.
func targetRow(account string, t any, last string) []member {
	if weight := valueOf[string](t, "weight"); weight != "" {
		setField(t, "target", "weight "+weight)
		setField(t, "remainder", absent)
	}
	when := "none"
	if at := valueOf[string](t, last); at != "" {
		when = FormatTime(at)
	}
	row := append([]member{{"account", account}}, omit(t, "weight", "alert", "since", last)...)
	return append(row, member{last, when})
}
