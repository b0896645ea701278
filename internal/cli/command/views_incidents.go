package command

import (
	"fmt"
	"slices"
	"strings"
)

// incidentsSummary returns the lines with which a status begins: for each incident its cause and
// the next step, and then its consequences. It returns nothing for a healthy firm, or for an older
// node.
func incidentsSummary(status any) (out []member) {
	shown := map[string]bool{} // runbooks
	for _, i := range valueOf[[]any](status, "incidents") {
		field := func(key string) string { return valueOf[string](i, key) }
		title, causes := field("title"), valueOf[[]any](i, "causes")
		if len(causes) > 0 && strings.HasPrefix(fmt.Sprint(causes[0]), title) {
			title = fmt.Sprint(causes[0])
			causes = causes[1:]
		}
		out = append(out, member{"incident", fmt.Sprintf("%s (%s, since %s)", title, field("severity"), FormatTime(field("since")))})
		out = append(out, linesOf("  cause", causes)...)
		out = append(out, member{"  next", field("next")})
		if runbook := field("runbook"); !shown[runbook] {
			shown[runbook] = true
			out = append(out, member{"  runbook", runbook})
		}
		out = append(out, linesOf("  effects", valueOf[[]any](i, "effects"))...)
		out = append(out, member{"  alerts", cell(member{value: valueOf[any](i, "alerts")})})
	}
	return out
}

// linesOf returns a line for each text, the first with a heading.
func linesOf(heading string, texts []any) (out []member) {
	for _, text := range texts {
		out = append(out, member{heading, text})
		heading = ""
	}
	return out
}

// foldTrips removes from a status what only repeats the kill switches that its incidents list:
// their rows, their reasons in the gate and their warnings. The row of an operator's kill switch
// stays until it is confirmed.
func foldTrips(status any, explained adviser) {
	var listed []any
	for _, i := range valueOf[[]any](status, "incidents") {
		listed = append(listed, valueOf[[]any](i, "trips")...)
	}
	gate := valueOf[any](status, "gate")
	warnings, why := valueOf[[]any](status, "warnings"), valueOf[[]any](gate, "why")
	var rows []any
	for _, l := range valueOf[[]any](gate, "latches") {
		if !slices.Contains(listed, any(valueOf[string](l, "trip_id"))) {
			rows = append(rows, l)
			continue
		}
		explained["TRIPPED"] = true
		scope := valueOf[string](l, "scope")
		why = slices.DeleteFunc(why, func(w any) bool { return has("code", "TRIPPED")(w) && has("scope", scope)(w) })
		warnings = slices.DeleteFunc(warnings, func(w any) bool {
			return strings.HasSuffix(fmt.Sprint(w), "--scope '"+scope+"'`: "+valueOf[string](l, "reason"))
		})
		if !has("by", "risk", "runtime", "restore")(l) && !has("state", "CONFIRMED")(l) {
			rows = append(rows, l)
		}
	}
	setField(gate, "latches", rows)
	setField(gate, "why", why)
	setField(status, "warnings", warnings)
}
