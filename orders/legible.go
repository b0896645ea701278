package orders

import (
	"strings"

	"github.com/failshut/failshut/internal/journal"
)

// Size limits that make every venue message fit in a journal record. Free text is truncated. A
// truncated ID could match another order, so a report with an oversized ID is treated as garbled.
const (
	textMost = 1 << 10 // bytes of free text
	nameMost = 1 << 8  // bytes of an id
)

// Compile-time check that a report, with six IDs, its text and its other fields, fits in a record.
const _ = uint(journal.MaxBody - (6*nameMost + textMost + 1<<10))

// sanitize applies the size limits to a venue message.
func legible(in Inbound) Inbound {
	switch v := in.(type) {
	case Report:
		if !v.named() {
			return Garbled(brief(v.ID)).About(brief(v.ID), brief(v.OrderID))
		}
		if len(v.Text) > textMost {
			v.Text = cutText(v.Text)
			return v
		}
	case Answer:
		if len(v.id) > nameMost || len(v.oid) > nameMost || !v.report.named() {
			return NoAnswer(brief(v.id)).About(brief(v.id), brief(v.oid))
		}
		if len(v.report.Text) > textMost {
			v.report.Text = cutText(v.report.Text)
			return v
		}
	case CancelReject:
		if len(v.Text) > textMost || len(v.ID) > nameMost || len(v.Orig) > nameMost || len(v.OrderID) > nameMost {
			v.ID, v.Orig, v.OrderID, v.Text = brief(v.ID), brief(v.Orig), brief(v.OrderID), cutText(v.Text)
			return v
		}
	case BusinessReject:
		if len(v.Text) > textMost || len(v.ID) > nameMost {
			v.ID, v.Text = brief(v.ID), cutText(v.Text)
			return v
		}
	case SessionReject:
		if len(v.Text) > textMost || len(v.ID) > nameMost {
			v.ID, v.Text = brief(v.ID), cutText(v.Text)
			return v
		}
	case Missed:
		v.Why = cutText(v.Why)
		return v
	case Link:
		if len(v.Why) > textMost {
			v.Why = cutText(v.Why)
			return v
		}
	}
	return in
}

// idsFit reports whether every ID in r is within the size limit.
func (r *Report) named() bool {
	return max(len(r.ID), len(r.Orig), len(r.OrderID), len(r.ExecID), len(r.ExecRef)) <= nameMost
}

// boundedID returns its argument, or "" if it is too long for an ID.
func brief[S ~string](name S) S {
	if len(name) > nameMost {
		return ""
	}
	return name
}

func cutText(s string) string { return strings.ToValidUTF8(s[:min(len(s), textMost)], "") }
