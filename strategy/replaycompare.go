package strategy

import (
	"encoding/binary"
	"regexp"
	"slices"
	"sync"

	"github.com/failshut/failshut/internal/replay"
)

func (p *replayer) decision(kind byte) *coder {
	p.out.Buf = append(p.out.Buf[:0], kind)
	return &p.out
}

// decided returns the error of the same decision in the recorded event, if there is one.
func (p *replayer) decided(error) error {
	body, recorded := string(p.out.Buf), p.event.decisions
	n := len(p.decisions)
	p.decisions = append(p.decisions, body)
	if n >= len(recorded) || recorded[n].body != body {
		n = slices.IndexFunc(recorded, func(d recordedDecision) bool { return d.body == body })
	}
	if n < 0 {
		return nil
	}
	return recorded[n].err
}

// failureMark begins the text that stands for an error or a panic in a list of decisions.
const failureMark = "!"

var addresses = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`0x[0-9a-f]{6,}`) })

// withFailure appends a failure, without the memory addresses in its text.
func withFailure(decisions []string, failure string) []string {
	if failure == "" {
		return decisions
	}
	return append(decisions, failureMark+addresses().ReplaceAllString(failure, "0x…"))
}

func sameFailure(a, b string) bool { return slices.Equal(withFailure(nil, a), withFailure(nil, b)) }

// compare counts the decisions of e and their differences.
func (p *replayer) compare(e *recordedEvent, failure string) {
	r := &p.result
	r.Decisions, r.Recorded = r.Decisions+len(p.decisions), r.Recorded+len(e.decisions)
	var recorded []string
	for _, d := range e.decisions {
		recorded = append(recorded, d.body)
	}
	recorded, replayed := withFailure(recorded, e.failure), withFailure(p.decisions, failure)
	for _, body := range replayed {
		head := binary.AppendVarint(binary.AppendVarint(nil, int64(e.number)), int64(len(body)))
		_, _ = p.digest.Write(append(head, body...))
	}
	if !slices.Equal(recorded, replayed) {
		r.Differences += max(len(recorded), len(replayed)) - inCommon(recorded, replayed)
		if r.First == nil {
			r.First = p.difference(e, recorded, replayed)
		}
	}
	if r.First != nil {
		return
	}
	p.rememberOrders(recorded)
	if keep := p.options.Before; keep > 0 {
		p.recent = append(p.recent[max(0, len(p.recent)+1-keep):], e)
	}
}

// inCommon counts the decisions that a and b have in the same order.
func inCommon(a, b []string) (n int) {
	for _, x := range b {
		if at := slices.Index(a, x); at >= 0 {
			a, n = a[at+1:], n+1
		}
	}
	return n
}

// difference describes the first place at which two lists of decisions differ.
func (p *replayer) difference(e *recordedEvent, recorded, replayed []string) *replay.Difference {
	for len(recorded) > 0 && len(replayed) > 0 && recorded[0] == replayed[0] {
		recorded, replayed = recorded[1:], replayed[1:]
	}
	d := &replay.Difference{Event: p.describe(e)}
	texts := func(keys bool) {
		if len(recorded) > 0 {
			d.Recorded = p.decisionText(recorded[0], keys)
		}
		if len(replayed) > 0 {
			d.Replayed = p.decisionText(replayed[0], keys)
		}
	}
	if texts(false); d.Recorded == d.Replayed {
		texts(true)
	}
	for _, before := range p.recent {
		d.Before = append(d.Before, p.describe(before))
	}
	for _, g := range p.reads.guessed {
		d.Guessed = append(d.Guessed, g.String())
	}
	return d
}
