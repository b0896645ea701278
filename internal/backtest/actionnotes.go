package backtest

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// selectActions sets Result.Actions, says what the run does with them, and returns those to play.
// instruments is indexed by series.
func (d *Data) selectActions(r *runner, instruments []market.Instrument) (play []history.Action, err error) {
	traded := map[market.Instrument]bool{}
	for _, c := range r.plan.Contracts {
		traded[c.Instrument] = true
	}
	var earlier []history.Action // of the warm-up
	for _, p := range r.plan.Strategies {
		for _, a := range p.Bars.WarmupActions {
			if len(r.plan.Strategies) == 1 || !slices.Contains(earlier, a) {
				earlier = append(earlier, a)
			}
		}
	}
	for _, a := range d.summary.Actions {
		if a.Series >= 0 {
			a.Instrument = instruments[a.Series]
		}
		hasRow := a.Time != 0
		if a.Series >= 0 && !traded[a.Instrument] || hasRow && r.settings.Until != 0 && a.Start >= r.settings.Until {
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
	if n := slices.IndexFunc(all, func(a history.Action) bool { return a.Status == history.ActionConflict }); n >= 0 {
		return nil, fmt.Errorf("cannot apply %s (%s): %s", describeAction(&all[n]), all[n].Place, all[n].Note)
	}
	r.result.Notices = slices.Concat(r.result.Notices, actionNotices(r.result.Actions, earlier), d.adjustedNotices())
	r.result.Warnings = append(r.result.Warnings, d.actionWarnings(all)...)
	return play, nil
}

// describeAction names an action, such as "the 2:1 split of ACME on 2024-01-31".
func describeAction(a *history.Action) string {
	what := "dividend of " + a.Dividend.String() + " for"
	if a.IsSplit() {
		what = fmt.Sprintf("%d:%d split of", a.NewShares, a.OldShares)
	}
	return fmt.Sprintf("the %s %s on %s", what, a.Symbol, a.Date.Format(time.DateOnly))
}

// countActions returns text such as "1 split and 12 dividends", with the first split or else the
// first dividend as an example.
func countActions(actions []history.Action) (count, example string) {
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
	if example = describeAction(&slices.Concat(splits, actions[:1])[0]); len(actions) > 1 {
		example += fmt.Sprintf(" and %d more", len(actions)-1)
	}
	return strings.Join(parts, " and "), example
}

func filterActions(actions []history.Action, keep func(*history.Action) bool) (out []history.Action) {
	for n := range actions {
		if keep(&actions[n]) {
			out = append(out, actions[n])
		}
	}
	return out
}

func withStatus(actions []history.Action, status history.ActionStatus) []history.Action {
	return filterActions(actions, func(a *history.Action) bool { return a.Status == status })
}

var whyNotApplied = map[history.ActionStatus]string{
	history.ActionDuplicate:     "listed twice, and counted once",
	history.ActionBeforeData:    "the ex-date is not after the symbol's first day, so nothing was held",
	history.ActionAfterData:     "the ex-date is after the symbol's last price",
	history.ActionUnknownSymbol: "the symbol has no prices",
}

// actionNotices has one notice for each outcome. earlier holds the actions of the warm-up.
func actionNotices(actions, earlier []history.Action) (out []string) {
	add := func(group []history.Action, format string, more ...any) {
		if len(group) > 0 {
			count, example := countActions(group)
			out = append(out, fmt.Sprintf(format, append([]any{count}, more...)...)+" ("+example+")")
		}
	}
	add(withStatus(actions, history.ActionApplies), "applied %s")
	add(withStatus(earlier, history.ActionApplies), "adjusted the warm-up data for %s")
	type outcome struct {
		status history.ActionStatus
		note   string
	}
	seen := map[outcome]bool{{status: history.ActionApplies}: true}
	for _, a := range actions {
		if seen[outcome{a.Status, a.Note}] || a.Status == history.ActionSuspected {
			continue
		}
		seen[outcome{a.Status, a.Note}] = true
		group := filterActions(actions, func(b *history.Action) bool { return b.Status == a.Status && b.Note == a.Note })
		if a.Status == history.ActionApplies {
			add(group, "for %s, %s", a.Note)
		} else {
			add(group, "did not apply %s: %s", cmp.Or(a.Note, whyNotApplied[a.Status]))
		}
	}
	return out
}

// actionWarnings names the actions in doubt, the gaps that look like splits, and files of actions
// that had no effect.
func (d *Data) actionWarnings(actions []history.Action) (out []string) {
	const most = 5
	if paid := filterActions(actions, func(a *history.Action) bool { return a.Doubt != "" && !a.IsSplit() }); len(paid) > 0 {
		count, example := countActions(paid)
		out = append(out, fmt.Sprintf("The run paid %s from --actions, and the result may be wrong: %s (%s). "+
			"If the prices include dividends, leave these out of --actions.", count, paid[0].Doubt, example))
	}
	doubts := filterActions(actions, func(a *history.Action) bool { return a.Doubt != "" && a.IsSplit() })
	for n, a := range doubts[:min(len(doubts), most)] {
		verb := "applied"
		if a.Status != history.ActionApplies {
			verb = "did not apply"
		}
		text := fmt.Sprintf("The run %s %s (%s), and the result may be wrong: %s. Check the ratio, the ex-date and the prices.",
			verb, describeAction(&a), a.Place, a.Doubt)
		if n == most-1 && len(doubts) > most {
			text += fmt.Sprintf(" Further such splits: %d.", len(doubts)-most)
		}
		out = append(out, text)
	}
	suspects := withStatus(actions, history.ActionSuspected)
	for n, a := range suspects[:min(len(suspects), most)] {
		text := fmt.Sprintf("%s goes from %s to %s on %s (%s), which looks like a %d:%d split that no file records. The result treats it "+
			"as a price move. Give the split with --actions, or use --adjusted if the file has an adjusted close.",
			a.Symbol, a.Close, a.Open, a.Date.Format(time.DateOnly), a.Place, a.NewShares, a.OldShares)
		if n == most-1 && len(suspects) > most {
			text += fmt.Sprintf(" Further such gaps: %d; --output json lists them.", len(suspects)-most)
		}
		out = append(out, text)
	}
	unknown := withStatus(actions, history.ActionUnknownSymbol)
	known := func(a history.Action) bool { return a.Series >= 0 && a.Status != history.ActionSuspected }
	if len(unknown) > 0 && !slices.ContainsFunc(d.summary.Actions, known) {
		out = append(out, fmt.Sprintf("No split or dividend was applied: --actions has only symbols without prices, such as %s (%s).",
			unknown[0].Symbol, unknown[0].Place))
	}
	return out
}

// adjustedNotices says which files have an adjusted close that the run does or does not use.
func (d *Data) adjustedNotices() (out []string) {
	var with, without, unused []string
	for _, f := range d.summary.Files {
		switch name := filepath.Base(f.Name); {
		case f.Rows == 0:
		case f.Columns["adjusted"] == "":
			without = append(without, name)
		case f.Columns["dividend"] == "":
			unused = append(unused, name)
			fallthrough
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
	if o := d.source.Reader; o.Adjusted {
		add(with, "open, high, low and close were scaled by the adjusted close")
		add(without, "--adjusted has no effect on prices without an adjusted close")
	} else if o.Actions == nil {
		add(unused, "the adjusted close was not used, so dividends are left out; set --adjusted to trade adjusted prices, or give the dividends with --actions")
	}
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
