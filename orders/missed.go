package orders

// Missed reports that messages from the venue are lost and will not be resent: either a message
// could not be parsed, or the sequence numbers were reset. Every live order becomes UNKNOWN, and
// new orders are refused until the venue has listed its orders again.
type Missed struct {
	Origin
	Why   string
	Reset bool // the sequence numbers were reset; not journalled
}

func (Missed) inbound() {}
func (Missed) input()   {}

// missed starts a reconciliation. The reconciler requests the list, with backoff, so a venue whose
// replies are unreadable causes no request loop.
func (m *Machine) missed() {
	m.unlist()
	if m.sought > 0 {
		m.lastDifference++
	}
	for _, o := range m.sweep() {
		if o.waits() {
			continue
		}
		o.arrived = true // the lost message may have been its fill
		m.doubt(o, doubtDisconnect)
		if o.phantom {
			o.difference = m.lastDifference
		}
	}
}

// unexplainedIDs returns one of the IDs reserved before a crash, if the venue denies all of them
// but messages were lost, so that any may have been filled. Together they are one Difference.
func (m *Machine) unexplainedIDs() (one *order) {
	for _, o := range m.sweep() {
		if !o.phantom {
			continue
		}
		if !m.vanished(o) {
			return nil
		}
		one = o
	}
	return one
}

// releaseIDs ends the reserved IDs as never used.
func (m *Machine) releaseIDs() {
	for _, o := range m.sweep() {
		if o.phantom {
			o.doubts = 0
			m.end(o, wRejected, ReasonAbsent)
		}
	}
}

// accountedFor reports whether the venue has reported the end of o and all of its fills.
func (o *order) accountedFor() bool {
	return !o.phantom && (o.idle() || o.worstCase() == 0) && o.cum >= o.greatest &&
		o.doubts&(doubtMissingFill|doubtCumBehind) == 0
}

// vanished reports whether the venue keeps denying an order that may have executed.
func (m *Machine) vanished(o *order) bool {
	return o.doubts&doubtForgot != 0 && int(o.absents) >= m.opt.AbsentNeeded
}
