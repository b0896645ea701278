package judge

import (
	"cmp"
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/market"
)

// problems locates the first fault of each kind in a recording.
type problems struct {
	rec   *capture.Recording
	seen  map[string]bool
	found []string
	gapAt string // where the current gap opened; it is declared lost some packets later
}

func (p *problems) note(kind, position, cause string) {
	if !p.seen[kind] {
		p.seen[kind] = true
		p.found = append(p.found, position+": "+cause)
	}
}

func (p *problems) noteHere(kind string, i market.Instrument, cause string) {
	if p.seen[kind] {
		return
	}
	if i.Valid() {
		cause = string(i.Symbol()) + ": " + cause
	}
	p.note(kind, p.rec.Position(), cause)
}

// events returns the hooks through which a feed reports its faults.
func (p *problems) events(family capture.Family) feeds.Events {
	var none market.Instrument
	e := feeds.Events{
		Malformed: func(_ int, why string) {
			if family == capture.Datagrams {
				why = "invalid datagram (" + why + "); if it is other traffic, filter by group or port"
			}
			p.noteHere("malformed", none, cmp.Or(p.rec.Cause(), why))
		},
		Refused:       func(i market.Instrument, why string) { p.noteHere("refused", i, why) },
		Contradiction: func(i market.Instrument, why string) { p.noteHere("contradiction", i, why) },
		Conflict: func(at feeds.Pos) {
			p.noteHere("conflict", none, fmt.Sprintf("message %d differs from its earlier copy", at.Seq))
		},
		GapOpen: func(_, _ uint64) { p.gapAt = p.rec.Position() },
		GapLost: func(uint64) { p.note("gap", cmp.Or(p.gapAt, p.rec.Position()), "earlier messages are missing") },
	}
	if family == capture.Lines {
		e.Crossed = func(i market.Instrument) { p.noteHere("crossed", i, "the bid is above the ask") }
	}
	return e
}
