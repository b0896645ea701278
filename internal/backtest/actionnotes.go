package backtest

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds/history"
)

// selectActions sets Result.Actions, says what the run does with them, and returns those to play.
// traded is indexed by series.
func (d *Data) selectActions(r *runner, traded []bool) (play []*history.Action, err error) {
	var earlier []*history.Action // of the warm-up
	seen := map[history.Action]bool{}
	for _, p := range r.plan.Strategies {
		for _, a := range p.Bars.WarmupActions {
			if !seen[a] {
				earlier, seen[a] = append(earlier, &a), true
			}
		}
	}
	for n := range d.summary.Actions {
		a := &d.summary.Actions[n]
		hasRow := a.Time != 0
		if a.Series >= 0 && !traded[a.Series] || hasRow && r.settings.Until != 0 && a.Start >= r.settings.Until {
			continue
		}
		if a.Status == history.ActionApplies {
			play = append(play, a)
		}
		if hasRow && a.Start < r.result.Start {
			earlier = append(earlier, a)
		} else {
			r.result.Actions = append(r.result.Actions, a)
		}
	}
	all := slices.Concat(earlier, r.result.Actions)
	if conflicts := withStatus(all, history.ActionConflict); len(conflicts) > 0 {
		return nil, errors.New(describeConflict(conflicts[0]))
	}
	if jumps := withStatus(earlier, history.ActionSuspected); len(jumps) > 0 {
		a := jumps[0]
		return nil, invalidf("the warm-up data of %s goes from %s to %s (%s), which looks like a %d:%d split that no file records; "+
			"if it is one, give it with --actions; if the price really moved so, set --accept-jumps", a.Symbol, a.Close, a.Open, a.Place, a.NewShares, a.OldShares)
	}
	r.result.Notices = slices.Concat(r.result.Notices, inRun.notices(r.result.Actions, earlier), d.adjustedNotices())
	r.result.Warnings = slices.Concat(r.result.Warnings, inRun.warnings(all), unknownSymbolWarning(&d.summary))
	play = append(play, d.delistings(r, traded)...)
	slices.SortStableFunc(play, func(a, b *history.Action) int { return cmp.Compare(a.Time, b.Time) })
	return play, nil
}

// DescribeActions says what a backtest on all rows of s would do with their splits and dividends.
func DescribeActions(s *history.Summary) (notices, warnings []string) {
	all := make([]*history.Action, len(s.Actions))
	for n := range all {
		all[n] = &s.Actions[n]
	}
	if conflicts := withStatus(all, history.ActionConflict); len(conflicts) > 0 {
		warnings = []string{"A backtest " + describeConflict(conflicts[0]) + "."}
	}
	if err := cmp.Or(s.CheckJumps(nil), s.CheckSteps(0, 0)); err != nil {
		warnings = append(warnings, fmt.Sprintf("A backtest would end with this error: %v.", err))
	}
	return beforeRun.notices(all, nil), slices.Concat(warnings, beforeRun.warnings(all), unknownSymbolWarning(s))
}

// actionWording holds the words for what a run did with actions, or would do.
type actionWording struct{ subject, applied, paid, skipped string }

var (
	inRun     = actionWording{"The run", "applied", "paid", "did not apply"}
	beforeRun = actionWording{"A backtest", "would apply", "would pay", "would not apply"}
)

func describeConflict(a *history.Action) string {
	return fmt.Sprintf("cannot apply %s (%s): %s", describeAction(a), a.Place, a.Note)
}

// describeAction names an action, such as "the 2:1 split of ACME on 2024-01-31".
func describeAction(a *history.Action) string {
	if a.Status == actionDelisting {
		return "the delisting of " + string(a.Symbol)
	}
	what := "dividend of " + a.Dividend.String() + " for"
	if a.IsSplit() {
		what = fmt.Sprintf("%d:%d split of", a.NewShares, a.OldShares)
	}
	return fmt.Sprintf("the %s %s on %s", what, a.Symbol, a.Date.Format(time.DateOnly))
}

// countActions returns text such as "1 split and 12 dividends", with the first split or else the
// first dividend as an example.
func countActions(actions []*history.Action) (count, example string) {
	var parts []string
	splits := filterActions(actions, func(a *history.Action) bool { return a.IsSplit() })
	for _, part := range []struct {
		noun string
		n    int
	}{{"split", len(splits)}, {"dividend", len(actions) - len(splits)}} {
		if part.n == 1 {
			parts = append(parts, "1 "+part.noun)
		} else if part.n > 1 {
			parts = append(parts, fmt.Sprintf("%d %ss", part.n, part.noun))
		}
	}
	if example = describeAction(slices.Concat(splits, actions[:1])[0]); len(actions) > 1 {
		example += fmt.Sprintf(" and %d more", len(actions)-1)
	}
	return strings.Join(parts, " and "), example
}

func filterActions(actions []*history.Action, keep func(*history.Action) bool) (out []*history.Action) {
	for _, a := range actions {
		if keep(a) {
			out = append(out, a)
		}
	}
	return out
}

func withStatus(actions []*history.Action, status history.ActionStatus) []*history.Action {
	return filterActions(actions, func(a *history.Action) bool { return a.Status == status })
}

var whyNotApplied = map[history.ActionStatus]string{
	history.ActionDuplicate:     "listed twice, and counted once",
	history.ActionBeforeData:    "the ex-date is not after the symbol's first day, so nothing was held",
	history.ActionAfterData:     "the ex-date is after the symbol's last price",
	history.ActionUnknownSymbol: "the symbol has no prices",
}

// notices has one notice for each outcome. earlier holds the actions of the warm-up.
func (w actionWording) notices(actions, earlier []*history.Action) (out []string) {
	add := func(group []*history.Action, format string, more ...any) {
		if len(group) > 0 {
			count, example := countActions(group)
			out = append(out, fmt.Sprintf(format, append([]any{count}, more...)...)+" ("+example+")")
		}
	}
	add(withStatus(actions, history.ActionApplies), w.applied+" %s")
	add(withStatus(earlier, history.ActionApplies), "adjusted the warm-up data for %s")
	type outcome struct {
		status history.ActionStatus
		note   string
	}
	seen := map[outcome]bool{{status: history.ActionApplies}: true}
	for _, a := range actions {
		if seen[outcome{a.Status, a.Note}] || a.Status == history.ActionSuspected || a.Status == history.ActionConflict {
			continue
		}
		seen[outcome{a.Status, a.Note}] = true
		group := filterActions(actions, func(b *history.Action) bool { return b.Status == a.Status && b.Note == a.Note })
		if a.Status == history.ActionApplies {
			add(group, "for %s, %s", a.Note)
		} else {
			add(group, w.skipped+" %s: %s", cmp.Or(a.Note, whyNotApplied[a.Status]))
		}
	}
	return out
}

// warnings names the actions in doubt.
func (w actionWording) warnings(actions []*history.Action) []string {
	var doubts [][]*history.Action // grouped by their text, splits first
	groups := map[string]int{}
	for _, split := range []bool{true, false} {
		for _, a := range filterActions(actions, func(a *history.Action) bool { return a.Doubt != "" && a.IsSplit() == split }) {
			if n, ok := groups[a.Doubt]; ok {
				doubts[n] = append(doubts[n], a)
			} else {
				groups[a.Doubt], doubts = len(doubts), append(doubts, []*history.Action{a})
			}
		}
	}
	const most = 5
	var out []string
	for _, group := range doubts[:min(len(doubts), most)] {
		out = append(out, w.doubt(group))
	}
	if len(doubts) > most {
		out[most-1] += fmt.Sprintf(" Further such doubts: %d; backtest --output json lists them.", len(doubts)-most)
	}
	return out
}

// doubt describes actions that have the same Doubt.
func (w actionWording) doubt(group []*history.Action) string {
	a, verb := group[0], w.paid
	if a.Status != history.ActionApplies {
		verb = w.skipped
	} else if a.IsSplit() {
		verb = w.applied
	}
	what := describeAction(a) + " (" + a.Place + ")"
	if len(group) > 1 {
		what += fmt.Sprintf(" and %d more", len(group)-1)
	}
	return fmt.Sprintf("%s %s %s, and the result may be wrong: %s.", w.subject, verb, what, a.Doubt)
}

// unknownSymbolWarning warns of files of actions that have no effect.
func unknownSymbolWarning(s *history.Summary) []string {
	n := slices.IndexFunc(s.Actions, func(a history.Action) bool { return a.Status == history.ActionUnknownSymbol })
	if n < 0 || slices.ContainsFunc(s.Actions, func(a history.Action) bool { return a.Series >= 0 && a.Status != history.ActionSuspected }) {
		return nil
	}
	return []string{fmt.Sprintf("No split or dividend was applied: --actions has only symbols without prices, such as %s (%s).",
		s.Actions[n].Symbol, s.Actions[n].Place)}
}

// adjustedNotices says which files --adjusted has scaled.
func (d *Data) adjustedNotices() (out []string) {
	if !d.source.Reader.Adjusted {
		return nil
	}
	var with, without []string
	for _, f := range d.summary.Files {
		switch name := filepath.Base(f.Name); {
		case f.Rows == 0:
		case f.Columns["adjusted"] == "":
			without = append(without, name)
		default:
			with = append(with, name)
		}
	}
	add := func(files []string, text string) {
		if len(files) == 1 {
			out = append(out, fmt.Sprintf("%s (%s)", text, files[0]))
		} else if len(files) > 1 {
			out = append(out, fmt.Sprintf("%s (%s and %d more)", text, files[0], len(files)-1))
		}
	}
	add(with, "open, high, low and close were scaled by the adjusted close")
	add(without, "--adjusted has no effect on prices without an adjusted close")
	return out
}

// checkAdjusted returns an error if --adjusted has no effect on prices that may be unadjusted.
func (d *Data) checkAdjusted() error {
	adjusted := func(f history.File) bool {
		return f.Columns["adjusted"] != "" || f.Format == "yfinance" || strings.HasPrefix(strings.ToLower(f.Columns["close"]), "adj")
	}
	if !d.source.Reader.Adjusted || slices.ContainsFunc(d.summary.Files, adjusted) {
		return nil
	}
	return invalidf("--adjusted needs bars with a column such as Adj Close, and %s has none; name it with --columns adjusted=NAME, "+
		"or give the splits and dividends with --actions", filepath.Base(d.source.Files[0]))
}
