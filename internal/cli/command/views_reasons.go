package command

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/util/reasons"
)

// adviser explains each restriction once in an output, however many accounts have it.
type adviser map[string]bool

// advice returns the meaning, action and runbook of a code. It returns nothing if it has done so
// before, or if the code is of a newer release.
func (given adviser) advice(code string) []member {
	r := reasons.Of(reasons.Gate, code)
	if r.Code == "" || given[code] {
		return nil
	}
	given[code] = true
	return []member{{"", r.String()}, {"", "runbook: " + r.URL()}}
}

// legend returns a row for each known code.
func legend(kind reasons.Kind, column string, codes []string) (out []any) {
	slices.Sort(codes)
	for _, code := range slices.Compact(codes) {
		if r := reasons.Of(kind, code); r.Code != "" {
			out = append(out, []member{{column, code}, {"explanation", r.String()}})
		}
	}
	return out
}

// conditionsSummary describes each account and feed that cannot use its venue. The venue's text
// stands on a line of its own, in quotes, so that it cannot pass for ours.
func conditionsSummary(all []api.Condition, explained adviser) (out []member) {
	for _, c := range all {
		subject := "account " + string(c.Account)
		if c.Account == "" {
			subject = fmt.Sprintf("feed %s of %s", c.Feed, c.Venue)
		}
		text := fmt.Sprintf("%s on %s: %s since %s", subject, c.Node, c.Code, FormatTime(c.Since.String()))
		if c.Until != 0 {
			text += ", until " + FormatTime(c.Until.String())
		}
		out = append(out, member{"problem", text})
		if c.Text != "" { // it is withheld from a caller without a token
			out = append(out, member{"", "last error: " + strconv.Quote(c.Text)})
		}
		out = append(out, explained.advice(string(c.Code))...)
	}
	return out
}
