package risk

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// This file has the rules for limits that were edited in a node's config file. The ledger holds the
// limits in force, so an edit takes effect only as a command, and only if it lowers a limit. An
// unchanged file has no edits, and so never undoes an operator's change.

// byConfigFile is the author of a limit that a node has lowered because of its file.
const byConfigFile = "config file"

// limitEdit is a limit that has changed in the file, and is not in force yet.
type limitEdit struct {
	Limit
	lowered  bool
	revision uint64 // of the ledger when the node found the edit
}

func (x limitEdit) key() row { return row{x.Scope, x.Measure} }

// editsBetween returns the edits from one file's limits to the next. It also compares the two at each
// row of the ledger, because a row that an operator has added would hide a lowered default.
func (l *ledger) editsBetween(before, now limitTable) (edits []limitEdit) {
	keys := maps.Clone(l.table)
	maps.Copy(keys, before)
	maps.Copy(keys, now)
	for _, key := range slices.SortedFunc(maps.Keys(keys), row.compare) {
		value, _, set := now.resolve(key.scope, key.measure)
		if !set {
			continue
		}
		x := Limit{key.scope, key.measure, value}
		old, _, had := before.resolve(key.scope, key.measure)
		if !had || old != value {
			edits = append(edits, limitEdit{x, before.direction(x) < 0, l.revision})
		}
	}
	return edits
}

// unknownEdits returns the edits of a file whose earlier limits are not known. None counts as lowered,
// because the difference can be an operator's change.
func (l *ledger) unknownEdits(now []Limit) (edits []limitEdit) {
	if LimitsHash(now) == l.seedHash {
		return nil
	}
	for _, x := range now {
		edits = append(edits, limitEdit{Limit: x, revision: l.revision})
	}
	return edits
}

// editState says what an edit needs.
type editState uint8

const (
	editEnded         editState = iota // it is in force, or an operator has set the limit since
	editNeedsCommand                   // the node lowers the limit
	editAwaitsExpiry                   // a temporary limit stands above the one that it lowers
	editNeedsOperator                  // it raises the limit, or needs four-eyes approval
)

// judge returns the state of an edit. The command is set only with editNeedsCommand.
func (l *ledger) judge(x limitEdit) (editState, *setLimit) {
	entry, has := l.scopes.limit(x.key())
	overruled := has && entry.revision > x.revision && entry.by != byConfigFile && entry.by != byControl
	if entry.expires != 0 {
		return l.judgeTemporary(x, entry, overruled)
	}
	switch direction := l.table.direction(x.Limit); {
	case direction == 0 || overruled:
		return editEnded, nil
	case direction > 0 || !x.lowered || l.needsApproval(x.Limit):
		return editNeedsOperator, nil
	}
	return editNeedsCommand, l.lowering(x, 0)
}

// judgeTemporary is judge for a row with a temporary limit. No command changes the value beneath it
// alone, so that value is lowered when it returns, unless one permanent limit can replace both.
func (l *ledger) judgeTemporary(x limitEdit, entry limitEntry, overruled bool) (editState, *setLimit) {
	above := func(v market.Notional) bool { return v.Cmp(x.Value) > 0 }
	switch {
	case !x.lowered && entry.had && entry.before == x.Value:
		return editEnded, nil
	case !x.lowered:
		return editNeedsOperator, nil
	case overruled || !above(entry.value):
		return editAwaitsExpiry, nil
	case l.needsApproval(x.Limit):
		return editNeedsOperator, nil
	case entry.had && entry.before.Cmp(x.Value) >= 0:
		return editNeedsCommand, l.lowering(x, 0)
	}
	return editNeedsCommand, l.lowering(x, entry.expires)
}

// lowering returns the command for an edit. It expects the present revision, so that it cannot raise a
// limit which someone lowers further meanwhile.
func (l *ledger) lowering(x limitEdit, expires int64) *setLimit {
	return &setLimit{limit: x.Limit, by: byConfigFile, reason: "lowered in the config file", expect: l.revision, expires: expires}
}
