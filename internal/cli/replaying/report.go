package replaying

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/storage/formats"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/util/safetext"
)

// Verdict says how the replayed decisions compare with the recorded ones.
type Verdict string

// The values of Verdict.
const (
	Identical Verdict = "identical"
	Different Verdict = "different" // under other code or parameters
	// NotDeterministic means that the same code and parameters made different decisions.
	NotDeterministic Verdict = "not deterministic"
	// NothingReplayed means that no event could be read.
	NothingReplayed Verdict = "nothing replayed"
)

// Report is the result of Replay, and the JSON output of the command.
type Report struct {
	Schema      string      `json:"schema"`
	Strategy    string      `json:"strategy"`
	Verdict     Verdict     `json:"verdict"`
	Complete    bool        `json:"complete"` // there were events, and no run has a Problem
	Events      int         `json:"events"`
	Decisions   int         `json:"decisions"` // of the replay
	Recorded    int         `json:"recorded_decisions"`
	Differences int         `json:"differences"`
	First       *Difference `json:"first_difference"`
	Runs        []RunReport `json:"runs"`
}

// RunReport is the result of one run.
type RunReport struct {
	Run
	Verdict     Verdict  `json:"verdict"`
	Replays     int      `json:"replays"` // that were compared
	Events      int      `json:"events"`
	Decisions   int      `json:"decisions"`
	Recorded    int      `json:"recorded_decisions"`
	Differences int      `json:"differences"`
	SameCode    bool     `json:"same_code"`
	SameParams  bool     `json:"same_params"`
	Ended       *string  `json:"ended"` // why the live run ended, if that is recorded
	Panic       *Panic   `json:"panic"`
	Notes       []string `json:"notes"`
}

// Panic is a panic of the replayed strategy.
type Panic struct {
	Value    string `json:"value"`
	Stack    string `json:"stack"`
	Recorded bool   `json:"recorded"` // the live run ended at the same event
}

// Difference is a decision that differs. Recorded or Replayed is nil if that side made none.
type Difference struct {
	Run      string   `json:"run"`
	Event    Event    `json:"event"`
	Recorded *string  `json:"recorded"`
	Replayed *string  `json:"replayed"`
	Before   []Event  `json:"before"`
	Guessed  []string `json:"guessed"` // reads that were not recorded
}

// Event is something that the strategy received.
type Event struct {
	Number    int       `json:"number"`
	Time      time.Time `json:"time"`
	Text      string    `json:"text"`
	Decisions []string  `json:"decisions"`
}

func eventOf(e replay.Event) Event {
	return Event{e.Number, e.Time.UTC(), e.Text, append([]string{}, e.Decisions...)}
}

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

func textOr(text *string, other string) string {
	if text == nil {
		return other
	}
	return *text
}

func (r *Report) add(p *player) {
	result, verdict := &p.result, p.verdict
	run := RunReport{
		Run: p.run, Verdict: verdict, Replays: p.replays, Events: result.Events, Decisions: result.Decisions,
		Recorded: result.Recorded, Differences: result.Differences,
		SameCode: p.sameCode, SameParams: p.sameParams, Ended: optional(result.Ended), Notes: append([]string{}, result.Notes...),
	}
	if p.release != "" && p.release != formats.Release {
		run.Notes = append(run.Notes, fmt.Sprintf(
			"release %q wrote the recording, but it is replayed under the rules of %s, so the runtime may decide differently",
			p.release, formats.Release))
	}
	switch e := result.Unfinished; {
	case errors.Is(result.Stopped, runlog.ErrUnfinished):
		run.Notes = append(run.Notes, "the recording has no end mark: the strategy is still running, its node was killed, or the file was cut off")
	case result.Stopped != nil:
		run.Problem, r.Complete = optional(result.Stopped.Error()), false
	case e != nil:
		run.Notes = append(run.Notes, fmt.Sprintf("the live handler of event %d (%s) never returned; --panic runs it", e.Number, e.Text))
	}
	if x := result.Panic; x != nil {
		run.Panic = &Panic{x.Value, x.Stack, x.Recorded}
	} else if result.Failed != "" {
		run.Notes = append(run.Notes, "the replay ended with the error: "+result.Failed)
	}
	if d := result.First; d != nil && r.First == nil {
		r.First = &Difference{run.ID, eventOf(d.Event), optional(d.Recorded), optional(d.Replayed), []Event{}, append([]string{}, d.Guessed...)}
		for _, e := range d.Before {
			r.First.Before = append(r.First.Before, eventOf(e))
		}
	}
	if verdict != NothingReplayed && r.Verdict != NotDeterministic && (verdict != Identical || r.Verdict == NothingReplayed) {
		r.Verdict = verdict
	}
	r.Events, r.Decisions, r.Recorded = r.Events+run.Events, r.Decisions+run.Decisions, r.Recorded+result.Recorded
	r.Differences, r.Runs = r.Differences+run.Differences, append(r.Runs, run)
}

// Failure describes a difference, or else why the replay is incomplete. It is empty if neither
// applies.
func (r *Report) Failure() string {
	if r.Verdict == NotDeterministic {
		return "strategy " + r.Strategy + " is not deterministic: the same code and parameters made different decisions"
	}
	if r.Verdict == Different {
		return "the replay of strategy " + r.Strategy + " differs from its recording"
	}
	for _, run := range r.Runs {
		if run.Problem != nil {
			return fmt.Sprintf("run %s was replayed only up to event %d: %s", run.ID, run.Events, *run.Problem)
		}
	}
	if !r.Complete {
		return "the recordings hold no events"
	}
	return ""
}

const usualCauses = `The usual causes:
  the wall clock       use c.Now() or c.Instant(), not time.Now() or time.Since()
  map order            sort the keys, or keep a slice
  random numbers       use c.Rand()
  goroutines or I/O    use strategy.Call or strategy.Spawn, whose results are recorded
  shared variables     keep all state in the strategy's struct
  == on errors         use errors.Is for the error of a call
`

// Text formats the report for a terminal.
func (r *Report) Text() string {
	var b strings.Builder
	printf := func(format string, args ...any) { b.WriteString(safetext.Lines(fmt.Sprintf(format, args...))) }
	handling := regexp.MustCompile(`handle .+? at \d\S+: `) // would leave no room for the cause
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "RUN\tNODE\tEVENTS\tRECORDED\tREPLAYED\tDIFFERENCES\tREPLAYS\tENDED")
	for _, run := range r.Runs {
		ended, _, _ := strings.Cut(handling.ReplaceAllString(textOr(run.Ended, "-"), ""), "\n")
		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%.80s\n",
			run.ID, safetext.Line(cmp.Or(run.Node, "-")), run.Events, run.Recorded, run.Decisions, run.Differences, run.Replays, safetext.Line(ended))
	}
	_ = table.Flush() // a Builder does not fail
	stacks := map[string]bool{}
	for _, run := range r.Runs {
		if run.Problem != nil {
			printf("\nRun %s was replayed only up to event %d: %s\n", run.ID, run.Events, *run.Problem)
		}
		for _, note := range run.Notes {
			printf("\nRun %s: %s\n", run.ID, note)
		}
		if p := run.Panic; p != nil && !stacks[p.Value] { // once for a crash loop
			stacks[p.Value] = true
			how := "the live run did not have"
			if p.Recorded {
				how = "the live run had too"
			}
			printf("\nRun %s ends in a panic that %s: %s\n%s\n", run.ID, how, p.Value, handlerStack(p.Stack))
		}
		if d := r.First; d != nil && d.Run == run.ID && run.Differences > 0 {
			printf("\nFirst difference, in run %s, with %s:\n%s", run.ID, run.changes(), d.text())
		}
	}
	verdict := string(r.Verdict)
	if r.Verdict == Identical && !r.Complete {
		verdict += " as far as recorded"
	}
	printf("\n%s: %s; events %d, recorded decisions %d, replayed decisions %d, differences %d\n",
		r.Strategy, verdict, r.Events, r.Recorded, r.Decisions, r.Differences)
	if r.Verdict == NotDeterministic {
		b.WriteString(usualCauses)
	}
	return b.String()
}

// handlerStack returns the part of a stack from the panic down to the call of the handler.
func handlerStack(stack string) string {
	if at := strings.Index(stack, "\npanic("); at >= 0 {
		stack = stack[at:]
	}
	stack, _, _ = strings.Cut(stack, "\ngithub.com/failshut/failshut/strategy.(*shell).call(")
	return strings.ReplaceAll(strings.TrimSpace(stack), "\t", "    ")
}

// changes says what distinguishes the replay from the live run.
func (r *RunReport) changes() string {
	code, params := "another executable", "other parameters"
	if r.SameCode {
		code = "the same executable"
	}
	if r.SameParams {
		params = "the same parameters"
	}
	return code + " and " + params
}

func (d *Difference) text() string {
	var lines []string
	line := func(e Event) string {
		return fmt.Sprintf("%8d  %s  %s", e.Number, e.Time.Format("15:04:05.000000"), e.Text)
	}
	for _, e := range d.Before {
		lines = append(lines, line(e))
		for _, decision := range e.Decisions {
			lines = append(lines, "          decided:  "+decision)
		}
	}
	lines = append(lines, line(d.Event), "          recorded: "+textOr(d.Recorded, "nothing"), "          replayed: "+textOr(d.Replayed, "nothing"))
	for _, read := range d.Guessed {
		lines = append(lines, "Not recorded, so the replay used the last known value: "+read)
	}
	return strings.Join(lines, "\n") + "\n"
}
