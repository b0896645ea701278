package orders

import "github.com/failshut/failshut/internal/journal"

// The next inbound sequence number comes from the newest journalled message. Messages must
// therefore be journalled in order: a skipped fill would never be requested again after a restart.
// While messages wait for room in the journal no order is sent, because a crash could lose the fill
// that prompted it.

// maxBacklog is how many messages may wait for room in the journal. Beyond that the Manager stops
// journalling messages, and its successor requests a resend.
const owedMost = 1024

// journalInbound journals a venue message in arrival order. It returns the LSN, or 0 if the message
// was not appended.
func (d *Desk) witness(in Inbound) journal.LSN {
	d.writeOwed()
	if d.deaf {
		return 0
	}
	if len(d.owed) == 0 {
		if lsn, err := d.append(in); err == nil {
			return lsn
		}
	}
	switch {
	case d.p.Log.State() != journal.OK:
	case len(d.owed) == owedMost:
		d.deaf = true
	default:
		d.owed = append(d.owed, in)
	}
	return 0
}

// flushBacklog journals waiting messages, oldest first, until an append fails.
func (d *Desk) writeOwed() {
	for len(d.owed) > 0 {
		if _, err := d.append(d.owed[0]); err != nil {
			return
		}
		d.owed[0] = nil
		d.owed = d.owed[1:]
	}
}

// hasBacklog reports whether any venue message has not been journalled.
func (d *Desk) unwitnessed() bool {
	d.writeOwed()
	return d.deaf || len(d.owed) > 0
}

// backlogRecovered reports whether the journal accepts records again after the backlog overflowed,
// so that the Manager should restart.
func (d *Desk) relieved() bool {
	if !d.deaf || d.partial != nil {
		return false
	}
	_, err := d.append(Timeout{}) // a no-op record
	return err == nil
}
