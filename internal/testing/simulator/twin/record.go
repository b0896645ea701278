package twin

import (
	"fmt"
	"strings"
	"sync"
)

// cell is one symbol during one bar.
type cell struct{ bar, symbol int }

// record is what the programs of one run have done and seen. It is safe for concurrent use.
type record struct {
	mu       sync.Mutex
	holdings map[cell]Holding
	states   map[cell]seenState
	calls    map[cell]map[string]bool // of the API, since the end of the bar before
	lines    []line
}

// seenState is what a handler saw at the end of a bar, before it decided.
type seenState struct {
	events   string // what follows from bars and timers
	position string // what follows from fills
}

type line struct {
	at     Beats
	symbol int
	text   string
}

func newRecord() *record {
	return &record{holdings: map[cell]Holding{}, states: map[cell]seenState{}, calls: map[cell]map[string]bool{}}
}

func (r *record) setHolding(c cell, h Holding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.holdings[c] = h
}

func (r *record) setState(c cell, state seenState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.states[c] = state
}

func (r *record) at(c cell) (h Holding, state seenState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.holdings[c], r.states[c]
}

func (r *record) addCalls(c cell, names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls[c] == nil {
		r.calls[c] = map[string]bool{}
	}
	for _, name := range names {
		r.calls[c][name] = true
	}
}

// eachCall reports each name once for each cell, and whether the holding changed in that cell.
func (r *record) eachCall(report func(name string, changed bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, names := range r.calls {
		after, seen := r.holdings[c]
		for name := range names {
			report(name, seen && !after.matches(r.holdings[cell{c.bar - 1, c.symbol}]))
		}
	}
}

// hasPlainOrders reports whether a program has placed orders of its own in a symbol.
func (r *record) hasPlainOrders(symbol int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, names := range r.calls {
		if c.symbol == symbol && (names["Context.Buy"] || names["Context.Sell"]) {
			return true
		}
	}
	return false
}

func (r *record) addLine(l line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, l)
}

// timeline returns the lines of one symbol in a period.
func (r *record) timeline(symbol int, from, to Beats) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text strings.Builder
	for _, l := range r.lines {
		if l.symbol == symbol && from <= l.at && l.at <= to {
			fmt.Fprintf(&text, "  %7.2f %s\n", l.at, l.text)
		}
	}
	return text.String()
}
