package redeploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

// Risks returns a line for each restriction that the deployment adds, with its remedy.
func (p Plan) Risks() []string {
	out := p.startRisks()
	for i := range p.Strategies {
		o := &p.Strategies[i]
		risks := o.risks()
		if o.LosesAllocation {
			risks = append(risks, o.allocationRisk())
		}
		for _, risk := range risks {
			if !slices.Contains(out, risk) { // some concern several strategies or accounts
				out = append(out, risk)
			}
		}
	}
	if p.VoteUnknown && slices.ContainsFunc(p.changes, mayBeVotedOn) {
		out = append(out, "the changed settings could pause or move an account; check them while the node is running")
	}
	return out
}

func mayBeVotedOn(c config.Change) bool { return config.MayBeCompared(c.Key) }

func (o *Outcome) risks() (out []string) {
	if o.WrongAccount != nil {
		return []string{fmt.Sprintf("account %s would send no orders, exits or cancels, because %v; give that "+
			"account a data directory of its own", o.Account, o.WrongAccount)}
	}
	add := func(format string, args ...any) {
		out = append(out, "strategy "+o.name()+" "+fmt.Sprintf(format, args...))
	}
	switch held := o.positionText(); {
	case o.Ongoing || len(o.Positions) == 0:
	case o.Change == Unmanaged:
		add("holds %s in account %s, and nothing would manage the position; keep the strategy and its account in the file "+
			"until it is flat", held, o.Account)
	case o.Change == Removed && len(o.Listed) > 0:
		add("holds %s in account %s, for which the file no longer has it, so only its stops and exits would run there; "+
			"keep that account in its entry until it is flat", held, o.Account)
	case o.Change == Removed:
		add("holds %s in account %s, for which the file no longer has it, so only its stops and exits would run; "+
			"to rename it, set `renamed_from: %s`, or else close its positions first", held, o.Account, o.name())
	case len(o.Dropped) > 0:
		add("no longer lists %s, which it holds in account %s and could only reduce; keep it in the file until it "+
			"is flat", list(o.Dropped), o.Account)
	}
	switch gained := list(o.NewlyBlocked); {
	case gained == "":
	case o.OthersUnknown:
		add("gains %s in account %s, and could wait or repeat a position, because this node cannot tell what other "+
			"nodes hold; check while all of them run this release, and deploy to the others first", gained, o.Account)
	default:
		add("could not enter %s in account %s while a strategy that loses it may hold a position; close that "+
			"position, and deploy to its account's nodes first", gained, o.Account)
	}
	if len(o.Barred) > 0 {
		add("holds %s in account %s, and could not exit; keep both in `risk.controls.entitlements`", list(o.Barred), o.Account)
	}
	if len(o.Unjudged) > 0 {
		add("%s", o.unjudgedRisk())
	}
	if o.UntriedMemory != 0 && len(o.Positions) > 0 {
		add("holds %s in account %s, and %s; deploy it when the strategy is flat, or check `failshut strategy list` "+
			"afterwards", o.positionText(), o.Account, o.memoryText())
	}
	if _, _, ended := o.stops(); len(ended) > 0 {
		add("has no stop for %s after the shutdown, unless it places one again", shorten(ended))
	}
	if exits := o.cancelledExits(); len(exits) > 0 {
		add("would lose its resting exits in the shutdown (%s), unless it places them again; %s", shorten(exits), o.exitsRemedy())
	}
	if len(o.MayLoseExits) > 0 {
		add("%s", o.unlistedCancelsRisk())
	}
	if o.Uncopied && len(o.Positions) > 0 {
		add("could lose its state and waiting exits in account %s, because not every standby has run this release; "+
			"upgrade and start all of them first", o.Account)
	}
	if o.State == Discarded && len(o.Left) > 0 {
		add("would start without its state and could repeat trades, although it holds a position in account %s, "+
			"because %s; %s", o.Left[0], o.Forecast.Lost, cmp.Or(o.Forecast.Remedy, "close its positions first"))
	}
	if o.State == Lost {
		add("would lose its state and be suspended, because %s; %s", o.Forecast.Lost,
			cmp.Or(o.Forecast.Remedy, "close its positions first"))
	}
	return out
}

// Notes returns a line for each effect of the deployment that restricts nothing, and is not in its tables.
func (p Plan) Notes() (out []string) {
	if p.keysUnknown {
		out = append(out, "the plan cannot judge changed keys, because the latest start has not recorded its settings; "+
			"upgrade with an unchanged file first")
	}
	if p.cancelsUnknown {
		out = append(out, "the plan cannot list the orders that the shutdown cancels, because the node runs an older "+
			"release or has not answered")
	}
	if p.VoteUnknown {
		out = append(out, "the plan cannot judge the cluster's vote on the settings, because the node is stopped, "+
			"is still starting or runs an older release")
	}
	for i := range p.Strategies {
		o := &p.Strategies[i]
		for _, note := range []string{o.stateNote(), o.memoryNote()} {
			if note != "" && !slices.Contains(out, note) {
				out = append(out, note)
			}
		}
	}
	return out
}

// memoryNote says that a flat strategy may not fit its memory limit, or returns "".
func (o *Outcome) memoryNote() string {
	if o.UntriedMemory == 0 || len(o.Positions) > 0 {
		return ""
	}
	return "strategy " + o.name() + " " + o.memoryText()
}

// stateNote says that the strategy may start afresh, or returns "".
func (o *Outcome) stateNote() string {
	if o.GainsContinuity {
		return fmt.Sprintf("strategy %s could lose its state and repeat trades if its parameters or its state's type change too, "+
			"because the plan cannot compare a state that was saved with `continuity: false`", o.name())
	}
	if o.State != Discarded {
		return ""
	}
	state := "its state"
	if fields := o.Forecast.Fields; len(fields) > 0 {
		state += " (" + shorten(fields) + ")"
	}
	return fmt.Sprintf("strategy %s would discard %s and could repeat trades, because %s", o.name(), state, o.Forecast.Lost)
}

// notJudged stands for the stops and the trading of an Outcome for which Plan.judges is false.
const notJudged = "not judged"

// judges reports whether p has compared all that could affect o.
func (p Plan) judges(o *Outcome) bool {
	if p.keysUnknown && len(o.Positions) > 0 {
		return false
	}
	return len(o.Unjudged) == 0 && len(o.MayLoseExits) == 0 && o.UntriedMemory == 0
}

// name returns the name that operators use.
func (o *Outcome) name() string { return cmp.Or(o.Alias, o.Strategy) }

// Row is an Outcome in words.
type Row struct {
	Account   market.Account `json:"account"`
	Strategy  string         `json:"strategy"`
	Change    Change         `json:"change"`
	Positions string         `json:"positions"`
	Stops     string         `json:"stops"`
	State     State          `json:"state"`
	Trading   string         `json:"trading"`
}

// Rows describes each strategy.
func (p Plan) Rows() []Row {
	rows := []Row{}
	for i := range p.Strategies {
		o := &p.Strategies[i]
		judged := p.judges(o)
		row := Row{o.Account, o.name(), o.Change, o.positionText(), o.stopText(judged), o.State, o.tradingText(judged)}
		rows = append(rows, row)
	}
	return rows
}

func (o *Outcome) positionText() string {
	var parts []string
	for _, p := range o.Positions {
		if p.Qty == 0 {
			parts = append(parts, fmt.Sprint("an open order in ", p.Instrument.Symbol()))
		} else {
			parts = append(parts, fmt.Sprint(p.Qty, " ", p.Instrument.Symbol()))
		}
	}
	return cmp.Or(shorten(parts), "flat")
}

// stops returns the quantities whose stops stay, are placed again by the start, and end with the
// shutdown.
func (o *Outcome) stops() (kept, again, ended []string) {
	for _, p := range o.Positions {
		add := func(parts *[]string, qty market.Qty) {
			if qty > 0 {
				*parts = append(*parts, fmt.Sprint(qty, " ", p.Instrument.Symbol()))
			}
		}
		if o.Change == Unmanaged {
			p.Bracketed = 0
		}
		if o.CancelsStops {
			add(&ended, p.Stops-p.Bracketed)
			p.Stops = 0
		}
		add(&kept, p.Stops)
		add(&again, p.Bracketed-p.Stops)
	}
	return kept, again, ended
}

func (o *Outcome) stopText(judged bool) string {
	var texts []string
	add := func(what string, parts []string) {
		if len(parts) > 0 {
			texts = append(texts, what+" for "+shorten(parts))
		}
	}
	kept, again, ended := o.stops()
	if !judged || len(o.Barred) > 0 {
		add(notJudged, slices.Concat(kept, again))
	} else {
		add("kept", kept)
		add("placed again", again)
	}
	add("cancelled", ended)
	return cmp.Or(strings.Join(texts, "; "), "none")
}

func (o *Outcome) tradingText(judged bool) string {
	switch {
	case o.WrongAccount != nil:
		return "blocked"
	case o.Change == Unmanaged, o.Change == Removed && len(o.Positions) == 0:
		return "ends"
	case o.Change == Removed:
		return "exits only"
	case len(o.Barred) > 0:
		return "no orders in " + list(o.Barred)
	case o.State == Lost:
		return "suspended"
	case len(o.Dropped)+len(o.Blocked) > 0:
		return "no entries in " + list(slices.Concat(o.Dropped, o.Blocked))
	case o.LosesAllocation:
		return "no target weights"
	case !judged:
		return notJudged
	}
	return "unrestricted"
}

// BlockedText names the first few of o.Blocked.
func (o *Outcome) BlockedText() string { return list(o.Blocked) }

func list(instruments []market.Instrument) string {
	var symbols []string
	for _, i := range instruments {
		symbols = append(symbols, string(i.Symbol()))
	}
	return shorten(symbols)
}

// shorten joins the first few parts, and counts the rest.
func shorten(parts []string) string {
	const shown = 4
	if len(parts) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(parts[:shown], ", "), len(parts)-shown)
	}
	return strings.Join(parts, ", ")
}

// WaitText says why the strategy may not enter o.Blocked, and what ends that.
func (o *Outcome) WaitText() string {
	until := "every strategy that loses it in a deploy is flat, and its account runs with the new config file"
	switch {
	case len(o.Awaits) > 0:
		until = fmt.Sprintf("the removed account %s is known to be flat; put that account back and close its position, "+
			"or if it is closed, start once without the strategy's new instruments", o.Awaits[0])
	case o.OthersUnknown:
		until = "the other accounts have reported their positions, for which all nodes must run this release"
	}
	return fmt.Sprintf("strategy %s may not enter %s in account %s until %s", o.Strategy, o.BlockedText(), o.Account, until)
}
