package orders

import "github.com/failshut/failshut/internal/journal"

// The next inbound sequence number comes from the newest journalled message. Messages must
// therefore be journalled in order: a skipped fill would never be requested again after a restart.
// While messages wait for room in the journal no order is sent, because a crash could lose the fill
// that prompted it.

// maxBacklog is how many messages may wait for room in the journal. Beyond that the Manager stops
// journalling messages, and its successor requests a resend.
const maxBacklog = 1024

// journalInbound journals a venue message in arrival order. It returns the LSN, or 0 if the message
// was not appended.
func (d *Manager) journalInbound(in Inbound) journal.LSN {
	d.flushBacklog()
	if d.overflowed {
		return 0
	}
	if len(d.backlog) == 0 {
		if lsn, err := d.append(in); err == nil {
			return lsn
		}
	}
	switch {
	case d.p.Log.State() != journal.OK:
	case len(d.backlog) == maxBacklog:
		d.overflowed = true
	default:
		d.backlog = append(d.backlog, in)
	}
	return 0
}

// flushBacklog journals waiting messages, oldest first, until an append fails.
func (d *Manager) flushBacklog() {
	for len(d.backlog) > 0 {
		if _, err := d.append(d.backlog[0]); err != nil {
			return
		}
		d.backlog[0] = nil
		d.backlog = d.backlog[1:]
	}
}

// hasBacklog reports whether any venue message has not been journalled.
func (d *Manager) hasBacklog() bool {
	d.flushBacklog()
	return d.overflowed || len(d.backlog) > 0
}

// backlogRecovered reports whether the journal accepts records again after the backlog overflowed,
// so that the Manager should restart.
func (d *Manager) backlogRecovered() bool {
	if !d.overflowed || d.partial != nil {
		return false
	}
	_, err := d.append(Timeout{}) // a no-op record
	return err == nil
}
