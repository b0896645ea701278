package warmup

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/util/records"
)

// Each start of a strategy begins a new load, and with it a new failingLimit. Restarts or a rolling
// change could therefore keep the page silent while its cause lasts. The owner notes a failing
// load in the cluster's records, so that a later load can count the earlier failures.
const (
	// The key of a note is "warmup/VERSION/STRATEGY". Its value has the times of the first and the
	// latest failure, in Unix seconds.
	noteVersion = 1
	noteRenewal = 15 * time.Second
	noteMemory  = 90 * time.Second
)

var notePrefix = fmt.Sprintf("warmup/%d/", noteVersion)

type note struct{ first, latest int64 }

// readNote reports false if value is invalid or has expired.
func readNote(value string, now time.Time) (n note, ok bool) {
	_, err := fmt.Sscan(value, &n.first, &n.latest)
	return n, err == nil && now.Sub(time.Unix(n.latest, 0)).Abs() < noteMemory
}

// Lasting describes the past bars that the strategy waits for, if they are overdue, or have been
// failing since an earlier run for as long as would make them overdue.
func (d *Data) Lasting(notes records.Store) (o Outage, ok bool) {
	o, failing := d.Outage()
	if !failing || o.Overdue {
		return o, failing
	}
	now := d.sys.Now()
	n, ok := readNote(notes.Get(notePrefix+d.plan.ID()).Value, now)
	return o, ok && n.first < o.Since.Unix() && now.Sub(time.Unix(n.first, 0)) >= failingLimit
}

// NextNote returns the write that brings the strategy's note up to date, if one is due.
func (d *Data) NextNote(notes records.Store) (r records.Record, due bool) {
	l := d.latestLoader()
	if l == nil {
		return r, false
	}
	r = notes.Get(notePrefix + d.plan.ID())
	if _, failing := l.outage(); !failing {
		due = r.Value != "" && l.loaded()
		r.Value = ""
		return r, due
	}
	now := d.sys.Now()
	n, ok := readNote(r.Value, now)
	if !ok {
		n.first = now.Unix()
	}
	r.Value = fmt.Sprint(n.first, now.Unix())
	return r, !ok || now.Sub(time.Unix(n.latest, 0)) >= noteRenewal
}

// ExpiredNotes returns the writes that delete the expired notes of all strategies.
func ExpiredNotes(notes records.Store, now time.Time) (out []records.Record) {
	for _, r := range notes.List(notePrefix) {
		if _, ok := readNote(r.Value, now); !ok {
			out = append(out, records.Record{Key: r.Key, Revision: r.Revision})
		}
	}
	return out
}
