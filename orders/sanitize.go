package orders

import (
	"strings"

	"github.com/failshut/failshut/internal/journal"
)

// Size limits that make every venue message fit in a journal record. Free text is truncated. A
// truncated ID could match another order, so a report with an oversized ID is treated as garbled.
const (
	maxText = 1 << 10 // bytes of free text
	maxID   = 1 << 8  // bytes of an id
)

// Compile-time check that a report, with six IDs, its text and its other fields, fits in a record.
const _ = uint(journal.MaxBody - (6*maxID + maxText + 1<<10))

// sanitize applies the size limits to a venue message.
func sanitize(in Inbound) Inbound {
	switch v := in.(type) {
	case Report:
		if !v.idsFit() {
			return Garbled(boundedID(v.ID)).About(boundedID(v.ID), boundedID(v.OrderID))
		}
		if len(v.Text) > maxText {
			v.Text = cutText(v.Text)
			return v
		}
	case Answer:
		if len(v.id) > maxID || len(v.oid) > maxID || !v.report.idsFit() {
			return NoAnswer(boundedID(v.id)).About(boundedID(v.id), boundedID(v.oid))
		}
		if len(v.report.Text) > maxText {
			v.report.Text = cutText(v.report.Text)
			return v
		}
	case CancelReject:
		if len(v.Text) > maxText || len(v.ID) > maxID || len(v.Orig) > maxID || len(v.OrderID) > maxID {
			v.ID, v.Orig, v.OrderID, v.Text = boundedID(v.ID), boundedID(v.Orig), boundedID(v.OrderID), cutText(v.Text)
			return v
		}
	case BusinessReject:
		if len(v.Text) > maxText || len(v.ID) > maxID {
			v.ID, v.Text = boundedID(v.ID), cutText(v.Text)
			return v
		}
	case SessionReject:
		if len(v.Text) > maxText || len(v.ID) > maxID {
			v.ID, v.Text = boundedID(v.ID), cutText(v.Text)
			return v
		}
	case Missed:
		v.Why = cutText(v.Why)
		return v
	case Link:
		if len(v.Why) > maxText {
			v.Why = cutText(v.Why)
			return v
		}
	}
	return in
}

// idsFit reports whether every ID in r is within the size limit.
func (r *Report) idsFit() bool {
	return max(len(r.ID), len(r.Orig), len(r.OrderID), len(r.ExecID), len(r.ExecRef)) <= maxID
}

// boundedID returns its argument, or "" if it is too long for an ID.
func boundedID[S ~string](name S) S {
	if len(name) > maxID {
		return ""
	}
	return name
}

func cutText(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxText)], "") }
